/*
 * Transactions whose decision is in a store. Their log only remembers what the store has said: the
 * store knows who takes part before anybody promises something, and decides. So any host can finish
 * them, and none commits what another one has rolled back.
 *
 * A decision that was asked for may have been made, so it is asked for until there is an answer.
 */
#include "transaction_state.h"

#include "base/banned.h"

enum {
	RETRY_MS = 200
};

static void ask(struct transaction *t, enum decision_verb verb, decision_store_fn *on_answer,
		void *arg)
{
	struct decision_request request = { .verb = verb,
					    .coordinator = t->coordinator.id,
					    .number = t->number,
					    .on_answer = on_answer,
					    .arg = arg };

	if (verb == DECISION_BEGIN)
		request.description = buf_span(&((struct record_wait *)arg)->body);
	decision_store_ask(t->store, &request);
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

static void on_begun(void *arg, enum decision_answer answer, const char *why)
{
	struct record_wait *wait = arg;

	if (answer == DECISION_IS_UNKNOWN)
		(void)transaction_abort(wait->owner, why); /* nobody has promised anything */
	transaction_end_wait(wait, false);
}

static void on_decided(void *arg, enum decision_answer answer, const char *why)
{
	struct record_wait *wait = arg;
	struct transaction *t = wait->owner;
	const struct journal_record record = { .kind = TXN_RECORD_COMMIT,
					       .number = t->number,
					       .body = buf_span(&wait->body) };

	if (answer == DECISION_IS_UNKNOWN) {
		retry(t, why);
		return;
	}
	if (answer == DECISION_IS_COMMIT)
		decision_log_write(t->coordinator.log, &record, NULL, NULL);
	else
		transaction_explain(t, NULL, "another process has rolled it back");
	transaction_end_wait(wait, answer != DECISION_IS_COMMIT);
}

void transaction_ask_store(struct record_wait *wait)
{
	bool is_begin = wait->effect.record == TXN_RECORD_BEGIN;

	ask(wait->owner, is_begin ? DECISION_BEGIN : DECISION_COMMIT,
	    is_begin ? on_begun : on_decided, wait);
}

void transaction_leave_store(struct transaction *t)
{
	ask(t, t->coordinator.log != NULL ? DECISION_END : DECISION_END_OTHER, NULL, NULL);
}

static void on_learned(void *arg, enum decision_answer answer, const char *why)
{
	const struct txn_effect commit = { .is_record = true, .record = TXN_RECORD_COMMIT };
	struct transaction *t = arg;

	t->learning = 0;
	if (answer == DECISION_IS_UNKNOWN) {
		retry(t, why);
		loop_timer_set(t->change, loop_now_ms(t->coordinator.loop));
		return;
	}
	if (answer == DECISION_IS_COMMIT) {
		txn_restore(&t->txn, TXN_RECORD_COMMIT, TXN_NO_BRANCH);
		transaction_write(t, &commit); /* or its end would be that of an abort */
	}
	t->has_begun = true;
	transaction_turn(t);
}

void transaction_learn_decision(struct transaction *t)
{
	t->learning = 1;
	ask(t, DECISION_ABORT, on_learned, t);
}
