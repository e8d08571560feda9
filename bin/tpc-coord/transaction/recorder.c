/*
 * Writes the records of one transaction to the decision log and, with --store, to the store.
 *
 * If there is a store, the list of participants is written to it before any participant prepares.
 * The decision that is recorded in the store is then the binding one, and the log only keeps a
 * copy. Any host can therefore finish the transaction, and no host commits what another has rolled
 * back. A request that the store has not answered may still have recorded the decision, so the
 * request is retried.
 *
 * A "forced" record is one that the state machine waits for until it is durable. A struct
 * record_wait tracks each such record, through the log and the store.
 */
#include "bin/tpc-coord/transaction/recorder.h"

#include "base/assert.h"
#include "base/mem.h"
#include "codec/wire_buf.h"
#include "collections/list.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	STORE_RETRY_MS = 200
};

struct record_wait {
	struct recorder *owner;
	struct txn_effect effect;
	bool is_paused; /* a recovery waits for `retry` */
	struct loop_timer *retry; /* NULL until the store fails */
	struct record_wait *next, **prev_next;
};

static void submit(void *arg);

static struct record_wait *add_wait(struct recorder *r, struct txn_effect e)
{
	struct record_wait *wait = mem_alloc(sizeof(*wait));

	*wait = (struct record_wait){ .owner = r, .effect = e };
	LIST_PUSH(&r->waits, wait);
	return wait;
}

static void free_wait(struct record_wait *wait)
{
	LIST_UNLINK(wait);
	loop_timer_free(wait->retry);
	mem_free(wait);
}

static void finish_wait(struct record_wait *wait, const char *why, const char *hint)
{
	struct recorder *r = wait->owner;

	free_wait(wait);
	r->on_answer(r->arg, why, hint);
}

bool recorder_releases_name(const struct recorder *r)
{
	if (!r->description.is_retryable && !r->description.is_repeatable)
		return false; /* it keeps its name even after an abort */
	/* Every branch must have been rolled back. */
	return !r->txn->is_committed && !txn_is_mixed(r->txn) && !r->is_abandoned;
}

/* Bring the description of the participants up to date for a record. */
static void describe_branches(struct recorder *r, enum txn_record record)
{
	for (uint32_t i = 0; i < r->description.count; i++) {
		struct txn_participant *part = &r->description.parts[i];

		*part = branch_describe(&r->branches[i]);
		part->is_out = record != TXN_RECORD_BEGIN && txn_is_out(r->txn, i);
	}
}

/* Encode the body of a record: the outcome for a last record, and otherwise the description. */
static void encode(struct recorder *r, enum txn_record record, bool is_last, struct buf *out)
{
	struct wire_writer w = wire_buf(out);
	int result;

	if (is_last) {
		txn_log_write_end(&w, clock_wall_ms(), r->txn,
				  (r->is_late ? TXN_END_LATE : 0U) |
					  (recorder_releases_name(r) ? TXN_END_RELEASED : 0U));
	} else {
		describe_branches(r, record);
		txn_description_write(&w, &r->description);
	}
	result = wire_end(&w);
	assert(result == 0); /* the limits on plans guarantee that it fits */
}

/* --- The log. */

/* Return whether the store receives this record after the log has it. */
static bool is_repeated_in_store(enum txn_record record)
{
	return record == TXN_RECORD_BEGIN || record == TXN_RECORD_END;
}

/* Handle the result of a synced write to the log, and pass it on to the state machine. */
static void on_durable(void *arg, enum decision_log_result result)
{
	struct record_wait *wait = arg;
	struct recorder *r = wait->owner;
	enum txn_record record = wait->effect.record;
	bool is_durable = result == DECISION_LOG_DURABLE;
	struct err err;

	/* The begin and end records go to the store as well, once the log has them. */
	if (is_durable && r->store != NULL && is_repeated_in_store(record)) {
		submit(wait); /* the wait now lasts until the store has answered */
		return;
	}
	/* is_unknown stops the transaction, and leaves its outcome to a later process. */
	if (result == DECISION_LOG_UNKNOWN && record == TXN_RECORD_COMMIT)
		r->is_unknown = true; /* the commit may be on disk, so neither outcome is safe */
	else if (!is_durable && r->txn->is_resolved) /* an operator's decision was not recorded */
		r->is_unknown = true; /* the last agent may have committed, and still decides */
	else if (record != TXN_RECORD_END) /* the state machine does not wait for the end record */
		txn_recorded(r->txn, &wait->effect, /* is_refused */ !is_durable);
	if (!is_durable) {
		err_set_errno(&err, decision_log_error(r->coordinator->log));
		(void)err_wrap(&err, 0, "cannot write the log");
	}
	finish_wait(wait, is_durable ? NULL : err.text, "");
}

