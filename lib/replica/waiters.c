/*
 * Implements the lists of read and write requests that wait for their result from the replica, and
 * completes, expires or cancels those requests.
 *
 * Each list is an array. A completed request keeps its position, so that the nth element of a list
 * still corresponds to the nth write of a batch.
 *
 * Closing one HTTP/2 connection can cancel thousands of calls, so a cancellation must not scan the
 * array. It uses an index instead, which is built only when a call is canceled.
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

void replica_waiters_release(struct replica_waiters *w)
{
	tree_release(&w->by_arg);
	mem_free(w->all);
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

/* Add the calls that have arrived since the last cancellation to by_arg. */
static void update_index(struct replica_waiters *w)
{
	for (; w->indexed < w->count; w->indexed++) {
		const struct replica_waiter *waiter = &w->all[w->indexed];
		uintptr_t key[] = { (uintptr_t)waiter->arg, w->indexed };
		struct tree_node *node;

		if (waiter->done == NULL)
			continue;
		node = tree_add(&w->by_arg, span_of((const char *)key, sizeof(key)));
		node->value = (void *)(uintptr_t)w->indexed;
	}
}

void replica_waiters_cancel(struct replica_waiters *w, const void *arg)
{
	uintptr_t address = (uintptr_t)arg;
	struct span prefix = span_of((const char *)&address, sizeof(address));

	/* The keys of by_arg are (arg, position), so all calls with this arg share a prefix. */
	update_index(w);
	while (w->pending > 0) {
		struct tree_node *node = tree_first_from(&w->by_arg, prefix);
		struct replica_waiter *waiter;

		if (node == NULL || !span_starts(tree_key(node), prefix))
			return;
		waiter = &w->all[(uintptr_t)node->value];
		tree_remove(&w->by_arg, node);
		if (waiter->done == NULL)
			continue; /* it has completed since it was indexed */
		waiter->done = NULL;
		w->pending--;
	}
}

void replica_ignore_result(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	(void)arg;
	(void)result;
	(void)reply;
}
