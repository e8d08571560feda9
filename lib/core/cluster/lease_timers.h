/*
 * Timers that track when each lease expires on one cluster member's clock. Deadlines are absolute
 * times in milliseconds.
 *
 * The caller, replica/housekeeping, sets a timer to the lease's full TTL when the lease is granted
 * or renewed, and restarts all timers when this member becomes the leader. So that elections cannot
 * keep a long lease alive forever, the leader then shortens the timer by the age that ticks in the
 * log prove the lease to have (core/kv/lease.h).
 */
#ifndef CORE_CLUSTER_LEASE_TIMERS_H
#define CORE_CLUSTER_LEASE_TIMERS_H

#include <stdint.h>

#include "core/kv/lease.h"

struct lease_timers;

/* Return an empty set of timers, which the caller frees with lease_timers_free. */
struct lease_timers *lease_timers_new(void);
void lease_timers_free(struct lease_timers *t); /* t may be NULL */

/* Return a new set with a timer for each lease of kv, started at now_ms. This visits all leases. */
struct lease_timers *lease_timers_of(const struct kv *kv, uint64_t now_ms);

/*
 * Give every lease its full TTL from now_ms, in constant time. lease_timers_get returns the new
 * deadlines at once. lease_timers_next and lease_timers_due use a timer's old deadline until the
 * timer is set again, so the caller must confirm a due timer with lease_timers_get.
 */
void lease_timers_restart(struct lease_timers *t, uint64_t now_ms);

/* Start or reschedule the timer of a lease. */
void lease_timers_set(struct lease_timers *t, uint64_t lease, uint64_t deadline_ms);

/* Remove the timer of a lease, if it has one. */
void lease_timers_remove(struct lease_timers *t, uint64_t lease);

/* Return the deadline of a lease, or UINT64_MAX if it has no timer. */
uint64_t lease_timers_get(const struct lease_timers *t, const struct kv_lease *lease);

/* Return the earliest deadline, or UINT64_MAX if there are no timers. */
uint64_t lease_timers_next(struct lease_timers *t);

/*
 * If the earliest deadline is at or before now_ms, store its lease in *lease_out and return true.
 * The timer is not removed.
 */
bool lease_timers_due(struct lease_timers *t, uint64_t now_ms, uint64_t *lease_out);

#endif
