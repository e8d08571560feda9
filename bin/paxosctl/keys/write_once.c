/*
 * Implements the write-once register of `paxosctl decide`: proposes a value for a key, and reads or
 * waits for the value that has won.
 *
 * A proposal writes its value only if the key does not exist. This is idempotent: if the response
 * is lost, the proposal is retried, and finds its own value if the first attempt had won.
 *
 * While a loss is pending, a missing key may have been decided, so a proposal reads the key first.
 */
#include "bin/paxosctl/keys/write_once.h"

#include "client/open/options.h"
#include "client/store_loss.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

constexpr uint64_t PAUSE_MS = 50; /* delay before retrying after an unknown outcome */
constexpr unsigned COMPACTIONS_MAX = 20; /* that may overtake one proposal */

/*
 * Atomically write the value if the key is absent, and read the key. `reply` comes from a read that
 * has found neither the key nor a loss. The write repeats that read at its revision. Every loss
 * discards the history, so the store refuses the write if it has recorded a loss in between.
 */
static enum store_result write_if_absent(struct store *s, struct span key, struct span value,
					 struct kv_reply *reply, struct err *err)
{
	struct kv_op get = { .type = KV_OP_RANGE, .range.keys.key = key };
	struct kv_op get_again = {
		.type = KV_OP_RANGE,
		.range = { .keys.key = key, .revision = reply->revision, .is_count_only = true }
	};
	struct kv_program p = { 0 };
	enum store_result result;

	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN,
					      .txn = { .compare_count = 1,
						       .success_count = 3,
						       .failure_count = 1 } });
	kv_program_add_op(&p, get_again);
	kv_program_add_op(
		&p, (struct kv_op){ .type = KV_OP_PUT, .put = { .key = key, .value = value } });
	kv_program_add_op(&p, get); /* after the put, if the key was absent */
	kv_program_add_op(&p, get); /* otherwise */
	/* An absent key has the create revision 0. */
	kv_program_add_compare(&p, (struct kv_compare){ .keys.key = key,
							.target = KV_COMPARE_CREATE,
							.result = KV_COMPARE_EQUAL });
	result = store_run(s, &p, reply, err);
	kv_program_release(&p);
	return result;
}

/* Return whether a read has found no decision in a store that may have lost one. */
static bool may_be_lost(const struct store *s, const struct kv_reply *reply)
{
	return reply->item_count == 0 && store_loss_is_pending(s);
}

/* Read the key, and write it if it is certainly undecided. */
static enum store_result propose_once(struct store *s, struct span key, struct span value,
				      struct kv_reply *reply, struct err *err)
{
	struct kv_op get = { .type = KV_OP_RANGE, .range.keys.key = key };
	enum store_result result;

	for (unsigned i = 0; i < COMPACTIONS_MAX; i++) {
		result = store_run_op(s, get, reply, err);
		if (result != STORE_DONE || reply->item_count > 0 || may_be_lost(s, reply))
			return result;
		result = write_if_absent(s, key, value, reply, err);
		if (result != STORE_REFUSED || reply->error != KV_ERR_COMPACTED)
			return result;
	}
	return STORE_UNAVAILABLE;
}

/* Return whether it is still unknown if any attempt has written the value. */
static bool is_in_doubt(enum store_result result, bool may_have_written)
{
	return result == STORE_UNKNOWN || (may_have_written && result == STORE_UNAVAILABLE);
}

enum exit_code write_once_propose(const struct write_once *once, struct store *s, struct span key,
				  struct span value)
{
	uint64_t end_ms = clock_now_ms() + once->timeout_ms;
	enum store_result result;
	enum exit_code code;
	bool may_have_written = false;
	struct kv_reply reply;
	struct err err;

	kv_reply_init(&reply);
	/*
	 * After an unknown outcome, retry until the store gives a definite one, or the time is up.
	 */
	do {
		if (may_have_written)
			clock_pause(PAUSE_MS);
		result = propose_once(s, key, value, &reply, &err);
		may_have_written = may_have_written || result == STORE_UNKNOWN;
	} while (is_in_doubt(result, may_have_written) && clock_now_ms() < end_ms);
	if (may_have_written && result != STORE_DONE)
		result = STORE_UNKNOWN; /* any other failure would imply that nothing was written */
	code = store_report_answer(result, &err);
	if (code == EXIT_YES && may_be_lost(s, &reply)) {
		code = store_loss_report(s, "decide");
		if (may_have_written)
			code = EXIT_UNKNOWN;
	} else if (code == EXIT_YES && reply.item_count == 0) {
		log_error("decide: the store did not return the value");
		code = EXIT_UNKNOWN;
	}
	if (code == EXIT_YES)
		once->on_decided(once->arg, &reply.items[0]);
	kv_reply_release(&reply);
	return code;
}

/*
 * Wait for the first change to the key, which did not exist before wanted->from_revision. Return
 * EXIT_RETRY if the key must be read again, because the watch cannot resume or may have stalled.
 */
static enum exit_code wait_for_decision(const struct write_once *once, struct store *s,
					const struct store_watch_options *wanted, uint64_t end_ms)
{
	struct store_watch *w = NULL;
	struct store_events events = { .count = 0 };
	uint64_t now_ms = clock_now_ms(), left_ms = end_ms > now_ms ? end_ms - now_ms : 0;
	/* If the watch can stall unnoticed, wait only briefly, and then read the key again. */
	bool reads_again = store_watch_can_stall(s) && left_ms > STORE_WATCH_CHECK_MS;
	struct err err;
	enum store_result result = store_watch_open(s, wanted, &w, &err);
	bool is_open = result == STORE_DONE;
	enum exit_code code;

	if (is_open)
		result = store_watch_next(w, reads_again ? STORE_WATCH_CHECK_MS : left_ms, &events,
					  &err);
	if (is_open && result == STORE_REFUSED) { /* the watch cannot resume */
		store_watch_free(w);
		return EXIT_RETRY;
	}
	code = store_report_answer(result, &err);
	/* If opening the watch was refused, EXIT_NO would wrongly mean "no decision". */
	if (result == STORE_REFUSED)
		code = EXIT_UNAVAILABLE;
	if (code == EXIT_YES && events.count == 0)
		code = reads_again ? EXIT_RETRY : EXIT_NO;
	else if (code == EXIT_YES)
		once->on_decided(once->arg, &events.items[0].item);
	store_watch_free(w);
	return code;
}

enum exit_code write_once_read(const struct write_once *once, struct store *s, struct span key)
{
	struct store_watch_options wanted = { .keys.key = key };
	struct kv_op op = { .type = KV_OP_RANGE, .range.keys.key = key };
	uint64_t end_ms = clock_now_ms() + once->wait_ms;
	struct kv_reply reply;
	enum exit_code code;
	struct err err;

	store_set_wait(s, once->wait_ms);
	kv_reply_init(&reply);
	do {
		code = store_report_answer(store_run_op(s, op, &reply, &err), &err);
		wanted.from_revision = reply.revision + 1;
		if (code == EXIT_YES) {
			if (reply.item_count > 0)
				once->on_decided(once->arg, &reply.items[0]);
			else if (may_be_lost(s, &reply))
				code = store_loss_report(s, "decide");
			else if (once->wait_ms == 0)
				code = EXIT_NO;
			else
				code = wait_for_decision(once, s, &wanted, end_ms);
		}
	} while (code == EXIT_RETRY); /* wait_for_decision wants the key to be read again */
	kv_reply_release(&reply);
	return code;
}