void recorder_write(struct recorder *r, const struct txn_effect *effect)
{
	struct buf body = BUF_INIT(TXN_DESCRIPTION_BYTES);
	struct txn_log_record record = { .kind = (uint16_t)effect->record, .number = r->number };
	struct record_wait *wait = effect->is_forced ? add_wait(r, *effect) : NULL;
	bool is_last = effect->record == TXN_RECORD_END || effect->record == TXN_RECORD_MIXED;

	if (wait != NULL && r->store != NULL && effect->record == TXN_RECORD_COMMIT) {
		submit(wait); /* the store decides; adopt_decision copies that to the log */
		return;
	}
	if (effect->record == TXN_RECORD_AGENT) /* its kind also encodes the number of the branch */
		record.kind = (uint16_t)(TXN_LOG_AGENT + effect->branch);
	encode(r, effect->record, is_last, &body);
	record.body = buf_span(&body);
	if (r->coordinator->log != NULL) {
		decision_log_write(r->coordinator->log, &record, wait != NULL ? on_durable : NULL,
				   wait);
	} else if (wait != NULL) {
		/* A transaction that was taken over from another host has no log to wait for. */
		txn_recorded(r->txn, effect, /* is_refused */ false);
		finish_wait(wait, NULL, "");
	}
	if (r->store != NULL && is_last)
		recorder_leave_store(r);
	buf_release(&body);
}

bool recorder_has_unlogged_progress(const struct recorder *r)
{
	for (uint32_t i = 0; r->txn->state == TXN_COMMITTING && i < r->description.count; i++)
		if (txn_is_out(r->txn, i) && !r->description.parts[i].is_out)
			return true;
	return false;
}

/* The store needs no copy, because its transactions have only database servers. */
void recorder_write_progress(struct recorder *r)
{
	const struct txn_effect commit = { .is_record = true, .record = TXN_RECORD_COMMIT };

	if (recorder_has_unlogged_progress(r))
		recorder_write(r, &commit);
}

/* --- The store. */

/* Handle the store's answer to the begin record. Abort if it has failed, or the name is taken. */
static void on_begun(void *arg, const struct decision_reply *reply)
{
	struct record_wait *wait = arg;
	struct recorder *r = wait->owner;
	const char *why = reply->answer == DECISION_IS_UNKNOWN ? reply->why : NULL;

	r->has_name = reply->answer == DECISION_DONE;
	r->is_stopped_by_loss = reply->is_stopped_by_loss;
	/* If the transaction is not aborting itself, DECISION_IS_ABORT means a name conflict. */
	r->is_name_taken = reply->answer == DECISION_IS_ABORT && r->txn->state < TXN_ABORTING;
	if (r->is_name_taken)
		why = "another transaction in the store has this name";
	if (why != NULL)
		(void)txn_abort(r->txn); /* no branch is prepared yet, so this cannot fail */
	txn_recorded(r->txn, &wait->effect, /* is_refused */ false);
	finish_wait(wait, why, reply->hint);
}

/*
 * Turn a restored transaction that was about to roll back into a committed one. `description` is
 * the store's copy. Unlike the log's begin record, it has the votes and their evidence.
 */
static void recover_commit(struct recorder *r, struct span description)
{
	struct txn_description d;

	if (txn_description_read(description, &d) == 0 && d.count == r->description.count) {
		for (uint32_t i = 0; i < d.count; i++) {
			branch_set_evidence(&r->branches[i], &d.parts[i]);
			if (d.parts[i].is_out)
				txn_restore_out(r->txn, i);
		}
	}
	txn_restore(r->txn, TXN_RECORD_COMMIT, TXN_NO_BRANCH);
}

/*
 * Adopt the decision that the store returns for a proposed commit, or for the abort that a recovery
 * proposes. Another host may have decided otherwise first. If the store gave no decision, retry.
 */
static void adopt_decision(void *arg, const struct decision_reply *reply)
{
	const struct txn_effect commit = { .is_record = true, .record = TXN_RECORD_COMMIT };
	struct record_wait *wait = arg;
	struct recorder *recorder = wait->owner;
	bool is_commit = reply->answer == DECISION_IS_COMMIT;
	bool is_recovery = wait->effect.record == TXN_RECORD_ABORT; /* see recorder_recover */
	struct err err;

	recorder->has_expired = reply->has_expired;
	recorder->is_stopped_by_loss = reply->is_stopped_by_loss;
	if (reply->answer == DECISION_IS_UNKNOWN) {
		if (wait->retry == NULL)
			wait->retry = loop_timer_new(recorder->coordinator->loop, submit, wait);
		loop_timer_set(wait->retry,
			       loop_now_ms(recorder->coordinator->loop) + STORE_RETRY_MS);
		wait->is_paused = is_recovery; /* a recovery is not busy while it waits to retry */
		(void)err_set(&err, 0, "the store: %s", reply->why);
		recorder->on_answer(recorder->arg, err.text, reply->hint);
		return;
	}
	recorder->is_recovered = is_recovery;
	/*
	 * A running transaction learns whether its commit was accepted. A restored one is about to
	 * roll back, and must change course if the store has a commit.
	 */
	if (!is_recovery)
		txn_recorded(recorder->txn, &wait->effect, /* is_refused */ !is_commit);
	else if (is_commit)
		recover_commit(recorder, reply->description);
	if (is_commit) /* without this record, the log would show an abort */
		recorder_write(recorder, &commit);
	if (is_commit || is_recovery)
		finish_wait(wait, NULL, "");
	else
		finish_wait(wait, "another process rolled it back", "");
}

