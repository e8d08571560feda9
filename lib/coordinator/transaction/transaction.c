/*
 * core/txn decides; this carries out. A call that is not answered keeps its memory, since a
 * rollback may overtake it. The second phase is repeated with growing pauses until each participant
 * has answered.
 */
#include "coordinator/transaction/transaction.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "coordinator/log/pending_note.h"
#include "coordinator/transaction/transaction_state.h"
#include "os/log.h"

#include "base/banned.h"

const char *const transaction_outcome_names[] = { "open",  "committed", "aborted",
						  "mixed", "unknown",   NULL };

void transaction_explain(struct transaction *t, const char *who, const char *why)
{
	struct err err; /* what is too long is cut */

	if (t->why != NULL)
		return;
	(void)err_set(&err, 0, "%s%s%s", who == NULL ? "" : who, who == NULL ? "" : ": ", why);
	t->why = mem_copy(err.text, strlen(err.text));
}

static void free_call(struct branch_call *c)
{
	struct branch_call **at = &c->branch->owner->calls;

	while (*at != c)
		at = &(*at)->next;
	*at = c->next;
	mem_free(c);
}

static void write_note(struct transaction *t)
{
	const struct pending_note note = { .dir = t->coordinator.log_dir,
					   .coordinator = t->coordinator.id,
					   .number = t->number };
	struct buf text = BUF_INIT(PENDING_NOTE_BYTES);

	if (t->txn.state != TXN_ENDED)
		transaction_list_failures(t, &text);
	if (note.dir != NULL)
		pending_note_write(&note, buf_span(&text));
	t->has_note = text.size > 0;
	buf_release(&text);
}

/* Remember why a call after the vote has not finished the branch as decided. */
static void note_failure(struct branch *b, enum txn_verb verb, enum txn_answer answer,
			 const char *why)
{
	struct transaction *t = b->owner;
	struct err text = { "" };

	if (answer == TXN_UNKNOWN)
		(void)err_set(&text, 0, "%s failed: %s", txn_verb_names[verb], why);
	else if (answer > TXN_UNKNOWN)
		(void)err_set(&text, 0, "%s%s%s", txn_answer_names[answer],
			      why[0] == '\0' ? "" : ": ", why);
	if (strcmp(text.text, b->failure == NULL ? "" : b->failure) == 0)
		return;
	mem_free(b->failure);
	b->failure = text.text[0] == '\0' ? NULL : mem_copy(text.text, strlen(text.text));
	if (b->failure != NULL && t->coordinator.logs_failures)
		log_warning("%s: %s: %s", t->gid, b->name, b->failure);
	write_note(t);
}

static void end_call(void *arg, enum txn_answer answer, const char *why)
{
	struct branch_call *c = arg;
	struct branch *b = c->branch;
	struct transaction *t = b->owner;
	enum txn_verb verb = c->call.verb;
	bool was_open = t->txn.state < TXN_COMMITTING;

	free_call(c);
	if (verb == TXN_WORK && b->server == NULL)
		b->server = mem_copy(pooled_participant_server(b->participant),
				     strlen(pooled_participant_server(b->participant)));
	txn_answer(&t->txn, b->number, verb, answer);
	if (was_open && t->txn.state == TXN_ABORTING) {
		transaction_explain(t, b->name, why[0] == '\0' ? txn_answer_names[answer] : why);
		/* The participant may notice the deadline a moment before this process. */
		t->is_late = t->is_late || (!t->is_restored &&
					    loop_now_ms(t->coordinator.loop) >= t->deadline_ms);
	}
	if (verb != TXN_WORK && verb != TXN_PREPARE)
		note_failure(b, verb, verb == TXN_FORGET ? TXN_DONE : answer, why);
	if (t->txn.branches[b->number].is_paused)
		transaction_pause(t, b->number);
	transaction_turn(t);
}

static void on_answer(void *arg, enum txn_answer answer, const char *why)
{
	struct branch_call *c = arg;
	struct branch *b = c->branch;

	if (answer != TXN_DONE || (c->call.verb != TXN_WORK && c->call.verb != TXN_PREPARE)) {
		end_call(c, answer, why);
		return;
	}
	mem_free(b->evidence);
	b->evidence = mem_copy(why, strlen(why));
	pooled_participant_confirm(b->participant, &c->call, end_call, c);
}

