/*
 * Defines the options of `hbmon watch`, and loads the TLS certificates and keys that they name.
 */
#include "bin/hbmon/verbs/watch_options.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/url.h"
#include "client/open/config_search.h"
#include "os/log.h"
#include "bin/hbmon/control/control.h"
#include "bin/hbmon/job/job_section.h"
#include "bin/hbmon/notify/config_warnings.h"
#include "bin/hbmon/notify/receiver.h"
#include "bin/hbmon/probe/probe_spec.h"
#include "bin/hbmon/verbs/verbs.h"

#include "base/banned.h"

/* Print the type and name of each key of the named sections, for dev/check/check-section-keys. */
static enum exit_code dump_sections(const void *config, struct opt_operands operands,
				    struct out *out)
{
	(void)config;
	(void)operands;
	for (size_t i = 0; watch_section_types[i] != NULL; i++)
		for (const struct opt *o = watch_section_types[i]->options; o->name != NULL; o++) {
			out_add(out, span_str(watch_section_types[i]->name));
			out_char(out, '\t');
			out_add(out, span_str(o->name));
			out_char(out, '\n');
		}
	return EXIT_YES;
}

static const char *validate_http_url(const char *text)
{
	struct url url;

	if (url_parse(span_str(text), &url) != NULL || !url_scheme_is_http(url.scheme) ||
	    url.user.data != NULL || strpbrk(text, " ?#") != NULL)
		return "expected http[s]://HOST[:PORT][/PATH]";
	return strlen(text) + sizeof("/") > NOTIFICATION_URL_BYTES ? "too long" : NULL;
}

const struct opt watch_options[] = {
	OPT_TEXT("name", 'n', watch_config, name, "NAME",
		 "name of this monitor (default: the name stored in --state, or the host name)"),
	OPT_TEXT("listen", 'l', watch_config, input.listen, "ADDRESS",
		 "UDP and TCP address to listen on (default: 127.0.0.1:7788)",
		 .access = OPT_ACCESS_ADDRESS),
	OPT_TEXT("key-file", 'k', watch_config, input.key_file, "FILE",
		 "the monitor's key, from which sender keys are derived", .hint = OPT_HINT_FILE,
		 .is_reloadable = true, .access = OPT_ACCESS_REVOKING),
	OPT_TEXT("old-key-file", 0, watch_config, input.old_key_file, "FILE",
		 "also accept keys derived from this previous key", .hint = OPT_HINT_FILE,
		 .is_reloadable = true),
	OPT_FLAG("insecure", 0, watch_config, input.is_insecure,
		 "allow a non-loopback address without a key", .conflicts = "key-file",
		 .is_reloadable = true, .access = OPT_ACCESS_SETTING),
	OPT_DURATION("detect", 0, watch_config, input.detect_ms, "TIME", 100, 86400000,
		     "maximum time to detect a failure (default: 3s)", .is_reloadable = true),
	OPT_TEXT("observers", 0, watch_config, input.observers, "HOST:PORT,...",
		 "other monitors to consult before a sender is declared down"),
	OPT_NUMBER("quorum", 0, watch_config, input.quorum, "N", 1, 16,
		   "monitors that must miss a sender before it is down (default: a majority)",
		   .is_reloadable = true),
	OPT_TEXT("canary", 0, watch_config, input.canary, "TARGET",
		 "probe target that responds whenever the network works",
		 .validate = probe_spec_validate_target),
	OPT_FLAG("canary-public", 0, watch_config, is_canary_public,
		 "verify the canary with the system's CAs instead of the TLS options",
		 .is_reloadable = true),
	OPT_TEXT("hook", 0, watch_config, hooks.hook, "COMMAND",
		 "run this shell command when a sender, job or probe becomes up, down or left",
		 .is_reloadable = true),
	OPT_DURATION("hook-timeout", 0, watch_config, hooks.hook_timeout_ms, "TIME", 1, 86400000,
		     "terminate a hook and its children after this time (default: 30s)",
		     .is_reloadable = true),
	OPT_DURATION("flap-half-life", 0, watch_config, half_life_ms, "TIME", 0, 86400000,
		     "half-life of the flap penalty; 0 disables flap suppression (default: 15m)",
		     .is_reloadable = true),
	OPT_DURATION("suspect-alert", 0, watch_config, suspect_alert_ms, "TIME", 100, 86400000,
		     "alert when a subject has been suspect for this long (default: 1m)",
		     .is_reloadable = true),
	OPT_TEXT("state", 0, watch_config, state, "DIR",
		 "keep events and state here (default: in the user's state directory)",
		 .hint = OPT_HINT_DIR),
	OPT_TEXT("http", 0, watch_config, http, "ADDRESS",
		 "serve a status page and metrics at this address, over TLS with --tls-cert",
		 .access = OPT_ACCESS_ADDRESS),
	OPT_TEXT("http-url", 0, watch_config, http_url, "URL",
		 "URL of the status page for links in alerts (default: from --http)",
		 .validate = validate_http_url, .is_reloadable = true),
	OPT_TEXT("title", 0, watch_config, title, "TEXT",
		 "title of the status page (default: the monitor's name)",
		 .validate = subject_labels_validate_title, .is_reloadable = true),
	OPT_TEXT("ping-listen", 0, watch_config, ping.listen, "ADDRESS",
		 "accept job reports from curl at this address, over TLS with --tls-cert",
		 .access = OPT_ACCESS_ADDRESS),
	TLS_OPTIONS(watch_config, tls),
	TLS_CLIENT_AUTH_OPTION(watch_config, client_auth),
	OPT_FLAG("allow-plaintext", 0, watch_config, allows_plaintext,
		 "also accept HTTP clients that do not use TLS", .is_reloadable = true,
		 .access = OPT_ACCESS_SETTING),
	CONTROL_PATH_OPTION(watch_config, control),
	OPT_FLAG("dump-sections", 0, watch_config, is_dump,
		 "print the keys of each type of section, then exit", .is_hidden = true,
		 .answer = dump_sections),
	OPT_JSON(watch_config),
	DAEMON_OPTIONS(watch_config, daemon),
	{ .name = NULL },
};

