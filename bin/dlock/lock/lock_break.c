/*
 * Implements `dlock break`, which asks the holders of a lock to terminate their commands, and
 * clears the failures that --stop-on-failure has recorded for the lock.
 *
 * The request is written into the holder's entry in the lock's queue. The holder itself then
 * terminates its command and releases the lock, so mutual exclusion is preserved. A holder that is
 * not permitted to signal its command keeps the lock, and reports that in its entry.
 *
 * A break succeeds only if none of the commands that held the lock at its start can still be
 * running. It polls the entry of each holder until that is missing, and confirm_end then decides
 * whether this proves the end of the command. A watch would not do: it can stall, and it depends on
 * far more history than that of one interval between polls.
 */
#include "bin/dlock/lock/lock_break.h"

#include <inttypes.h>

#include "base/arena.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "client/open/options.h"
#include "client/recipes/lock_queue.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

/* The pause between two polls doubles from the first of these to the second. */
enum {
	PAUSE_MIN_MS = 2,
	PAUSE_MAX_MS = 250
};

struct holder {
	struct span key; /* of its entry */
	enum lock_kind kind; /* at the last read */
	uint64_t seen_revision; /* of the last read that found the entry */
	uint64_t expiry_ms; /* for LOCK_OUTLASTS: the lease cannot expire before then */
	bool is_settled; /* its command has ended, or cannot be terminated */
};

struct break_context {
	struct store *store;
	const char *name;
	uint64_t timeout_ms;
	struct holder *holders; /* those that held the lock at the start */
	size_t holder_count;
	struct arena keys; /* of the holders */
	struct kv_reply reply;
	struct buf key, value;
	bool has_acted; /* a holder has been asked to end, or a failure has been cleared */
	bool is_any_stuck; /* a holder is not permitted to terminate its command */
	struct err err;
};

/* Like store_report, but never claim that nothing has changed after this call has acted. */
static enum exit_code report(struct break_context *b, enum store_result result)
{
	if ((result == STORE_UNAVAILABLE || result == STORE_REFUSED) && b->has_acted)
		result = STORE_UNKNOWN;
	return store_report(result, &b->err);
}

/* Read a holder's entry into b->reply, as it was at this revision, or as it is now if that is 0. */
static enum store_result read_entry(struct break_context *b, const struct holder *holder,
				    uint64_t revision)
{
	struct kv_op get = { .type = KV_OP_RANGE,
			     .range = { .keys.key = holder->key, .revision = revision } };

	store_set_wait(b->store, b->timeout_ms); /* outlast a short outage, such as a restart */
	return store_run_op(b->store, get, &b->reply, &b->err);
}

/*
 * Decide whether a holder whose entry is missing has ended, and return STORE_UNKNOWN if that is not
 * certain. An entry disappears in three ways:
 *
 * - The holder releases the lock, after its command has ended.
 * - Its lease expires. It has terminated its command by then, unless it has --keep-running.
 * - The store loses the entry in a restore or a failover, which proves nothing. The store then no
 *   longer has the revision at which the entry was last seen, or has other contents there.
 *
 * An entry that is deleted by hand passes for a released one.
 */
static enum store_result confirm_end(struct break_context *b, const struct holder *holder)
{
	/* After a loss, a store with a failover wait recovers until all holders have stopped. */
	bool is_loss_excluded =
		store_has_failover_wait(b->store) && store_recovery_ms(b->store) == 0;
	enum store_result result;

	if (holder->kind == LOCK_KEPT)
		return STORE_DONE; /* a detached lock has no command */
	if (holder->kind == LOCK_OUTLASTS && clock_now_ms() >= holder->expiry_ms) {
		err_set(&b->err, 0, "it has --keep-running, and its lock may merely have expired");
		return STORE_UNKNOWN;
	}
	result = read_entry(b, holder, holder->seen_revision);
	if (result == STORE_DONE && b->reply.item_count == 1)
		return STORE_DONE; /* the history still has the entry, so it was not lost */
	if (result == STORE_REFUSED && b->reply.error == KV_ERR_COMPACTED && is_loss_excluded)
		return STORE_DONE; /* a busy Kubernetes store discards its history that soon */
	if (result != STORE_DONE && result != STORE_REFUSED)
		return result;
	err_set(&b->err, 0,
		"its lock is gone, but the store has just been restored, failed over or compacted");
	return STORE_UNKNOWN;
}

