/*
 * Watches a range of keys in a local: store for changes.
 *
 * A watch reads the store's history of changes as other processes add to it. Normally, each commit
 * wakes the watch. A watch that waits only for the deletion of a key that another process owns, as
 * in the queue of a lock, is woken only when that owner revokes the key's lease or terminates, or
 * when the lease expires.
 */
#include <stddef.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/mem.h"
#include "client/local/local_request.h"
#include "client/local/local_store.h"
#include "core/kv/request/limit.h"
#include "core/kv/watch.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	READ_BYTES_MAX = 1 << 20 /* a read ends with the revision that reaches this size */
};

struct local_watch {
	struct store_watch watch;
	struct buf key, end;
	struct kv_keys keys;
	bool wants_prev, is_delete_only;
	uint64_t next_revision;

	/* The results of the latest read. */
	struct kv_event *events;
	size_t count, cap;
	uint64_t read_revision; /* all changes up to this revision have been read */
	uint64_t until_expiry_ms; /* time until an expiry may cause an event */
	struct local_lease lease; /* of the single watched key; id 0: none */
};

static_assert(offsetof(struct local_watch, watch) == 0, "the two are cast to each other");

static struct local_store *as_local_store(struct store *s)
{
	return (struct local_store *)s; /* store is the first member */
}

/* Set *arg to the current revision. */
static int open_body(struct local_leases *leases, void *arg, enum kv_error *error, struct err *err)
{
	(void)error;
	(void)err;
	*(uint64_t *)arg = leases->state->head.revision;
	return 0;
}

enum store_result local_watch_open(struct store *s, const struct store_watch_options *options,
				   struct store_watch **out, struct err *err)
{
	struct local_watch *w = mem_zalloc(1, sizeof(*w));
	uint64_t revision = 0;
	struct local_request request = { .mode = ROWS_READ, .body = open_body, .arg = &revision };
	enum store_result result;

	w->watch.store = s;
	buf_init(&w->key, LIMIT_KV_KEY_BYTES);
	buf_init(&w->end, LIMIT_KV_KEY_BYTES);
	buf_add(&w->key, options->keys.key);
	buf_add(&w->end, options->keys.end);
	w->keys = (struct kv_keys){ buf_span(&w->key), buf_span(&w->end) };
	w->wants_prev = options->wants_prev;
	w->is_delete_only = options->is_delete_only;
	result = local_request_run(&as_local_store(s)->leases, &request, err); /* sets revision */
	if (result != STORE_DONE) {
		local_watch_free(&w->watch);
		return result;
	}
	w->next_revision = options->from_revision != 0 ? options->from_revision : revision + 1;
	*out = &w->watch;
	return STORE_DONE;
}

/* --- Reading. */

/* Append the event for a change to w->events. l->reply owns the copies of its key and values. */
static int add_event(struct local_state *l, struct local_watch *w,
		     const struct local_change *change, struct err *err)
{
	struct span key = local_memory_add(&l->reply, mem_copy(change->key.data, change->key.len),
					   change->key.len);
	struct kv_event event = { .is_deletion = change->is_deletion,
				  .item = { key, span_of("", 0),
					    .mod_revision = change->revision } };
	int r = 0;

	/*
	 * There is no previous version if the change created the key. A version that was replaced
	 * at the compacted revision counts as compacted.
	 */
	event.has_prev = w->wants_prev && change->before_revision != 0 &&
			 change->revision > l->head.compacted;
	if (!event.is_deletion)
		r = local_keys_written_at(l, key, change->revision, &event.item, err);
	if (r == 0 && event.has_prev)
		r = local_keys_written_at(l, key, change->before_revision, &event.prev, err);
	w->events = mem_room(w->events, w->count, &w->cap, sizeof(w->events[0]));
	w->events[w->count++] = event;
	return r;
}

/*
 * Collect the events for the watched keys from w->next_revision on. Set w->read_revision to the
 * last revision that was read completely.
 */
static int read_events(struct local_state *l, struct local_watch *w, struct err *err)
{
	struct local_change change;
	int r = local_keys_first_change(l, w->next_revision, 0, &change, err);

	w->count = 0;
	w->read_revision = l->head.revision;
	while (r > 0) {
		/* If enough has been read, stop before the first change of a revision. */
		if (change.number == 0 && l->reply.bytes >= READ_BYTES_MAX) {
			w->read_revision = change.revision - 1;
			return 0;
		}
		if (!kv_keys_contain(&w->keys, change.key)) {
			r = local_keys_next_change(l, &change, err);
			continue;
		}
		r = add_event(l, w, &change, err);
		/* add_event has read other rows, so seek the next change again. */
		if (r == 0)
			r = local_keys_first_change(l, change.revision, change.number + 1, &change,
						    err);
	}
	return r;
}

