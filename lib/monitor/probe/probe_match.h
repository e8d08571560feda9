/*
 * Matches a response body against a Perl-compatible regular expression. The probed server chooses
 * the body, and matching blocks the event loop, so its time and memory are limited.
 */
#ifndef MONITOR_PROBE_PROBE_MATCH_H
#define MONITOR_PROBE_PROBE_MATCH_H

#include "base/err.h"
#include "base/span.h"

enum {
	PROBE_MATCH_CPU_MS = 100,
	PROBE_MATCH_MEMORY_MIB = 8
};

/* Return 0 if pattern is valid, -EINVAL if it is not, or -ELIBACC if PCRE2 is not installed. */
int probe_match_check(const char *pattern, struct err *err) __attribute__((warn_unused_result));

/*
 * Return 1 if a line of body matches a valid pattern, and 0 if none does. Lines end at LF, CRLF or
 * NUL. Return -ETIME or -ENOMEM, with the limit in err, if matching was abandoned.
 */
int probe_match(const char *pattern, struct span body, struct err *err)
	__attribute__((warn_unused_result));

#endif
