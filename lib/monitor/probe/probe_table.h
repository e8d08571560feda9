/*
 * The probes that a monitor runs.
 */
#ifndef MONITOR_PROBE_PROBE_TABLE_H
#define MONITOR_PROBE_PROBE_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

struct probe_table;

/* The result of a probe's last check. The strings are valid until control returns to the loop. */
struct probe_details {
	const char *target; /* without user, password or other secrets */
	uint64_t checked_ms; /* Unix time of the last check; 0 if none */
	uint64_t latency_us;
	uint64_t certificate_expires_ms; /* Unix time; 0 if none */
	const char *result; /* one line */
};

/* Describe a probe. Return false if t is NULL or has no probe of that name. */
bool probe_table_details(const struct probe_table *t, struct span name, struct probe_details *out);

#endif
