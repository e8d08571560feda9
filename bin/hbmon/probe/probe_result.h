/*
 * The result of one health check.
 */
#ifndef HBMON_PROBE_PROBE_RESULT_H
#define HBMON_PROBE_PROBE_RESULT_H

#include "base/err.h"
#include "bin/hbmon/event/event_cause.h"

enum probe_outcome {
	PROBE_PASSED,
	PROBE_DEGRADED, /* passed with a warning */
	PROBE_FAILED,
	PROBE_UNRESOLVED, /* the name did not resolve, which may be the fault of the name server */
	/* This host has no route, lacks a resource or a permission, or was stalled. */
	PROBE_UNCHECKED
};

/*
 * The reasons for PROBE_DEGRADED, by precedence. A set has the bit 1 << reason for each. Sets are
 * stored in the journal, so the numbers must not change.
 */
enum probe_warning {
	PROBE_WARNING_PARTIAL,
	PROBE_WARNING_CERTIFICATE,
	PROBE_WARNING_SLOW,
	PROBE_WARNING_INTERMITTENT
};

enum {
	PROBE_WARNINGS = PROBE_WARNING_INTERMITTENT + 1
};

/* The component that has failed. The numbers are shared between monitors. */
enum probe_blame {
	PROBE_BLAME_UNKNOWN,
	PROBE_BLAME_PROCESS,
	PROBE_BLAME_HOST
};

struct probe_result {
	enum probe_outcome outcome;
	struct event_cause cause; /* CAUSE_NONE if the check passed */
	bool names_redirect; /* the detail begins with the target of a redirect */
	bool is_login_refused; /* a MySQL server is up, but has refused the login */
	enum probe_blame blame;
	unsigned warnings; /* the set of all reasons for PROBE_DEGRADED */
	uint64_t took_us;
	uint64_t certificate_expires_ms; /* Unix time; 0 if no certificate was verified */
	uint64_t overdue_expires_ms; /* likewise, of the certificates overdue for renewal */
	struct err detail; /* one line without secrets, also if the check passed */
};

#endif