const struct config_section_type *const watch_section_types[] = {
	&sender_section, &monitor_section, &job_section, &probe_section, &receiver_section, NULL,
};

/* Return what must precede the configured address of the status page to make it a URL. */
static const char *page_scheme(const struct watch_config *c)
{
	if (c->http_url != NULL)
		return ""; /* it is a URL already */
	return c->tls.cert != NULL ? "https://" : "http://";
}

static bool is_wildcard_address(const char *address)
{
	return strncmp(address, "*:", 2) == 0 || strncmp(address, "0.0.0.0:", 8) == 0 ||
	       strncmp(address, "[::]:", 5) == 0;
}

void watch_config_page_url(const struct watch_config *c, char url[static NOTIFICATION_URL_BYTES])
{
	const char *address = c->http_url != NULL ? c->http_url : c->http;
	const char *scheme = page_scheme(c);
	char host[HOST_NAME_MAX + 1] = "";

	url[0] = '\0';
	if (address == NULL || address[0] == '\0')
		return;
	/* Replace a wildcard with the name of this host, and keep only the port. */
	if (is_wildcard_address(address)) {
		(void)gethostname(host, sizeof(host)); /* the buffer holds any name */
		address = strrchr(address, ':');
	}
	(void)snprintf(url, NOTIFICATION_URL_BYTES, "%s%s%s%s", scheme, host, address,
		       address[strlen(address) - 1] == '/' ? "" : "/");
}

struct watch_config watch_config_complete(const struct daemon_settings *settings,
					  const struct watch_config *c)
{
	struct watch_config complete = *c;

	complete.sections = daemon_settings_sections(settings, c);
	complete.input.sections = complete.sections;
	complete.has_own_ca = c->tls.ca != NULL;
	complete.tls = tls_options_with_environment(c->tls);
	complete.tls.is_server_cert = c->http != NULL || c->ping.listen != NULL;
	complete.ping =
		(struct ping_server_settings){ .listen = c->ping.listen,
					       .key_files = { c->input.key_file,
							      c->input.old_key_file },
					       .sections = complete.sections,
					       .tls = complete.tls,
					       .allows_plaintext = c->allows_plaintext != 0 };
	/* The check of --canary uses the same TLS files, unless --canary-public is given. */
	if (!c->is_canary_public)
		complete.input.canary_tls = complete.tls;
	return complete;
}

