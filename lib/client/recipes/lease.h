/*
 * A lease that is kept alive, and the time until which its owner may act on it. The store counts
 * the time of a lease from when it hears a renewal, the owner from when it sent the last one that
 * was answered: whatever the network does, the owner's deadline comes first. Both clocks run while
 * the host sleeps (CLOCK_BOOTTIME).
 *
 *	result = lease_grant(&lease, store, 10, &err);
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
	struct store *store; /* private, but for id, ttl_s and deadline_ms */
	uint64_t id, ttl_s;
	uint64_t margin_s; /* the owner's time ends so much earlier */
	uint64_t deadline_ms; /* of clock_now_ms: after it the lease may have ended */
	uint64_t renewal_ms; /* when the next one is due */
};

/* ttl_s as the store gives it may be more than was asked for. */
enum store_result lease_grant(struct lease *l, struct store *s, uint64_t ttl_s, struct err *err);

/* Takes over a lease that exists, by renewing it; STORE_REFUSED where it does not. */
enum store_result lease_adopt(struct lease *l, struct store *s, uint64_t id, struct err *err);

/*
 * Ends the owner's time this much before the store's, so that a lease that is not revoked stays for
 * a while.
 */
void lease_set_margin(struct lease *l, uint64_t margin_s);

/* How long until a renewal is due, and until the deadline; 0: it is time. */
uint64_t lease_due_ms(const struct lease *l);
uint64_t lease_left_ms(const struct lease *l);

/*
 * Renews when it is due. STORE_REFUSED when the lease is gone, and the deadline with it; after
 * another failure it may be tried again until the deadline.
 */
enum store_result lease_renew_if_due(struct lease *l, struct err *err);

#endif
