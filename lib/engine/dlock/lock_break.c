/*
 * Implements `dlock break`, which asks the holders of a lock to terminate their commands, and
 * clears the failures that --stop-on-failure has recorded for the lock.
 *
 * The request is written into the holder's key in the lock's queue. The holder itself then
 * terminates its command and releases the lock, so mutual exclusion is preserved. There are two
 * special cases:
 *
 * - A holder that cannot reach the store loses its lease. It has terminated its command by then,
 *   unless it was started with --keep-running.
 * - A holder that is not permitted to signal its command keeps the lock, and reports that in its
 *   key.
 */
#include "engine/dlock/lock_break.h"

#include <inttypes.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "client/open/options.h"
#include "client/recipes/lock_queue.h"
#include "core/kv/limit.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	EXPIRY_POLL_MS = 1000
};

struct break_context {
	struct store *store;
	uint64_t timeout_ms;
	struct kv_reply reply;
	struct buf key, value;
	uint64_t lease, token;
	uint64_t revision; /* store revision at which the holder was read */
	uint64_t expiry_ms; /* for LOCK_OUTLASTS: the lease was last known to last until then */
	enum lock_kind kind;
	bool was_missing; /* the last read beside the watch did not find the holder's key */
	bool has_acted; /* a holder has been broken, or a failure has been cleared */
	struct err err;
};

/* Like store_report, but never claim that nothing has changed after this call has acted. */
static enum exit_code report(struct break_context *b, enum store_result result)
{
	if (result == STORE_UNAVAILABLE && b->has_acted)
		result = STORE_UNKNOWN;
	return store_report(result, &b->err);
}

static void note_if_stuck(struct break_context *b, const struct lock_entry *entry)
{
	if (entry->kind != LOCK_STUCK)
		return;
	b->kind = LOCK_STUCK;
	err_set(&b->err, 0, "process %" PRIu64 " on %.*s is not permitted to terminate %.*s",
		entry->pid, (int)entry->host.len, entry->host.data, (int)entry->command.len,
		entry->command.data);
}

/*
 * Choose the next holder to break: the oldest one whose token is in [first, *last]. Copy it into b,
 * with the key and value that ask it to release the lock. b->token is 0 if there is none.
 *
 * *last is lowered to the newest holder in the range, so that later calls ignore successors.
 */
static enum exit_code find_holder(struct break_context *b, const char *name, uint64_t first,
				  uint64_t *last)
{
	struct lock_entry *entries = NULL;
	uint64_t limit = *last;
	size_t count = 0;
	enum store_result result =
		lock_queue_read(b->store, name, &b->reply, &entries, &count, &b->err);

	b->token = 0;
	b->revision = b->reply.revision;
	for (size_t i = 0; i < count; i++) {
		if (!entries[i].is_holder || entries[i].token < first || entries[i].token > limit)
			continue;
		*last = entries[i].token;
		if (b->token != 0)
			continue; /* the oldest holder has been chosen */
		b->token = entries[i].token;
		b->lease = entries[i].lease;
		b->kind = entries[i].kind;
		note_if_stuck(b, &entries[i]);
		/*
		 * The request is the entry with the kind LOCK_BROKEN. A holder with --keep-running
		 * keeps its kind, because a later break must see that an expiry does not end it.
		 */
		if (entries[i].kind != LOCK_OUTLASTS)
			entries[i].kind = LOCK_BROKEN;
		buf_reset(&b->key);
		buf_reset(&b->value);
		lock_entry_write(&entries[i], &b->value);
		buf_add(&b->key, entries[i].key);
	}
	mem_free(entries);
	return report(b, result);
}

/*
 * Ask the holder to release the lock. The write is idempotent, so it is retried if its response is
 * lost. A detached lock has no process to ask, so its lease is revoked instead.
 */
static enum store_result notify_holder(struct break_context *b)
{
	uint64_t start_ms = clock_now_ms();
	struct kv_program p = { 0 };
	enum store_result result;

	if (b->kind == LOCK_KEPT)
		return store_lease_revoke(b->store, b->lease, &b->err);
	/* Rewrite the holder's entry, if it is unchanged since the read and still exists. */
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN,
					      .txn = { .compare_count = 2, .success_count = 1 } });
	kv_program_add_compare(
		&p,
		store_not_written_after((struct kv_keys){ .key = buf_span(&b->key) }, b->revision));
	kv_program_add_compare(&p, (struct kv_compare){ .keys.key = buf_span(&b->key),
							.target = KV_COMPARE_CREATE,
							.number = (int64_t)b->token });
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_PUT,
					      .put = { .key = buf_span(&b->key),
						       .value = buf_span(&b->value),
						       .lease = b->lease } });
	do
		result = store_run(b->store, &p, &b->reply, &b->err);
	while (result == STORE_UNKNOWN && clock_now_ms() - start_ms < b->timeout_ms);
	kv_program_release(&p);
	return result;
}

