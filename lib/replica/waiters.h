/*
 * Lists of the read and write requests (calls) that wait for their result from the replica. Each
 * call has a deadline and a completion callback, which runs at most once. A callback may cancel
 * calls, and may add calls to any list except the list that contains its own call.
 */
#ifndef REPLICA_WAITERS_H
#define REPLICA_WAITERS_H

#include <stddef.h>
#include <stdint.h>

#include "collections/tree.h"
#include "replica/replica.h"

struct replica_waiter {
	replica_done_fn *done; /* NULL once the call has completed or was canceled */
	void *arg;
	uint64_t deadline_ms;
	/* These are set by the list's owner, and decide how long the call waits for a slow disk. */
	bool is_renewal; /* of a lease */
	bool precedes_write; /* see replica_read_before_write */
};

/*
 * A zeroed struct is an empty list. Completed and canceled calls keep their positions, so a list
 * never shrinks. The struct may be moved.
 */
struct replica_waiters {
	struct replica_waiter *all;
	uint32_t count; /* all calls that were added */
	uint32_t pending; /* calls that have neither completed nor been canceled */
	size_t cap;
	struct tree by_arg; /* private: the positions of calls, keyed by arg and position */
	uint32_t indexed; /* private: the calls from this position on are not in by_arg yet */
};

/* Free the memory of a list, without running any callback. */
void replica_waiters_release(struct replica_waiters *w);

/* Append a call. deadline_ms is an absolute loop time. */
void replica_waiters_add(struct replica_waiters *w, replica_done_fn *done, void *arg,
			 uint64_t deadline_ms);

/* Run the callback of the call at position at, unless that call has already completed. */
void replica_waiters_complete(struct replica_waiters *w, uint32_t at, enum replica_result result,
			      const struct kv_reply *reply);

/* Complete all pending calls, with a NULL reply. */
void replica_waiters_complete_all(struct replica_waiters *w, enum replica_result result);

/* Complete the calls whose deadline is at or before now_ms, with a NULL reply. */
void replica_waiters_expire(struct replica_waiters *w, uint64_t now_ms, enum replica_result result);

/* Drop the calls that were added with arg, without running their callbacks. */
void replica_waiters_cancel(struct replica_waiters *w, const void *arg);

/* A callback for internal requests that are retried periodically, whatever their result. */
replica_done_fn replica_ignore_result;

#endif