/* Update holder->expiry_ms. After a failure, the earlier time applies. */
static void read_expiry(struct break_context *b, struct holder *holder, uint64_t lease)
{
	uint64_t start_ms = clock_now_ms(), ttl_s, left_s = 0;
	enum store_result result = store_lease_remaining(b->store, lease, &ttl_s, &left_s, &b->err);

	if (result == STORE_DONE && left_s > 0)
		holder->expiry_ms = start_ms + (left_s - 1) * 1000; /* a store may round up */
}

/*
 * Put the request to release the lock into b->value: the entry with the kind LOCK_BROKEN. A holder
 * with --keep-running keeps its kind, because a later break must see that an expiry does not end
 * it.
 */
static void prepare_request(struct break_context *b, struct lock_entry entry)
{
	if (entry.kind != LOCK_OUTLASTS)
		entry.kind = LOCK_BROKEN;
	buf_reset(&b->value);
	lock_entry_write(&entry, &b->value);
}

/* Write b->value into the holder's entry, if that exists and has not changed since its creation. */
static enum store_result send_request(struct break_context *b, const struct holder *holder,
				      const struct lock_entry *entry)
{
	uint64_t start_ms = clock_now_ms();
	struct kv_program p = { 0 };
	enum store_result result;

	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN,
					      .txn = { .compare_count = 1, .success_count = 1 } });
	kv_program_add_compare(&p, (struct kv_compare){ .keys.key = holder->key,
							.target = KV_COMPARE_MOD,
							.number = (int64_t)entry->token });
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_PUT,
					      .put = { .key = holder->key,
						       .value = buf_span(&b->value),
						       .lease = entry->lease } });
	do { /* the write is idempotent, so retry it if its response is lost */
		result = store_run(b->store, &p, &b->reply, &b->err);
		b->has_acted = b->has_acted || result == STORE_DONE || result == STORE_UNKNOWN;
	} while (result == STORE_UNKNOWN && clock_now_ms() - start_ms < b->timeout_ms);
	kv_program_release(&p);
	if (result == STORE_REFUSED && b->reply.error == KV_ERR_LEASE_NOT_FOUND)
		return STORE_DONE; /* the next poll finds the entry missing */
	return result;
}

/* Release a detached lock, which has no process to ask. */
static enum store_result revoke_lease(struct break_context *b, struct holder *holder,
				      uint64_t lease)
{
	enum store_result result = store_lease_revoke(b->store, lease, &b->err);

	b->has_acted = true;
	holder->is_settled = result == STORE_DONE;
	/* After a refusal, the lease is gone, and the next poll finds the entry missing. */
	return result == STORE_REFUSED ? STORE_DONE : result;
}

static void report_stuck(struct break_context *b, const struct lock_entry *entry)
{
	log_error_hint(LOG_TEXT("cannot break %s: process %" PRIu64
				" on %.*s is not permitted to terminate %.*s",
				b->name, entry->pid, (int)entry->host.len, entry->host.data,
				(int)entry->command.len, entry->command.data),
		       "kill those processes as root");
	b->is_any_stuck = true;
}

/* Read a holder's entry, and take the step that its state calls for. */
static enum store_result poll_holder(struct break_context *b, struct holder *holder)
{
	enum store_result result = read_entry(b, holder, 0);
	struct lock_entry entry;
	bool has_request;

	if (result != STORE_DONE)
		return result;
	if (b->reply.item_count == 0) {
		holder->is_settled = true;
		return confirm_end(b, holder);
	}
	holder->seen_revision = b->reply.revision;
	if (!lock_entry_parse(&b->reply.items[0], &entry))
		return STORE_DONE; /* someone has overwritten it, so wait for its deletion */
	holder->kind = entry.kind;
	if (entry.kind == LOCK_KEPT) /* a detached lock has no process to ask */
		return revoke_lease(b, holder, entry.lease);
	if (entry.kind == LOCK_STUCK) {
		report_stuck(b, &entry);
		holder->is_settled = true;
		return STORE_DONE;
	}
	/*
	 * An entry that was modified after its creation (token) has the request to release the
	 * lock. Check that at each poll, because a restore or a failover can undo the request.
	 */
	has_request = b->reply.items[0].mod_revision > entry.token;
	prepare_request(b, entry); /* the next call on the store invalidates the entry's spans */
	if (entry.kind == LOCK_OUTLASTS) /* the holder has --keep-running */
		read_expiry(b, holder, entry.lease);
	return has_request ? STORE_DONE : send_request(b, holder, &entry);
}

