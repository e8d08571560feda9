/*
 * Periodically applies the time limits of hbmon.conf(5) to the senders that have stopped:
 *
 * - A sender that has left (stopped in an orderly way) is declared down if it does not return
 *   within its `absence` setting.
 * - A sender that hbmon.conf does not declare is forgotten once it has been down or left for longer
 *   than its `expire` setting, unless it is in maintenance or still connected.
 * - The memory of all forgotten senders is freed.
 */
#ifndef HBMON_HEARTBEAT_EXPIRY_H
#define HBMON_HEARTBEAT_EXPIRY_H

#include "bin/hbmon/heartbeat/monitor.h"

struct expiry_pass {
	struct monitor *monitor;
	struct subject_table *subjects;
	const struct config_sections *sections;
	uint64_t now_ms; /* Unix time */
	uint64_t restored_now_ms; /* the time by which to judge the absence of a restored sender */
	bool is_informed; /* this monitor would know of a sender that has returned */
};

/*
 * Make one pass over all senders. Call monitor_pin first for each sender to which a pointer is
 * held. A subject is freed by the pass after the one that forgets it, when its event has been
 * delivered.
 */
void expiry_run(const struct expiry_pass *pass);

/* Return the time between passes. */
uint64_t expiry_interval_ms(const struct config_sections *sections);

/* Forget the senders that are down or have left, and that only the old sections declare. */
void expiry_forget_removed(const struct expiry_pass *pass, const struct config_sections *old);

#endif