static void call_participant(struct transaction *t, const struct txn_effect *e)
{
	struct branch *b = &t->branches[e->branch];
	struct branch_call *c = mem_alloc(sizeof(*c));
	struct span work = buf_span(&b->work);
	uint64_t deadline_ms = t->txn.state < TXN_DECIDING
				       ? t->deadline_ms
				       : loop_now_ms(t->coordinator.loop) + t->options.timeout_ms;

	b->attempts = b->verb == e->verb ? b->attempts + 1 : 1;
	b->verb = e->verb;
	if (e->verb == TXN_WORK) {
		work = span_from(work, b->handed_on);
		b->handed_on = b->work.size;
	}
	*c = (struct branch_call){
		.call = { .verb = e->verb,
			  .id = b->id,
			  .gid = t->gid,
			  .name = b->name,
			  .work = work,
			  .deadline_ms = deadline_ms,
			  .attempt = b->attempts + t->is_restored,
			  .server = b->server != NULL ? b->server
						      : pooled_participant_server(b->participant),
			  .evidence = b->evidence == NULL ? "" : b->evidence,
			  .on_answer = on_answer,
			  .arg = c },
		.branch = b,
		.next = t->calls
	};
	t->calls = c;
	pooled_participant_call(b->participant, &c->call);
}

/* Answers may come within a call: then the turn that made it goes on with them. */
void transaction_turn(struct transaction *t)
{
	struct txn_effect e;

	if (t->is_turning || !t->has_begun)
		return;
	t->is_turning = true;
	while (!t->is_unknown && txn_next(&t->txn, &e)) {
		if (e.is_record)
			transaction_write(t, &e);
		else
			call_participant(t, &e);
	}
	t->is_turning = false;
	if (t->txn.state == TXN_ENDED && (t->has_note || t->is_restored))
		write_note(t); /* removes it, including one from an earlier process */
	loop_timer_set(t->change, loop_now_ms(t->coordinator.loop));
}

void transaction_free(struct transaction *t)
{
	if (t == NULL)
		return;
	while (t->calls != NULL)
		free_call(t->calls);
	while (t->records != NULL) {
		if (t->store != NULL)
			decision_store_cancel_callbacks(t->store, t->records);
		transaction_free_wait(t->records);
	}
	if (t->store != NULL)
		decision_store_cancel_callbacks(t->store, t);
	loop_timer_free(t->store_retry);
	for (uint32_t i = 0; i < t->count; i++) {
		mem_free(t->branches[i].name);
		mem_free(t->branches[i].server);
		mem_free(t->branches[i].evidence);
		mem_free(t->branches[i].failure);
		buf_release(&t->branches[i].work);
		loop_timer_free(t->branches[i].retry);
	}
	loop_timer_free(t->deadline);
	loop_timer_free(t->change);
	mem_free(t->branches);
	mem_free(t->gid);
	mem_free(t->why);
	mem_free(t);
}

void transaction_commit(struct transaction *t)
{
	t->wants_commit = true;
	if (t->has_begun)
		txn_commit(&t->txn);
	transaction_turn(t);
}

int transaction_work(struct transaction *t, struct span name, struct span work)
{
	struct branch *b = t->branches, *end = b + t->count;

	while (b < end && !span_equal(span_str(b->name), name))
		b++;
	if (b == end)
		return -ENOENT;
	/* A database would take it for the end of the text. */
	if (work.len > 0 && memchr(work.data, '\0', work.len) != NULL)
		return -EBADMSG;
	/* A call that is under way has a view of the work. */
	for (const struct branch_call *c = t->calls; c != NULL; c = c->next)
		if (c->branch == b)
			return -EBUSY;
	if (!t->has_begun)
		return -EBUSY;
	if (work.len > buf_left(&b->work))
		return -EMSGSIZE;
	if (!txn_work(&t->txn, b->number))
		return -EINVAL; /* its commit or abort has begun */
	buf_add(&b->work, work); /* not earlier: a prepare hands on all that is there */
	transaction_turn(t);
	return 0;
}

bool transaction_abort(struct transaction *t, const char *why)
{
	bool is_aborted = !t->has_begun || txn_abort(&t->txn);

	t->wants_abort = is_aborted;
	if (is_aborted)
		transaction_explain(t, NULL, why);
	transaction_turn(t);
	return is_aborted;
}

