/*
 * Defines the options of hbmon watch, and loads the TLS settings that follow from them.
 */
#include "watch_options.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/url.h"
#include "engine/hbmon/action/hook_runner.h"
#include "engine/hbmon/control.h"
#include "engine/hbmon/job/job_section.h"
#include "engine/hbmon/notify/receiver.h"
#include "engine/hbmon/probe/probe_spec.h"
#include "verbs.h"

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

/* clang-format off */
const struct opt watch_options[] = {
	{ .name = "name", .letter = 'n', OPT_BIND(OPT_TEXT, struct watch_config, input.name),
	  .argument = "NAME",
	  .help = "name of this monitor in events (default: the host name)" },
	{ .name = "listen", .letter = 'l', OPT_BIND(OPT_TEXT, struct watch_config, input.listen),
	  .argument = "ADDRESS",
	  .help = "UDP and TCP address to listen on (default: 127.0.0.1:7788)" },
	{ .name = "key-file", .letter = 'k',
	  OPT_BIND(OPT_TEXT, struct watch_config, input.key_file), .argument = "FILE",
	  .hint = OPT_HINT_FILE, .is_reloadable = true,
	  .help = "the monitor's key, from which sender keys are derived" },
	{ .name = "old-key-file", OPT_BIND(OPT_TEXT, struct watch_config, input.old_key_file),
	  .argument = "FILE", .hint = OPT_HINT_FILE,
	  .is_reloadable = true,
	  .help = "also accept keys derived from this previous key" },
	{ .name = "insecure", OPT_BIND(OPT_FLAG, struct watch_config, input.is_insecure),
	  .value = 1, .conflicts = "key-file", .is_reloadable = true,
	  .help = "allow a non-loopback address without a key" },
	{ .name = "detect", OPT_BIND(OPT_DURATION, struct watch_config, input.detect_ms),
	  .argument = "TIME", .min = 100, .max = 86400000,
	  .is_reloadable = true,
	  .help = "maximum time to detect a failure (default: 3s)" },
	{ .name = "observers", OPT_BIND(OPT_TEXT, struct watch_config, input.observers),
	  .argument = "HOST:PORT,...",
	  .help = "other monitors to consult before a sender is declared down" },
	{ .name = "quorum", OPT_BIND(OPT_NUMBER, struct watch_config, input.quorum),
	  .argument = "N", .min = 1, .max = 16, .is_reloadable = true,
	  .help = "monitors that must miss a sender before it is down (default: a majority)" },
	{ .name = "canary", OPT_BIND(OPT_TEXT, struct watch_config, input.canary),
	  .argument = "TARGET", .validate = probe_spec_validate_target,
	  .help = "probe target that responds whenever the network works" },
	{ .name = "canary-public", OPT_BIND(OPT_FLAG, struct watch_config, is_canary_public),
	  .value = 1, .is_reloadable = true,
	  .help = "verify the canary with the system's CAs instead of the TLS options" },
	{ .name = "hook", OPT_BIND(OPT_TEXT, struct watch_config, hooks.hook),
	  .argument = "COMMAND", .validate = hook_runner_validate_command,
	  .is_reloadable = true,
	  .help = "run this shell command when a sender becomes up, down or left" },
	{ .name = "hook-timeout",
	  OPT_BIND(OPT_DURATION, struct watch_config, hooks.hook_timeout_ms), .argument = "TIME",
	  .min = 1, .max = 86400000, .is_reloadable = true,
	  .help = "terminate a hook and its children after this time (default: 30s)" },
	{ .name = "flap-half-life", OPT_BIND(OPT_DURATION, struct watch_config, half_life_ms),
	  .argument = "TIME", .min = 0, .max = 86400000,
	  .is_reloadable = true,
	  .help = "half-life of the flap penalty; 0 disables flap suppression (default: 15m)" },
	{ .name = "suspect-alert", OPT_BIND(OPT_DURATION, struct watch_config, suspect_alert_ms),
	  .argument = "TIME", .min = 100, .max = 86400000,
	  .is_reloadable = true,
	  .help = "alert when a subject has been suspect for this long (default: 1m)" },
	{ .name = "state", OPT_BIND(OPT_TEXT, struct watch_config, state), .argument = "DIR",
	  .hint = OPT_HINT_DIR,
	  .help = "directory in which to persist events and state (default: none)" },
	{ .name = "http", OPT_BIND(OPT_TEXT, struct watch_config, http), .argument = "ADDRESS",
	  .help = "serve a status page and metrics at this address, over TLS with --tls-cert" },
	{ .name = "http-url", OPT_BIND(OPT_TEXT, struct watch_config, http_url), .argument = "URL",
	  .validate = validate_http_url, .is_reloadable = true,
	  .help = "URL of the status page for links in alerts (default: from --http)" },
	{ .name = "title", OPT_BIND(OPT_TEXT, struct watch_config, title), .argument = "TEXT",
	  .validate = subject_labels_validate_title, .is_reloadable = true,
	  .help = "title of the status page (default: the monitor's name)" },
	{ .name = "ping-listen", OPT_BIND(OPT_TEXT, struct watch_config, ping.listen),
	  .argument = "ADDRESS",
	  .help = "accept job reports from curl at this address, over TLS with --tls-cert" },
	TLS_OPTIONS(struct watch_config, tls),
	TLS_CLIENT_AUTH_OPTION(struct watch_config, client_auth),
	{ .name = "allow-plaintext", OPT_BIND(OPT_FLAG, struct watch_config, allows_plaintext),
	  .value = 1, .is_reloadable = true,
	  .help = "also accept HTTP clients that do not use TLS" },
	CONTROL_PATH_OPTION(struct watch_config, control),
	{ .name = "dump-sections", OPT_BIND(OPT_FLAG, struct watch_config, is_dump), .value = 1,
	  .is_hidden = true, .answer = dump_sections,
	  .help = "print the keys of each type of section, then exit" },
	OPT_JSON(watch_config),
	DAEMON_OPTIONS(struct watch_config, daemon),
	{ .name = NULL },
};