/* Set b->expiry_ms to a time before which the holder's lease cannot expire. */
static enum store_result read_expiry(struct break_context *b)
{
	uint64_t start_ms = clock_now_ms(), ttl_s, left_s = 0;
	enum store_result result =
		store_lease_remaining(b->store, b->lease, &ttl_s, &left_s, &b->err);

	if (result == STORE_DONE && left_s > 0)
		b->expiry_ms = start_ms + (left_s - 1) * 1000; /* a store may round up */
	return result;
}

/* Check that the store still has the revision at which the holder was read. A restore drops it. */
static enum store_result check_history(struct break_context *b)
{
	struct kv_op look = { .type = KV_OP_RANGE,
			      .range = { .keys.key = buf_span(&b->key), .revision = b->revision } };

	return store_run_op(b->store, look, &b->reply, &b->err);
}

/*
 * Read the holder's key while its watch is idle. A watch waits for its server indefinitely, so this
 * checks that the store is still reachable, and finds what a stalled watch has missed.
 *
 * A restore of the store also removes the key, so a missing key counts only if the history is
 * intact. A compaction looks like a restore, so the watch first gets time to report the deletion.
 */
static enum store_result check_idle_watch(struct break_context *b, bool *is_gone)
{
	struct kv_op look = { .type = KV_OP_RANGE, .range.keys.key = buf_span(&b->key) };
	enum store_result result = store_run_op(b->store, look, &b->reply, &b->err);
	struct lock_entry entry;

	if (result != STORE_DONE || !store_watch_can_stall(b->store))
		return result;
	*is_gone = b->was_missing && b->reply.item_count == 0;
	b->was_missing = b->reply.item_count == 0;
	if (!b->was_missing && lock_entry_parse(&b->reply.items[0], &entry))
		note_if_stuck(b, &entry);
	return *is_gone ? check_history(b) : STORE_DONE;
}

/*
 * Wait until the holder's key is deleted, or says that the holder cannot terminate its command
 * (LOCK_STUCK). For a holder with --keep-running (LOCK_OUTLASTS), also keep b->expiry_ms current,
 * so that the caller can tell a release from an expiry.
 */
static enum store_result watch_for_end(struct break_context *b)
{
	struct store_watch_options watched = { .keys.key = buf_span(&b->key),
					       .from_revision = b->revision + 1 };
	uint64_t idle_ms = b->kind == LOCK_OUTLASTS ? EXPIRY_POLL_MS
						    : num_min(b->timeout_ms, STORE_WATCH_CHECK_MS);
	struct store_watch *w = NULL;
	struct store_events events;
	bool is_gone = false;
	enum store_result result = store_watch_open(b->store, &watched, &w, &b->err);

	while (result == STORE_DONE && !is_gone && b->kind != LOCK_STUCK) {
		result = store_watch_next(w, idle_ms, &events, &b->err);
		for (size_t i = 0; result == STORE_DONE && i < events.count; i++) {
			struct lock_entry entry;

			is_gone = is_gone || events.items[i].is_deletion;
			if (!is_gone && lock_entry_parse(&events.items[i].item, &entry))
				note_if_stuck(b, &entry);
		}
		/* The watch was idle for idle_ms, so ask the store directly. */
		if (result == STORE_DONE && events.count == 0)
			result = check_idle_watch(b, &is_gone);
		if (result == STORE_DONE && events.count == 0 && b->kind == LOCK_OUTLASTS)
			(void)read_expiry(b); /* after a failure, the earlier time applies */
	}
	store_watch_free(w);
	return result;
}

/*
 * Wait like watch_for_end. If the store refuses the watch because the history has been discarded,
 * which a busy Kubernetes store does within seconds, read the holder's key and watch from there.
 */
static enum store_result wait_for_end(struct break_context *b)
{
	struct kv_op get_holder = { .type = KV_OP_RANGE, .range.keys.key = buf_span(&b->key) };

	for (;;) {
		enum store_result result = watch_for_end(b);
		struct lock_entry entry;

		/*
		 * Continue after a refusal only in a store with a failover wait. Only there does a
		 * missing key prove that the holder has ended: had the store lost the key, it would
		 * be in a recovery period.
		 */
		if (result != STORE_REFUSED || !store_has_failover_wait(b->store))
			return result;
		result = store_run_op(b->store, get_holder, &b->reply, &b->err);
		if (result != STORE_DONE)
			return result;
		if (b->reply.item_count == 0)
			return store_check_recovery(b->store, &b->err);
		if (b->reply.revision == b->revision)
			return STORE_REFUSED; /* the watch has failed for another reason */
		b->revision = b->reply.revision;
		if (lock_entry_parse(&b->reply.items[0], &entry))
			note_if_stuck(b, &entry);
	}
}

/*
 * Ask the holder in b to release the lock, and wait for its end. A holder with --keep-running
 * (LOCK_OUTLASTS) continues after its lease has expired, so its end is certain only if its key is
 * deleted before that lease can have expired. Otherwise the result is STORE_UNKNOWN.
 */
