/*
 * The settings of a probe. One list of options serves both hbmon probe and the [probe] sections of
 * hbmon.conf; see hbmon-probe(1).
 */
#ifndef HBMON_PROBE_PROBE_SETTINGS_H
#define HBMON_PROBE_PROBE_SETTINGS_H

#include <stddef.h>

#include "base/assert.h"
#include "cli/opt.h"
#include "net/tls/tls_options.h"
#include "bin/hbmon/event/subject_labels.h"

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
	bool accepts_refused_login; /* in a wait, it passes with a warning */
	uint64_t certificate_warning_ms; /* 0: no warning */
	/* The value comes from a pattern or is built in, and so need not apply to this target. */
	bool inherits_redirects, inherits_certificate_warning;
	struct tls_options tls;
	bool inherits_tls; /* an http target reads the files only when a redirect needs them */
	const char *tls_name, *tls_pin;
	struct opt_texts headers, body_matches;
};

static_assert(offsetof(struct probe_settings, labels) == 0, "shared options use its offsets");

#define PROBE_SETTINGS_DEFAULTS \
	.interval_ms = 10000, .timeout_ms = 3000, .rise = 2, .fall = 3, PROBE_CHECK_DEFAULTS
#define PROBE_CHECK_DEFAULTS \
	.redirects = PROBE_REDIRECTS_UNSET, .certificate_warning_ms = PROBE_WARN_BY_LIFETIME

/* The option table rows for a struct probe_settings at offset 0, without target and labels. */
#define PROBE_OPTIONS \
	PROBE_INTERVAL_OPTION("time between checks (default: 10s)"), \
		PROBE_TIMEOUT_OPTION('t', "time limit for each check (default: 3s)"), \
		PROBE_RISE_OPTION("report up after N consecutive successes (default: 2)"), \
		PROBE_FALL_OPTION("report down after N consecutive failures (default: 3)"), \
		PROBE_CHECK_OPTIONS("follow at most N redirects (default: 10)")

/* The parts of PROBE_OPTIONS, for verbs that have other defaults. */
#define PROBE_INTERVAL_OPTION(text) \
	OPT_DURATION("interval", 0, probe_settings, interval_ms, "TIME", 10, PROBE_DAY_MS, text)
#define PROBE_TIMEOUT_OPTION(short_name, text) \
	OPT_SECONDS("timeout", short_name, probe_settings, timeout_ms, "TIME", 1, PROBE_DAY_MS, \
		    text)
#define PROBE_RISE_OPTION(text) OPT_NUMBER("rise", 0, probe_settings, rise, "N", 1, 1000000, text)
#define PROBE_FALL_OPTION(text) OPT_NUMBER("fall", 0, probe_settings, fall, "N", 1, 1000000, text)
#define PROBE_CHECK_OPTIONS(redirects_text) \
	OPT_DURATION("max-latency", 0, probe_settings, max_latency_ms, "TIME", 0, PROBE_DAY_MS, \
		     "warn if a check takes longer than this"), \
		OPT_TEXT("http-method", 0, probe_settings, method, "METHOD", \
			 "HTTP method (default: GET, or POST with a body)"), \
		OPT_TEXTS("header", 0, probe_settings, headers, "HEADER", \
			  "request header, as NAME: VALUE (repeatable)"), \
		OPT_TEXT("header-file", 0, probe_settings, header_file, "FILE", \
			 "read secret request headers from FILE, one per line", \
			 .hint = OPT_HINT_FILE), \
		OPT_TEXT("body", 0, probe_settings, body, "TEXT", "request body", \
			 .conflicts = "body-file"), \
		OPT_TEXT("body-file", 0, probe_settings, body_file, "FILE", \
			 "read the request body from FILE", .hint = OPT_HINT_FILE, \
			 .conflicts = "body"), \
		OPT_TEXT("http-status", 0, probe_settings, status, "LIST", \
			 "expected HTTP statuses, such as 200,401-403 (default: 200-299)"), \
		OPT_TEXTS("body-match", 0, probe_settings, body_matches, "REGEX", \
			  "require the response body to match REGEX (repeatable)"), \
		OPT_NUMBER("redirects", 0, probe_settings, redirects, "N", 0, PROBE_REDIRECTS_MAX, \
			   redirects_text), \
		OPT_TEXT("proxy", 0, probe_settings, proxy, "URL", \
			 "send requests through this HTTP proxy"), \
		OPT_DURATION("certificate-warning", 0, probe_settings, certificate_warning_ms, \
			     "TIME", 0, 36500 * (uint64_t)PROBE_DAY_MS, \
			     "warn this long before a certificate expires (default: up to 14d)"), \
		OPT_TEXT("tls-name", 0, probe_settings, tls_name, "NAME", \
			 "expect a certificate for NAME instead of the target's host"), \
		OPT_TEXT("tls-pin", 0, probe_settings, tls_pin, "PIN", \
			 "accept only the public key with this hash, as sha256//BASE64"), \
		TLS_OPTIONS(probe_settings, tls)

/* The [probe] section, whose values are a struct probe_settings. */
extern const struct config_section_type probe_section;

#endif