/*
 * Handle the store's answer to the end record. A failure deserves a warning only if the transaction
 * may have begun in the store.
 */
static void on_ended(void *arg, const struct decision_reply *reply)
{
	struct recorder *r = ((struct record_wait *)arg)->owner;

	r->is_end_unrecorded = reply->answer != DECISION_DONE;
	if (r->is_end_unrecorded && (r->has_name || r->is_restored))
		log_warning_hint(LOG_TEXT("%.*s: cannot record its completion in the store: %s",
					  (int)r->description.gid.len, r->description.gid.data,
					  reply->why),
				 "run tpc-coord recover with the same --log and --store");
	finish_wait(arg, NULL, "");
}

/* Whether a participant has not followed the decision, or an operator has abandoned a commit. */
static bool needs_operator(const struct txn *t)
{
	for (uint32_t i = 0; t->is_committed && i < t->count; i++)
		if (t->branches[i].state == TXN_PREPARED)
			return true;
	return txn_is_mixed(t);
}

/* Send the store the request that corresponds to the record of a wait. */
static void submit(void *arg)
{
	static const struct decision_request requests[TXN_RECORDS] = {
		[TXN_RECORD_BEGIN] = { .verb = DECISION_BEGIN, .on_answer = on_begun },
		[TXN_RECORD_COMMIT] = { .verb = DECISION_COMMIT, .on_answer = adopt_decision },
		[TXN_RECORD_ABORT] = { .verb = DECISION_ABORT, .on_answer = adopt_decision },
		[TXN_RECORD_END] = { .verb = DECISION_END, .on_answer = on_ended }
	};
	struct record_wait *wait = arg;
	struct recorder *r = wait->owner;
	struct buf description = BUF_INIT(TXN_DESCRIPTION_BYTES);
	struct buf reason = BUF_INIT(DECISION_REASON_BYTES);
	struct decision_request request = requests[wait->effect.record];
	bool is_mixed = needs_operator(r->txn);

	encode(r, wait->effect.record, /* is_last */ false, &description);
	if (is_mixed)
		branch_list_failures(r->txn, r->branches, &reason);
	request.txn = (struct decision_txn){ .coordinator = r->coordinator->id,
					     .description = buf_span(&description),
					     .reason = buf_span(&reason) };
	request.expires_s = (r->description.begun_ms + r->description.retain_ms) / 1000;
	request.gid = r->description.gid;
	request.has_chosen_name = txn_description_has_chosen_name(&r->description);
	/* Only DECISION_END uses the outcome. */
	request.outcome = (struct decision_outcome){ .is_commit = r->txn->is_committed,
						     .is_late = r->is_late,
						     .releases_name = recorder_releases_name(r),
						     .is_forgotten = r->is_abandoned,
						     .is_mixed = is_mixed };
	request.arg = wait;
	wait->is_paused = false; /* this may be a retry */
	decision_store_submit(r->store, &request);
	buf_release(&reason);
	buf_release(&description);
}

void recorder_recover(struct recorder *r)
{
	submit(add_wait(r, (struct txn_effect){ .record = TXN_RECORD_ABORT }));
}

/* Until the log has a commit for certain, the store must keep it without an expiry. */
void recorder_leave_store(struct recorder *r)
{
	struct record_wait *wait = add_wait(r, (struct txn_effect){ .record = TXN_RECORD_END });

	if (r->coordinator->log != NULL && r->txn->is_committed)
		decision_log_sync(r->coordinator->log, on_durable, wait);
	else
		submit(wait);
}

bool recorder_is_busy(const struct recorder *r)
{
	/*
	 * Only a recovery can be paused, and it is the oldest wait. The list has the newest first,
	 * so if its head is paused, there is no other wait.
	 */
	return r->waits != NULL && !r->waits->is_paused;
}

void recorder_release(struct recorder *r)
{
	while (r->waits != NULL) {
		if (r->store != NULL)
			decision_store_cancel_callbacks(r->store, r->waits);
		free_wait(r->waits);
	}
}
