/*
 * Builds the specification of a health check (probe_spec.h) from command-line options, for
 * `hbmon probe`, `hbmon live` and `hbmon wait`.
 */
#include "bin/hbmon/probe/probe_command_line.h"

#include <errno.h>
#include <string.h>

#include "base/banned.h"

/* Return whether the request may contain a secret, or is meant to be authenticated. */
static bool has_credentials(const struct probe_settings *s, const struct url *url)
{
	return s->tls.cert != NULL || s->tls.key != NULL || s->headers.count > 0 ||
	       s->header_file != NULL || s->body != NULL || s->body_file != NULL ||
	       url->user.data != NULL;
}

int probe_command_line_open(struct probe_spec **out, const struct probe_settings *given,
			    struct probe_tls_pool *pool, struct err *err)
{
	struct probe_settings settings = *given;
	const bool has_tls_option = tls_options_is_specified(given->tls);
	struct url url;
	const char *key;
	int r;

	if (probe_url_parse(span_str(settings.target), &url) != NULL)
		url.scheme = URL_NO_SCHEME; /* a command, or an error that is reported below */
	if (probe_kind_of(url.scheme)->has_tls) {
		settings.tls = tls_options_with_environment(given->tls);
	} else if (url.scheme == URL_HTTP) {
		/* A plain http target uses TLS only after a redirect to https. */
		if (has_tls_option && has_credentials(given, &url))
			return err_set(err, -EINVAL,
				       "TLS options require an https:// URL if the request has a "
				       "client certificate, a user, a header or a body");
		/* A redirect in plain text can be forged, so it gets no client certificate. */
		settings.tls = tls_options_with_environment(given->tls);
		settings.tls.cert = settings.tls.key = NULL;
		/* Files that only the environment names are read when a redirect needs them. */
		settings.inherits_tls = !has_tls_option;
	} else if (has_tls_option) {
		return err_set(err, -EINVAL, "TLS options require an https:// URL or a TLS port");
	}
	r = probe_spec_open(out, &settings, pool, &key, err);
	/*
	 * Name the option at fault. The target is not given as an option, and a key tls-* may just
	 * be the first TLS setting, or stand for a variable of the environment.
	 */
	if (r < 0 && strcmp(key, "target") != 0 &&
	    !span_starts(span_str(key), SPAN_LITERAL("tls-")))
		return err_wrap(err, r, "--%s", key);
	return r;
}