const struct config_section_type *const watch_section_types[] = {
	&sender_section,
	&monitor_section,
	&job_section,
	&probe_section,
	&receiver_section,
	NULL,
};
/* clang-format on */

void watch_config_page_url(const struct watch_config *c, char url[static NOTIFICATION_URL_BYTES])
{
	const char *rest = c->http_url != NULL ? c->http_url : c->http;
	const char *scheme = c->http_url != NULL   ? ""
			     : c->tls.cert != NULL ? "https://"
						   : "http://";
	char host[HOST_NAME_MAX + 1] = "";

	url[0] = '\0';
	if (rest == NULL || rest[0] == '\0')
		return;
	if (strncmp(rest, "*:", 2) == 0 || strncmp(rest, "0.0.0.0:", 8) == 0 ||
	    strncmp(rest, "[::]:", 5) == 0) {
		(void)gethostname(host, sizeof(host)); /* the buffer holds any name */
		rest = strrchr(rest, ':');
	}
	(void)snprintf(url, NOTIFICATION_URL_BYTES, "%s%s%s%s", scheme, host, rest,
		       rest[strlen(rest) - 1] == '/' ? "" : "/");
}

struct watch_config watch_config_complete(const struct daemon_settings *settings,
					  const struct watch_config *c)
{
	struct watch_config complete = *c;

	complete.sections = daemon_settings_sections(settings, c);
	complete.input.sections = complete.sections;
	complete.tls = tls_options_with_environment(c->tls);
	complete.tls.is_server_cert = c->http != NULL || c->ping.listen != NULL;
	complete.ping =
		(struct ping_server_settings){ .listen = c->ping.listen,
					       .key_files = { c->input.key_file,
							      c->input.old_key_file },
					       .sections = complete.sections,
					       .tls = complete.tls,
					       .allows_plaintext = c->allows_plaintext != 0 };
	if (!c->is_canary_public)
		complete.input.canary_tls = complete.tls;
	return complete;
}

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
	if (!config.is_server && config.client_auth != TLS_CLIENT_AUTH_AUTO &&
	    config.client_auth != TLS_CLIENT_AUTH_NONE)
		return err_set(err, -EINVAL, "--tls-client-auth requires --http and --tls-cert");
	if (c->allows_plaintext && (c->tls.cert == NULL || !c->tls.is_server_cert))
		return err_set(
			err, -EINVAL,
			"--allow-plaintext requires --tls-cert, and --http or --ping-listen");
	if (c->is_canary_public && c->input.canary == NULL)
		return err_set(err, -EINVAL, "--canary-public requires --canary");
	if (!tls_options_is_specified(c->tls))
		return 0;
	r = tls_credentials_open(&credentials, &config, err);
	if (r < 0)
		return r;
	out->expiry = tls_credentials_expiry(credentials);
	if (config.is_server)
		out->server = credentials;
	else
		tls_credentials_free(credentials); /* HTTP clients read the files themselves */
	return 0;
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
