/*
 * Opens a probe whose settings come from the command line.
 */
#include "engine/hbmon/probe/probe_command_line.h"

#include <errno.h>
#include <string.h>

#include "base/banned.h"

int probe_command_line_open(struct probe_spec **out, const struct probe_settings *given,
			    struct probe_tls_pool *pool, struct err *err)
{
	struct probe_settings settings = *given;
	struct url url;
	const char *key;
	bool has_tls;
	int r;

	has_tls = probe_url_parse(span_str(settings.target), &url) == NULL &&
		  probe_kind_of(url.scheme)->has_tls;
	/* As in the other tools, a TLS option on the command line never results in plain text. */
	if (!has_tls && tls_options_is_specified(settings.tls))
		return err_set(err, -EINVAL, "TLS options require an https:// URL or a TLS port");
	if (has_tls)
		settings.tls = tls_options_with_environment(settings.tls);
	r = probe_spec_open(out, &settings, pool, &key, err);
	if (r < 0 && strcmp(key, "target") != 0 &&
	    !span_starts(span_str(key), SPAN_LITERAL("tls-")))
		return err_wrap(err, r, "--%s", key);
	return r;
}
