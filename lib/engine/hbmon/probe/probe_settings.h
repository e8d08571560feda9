/*
 * The settings of a probe. One list of options serves both hbmon probe and the [probe] sections of
 * hbmon.conf; see hbmon-probes(5).
 */
#ifndef ENGINE_HBMON_PROBE_PROBE_SETTINGS_H
#define ENGINE_HBMON_PROBE_PROBE_SETTINGS_H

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
	uint64_t certificate_warning_ms; /* 0: no warning */
	/* The value comes from a pattern or is built in, and so need not apply to this target. */
	bool inherits_redirects, inherits_certificate_warning;
	struct tls_options tls;
	const char *tls_name, *tls_pin;
	struct opt_few_texts headers, body_matches;
};

/* clang-format off */
#define PROBE_SETTINGS_DEFAULTS \
	{ .interval_ms = 10000, .timeout_ms = 3000, .rise = 2, .fall = 3, PROBE_CHECK_DEFAULTS }
#define PROBE_CHECK_DEFAULTS \
	.redirects = PROBE_REDIRECTS_UNSET, .certificate_warning_ms = PROBE_WARN_BY_LIFETIME

#define PROBE_OFFSET(member) offsetof(struct probe_settings, member)

/* The option table rows for a struct probe_settings at offset 0, without target and labels. */
#define PROBE_OPTIONS \
	PROBE_INTERVAL_OPTION("time between checks (default: 10s)"), \
	PROBE_TIMEOUT_OPTION("time limit for each check (default: 3s)"), \
	PROBE_RISE_OPTION("report up after N consecutive successes (default: 2)"), \
	PROBE_FALL_OPTION("report down after N consecutive failures (default: 3)"), \
	PROBE_CHECK_OPTIONS

/* The parts of PROBE_OPTIONS, for verbs whose timing has other defaults. */
#define PROBE_INTERVAL_OPTION(text) \
	{ .name = "interval", .kind = OPT_DURATION, .argument = "TIME", \
	  .min = 10, .max = PROBE_DAY_MS, .offset = PROBE_OFFSET(interval_ms), .help = (text) }
#define PROBE_TIMEOUT_OPTION(text) \
	{ .name = "timeout", .letter = 't', .kind = OPT_SECONDS, .argument = "TIME", \
	  .min = 1, .max = PROBE_DAY_MS, .offset = PROBE_OFFSET(timeout_ms), .help = (text) }
#define PROBE_RISE_OPTION(text) \
	{ .name = "rise", .kind = OPT_NUMBER, .argument = "N", .min = 1, .max = 1000000, \
	  .offset = PROBE_OFFSET(rise), .help = (text) }
#define PROBE_FALL_OPTION(text) \
	{ .name = "fall", .kind = OPT_NUMBER, .argument = "N", .min = 1, .max = 1000000, \
	  .offset = PROBE_OFFSET(fall), .help = (text) }
#define PROBE_CHECK_OPTIONS \
	{ .name = "max-latency", .kind = OPT_DURATION, .argument = "TIME", .max = PROBE_DAY_MS, \
	  .offset = PROBE_OFFSET(max_latency_ms), \
	  .help = "warn if a check takes longer than this" }, \
	{ .name = "http-method", .kind = OPT_TEXT, .argument = "METHOD", \
	  .offset = PROBE_OFFSET(method), \
	  .help = "HTTP method (default: GET, or POST with a body)" }, \
	{ .name = "header", .kind = OPT_TEXTS, .argument = "HEADER", \
	  .offset = PROBE_OFFSET(headers), \
	  .help = "request header, as NAME: VALUE (repeatable)" }, \
	{ .name = "header-file", .kind = OPT_TEXT, .argument = "FILE", .hint = OPT_HINT_FILE, \
	  .offset = PROBE_OFFSET(header_file), \
	  .help = "read secret request headers from FILE, one per line" }, \
	{ .name = "body", .kind = OPT_TEXT, .argument = "TEXT", .offset = PROBE_OFFSET(body), \
	  .conflicts = "body-file", .help = "request body" }, \
	{ .name = "body-file", .kind = OPT_TEXT, .argument = "FILE", .hint = OPT_HINT_FILE, \
	  .offset = PROBE_OFFSET(body_file), .conflicts = "body", \
	  .help = "read the request body from FILE" }, \
	{ .name = "http-status", .kind = OPT_TEXT, .argument = "LIST", \
	  .offset = PROBE_OFFSET(status), \
	  .help = "expected HTTP statuses, such as 200,401-403 (default: 200-299)" }, \
	{ .name = "body-match", .kind = OPT_TEXTS, .argument = "REGEX", \
	  .offset = PROBE_OFFSET(body_matches), \
	  .help = "require the response body to match REGEX (repeatable)" }, \
	{ .name = "redirects", .kind = OPT_NUMBER, .argument = "N", .max = PROBE_REDIRECTS_MAX, \
	  .offset = PROBE_OFFSET(redirects), \
	  .help = "follow at most N redirects (default: 10)" }, \
	{ .name = "proxy", .kind = OPT_TEXT, .argument = "URL", .offset = PROBE_OFFSET(proxy), \
	  .help = "send requests through this HTTP proxy" }, \
	{ .name = "certificate-warning", .kind = OPT_DURATION, .argument = "TIME", \
	  .max = 36500 * (uint64_t)PROBE_DAY_MS, .offset = PROBE_OFFSET(certificate_warning_ms), \
	  .help = "warn this long before a certificate expires (default: up to 14d)" }, \
	{ .name = "tls-name", .kind = OPT_TEXT, .argument = "NAME", \
	  .offset = PROBE_OFFSET(tls_name), \
	  .help = "expect a certificate for NAME instead of the target's host" }, \
	{ .name = "tls-pin", .kind = OPT_TEXT, .argument = "PIN", \
	  .offset = PROBE_OFFSET(tls_pin), \
	  .help = "accept only the public key with this hash, as sha256//BASE64" }, \
	TLS_OPTIONS(PROBE_OFFSET(tls))
/* clang-format on */

/* The [probe] section, whose values are a struct probe_settings. */
extern const struct config_section_type probe_section;

#endif
