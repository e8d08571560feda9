/*
 * What a transaction writes into the log.
 */
#include <errno.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/wire_buf.h"
#include "coordinator/transaction/transaction_state.h"
#include "os/clock.h"

#include "base/banned.h"

static struct span cut(const char *text)
{
	struct span s = span_str(text != NULL ? text : "");

	s.len = s.len < TXN_EVIDENCE_BYTES ? s.len : TXN_EVIDENCE_BYTES;
	return s;
}

static void describe(const struct transaction *t, struct wire_writer *w)
{
	struct txn_description d = { .gid = span_str(t->gid),
				     .is_named = t->options.is_named,
				     .epoch = t->epoch,
				     .begun_ms = t->begun_ms,
				     .retain_ms = t->retain_ms,
				     .store = span_str(
					     t->store == NULL ? "" : decision_store_url(t->store)),
				     .takeover_ms = t->takeover_ms,
				     .plan_hash = t->options.plan_hash,
				     .count = t->count };

	for (uint32_t i = 0; i < t->count; i++) {
		const struct branch *b = &t->branches[i];
		const char *server =
			b->server != NULL ? b->server : pooled_participant_server(b->participant);

		d.parts[i] = (struct txn_participant){
			.name = span_str(b->name),
			.address = span_str(pooled_participant_address(b->participant)),
			.capabilities = pooled_participant_capabilities(b->participant),
			.server = cut(server),
			.evidence = cut(b->evidence)
		};
	}
	txn_description_write(w, &d);
}

void transaction_describe(const struct transaction *t, struct buf *out)
{
	struct wire_writer w = wire_buf(out);
	int r;

	describe(t, &w);
	r = wire_end(&w);
	assert(r == 0); /* plans have smaller caps */
}

void transaction_free_wait(struct record_wait *wait)
{
	struct record_wait **at = &wait->owner->records;

	while (*at != wait)
		at = &(*at)->next;
	*at = wait->next;
	buf_release(&wait->body);
	mem_free(wait);
}

void transaction_end_wait(struct record_wait *wait, bool is_refused)
{
	struct transaction *t = wait->owner;
	struct txn_effect effect = wait->effect;

	transaction_free_wait(wait);
	txn_recorded(&t->txn, &effect, is_refused);
	transaction_turn(t);
}

static void on_durable(void *arg, enum decision_log_result result)
{
	struct record_wait *wait = arg;
	struct transaction *t = wait->owner;
	struct err err;

	if (result != DECISION_LOG_DURABLE) {
		err_set_errno(&err, decision_log_error(t->coordinator.log));
		transaction_explain(t, "cannot write the log", err.text);
	}
	if (result == DECISION_LOG_UNKNOWN && wait->effect.record == TXN_RECORD_COMMIT) {
		t->is_unknown = true; /* it may be on disk */
		transaction_free_wait(wait);
		transaction_turn(t);
	} else if (result == DECISION_LOG_DURABLE && t->store != NULL &&
		   wait->effect.record == TXN_RECORD_BEGIN) {
		transaction_ask_store(wait);
	} else {
		transaction_end_wait(wait, result != DECISION_LOG_DURABLE);
	}
}

static uint8_t kind_of(const struct txn_effect *e)
{
	if (e->record == TXN_RECORD_STEP)
		return (uint8_t)(TXN_LOG_STEP + e->branch);
	if (e->record == TXN_RECORD_AGENT)
		return (uint8_t)(TXN_LOG_AGENT + e->branch);
	return (uint8_t)e->record;
}

static struct record_wait *add_wait(struct transaction *t, const struct txn_effect *e)
{
	struct record_wait *wait = mem_zalloc(1, sizeof(*wait));

	*wait = (struct record_wait){ .owner = t,
				      .effect = *e,
				      .body = BUF_INIT(TXN_DESCRIPTION_BYTES),
				      .next = t->records };
	t->records = wait;
	return wait;
}

static void on_end_durable(void *arg, enum decision_log_result result)
{
	struct transaction *t = ((struct record_wait *)arg)->owner;

	if (result == DECISION_LOG_DURABLE) {
		transaction_end_in_store(arg);
		return;
	}
	transaction_free_wait(arg);
	transaction_turn(t);
}

/* Until the log has a commit for certain, the store must keep it without an expiry. */
void transaction_leave_store(struct transaction *t)
{
	const struct txn_effect end = { .is_record = true, .record = TXN_RECORD_END };
	struct record_wait *wait = add_wait(t, &end);

	if (t->coordinator.log != NULL && t->txn.is_committed)
		decision_log_sync(t->coordinator.log, on_end_durable, wait);
	else
		transaction_end_in_store(wait);
}

void transaction_write(struct transaction *t, const struct txn_effect *e)
{
	struct buf body = BUF_INIT(TXN_DESCRIPTION_BYTES);
	struct txn_log_record record = { .kind = kind_of(e), .number = t->number };
	struct record_wait *wait = NULL;
	struct wire_writer w = wire_buf(&body);
	int r;

	if (e->record == TXN_RECORD_END || e->record == TXN_RECORD_MIXED)
		txn_log_write_end(&w, clock_wall_ms(), &t->txn, t->is_late);
	else if (e->record != TXN_RECORD_STEP)
		describe(t, &w);
	r = wire_end(&w);
	assert(r == 0); /* plans have smaller caps */
	record.body = buf_span(&body);
	if (e->is_forced) {
		wait = add_wait(t, e);
		buf_move(&wait->body, &body);
	}
	if (t->store != NULL && e->is_forced && e->record == TXN_RECORD_COMMIT)
		transaction_ask_store(wait); /* the log hears of it afterwards */
	else if (t->coordinator.log != NULL)
		decision_log_write(t->coordinator.log, &record, wait != NULL ? on_durable : NULL,
				   wait);
	else if (wait != NULL)
		transaction_end_wait(wait, false);
	if (t->store != NULL && (e->record == TXN_RECORD_END || e->record == TXN_RECORD_MIXED))
		transaction_leave_store(t);
	buf_release(&body);
}