/* Poll all holders in turn, until each is settled or a poll fails. */
static enum store_result poll_holders(struct break_context *b)
{
	for (uint64_t pause_ms = PAUSE_MIN_MS;; pause_ms = num_min(2 * pause_ms, PAUSE_MAX_MS)) {
		bool are_all_settled = true;

		for (size_t i = 0; i < b->holder_count; i++) {
			struct holder *holder = &b->holders[i];
			enum store_result result =
				holder->is_settled ? STORE_DONE : poll_holder(b, holder);

			if (result != STORE_DONE)
				return result;
			are_all_settled = are_all_settled && holder->is_settled;
		}
		if (are_all_settled)
			return STORE_DONE;
		clock_pause(pause_ms);
	}
}

/* Add the holder with this token to b->holders, or all holders if it is 0. */
static void choose_holders(struct break_context *b, const struct lock_entry *entries, size_t count,
			   uint64_t token)
{
	b->holders = mem_zalloc(count + 1, sizeof(b->holders[0]));
	for (size_t i = 0; i < count; i++) {
		struct span key = entries[i].key;

		if (entries[i].is_holder && (token == 0 || entries[i].token == token))
			b->holders[b->holder_count++] =
				(struct holder){ .key = span_of(arena_copy(&b->keys, key), key.len),
						 .kind = entries[i].kind,
						 .seen_revision = b->reply.revision };
	}
}

/* Break b->holders. Return EXIT_NO if there are none, and EXIT_DENIED if one is stuck. */
static enum exit_code break_holders(struct break_context *b)
{
	enum store_result result;
	enum exit_code code;

	if (b->holder_count == 0)
		return EXIT_NO;
	result = poll_holders(b);
	if (result == STORE_UNAVAILABLE || result == STORE_UNKNOWN) {
		result = STORE_UNKNOWN; /* a request may have reached the holder */
		err_wrap(&b->err, 0, "cannot confirm that the holder of %s has terminated",
			 b->name);
	}
	code = report(b, result);
	b->has_acted = true;
	return b->is_any_stuck ? EXIT_DENIED : code;
}

/*
 * Delete the marker that records the failure of the holder with this token. The key contains the
 * token, so a late copy of this deletion cannot clear another failure.
 */
static enum exit_code clear_failure(struct break_context *b, uint64_t token)
{
	struct kv_op op = { .type = KV_OP_DELETE };
	enum exit_code code;

	buf_reset(&b->key);
	lock_marker_key(b->name, token, &b->key);
	op.del.keys.key = buf_span(&b->key);
	code = report(b, store_run_op(b->store, op, &b->reply, &b->err));
	b->has_acted = true;
	return code;
}

/*
 * Break the holders, and then clear the failures that existed before. A token other than 0 selects
 * only that holder or failure. A holder that is broken here may become a new failure, so in this
 * order the lock stays halted throughout.
 */
static enum exit_code break_and_clear(struct break_context *b, uint64_t token)
{
	struct lock_entry *entries_before = NULL;
	size_t count = 0;
	enum exit_code code = store_report(
		lock_queue_read(b->store, b->name, &b->reply, &entries_before, &count, &b->err),
		&b->err);

	if (code != EXIT_YES)
		return code;
	choose_holders(b, entries_before, count, token);
	code = break_holders(b);
	/* EXIT_NO means that no holder was found. Clearing a failure turns it into EXIT_YES. */
	for (size_t i = 0; i < count && (code == EXIT_YES || code == EXIT_NO); i++)
		if (entries_before[i].has_failed &&
		    (token == 0 || entries_before[i].token == token))
			code = clear_failure(b, entries_before[i].token);
	mem_free(entries_before);
	/* A store that is recovering may have forgotten a holder whose command still runs. */
	if (code == EXIT_YES && token == 0)
		return report(b, store_check_recovery(b->store, &b->err));
	return code == EXIT_NO ? store_report_no_holder(b->store) : code;
}

enum exit_code lock_break(struct store *s, const char *name, uint64_t token, uint64_t timeout_ms)
{
	struct break_context b = { .store = s,
				   .name = name,
				   .timeout_ms = timeout_ms,
				   .keys = ARENA_INIT,
				   .key = BUF_INIT(LIMIT_KV_KEY_BYTES),
				   .value = BUF_INIT(LIMIT_RECORD_BYTES) };
	enum exit_code code;

	kv_reply_init(&b.reply);
	code = break_and_clear(&b, token);
	mem_free(b.holders);
	arena_release(&b.keys);
	kv_reply_release(&b.reply);
	buf_release(&b.key);
	buf_release(&b.value);
	return code;
}