/*
 * Set w->until_expiry_ms to the time until the expiry of a lease can cause an event. For a watch on
 * a single key, also set w->lease to that key's lease.
 */
static int check_leases(struct local_leases *leases, struct local_watch *w, struct err *err)
{
	struct local_state *l = leases->state;
	struct local_scan scan;
	int r;

	w->lease.id = 0;
	if (w->keys.end.len > 0) {
		/*
		 * For a range, any lease may matter, so use the earliest deadline in the store, and
		 * have the owners of all locks checked.
		 */
		w->until_expiry_ms = leases->due_ms > l->now_ms ? leases->due_ms - l->now_ms : 0;
		local_leases_request_sweep(leases);
		return 0;
	}
	w->until_expiry_ms = UINT64_MAX;
	scan = local_scan_of(l, w->keys, 0, ROWS_FORWARD);
	r = local_scan_next(&scan, err);
	if (r > 0 && scan.version.item.lease != 0)
		r = local_leases_find(leases, scan.version.item.lease, &w->lease, err);
	if (r > 0 && w->lease.id != 0)
		w->until_expiry_ms = local_leases_left_ms(leases, &w->lease);
	local_scan_release(&scan);
	return r < 0 ? r : 0;
}

/* Return the oldest revision from which a watch can continue. */
static uint64_t oldest_revision(const struct local_head *head)
{
	return head->trimmed < head->compacted ? head->compacted : head->trimmed + 1;
}

static int next_body(struct local_leases *leases, void *arg, enum kv_error *error, struct err *err)
{
	struct local_watch *w = arg;
	int r;

	if (w->next_revision < oldest_revision(&leases->state->head)) {
		*error = KV_ERR_COMPACTED;
		return 0;
	}
	r = read_events(leases->state, w, err);
	return r < 0 || w->count > 0 ? r : check_leases(leases, w, err);
}

/* Return whether w only awaits the end of a lease whose owner holds a lock in `liveness`. */
static bool can_wait_for_owner(const struct local_store *l, const struct local_watch *w,
			       const struct liveness_lock *liveness)
{
	if (!w->is_delete_only)
		return false;
	if (w->lease.id == 0 || w->lease.liveness == 0)
		return false; /* the key has no lease that ends with a process */
	if (w->lease.liveness != liveness->file)
		return false; /* the owner's lock is in another file */
	return local_store_find_grant(l, w->lease.id) == NULL; /* the lease is not our own */
}

/*
 * Sleep until something may have changed, and return true if the wake descriptor interrupted the
 * sleep. A watch for one key's deletion sleeps on the owner's liveness lock, so that a release
 * wakes only one of possibly thousands of waiters.
 */
static bool wait_for_change(struct local_store *l, const struct local_watch *w, uint64_t timeout_ms)
{
	const struct liveness_lock *liveness = local_state_liveness(&l->state);
	bool is_woken;

	if (w->until_expiry_ms < timeout_ms)
		timeout_ms = w->until_expiry_ms;
	if (!can_wait_for_owner(l, w, liveness)) /* then any commit ends the sleep */
		return rows_wait(l->state.rows, timeout_ms, l->store.wake_fd);
	is_woken = liveness_lock_wait(liveness, w->lease.id, timeout_ms, l->store.wake_fd);
	/* Postpone the next check of all owners, because each other one has a waiter of its own. */
	l->leases.swept_ms = clock_now_ms();
	return is_woken;
}

enum store_result local_watch_next(struct store_watch *watch, uint64_t timeout_ms,
				   struct store_events *out, struct err *err)
{
	struct local_watch *w = (struct local_watch *)watch;
	struct local_store *l = as_local_store(watch->store);
	struct local_request request = { .mode = ROWS_READ, .body = next_body, .arg = w };
	uint64_t start_ms = clock_now_ms(), passed_ms = 0;

	for (;;) {
		enum store_result result = local_request_run(&l->leases, &request, err);

		if (request.error == KV_ERR_COMPACTED)
			err_set(err, 0,
				"changes before revision %llu are no longer available "
				"(compacted or restored)",
				(unsigned long long)oldest_revision(&l->state.head));
		if (result != STORE_DONE)
			return result;
		/* Advance, unless the watch starts at a revision that is still to come. */
		if (w->read_revision >= w->next_revision)
			w->next_revision = w->read_revision + 1;
		*out = (struct store_events){ .items = w->events, .count = w->count };
		if (out->count > 0 || passed_ms >= timeout_ms)
			return STORE_DONE;
		if (wait_for_change(l, w, timeout_ms - passed_ms))
			return STORE_DONE; /* the wake descriptor is readable */
		passed_ms = clock_now_ms() - start_ms;
	}
}

void local_watch_free(struct store_watch *watch)
{
	struct local_watch *w = (struct local_watch *)watch;

	buf_release(&w->key);
	buf_release(&w->end);
	mem_free(w->events);
	mem_free(w);
}