bool transaction_resolve(struct transaction *t, bool is_commit, struct span reason)
{
	const struct txn_log_record record = { .kind = TXN_LOG_RESOLVED,
					       .number = t->number,
					       .body = reason };

	if (t->store != NULL || !t->has_begun || !txn_resolve(&t->txn, is_commit))
		return false;
	decision_log_write(t->coordinator.log, &record, NULL, NULL); /* the decision follows */
	transaction_turn(t);
	return true;
}

void transaction_abandon(struct transaction *t)
{
	bool is_in_store = t->store != NULL && t->txn.state != TXN_ENDED;

	t->has_begun = true;
	txn_abandon(&t->txn);
	if (is_in_store)
		transaction_leave_store(t);
	transaction_turn(t);
}

const char *transaction_gid(const struct transaction *t)
{
	return t->gid;
}

const char *transaction_id(const struct transaction *t)
{
	return t->branches[0].id;
}

const char *transaction_address(const struct transaction *t, struct span name)
{
	for (uint32_t i = 0; i < t->count; i++)
		if (span_equal(span_str(t->branches[i].name), name))
			return pooled_participant_address(t->branches[i].participant);
	return "";
}

enum transaction_outcome transaction_outcome(const struct transaction *t)
{
	if (t->is_unknown)
		return TRANSACTION_UNKNOWN;
	if (!t->has_begun || !txn_is_decided(&t->txn))
		return TRANSACTION_OPEN;
	if (txn_is_mixed(&t->txn))
		return TRANSACTION_MIXED;
	return t->txn.is_committed ? TRANSACTION_COMMITTED : TRANSACTION_ABORTED;
}

bool transaction_is_ended(const struct transaction *t)
{
	return t->is_unknown || (t->has_begun && t->txn.state == TXN_ENDED && t->calls == NULL &&
				 (t->store == NULL || t->records == NULL));
}

bool transaction_work_is_done(const struct transaction *t)
{
	return t->has_begun && t->calls == NULL && !transaction_is_aborting(t) &&
	       (t->store == NULL || t->records == NULL);
}

bool transaction_owns_name(const struct transaction *t)
{
	return t->has_name;
}

bool transaction_is_name_taken(const struct transaction *t)
{
	return t->is_name_taken;
}

bool transaction_is_aborting(const struct transaction *t)
{
	return t->has_begun && t->txn.state == TXN_ABORTING;
}

bool transaction_is_waiting(const struct transaction *t)
{
	return t->calls == NULL && t->records == NULL && t->probing_count == 0;
}

uint64_t transaction_deadline_ms(const struct transaction *t)
{
	return t->deadline_ms;
}

bool transaction_timed_out(const struct transaction *t)
{
	return t->is_late;
}

const char *transaction_abort_reason(const struct transaction *t)
{
	return t->why == NULL || t->txn.is_committed ? "" : t->why;
}

static void add_name(const struct transaction *t, uint32_t i, struct buf *names)
{
	if (names->size > 0)
		buf_add_char(names, ',');
	buf_add_str(names, t->branches[i].name);
}

void transaction_list_busy(const struct transaction *t, struct buf *text)
{
	for (const struct branch_call *c = t->calls; c != NULL; c = c->next)
		buf_addf(text, "%s%s %s", text->size == 0 ? "" : ", ", c->branch->name,
			 txn_verb_names[c->call.verb]);
}

void transaction_list_failures(const struct transaction *t, struct buf *text)
{
	for (uint32_t i = 0; i < t->txn.count; i++) {
		const struct txn_branch *state = &t->txn.branches[i];
		const struct branch *b = &t->branches[i];
		const char *separator = text->size == 0 ? "" : "; ";

		if (b->failure != NULL && state->state != TXN_OUT)
			buf_addf(text, "%s%s: %s", separator, b->name, b->failure);
		else if (state->is_busy && state->verb != TXN_WORK && state->verb != TXN_PREPARE)
			buf_addf(text, "%s%s: no answer to %s yet", separator, b->name,
				 txn_verb_names[state->verb]);
	}
}

void transaction_list_pending(const struct transaction *t, struct buf *names)
{
	for (uint32_t i = 0; i < t->txn.count; i++) {
		enum txn_branch_state state = t->txn.branches[i].state;

		if (state == TXN_ACTIVE || state == TXN_PREPARED || state == TXN_MAYBE)
			add_name(t, i, names);
	}
}

void transaction_list_mixed(const struct transaction *t, struct buf *names)
{
	for (uint32_t i = 0; i < t->txn.count; i++)
		if (t->txn.branches[i].state == TXN_HEURISTIC)
			add_name(t, i, names);
}
