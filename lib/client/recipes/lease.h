/*
 * Keeps a lease alive, and tracks the deadline until which its owner may rely on it.
 *
 * The store counts the TTL from when it receives a renewal. The owner counts from when it sent the
 * last acknowledged renewal, so its deadline comes first regardless of network delays. The owner's
 * clock keeps running while its host is suspended (CLOCK_BOOTTIME).
 *
 *	result = lease_grant(&lease, store, STORE_PROCESS, 10, &err);
 *	while (lease_left_ms(&lease) > 0) {
 *		...wait for work, at most lease_due_ms(&lease)...
 *		lease_renew_if_due(&lease, &err);
 *	}
 */
#ifndef CLIENT_RECIPES_LEASE_H
#define CLIENT_RECIPES_LEASE_H

#include <stdint.h>

#include "client/store.h"

struct lease {
	struct store *store; /* all members except id, ttl_s and deadline_ms are private */
	uint64_t id, ttl_s;
	uint64_t margin_s; /* see lease_set_margin */
	uint64_t deadline_ms; /* clock_now_ms time after which the lease may have expired */
	uint64_t renewal_ms; /* time of the next renewal */
};

/* Grant a lease for ttl_s seconds. The store may grant more; l->ttl_s is the actual TTL. */
enum store_result lease_grant(struct lease *l, struct store *s, enum store_owner owner,
			      uint64_t ttl_s, struct err *err);

/* Take over an existing lease by renewing it. Return STORE_REFUSED if it does not exist. */
enum store_result lease_adopt(struct lease *l, struct store *s, uint64_t id, struct err *err);

/*
 * Move the owner's deadline margin_s seconds before the store's, so that an unrevoked lease
 * outlasts the owner's work by that long. margin_s must be less than l->ttl_s.
 */
void lease_set_margin(struct lease *l, uint64_t margin_s);

/* Return the milliseconds until the next renewal, or 0 if it is due. */
uint64_t lease_due_ms(const struct lease *l);

/* Return the milliseconds until the owner's deadline, or 0 if it has passed. */
uint64_t lease_left_ms(const struct lease *l);

/*
 * Renew the lease if a renewal is due, and otherwise return STORE_DONE. A renewal is due after a
 * third of the time to the deadline (an eighth, if that time is at most 2 s), or 100 ms after a
 * failure. On a database, it may be due somewhat earlier. The call can block past the deadline, for
 * up to the store's timeout.
 *
 * Return STORE_REFUSED and clear the deadline if the lease no longer exists. After any other
 * failure, the caller may retry until the deadline.
 */
enum store_result lease_renew_if_due(struct lease *l, struct err *err);

#endif
