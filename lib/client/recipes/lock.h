/*
 * A place in the queue for a lock, and the lock when its turn has come. A place is a key that ends
 * with its lease. Each waiter watches only the place before its own, so a release wakes one.
 *
 *	result = lock_enter(&l, store, &options, &err);
 *	while (result == STORE_DONE && l.state == LOCK_WAITING)
 *		result = lock_wait(&l, UINT64_MAX, &err);
 *	if (l.state == LOCK_HELD)
 *		...until lease_left_ms(&l.lease) is 0, calling lock_wait now and then...
 *	lock_leave(&l);
 *
 * A lock is certainly held only until the deadline of its lease. After that another process may
 * hold it, even if this one has not heard of it.
 */
#ifndef CLIENT_RECIPES_LOCK_H
#define CLIENT_RECIPES_LOCK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "client/recipes/lease.h"
#include "client/recipes/lock_queue.h"
#include "client/store.h"

struct lock_options {
	const char *name;
	const char *command; /* shown to users who ask for the holder */
	enum lock_mode mode;
	enum lock_kind kind;
	uint64_t slots;
	uint64_t ttl_s;
	uint64_t delay_s; /* how much longer it stays locked if it is not released */
	bool is_try; /* do not queue behind others */
	bool outlives_process; /* kept by other processes after this one exits */
	bool is_election; /* its keys and its queue are those of etcd's elections; exclusive */
	struct span value; /* of an election: what others see of the leader */
};

enum lock_state {
	LOCK_BUSY, /* of a try: another holder is there */
	LOCK_WAITING,
	LOCK_HELD,
	LOCK_RELEASE_REQUESTED, /* held, and its holder was asked to release it */
	LOCK_ENDED /* the place is gone, with its lease */
};

struct lock {
	enum lock_state state;
	uint64_t token; /* rises with each holder of the name, for ever */
	struct lease lease;
	struct lock_options options; /* private, as all that follows */
	struct store *store;
	struct store_watch *watch;
	bool is_watch_over; /* it has told what it was for */
	struct buf queue, queue_end, key, blocker;
	struct kv_reply reply;
	uint64_t revision; /* of the last look */
	uint64_t held_ms;
	size_t needed; /* how many must go before the next look */
};

/* STORE_DONE: the state says more. After anything else there is nothing to leave. */
enum store_result lock_enter(struct lock *l, struct store *s, const struct lock_options *options,
			     struct err *err);

/*
 * Keeps the lease alive, and waits until the state or the deadline may have changed, the descriptor
 * of store_wake_on can be read, or the time is over. A store that does not answer is asked again
 * until the lease has ended; err then says why.
 */
void lock_wait(struct lock *l, uint64_t timeout_ms, struct err *err);

/*
 * Of a holder of LOCK_SLOTS: takes the lowest number from 0 on that no other holder has. It is
 * given back with the place.
 */
enum store_result lock_acquire_slot(struct lock *l, uint64_t *slot_out, struct err *err);

/* Leaves the lock locked for a time, and frees all. */
enum store_result lock_detach(struct lock *l, uint64_t time_s, struct err *err);

/* Gives the place back, so that the next one need not wait for the lease, and frees all. */
enum store_result lock_leave(struct lock *l, struct err *err);

/* Frees all, and leaves the place to its lease. */
void lock_release(struct lock *l);

#endif
