/*
 * Extends the window of a temporary change until a whole window lies ahead of its caller.
 */
#include "bin/dcount/counter/window.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/array.h"
#include "base/num.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"

#include "base/banned.h"

/* The margin of a window after each number of extensions. */
static constexpr uint64_t MARGINS_S[] = { 0, 1, 4, 16, 64, 256 };

/* A window of nearly LIMIT_LEASE_S, a year, has to do without its margin. */
uint64_t window_ttl_s(const struct window *w)
{
	return num_min(w->length_s + MARGINS_S[w->extensions], LIMIT_LEASE_S);
}

void window_format(const struct window *w, char text[static COUNTER_VALUE_BYTES])
{
	(void)snprintf(text, COUNTER_VALUE_BYTES, "%" PRId64 " until %" PRIu64 " %016" PRIx64,
		       w->amount, clock_wall_ms() / 1000 + window_ttl_s(w), w->mark);
}

static bool is_late(const struct window *w)
{
	return clock_now_ms() - w->start_ms > MARGINS_S[w->extensions] * 1000 + WINDOW_LATE_MS;
}

/*
 * Give the shard a new lease and END, and set *is_moved if it has them. The shard must still have
 * its old lease, so a request that arrives late can neither revive it nor undo a later extension.
 */
static enum store_result move_shard(const struct window *w, uint64_t lease, bool *is_moved,
				    struct err *err)
{
	const struct kv_txn txn = { .compare_count = 1, .success_count = 1, .failure_count = 1 };
	char text[COUNTER_VALUE_BYTES];
	struct kv_program p = {};
	struct kv_reply reply;
	enum store_result result;

	window_format(w, text);
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn = txn });
	kv_program_add_compare(&p, (struct kv_compare){ .keys.key = w->key,
							.target = KV_COMPARE_LEASE,
							.number = (int64_t)w->lease });
	kv_program_add_op(
		&p, (struct kv_op){
			    .type = KV_OP_PUT,
			    .put = { .key = w->key, .value = span_str(text), .lease = lease } });
	/* After a lost response, the read shows whether the earlier request has moved the shard. */
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_RANGE, .range.keys.key = w->key });
	kv_reply_init(&reply);
	result = store_run_idempotent(w->store, &p, &reply, nullptr, err);
	if (result == STORE_DONE)
		*is_moved = reply.results[0].succeeded ||
			    (reply.item_count > 0 && reply.items[0].lease == lease);
	else if (result == STORE_REFUSED && reply.error == KV_ERR_LEASE_NOT_FOUND)
		result = STORE_DONE; /* the new lease has ended already */
	kv_reply_release(&reply);
	kv_program_release(&p);
	return result;
}

static bool is_alive(const struct window *w, uint64_t lease, struct err *err)
{
	uint64_t ttl_s, left_s;

	return store_lease_remaining(w->store, lease, &ttl_s, &left_s, err) == STORE_DONE &&
	       left_s > 0;
}

/* What an attempt to extend a window has found. */
enum extension : uint8_t {
	EXTENSION_MADE,
	EXTENSION_TOO_LATE, /* a lease has ended */
	EXTENSION_NEEDLESS /* the shard is gone although no lease has ended, so it was reset */
};

static enum store_result extend(struct window *w, enum extension *out, struct err *err)
{
	const uint64_t start_ms = clock_now_ms();
	uint64_t ttl_s = window_ttl_s(w), lease, unused_lease;
	enum store_result result = counter_grant(w->store, &ttl_s, &lease, err);
	bool is_moved = false;

	if (result == STORE_DONE)
		result = move_shard(w, lease, &is_moved, err);
	if (result != STORE_DONE)
		return result;
	if (is_moved) {
		*out = EXTENSION_MADE;
		unused_lease = w->lease;
		w->lease = lease;
		w->start_ms = start_ms;
	} else {
		/* If a response was lost, the shard may have had either lease. */
		const bool was_reset = is_alive(w, w->lease, err) && is_alive(w, lease, err);

		*out = was_reset ? EXTENSION_NEEDLESS : EXTENSION_TOO_LATE;
		unused_lease = lease;
	}
	(void)store_lease_revoke(w->store, unused_lease, err); /* otherwise, it expires */
	return STORE_DONE;
}

enum store_result window_hold(struct window *w, bool *is_held_out, struct err *err)
{
	enum extension extension = EXTENSION_MADE;

	while (extension == EXTENSION_MADE && is_late(w)) {
		enum store_result result;

		if (w->extensions + 1 == ARRAY_COUNT(MARGINS_S)) {
			*is_held_out = false; /* no margin covers this store's delay */
			return STORE_DONE;
		}
		w->extensions++;
		result = extend(w, &extension, err);
		if (result != STORE_DONE)
			return result;
	}
	*is_held_out = extension != EXTENSION_TOO_LATE;
	return STORE_DONE;
}