static bool wants_client_certificates(const struct tls_credentials_config *config)
{
	return config->client_auth != TLS_CLIENT_AUTH_AUTO &&
	       config->client_auth != TLS_CLIENT_AUTH_NONE;
}

/*
 * Refuse a page that faces the network, and that looks protected by the monitor's CA but is not. A
 * CA without a certificate is fine otherwise, because the check of --canary uses it.
 */
static int check_page_protected(const struct watch_config *c, struct err *err)
{
	struct address_list list = { .count = 0 };

	if (c->http == NULL || !c->has_own_ca || c->tls.cert != NULL)
		return 0;
	if (c->client_auth == TLS_CLIENT_AUTH_NONE)
		return 0;
	if (address_resolve(span_str(c->http), &list, NULL) < 0)
		return 0; /* the attempt to listen reports that */
	for (size_t i = 0; i < list.count; i++)
		if (!address_is_loopback(&list.all[i]))
			return err_set_hinted(
				err, -EINVAL,
				ERR_TEXT("--http %s would serve any client, because --tls-ca does "
					 "not protect it without --tls-cert",
					 c->http),
				"add --tls-cert; only if anyone who can connect may read the "
				"status and the output of jobs, use --tls-client-auth none");
	return 0;
}

/*
 * Credentials are kept only for the status page (--http), which config.is_server stands for.
 * Otherwise the files are read just to validate them and to learn when they expire.
 */
int watch_tls_open(struct watch_tls *out, const struct watch_config *c, struct err *err)
{
	const struct tls_credentials_config config = {
		.files = c->tls,
		.is_server = c->http != NULL && c->tls.cert != NULL,
		.client_auth = (enum tls_client_auth)c->client_auth,
		.protocols = "http/1.1"
	};
	struct tls_credentials *credentials;
	int r;

	*out = (struct watch_tls){ .server = NULL };
	if (!config.is_server && wants_client_certificates(&config))
		return err_set(err, -EINVAL, "--tls-client-auth requires --http and --tls-cert");
	/* is_server_cert is set if there is a server, that is, with --http or --ping-listen. */
	if (c->allows_plaintext && (c->tls.cert == NULL || !c->tls.is_server_cert))
		return err_set(
			err, -EINVAL,
			"--allow-plaintext requires --tls-cert, and --http or --ping-listen");
	if (c->is_canary_public && c->input.canary == NULL)
		return err_set(err, -EINVAL, "--canary-public requires --canary");
	r = check_page_protected(c, err);
	if (r < 0 || !tls_options_is_specified(c->tls))
		return r;
	r = config_search_open_tls(&credentials, &config, err);
	if (r < 0)
		return r;
	out->expiry = tls_credentials_expiry(credentials);
	if (config.is_server)
		out->server = credentials;
	else
		tls_credentials_free(credentials); /* HTTP clients read the files themselves */
	return 0;
}

struct status_access watch_config_access(const struct watch_config *c)
{
	return (struct status_access){ .allows_plaintext = c->allows_plaintext != 0,
				       .trusts_any_client =
					       c->client_auth == TLS_CLIENT_AUTH_NONE };
}

void watch_config_warn_if_unprotected(const struct watch_config *c, bool had_tls)
{
	config_warnings_log_secrets(c->sections);
	if (had_tls && c->http != NULL && c->tls.cert == NULL)
		log_warning("--http now serves any client in plain text, because --tls-cert was "
			    "removed");
}

int watch_settings_load(struct daemon_settings **out, const char *path, struct err *err)
{
	struct watch_config *defaults = watch_verb.config;
	const struct daemon_settings_spec spec = { .tool = "hbmon",
						   .verb = &watch_verb,
						   .section_types = watch_section_types,
						   .size = sizeof(*defaults),
						   .options = &defaults->daemon };

	defaults->daemon.config = path;
	return daemon_settings_load(out, &spec, err);
}