static enum store_result break_holder(struct break_context *b)
{
	enum store_result result = STORE_DONE;

	b->expiry_ms = 0;
	b->was_missing = false;
	if (b->kind == LOCK_OUTLASTS)
		result = read_expiry(b);
	if (result == STORE_DONE)
		result = notify_holder(b);
	if (result == STORE_REFUSED && b->reply.error != KV_OK &&
	    b->reply.error != KV_ERR_LEASE_NOT_FOUND)
		return result; /* the holder was not notified, as when the store is full */
	/*
	 * Any other refusal is for a lease that is gone, so the holder has just released the lock.
	 */
	if (result == STORE_DONE || result == STORE_REFUSED)
		result = wait_for_end(b);
	/* With --keep-running, b->expiry_ms is the earliest time at which the lease can expire. */
	if (result != STORE_DONE || b->kind != LOCK_OUTLASTS)
		return result;
	if (clock_now_ms() < b->expiry_ms)
		return result; /* the lease cannot have expired, so the holder has released it */
	err_set(&b->err, 0, "it has --keep-running, and its lock may merely have expired");
	return STORE_UNKNOWN;
}

/*
 * Break the holder with this token, or all current holders if it is 0, but never a successor.
 * Return EXIT_NO if there is no such holder, and EXIT_DENIED if one is stuck, which means that it
 * is not permitted to terminate its command.
 */
static enum exit_code break_all(struct break_context *b, const char *name, uint64_t token)
{
	/*
	 * find_holder sets b->token to the oldest holder from `token` to `last`, or to 0. It lowers
	 * `last` to the newest one, which excludes successors.
	 */
	uint64_t last = token == 0 ? UINT64_MAX : token;
	enum exit_code code = find_holder(b, name, token, &last);
	bool is_any_stuck = false;

	if (code == EXIT_YES && b->token == 0)
		return EXIT_NO;
	while (code == EXIT_YES && b->token != 0) {
		enum store_result result = b->kind == LOCK_STUCK ? STORE_DONE : break_holder(b);

		/* The holder was stuck already, or break_holder has just found it so. */
		if (b->kind == LOCK_STUCK) {
			log_error_hint(LOG_TEXT("cannot break %s: %s", name, b->err.text),
				       "kill those processes as root");
			is_any_stuck = true;
			token = b->token + 1; /* it stays in the queue, so search after it */
		}
		if (result == STORE_UNAVAILABLE || result == STORE_UNKNOWN) {
			result = STORE_UNKNOWN; /* the request may have reached the holder */
			err_wrap(&b->err, 0, "cannot confirm that the holder of %s has terminated",
				 name);
		}
		b->has_acted = true;
		code = report(b, result);
		if (code == EXIT_YES)
			code = find_holder(b, name, token, &last);
	}
	return is_any_stuck ? EXIT_DENIED : code;
}

/*
 * Delete the marker that records the failure of the holder with this token. The key contains the
 * token, so a late copy of this deletion cannot clear another failure.
 */
static enum exit_code clear_failure(struct break_context *b, const char *name, uint64_t token)
{
	struct kv_op op = { .type = KV_OP_DELETE };
	enum exit_code code;

	buf_reset(&b->key);
	lock_marker_key(name, token, &b->key);
	op.del.keys.key = buf_span(&b->key);
	code = report(b, store_run_op(b->store, op, &b->reply, &b->err));
	b->has_acted = true;
	return code;
}

/*
 * Break the holders, and then clear the failures that existed before. A holder that is broken here
 * may become a new failure, so in this order the lock stays halted throughout.
 */
static enum exit_code break_and_clear(struct break_context *b, const char *name, uint64_t token)
{
	struct lock_entry *entries_before = NULL;
	size_t count = 0;
	enum exit_code code = store_report(
		lock_queue_read(b->store, name, &b->reply, &entries_before, &count, &b->err),
		&b->err);

	if (code == EXIT_YES)
		code = break_all(b, name, token);
	/* EXIT_NO means that no holder was found. Clearing a failure turns it into EXIT_YES. */
	for (size_t i = 0; i < count && (code == EXIT_YES || code == EXIT_NO); i++)
		if (entries_before[i].has_failed &&
		    (token == 0 || entries_before[i].token == token))
			code = clear_failure(b, name, entries_before[i].token);
	mem_free(entries_before);
	return code == EXIT_NO ? store_report_no_holder(b->store) : code;
}

enum exit_code lock_break(struct store *s, const char *name, uint64_t token, uint64_t timeout_ms)
{
	struct break_context b = { .store = s,
				   .timeout_ms = timeout_ms,
				   .key = BUF_INIT(LIMIT_KV_KEY_BYTES),
				   .value = BUF_INIT(LIMIT_RECORD_BYTES) };
	enum exit_code code;

	kv_reply_init(&b.reply);
	code = break_and_clear(&b, name, token);
	kv_reply_release(&b.reply);
	buf_release(&b.key);
	buf_release(&b.value);
	return code;
}
