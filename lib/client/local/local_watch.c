/*
 * Watches on a local store. A watch reads the log as other processes append to it. It is woken by
 * each commit or, when it waits for a deletion, by the termination of the key's owner.
 */
#include "base/buf.h"
#include "base/mem.h"
#include "client/local/local_store.h"
#include "core/kv/limit.h"
#include "core/kv/watch.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 1 << 20
};

struct local_watch {
	struct store_watch watch;
	struct buf key, end;
	struct kv_watch place;
	bool is_delete_only;
	bool is_sure; /* the liveness of the key's owner has been rechecked */
	struct kv_events events;
};

static struct local_store *as_local_watch(struct store *s)
{
	return (struct local_store *)s; /* store is the first member */
}

enum store_result local_watch_open(struct store *s, const struct store_watch_options *options,
				   struct store_watch **out, struct err *err)
{
	struct local_watch *w;
	struct kv_status status;
	int r = local_state_refresh(&as_local_watch(s)->state, err);

	if (r < 0)
		return local_store_failure(r);
	kv_status(as_local_watch(s)->state.kv, &status);
	w = mem_zalloc(1, sizeof(*w));
	w->watch.store = s;
	buf_init(&w->key, LIMIT_KV_KEY_BYTES);
	buf_init(&w->end, LIMIT_KV_KEY_BYTES);
	buf_add(&w->key, options->keys.key);
	buf_add(&w->end, options->keys.end);
	w->place = (struct kv_watch){ .keys = { buf_span(&w->key), buf_span(&w->end) },
				      .wants_prev = options->wants_prev,
				      .bytes_max = PIECE_BYTES };
	w->place.next_revision =
		options->from_revision != 0 ? options->from_revision : status.revision + 1;
	w->is_delete_only = options->is_delete_only;
	kv_events_init(&w->events);
	*out = &w->watch;
	return STORE_DONE;
}

/* Return the lease of the watched key, or 0 if it has none. */
static uint64_t lease_of(struct local_store *l, const struct local_watch *w)
{
	struct kv_op op = { .type = KV_OP_RANGE,
			    .range = { .keys.key = buf_span(&w->key), .is_keys_only = true } };
	struct kv_program program = { .ops = &op, .op_count = 1 };
	struct kv_reply *reply = &l->state.reply;

	(void)kv_read(l->state.kv, &program, reply); /* a failure leaves no items */
	return reply->item_count == 0 ? 0 : reply->items[0].lease;
}

/*
 * Sleep until something may have changed, and return true if the wake descriptor interrupted the
 * sleep. A watch for one key's deletion sleeps on the owner's liveness lock, so that a release
 * wakes only one of possibly thousands of waiters.
 */
static bool wait_for_change(struct local_store *l, struct local_watch *w, uint64_t timeout_ms)
{
	uint64_t lease = w->is_delete_only ? lease_of(l, w) : 0;
	uint64_t now_ms = clock_now_ms(), due_ms = l->state.due_ms;
	const struct liveness_lock *liveness = local_state_liveness(&l->state);
	bool is_woken;

	if (lease != 0 && !liveness_lock_is_free(liveness, liveness->file, lease)) {
		due_ms = due_ms > now_ms ? due_ms - now_ms : 0;
		is_woken = liveness_lock_wait(liveness, lease,
					      timeout_ms < due_ms ? timeout_ms : due_ms,
					      l->store.wake_fd);
		l->state.owners_ms = clock_now_ms(); /* other owners are irrelevant to this watch */
		return is_woken;
	}
	if (lease != 0 && !w->is_sure) {
		/*
		 * The owner was killed or holds no liveness lock. The next refresh determines
		 * which.
		 */
		w->is_sure = true;
		l->state.owners_ms = 0;
		return false;
	}
	return rows_wait(l->state.log, timeout_ms, l->store.wake_fd);
}

enum store_result local_watch_next(struct store_watch *watch, uint64_t timeout_ms,
				   struct store_events *out, struct err *err)
{
	struct local_watch *w = (struct local_watch *)watch;
	struct local_store *l = as_local_watch(watch->store);
	uint64_t start_ms = clock_now_ms(), passed_ms = 0;

	for (;;) {
		int r = local_state_refresh(&l->state, err);

		if (r < 0)
			return local_store_failure(r);
		if (kv_watch_read(l->state.kv, &w->place, &w->events) != KV_OK) {
			if (local_state_request_history(&l->state))
				continue;
			err_set(err, 0,
				"changes before revision %llu are no longer available "
				"(compacted or restored)",
				(unsigned long long)w->events.compact_revision);
			return STORE_REFUSED;
		}
		*out = (struct store_events){ .items = w->events.events, .count = w->events.count };
		if (out->count > 0 || passed_ms >= timeout_ms)
			return STORE_DONE;
		if (wait_for_change(l, w, timeout_ms - passed_ms))
			return STORE_DONE;
		passed_ms = clock_now_ms() - start_ms;
	}
}

void local_watch_free(struct store_watch *watch)
{
	struct local_watch *w = (struct local_watch *)watch;

	buf_release(&w->key);
	buf_release(&w->end);
	kv_events_release(&w->events);
	mem_free(w);
}
