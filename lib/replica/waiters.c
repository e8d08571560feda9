/*
 * Implements the lists of read and write requests that wait for their result from the replica, and
 * completes, expires or cancels those requests.
 *
 * Each list is an array. A completed request keeps its position, so that the nth element of a list
 * still corresponds to the nth write of a batch.
 */
#include "replica/waiters.h"

#include "base/assert.h"
#include "base/mem.h"

#include "base/banned.h"

void replica_waiters_add(struct replica_waiters *w, replica_done_fn *done, void *arg,
			 uint64_t deadline_ms)
{
	w->all = mem_room(w->all, w->count, &w->cap, sizeof(*w->all));
	w->all[w->count++] =
		(struct replica_waiter){ .done = done, .arg = arg, .deadline_ms = deadline_ms };
	w->pending++;
}

void replica_waiters_complete(struct replica_waiters *w, uint32_t at, enum replica_result result,
			      const struct kv_reply *reply)
{
	struct replica_waiter waiter;

	assert(at < w->count);
	waiter = w->all[at];
	if (waiter.done == NULL)
		return;
	w->all[at].done = NULL;
	w->pending--;
	waiter.done(waiter.arg, result, reply);
}

void replica_waiters_complete_all(struct replica_waiters *w, enum replica_result result)
{
	for (uint32_t i = 0; i < w->count; i++)
		replica_waiters_complete(w, i, result, NULL);
}

void replica_waiters_expire(struct replica_waiters *w, uint64_t now_ms, enum replica_result result)
{
	for (uint32_t i = 0; i < w->count && w->pending > 0; i++)
		if (w->all[i].deadline_ms <= now_ms)
			replica_waiters_complete(w, i, result, NULL);
}

void replica_waiters_cancel(struct replica_waiters *w, const void *arg)
{
	for (uint32_t i = 0; i < w->count && w->pending > 0; i++)
		if (w->all[i].done != NULL && w->all[i].arg == arg) {
			w->all[i].done = NULL;
			w->pending--;
		}
}

void replica_ignore_result(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	(void)arg;
	(void)result;
	(void)reply;
}
