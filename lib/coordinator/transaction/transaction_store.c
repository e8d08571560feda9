/*
 * Transactions whose decision is in a store. Their log only remembers what the store has said: the
 * store knows who takes part before anybody promises something, and decides. So any host can finish
 * them, and none commits what another one has rolled back.
 *
 * A decision that was asked for may have been made, so it is asked for until there is an answer.
 */
#include "coordinator/transaction/transaction_state.h"

#include "base/mem.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	RETRY_MS = 200
};

/* Whether a participant has not followed the decision, or an operator has abandoned a commit. */
static bool needs_operator(const struct transaction *t)
{
	for (uint32_t i = 0; t->txn.is_committed && i < t->txn.count; i++)
		if (t->txn.branches[i].state == TXN_PREPARED)
			return true;
	return txn_is_mixed(&t->txn);
}

static void ask(struct transaction *t, enum decision_verb verb, decision_store_fn *on_answer,
		void *arg)
{
	struct buf description = BUF_INIT(TXN_DESCRIPTION_BYTES);
	struct decision_request request = { .verb = verb,
					    .txn.coordinator = t->coordinator.id,
					    .expires_s = (t->begun_ms + t->retain_ms) / 1000,
					    .outcome = { .is_commit = t->txn.is_committed,
							 .is_late = t->is_late,
							 .is_mixed = needs_operator(t) },
					    .on_answer = on_answer,
					    .arg = arg };

	transaction_describe(t, &description);
	request.txn.description = buf_span(&description);
	decision_store_submit(t->store, &request);
	buf_release(&description);
}

static void on_retry(void *arg)
{
	struct transaction *t = arg;

	if (t->records != NULL)
		transaction_ask_store(t->records);
	else
		transaction_learn_decision(t);
}

static void retry(struct transaction *t, const char *why)
{
	transaction_explain(t, "the store", why);
	if (t->store_retry == NULL)
		t->store_retry = loop_timer_new(t->coordinator.loop, on_retry, t);
	loop_timer_set(t->store_retry, loop_now_ms(t->coordinator.loop) + RETRY_MS);
}

static void on_begun(void *arg, const struct decision_reply *reply)
{
	struct record_wait *wait = arg;
	struct transaction *t = wait->owner;

	/* No branch is prepared yet, so an abort cannot fail. */
	t->has_name = reply->answer == DECISION_DONE;
	t->is_name_taken = reply->answer == DECISION_IS_ABORT && t->txn.state < TXN_ABORTING;
	if (t->is_name_taken)
		(void)transaction_abort(t, "another transaction in the store has this name");
	else if (reply->answer == DECISION_IS_UNKNOWN)
		(void)transaction_abort(t, reply->why);
	transaction_end_wait(wait, false);
}

static void on_decided(void *arg, const struct decision_reply *reply)
{
	struct record_wait *wait = arg;
	struct transaction *t = wait->owner;
	const struct txn_log_record record = { .kind = TXN_RECORD_COMMIT,
					       .number = t->number,
					       .body = buf_span(&wait->body) };

	if (reply->answer == DECISION_IS_UNKNOWN) {
		retry(t, reply->why);
		return;
	}
	if (reply->answer == DECISION_IS_COMMIT)
		decision_log_write(t->coordinator.log, &record, NULL, NULL);
	else
		transaction_explain(t, NULL, "another process has rolled it back");
	transaction_end_wait(wait, reply->answer != DECISION_IS_COMMIT);
}

void transaction_ask_store(struct record_wait *wait)
{
	bool is_begin = wait->effect.record == TXN_RECORD_BEGIN;

	ask(wait->owner, is_begin ? DECISION_BEGIN : DECISION_COMMIT,
	    is_begin ? on_begun : on_decided, wait);
}

static void on_ended(void *arg, const struct decision_reply *reply)
{
	struct transaction *t = ((struct record_wait *)arg)->owner;

	if (reply->answer != DECISION_DONE && (t->has_name || t->is_restored))
		log_warning(
			"%s: cannot record its end in the store: %s; recover --store will do it",
			t->gid, reply->why);
	transaction_free_wait(arg);
	transaction_turn(t);
}

void transaction_end_in_store(struct record_wait *wait)
{
	ask(wait->owner, DECISION_END, on_ended, wait);
}

/* The description from the beginning lacks the evidence that came with the votes. */
static void adopt_evidence(struct transaction *t, struct span description)
{
	struct txn_description d;

	if (txn_description_read(description, &d) < 0 || d.count != t->count)
		return;
	for (uint32_t i = 0; i < t->count; i++) {
		struct branch *b = &t->branches[i];

		mem_free(b->server);
		mem_free(b->evidence);
		b->server = mem_copy(d.parts[i].server.data, d.parts[i].server.len);
		b->evidence = mem_copy(d.parts[i].evidence.data, d.parts[i].evidence.len);
	}
}

static void on_learned(void *arg, const struct decision_reply *reply)
{
	const struct txn_effect commit = { .is_record = true, .record = TXN_RECORD_COMMIT };
	struct transaction *t = arg;

	t->probing_count = 0;
	if (reply->answer == DECISION_IS_UNKNOWN) {
		retry(t, reply->why);
		loop_timer_set(t->change, loop_now_ms(t->coordinator.loop));
		return;
	}
	if (reply->answer == DECISION_IS_COMMIT) {
		adopt_evidence(t, reply->description);
		txn_restore(&t->txn, TXN_RECORD_COMMIT, TXN_NO_BRANCH);
		transaction_write(t, &commit); /* or its end would be that of an abort */
	}
	t->has_begun = true;
	transaction_turn(t);
}

void transaction_learn_decision(struct transaction *t)
{
	t->probing_count = 1;
	ask(t, DECISION_ABORT, on_learned, t);
}
