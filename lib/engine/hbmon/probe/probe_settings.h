/*
 * The settings of a probe. One list of options serves both hbmon probe and the [probe] sections of
 * hbmon.conf; see hbmon-probes(5).
 */
#ifndef ENGINE_HBMON_PROBE_PROBE_SETTINGS_H
#define ENGINE_HBMON_PROBE_PROBE_SETTINGS_H

#include <stddef.h>

#include "base/assert.h"
#include "cli/opt.h"
#include "engine/hbmon/event/subject_labels.h"
#include "net/tls/tls_options.h"

enum {
	PROBE_DAY_MS = 86400000,
	PROBE_REDIRECTS_DEFAULT = 10,
	PROBE_REDIRECTS_MAX = 20
};

/* The default certificate_warning_ms: a sixth of the lifetime, but at most 14 days. */
#define PROBE_WARN_BY_LIFETIME UINT64_MAX

/* The initial value of redirects, which stands for PROBE_REDIRECTS_DEFAULT. */
#define PROBE_REDIRECTS_UNSET UINT64_MAX

/* The strings are borrowed, and are NULL if they were not specified. */
struct probe_settings {
	struct subject_labels labels;
	const char *target, *target_file;
	uint64_t interval_ms, timeout_ms, rise, fall;
	uint64_t max_latency_ms; /* 0: no limit */
	const char *method, *header_file, *body, *body_file, *status, *proxy;
	uint64_t redirects;
	bool stays_on_host; /* unless redirects is set, a redirect to another host name fails */
	uint64_t certificate_warning_ms; /* 0: no warning */
	/* The value comes from a pattern or is built in, and so need not apply to this target. */
	bool inherits_redirects, inherits_certificate_warning;
	struct tls_options tls;
	bool inherits_tls; /* an http target reads the files only when a redirect needs them */
	const char *tls_name, *tls_pin;
	struct opt_few_texts headers, body_matches;
};

static_assert(offsetof(struct probe_settings, labels) == 0, "shared options use its offsets");

/* clang-format off */
#define PROBE_SETTINGS_DEFAULTS \
	{ .interval_ms = 10000, .timeout_ms = 3000, .rise = 2, .fall = 3, PROBE_CHECK_DEFAULTS }
#define PROBE_CHECK_DEFAULTS \
	.redirects = PROBE_REDIRECTS_UNSET, .certificate_warning_ms = PROBE_WARN_BY_LIFETIME

#define PROBE_BIND(kind, member) OPT_BIND(kind, struct probe_settings, member)

/* The option table rows for a struct probe_settings at offset 0, without target and labels. */
#define PROBE_OPTIONS \
	PROBE_INTERVAL_OPTION("time between checks (default: 10s)"), \
	PROBE_TIMEOUT_OPTION('t', "time limit for each check (default: 3s)"), \
	PROBE_RISE_OPTION("report up after N consecutive successes (default: 2)"), \
	PROBE_FALL_OPTION("report down after N consecutive failures (default: 3)"), \
	PROBE_CHECK_OPTIONS("follow at most N redirects (default: 10)")

/* The parts of PROBE_OPTIONS, for verbs that have other defaults. */
#define PROBE_INTERVAL_OPTION(text) \
	{ .name = "interval", PROBE_BIND(OPT_DURATION, interval_ms), .argument = "TIME", \
	  .min = 10, .max = PROBE_DAY_MS, .help = (text) }
#define PROBE_TIMEOUT_OPTION(short_name, text) \
	{ .name = "timeout", .letter = (short_name), PROBE_BIND(OPT_SECONDS, timeout_ms), \
	  .argument = "TIME", .min = 1, .max = PROBE_DAY_MS, .help = (text) }
#define PROBE_RISE_OPTION(text) \
	{ .name = "rise", PROBE_BIND(OPT_NUMBER, rise), .argument = "N", .min = 1, .max = 1000000, \
	  .help = (text) }
#define PROBE_FALL_OPTION(text) \
	{ .name = "fall", PROBE_BIND(OPT_NUMBER, fall), .argument = "N", .min = 1, .max = 1000000, \
	  .help = (text) }
#define PROBE_CHECK_OPTIONS(redirects_text) \
	{ .name = "max-latency", PROBE_BIND(OPT_DURATION, max_latency_ms), .argument = "TIME", \
	  .max = PROBE_DAY_MS, \
	  .help = "warn if a check takes longer than this" }, \
	{ .name = "http-method", PROBE_BIND(OPT_TEXT, method), .argument = "METHOD", \
	  .help = "HTTP method (default: GET, or POST with a body)" }, \
	{ .name = "header", PROBE_BIND(OPT_TEXTS, headers), .argument = "HEADER", \
	  .help = "request header, as NAME: VALUE (repeatable)" }, \
	{ .name = "header-file", PROBE_BIND(OPT_TEXT, header_file), .argument = "FILE", \
	  .hint = OPT_HINT_FILE, \
	  .help = "read secret request headers from FILE, one per line" }, \
	{ .name = "body", PROBE_BIND(OPT_TEXT, body), .argument = "TEXT", \
	  .conflicts = "body-file", .help = "request body" }, \
	{ .name = "body-file", PROBE_BIND(OPT_TEXT, body_file), .argument = "FILE", \
	  .hint = OPT_HINT_FILE, .conflicts = "body", \
	  .help = "read the request body from FILE" }, \
	{ .name = "http-status", PROBE_BIND(OPT_TEXT, status), .argument = "LIST", \
	  .help = "expected HTTP statuses, such as 200,401-403 (default: 200-299)" }, \
	{ .name = "body-match", PROBE_BIND(OPT_TEXTS, body_matches), .argument = "REGEX", \
	  .help = "require the response body to match REGEX (repeatable)" }, \
	{ .name = "redirects", PROBE_BIND(OPT_NUMBER, redirects), .argument = "N", \
	  .max = PROBE_REDIRECTS_MAX, .help = (redirects_text) }, \
	{ .name = "proxy", PROBE_BIND(OPT_TEXT, proxy), .argument = "URL", \
	  .help = "send requests through this HTTP proxy" }, \
	{ .name = "certificate-warning", PROBE_BIND(OPT_DURATION, certificate_warning_ms), \
	  .argument = "TIME", .max = 36500 * (uint64_t)PROBE_DAY_MS, \
	  .help = "warn this long before a certificate expires (default: up to 14d)" }, \
	{ .name = "tls-name", PROBE_BIND(OPT_TEXT, tls_name), .argument = "NAME", \
	  .help = "expect a certificate for NAME instead of the target's host" }, \
	{ .name = "tls-pin", PROBE_BIND(OPT_TEXT, tls_pin), .argument = "PIN", \
	  .help = "accept only the public key with this hash, as sha256//BASE64" }, \
	TLS_OPTIONS(struct probe_settings, tls)
/* clang-format on */

/* The [probe] section, whose values are a struct probe_settings. */
extern const struct config_section_type probe_section;

#endif
