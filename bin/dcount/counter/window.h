/*
 * Times the window of a temporary change (counter.h), which is what `dcount limit --per` makes.
 *
 * The invariant: a call that has made such a change succeeds only if the change will count for a
 * whole window from that moment, less WINDOW_LATE_MS, or if a reset has removed the change. The
 * caller acts only then, so the time that the store took to respond is no part of the window.
 *
 * A change ends with its lease or at its stored END, so a lease is never renewed. The two are only
 * written together, and neither starts before the lease was requested. If the response to that
 * write comes too late, both are replaced. Each replacement adds a larger margin to the window,
 * until the margin covers the store's delay.
 */
#ifndef DCOUNT_COUNTER_WINDOW_H
#define DCOUNT_COUNTER_WINDOW_H

#include <stdint.h>

#include "client/store.h"
#include "bin/dcount/counter/counter.h"

constexpr uint64_t WINDOW_LATE_MS = 200;

/* The caller sets all but the last field. */
struct window {
	struct store *store;
	struct span key; /* of the change's shard */
	int64_t amount;
	uint64_t mark;
	uint64_t length_s;
	uint64_t lease; /* of the shard */
	uint64_t start_ms; /* by clock_now_ms, no later than the request for that lease */
	unsigned extensions; /* private: how often the window has been found late */
};

/* Return the TTL that a lease of the shard needs. */
uint64_t window_ttl_s(const struct window *w);

/* Format the value of the shard, for a lease that has just been granted. */
void window_format(const struct window *w, char text[static COUNTER_VALUE_BYTES]);

/*
 * Establish the invariant for a change that has been written, and update w->lease. If *is_held_out
 * is true, the call must succeed without another request to the store. If it is false, the window
 * has ended or the store is too slow, and the caller must withdraw the change.
 */
enum store_result window_hold(struct window *w, bool *is_held_out, struct err *err);

#endif
