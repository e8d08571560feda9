/*
 * What follows from the answer to a step.
 *
 *	work	   work; refused: undo
 *	prepare	   prepare; refused: undo
 *	alone	   commit; refused: undo
 *	inquire	   fence -> look -> outcome
 *	commit	   commit; not there: fence -> look -> commit, or outcome
 *	rollback   undo in its own session; or fence -> look -> rollback, or outcome
 *
 * "Not there" is believed only once the session that may still have the branch, or be about to
 * prepare it, has ended (fence), and the branch is not listed then (look).
 */
#include <string.h>

#include "base/assert.h"
#include "coordinator/participant/database_state.h"

#include "base/banned.h"

enum {
	FENCE_PAUSE_MS = 10
};

void database_row(void *arg, const char *const *values, size_t count)
{
	struct database_task *t = arg;
	const struct dialect *d = t->db->dialect;
	struct span id;
	const char *first = count > 0 && values[0] != NULL ? values[0] : "";
	bool is_list = t->step == STEP_LIST || t->step == STEP_LOOK;
	bool has_name = t->step == STEP_PREPARE || (is_list && t->has_row);

	if (is_list && !t->has_row)
		(void)snprintf(t->server, sizeof(t->server), "%s", first);
	(void)snprintf(t->value, sizeof(t->value), "%s", first);
	t->has_row = true;
	if (!has_name || count <= d->list_column || values[d->list_column] == NULL)
		return;
	id = span_str(values[d->list_column]);
	if (t->step != STEP_LIST)
		t->is_listed = t->is_listed || span_equal(id, span_str(t->call->id));
	else if (span_starts(id, t->list->prefix))
		t->list->on_branch(t->list->arg, id);
}

/* Rolls back what is not prepared, and then answers. */
void database_undo(struct database_task *t, enum txn_answer answer)
{
	t->is_undoing = true;
	t->answer = answer;
	database_send(t, STEP_UNDO);
}

static void refuse(struct database_task *t, const char *why)
{
	database_explain(t, why);
	database_undo(t, TXN_REFUSED);
}

/* When it fails the server does the same, once the session has ended. */
static void end_undo(struct database_task *t, const struct sql_answer *a)
{
	if (t->step == STEP_UNDO && t->db->dialect->is_attached && t->session != NULL) {
		database_send(t, STEP_ROLLBACK); /* whatever undo has said */
		return;
	}
	t->is_undoing = false;
	if (a->outcome == SQL_DONE) {
		t->is_own = false; /* it is as any other */
		database_finish(t, t->answer);
		return;
	}
	database_end_session(t);
	if (t->call->verb == TXN_ROLLBACK)
		database_send_anywhere(t, STEP_FENCE);
	else
		database_finish(t, t->answer);
}

/* The session is gone. What of the branch may be left? */
static void lose(struct database_task *t, const struct sql_answer *a)
{
	database_end_session(t);
	if (t->is_undoing) {
		end_undo(t, a);
	} else {
		database_explain(t, a->text);
		/* Without a message that says prepare, nothing can be prepared. */
		database_finish(t, t->step == STEP_WORK ? TXN_REFUSED : TXN_UNKNOWN);
	}
}

static bool is_state(const struct sql_answer *a, const char *state)
{
	return a->outcome == SQL_REFUSED && state[0] != '\0' && strcmp(a->state, state) == 0;
}

static void end_work(struct database_task *t, const struct sql_answer *a)
{
	struct database_branch *b = t->branch;

	if (is_state(a, t->db->dialect->taken)) { /* to undo would end the other one */
		database_explain(t, a->text);
		database_end_session(t);
		database_finish(t, TXN_REFUSED);
		return;
	}
	if (a->outcome != SQL_DONE) {
		refuse(t, a->text);
		return;
	}
	memcpy(b->changes, t->value, sizeof(b->changes));
	database_explain(t, b->changes);
	database_finish(t, database_has_changes(t) ? TXN_DONE : TXN_READ_ONLY);
}

static void end_prepare(struct database_task *t, const struct sql_answer *a)
{
	if (a->outcome != SQL_DONE && !database_has_changes(t)) {
		refuse(t, is_state(a, t->db->dialect->foreign)
				  ? "a foreign table cannot take part; name its server in the plan"
				  : a->text);
		return;
	}
	if (a->outcome != SQL_DONE && a->done < t->db->dialect->prepare_steps) {
		refuse(t, a->text);
		return;
	}
	if (a->outcome == SQL_DONE && database_has_changes(t) && !t->is_listed) {
		refuse(t, "it voted yes, but does not list the branch");
		return;
	}
	t->branch->is_prepared = true;
	if (a->outcome != SQL_DONE) { /* the server cannot list */
		database_explain(t, a->text);
		database_finish(t, TXN_UNKNOWN);
		return;
	}
	database_explain(t, t->branch->changes);
	database_finish(t, database_has_changes(t) ? TXN_DONE : TXN_READ_ONLY);
}

/* An error of the server means that it has rolled back. */
static void end_commit_alone(struct database_task *t, const struct sql_answer *a)
{
	if (a->outcome == SQL_DONE)
		database_finish(t, TXN_DONE);
	else
		refuse(t, a->text);
}

/* Commit and rollback of what is prepared. */
static void end_second_phase(struct database_task *t, const struct sql_answer *a)
{
	const struct dialect *d = t->db->dialect;

	if (a->outcome == SQL_DONE || is_state(a, d->empty)) {
		database_finish(t, TXN_DONE);
	} else if (is_state(a, d->missing)) {
		database_send(t, STEP_FENCE);
	} else {
		database_explain(t, a->text);
		database_finish(t, TXN_UNKNOWN);
	}
}

static void end_fence(struct database_task *t, const struct sql_answer *a)
{
	const struct dialect *d = t->db->dialect;
	bool is_clear = a->outcome == SQL_DONE ? d->no_session == 0 && !t->has_row
					       : d->no_session != 0 && a->number == d->no_session;

	if (is_clear) {
		database_send(t, STEP_LOOK);
	} else if (a->outcome == SQL_DONE) {
		database_pause(t, FENCE_PAUSE_MS);
	} else {
		database_explain(t, a->text);
		database_finish(t, TXN_UNKNOWN);
	}
}

/*
 * The branch is gone for certain. Does that fit? outcome NULL: the database cannot say what became
 * of it. One that could, but does not know it, was restored from a backup.
 */
static void end_missing(struct database_task *t, const char *outcome)
{
	bool is_commit = t->call->verb == TXN_COMMIT;

	if (outcome != NULL && strcmp(outcome, "committed") == 0) {
		database_finish(t, is_commit ? TXN_DONE : TXN_HEURISTIC_COMMIT);
	} else if (!is_commit || (outcome == NULL && t->call->attempt > 1)) {
		database_finish(t, TXN_DONE);
	} else if (outcome != NULL && strcmp(outcome, "aborted") == 0) {
		database_explain(t, "it was prepared, and somebody else has rolled it back");
		database_finish(t, TXN_HEURISTIC_ROLLBACK);
	} else if (outcome != NULL && strcmp(outcome, "lost") == 0) {
		database_explain(t, "the prepared branch was lost in a failover");
		database_finish(t, TXN_HEURISTIC_ROLLBACK);
	} else {
		database_explain(t, "it was prepared, and is gone");
		database_finish(t, TXN_HEURISTIC_HAZARD);
	}
}

/*
 * What became of a commit without prepare, of which nobody has heard. After a crash the server may
 * mean another transaction.
 */
static void end_inquiry(struct database_task *t, const struct sql_answer *a)
{
	bool has_crashed = strcmp(t->call->server, t->server) != 0;

	if (a->outcome == SQL_DONE && strcmp(t->value, "committed") == 0 && !has_crashed) {
		database_finish(t, TXN_DONE);
	} else if (a->outcome == SQL_DONE &&
		   (strcmp(t->value, "aborted") == 0 || strcmp(t->value, "lost") == 0)) {
		database_explain(t, "it had not committed");
		database_finish(t, TXN_REFUSED);
	} else {
		database_explain(t, a->outcome == SQL_DONE
					    ? "it does not know any more whether it has committed"
					    : a->text);
		database_finish(t, TXN_UNKNOWN);
	}
}

/* Whatever follows the name. */
static bool is_same_server(const char *a, const char *b)
{
	size_t size = strcspn(a, "|");

	return size == strcspn(b, "|") && memcmp(a, b, size) == 0;
}

static void end_look(struct database_task *t, const struct sql_answer *a)
{
	bool is_inquiry = t->call->verb == TXN_INQUIRE;

	if (a->outcome != SQL_DONE) {
		database_explain(t, a->text);
		database_finish(t, TXN_UNKNOWN);
	} else if (t->is_listed && !is_inquiry) {
		database_send(t, t->call->verb == TXN_COMMIT ? STEP_COMMIT : STEP_ROLLBACK);
	} else if (t->call->server[0] != '\0' && !is_same_server(t->call->server, t->server)) {
		database_explain(t, "another server is at this address now");
		database_finish(t, TXN_UNKNOWN);
	} else if (is_inquiry ||
		   (t->branch->changes[0] != '\0' && t->db->dialect->outcome != NULL)) {
		database_send(t, STEP_OUTCOME);
	} else {
		end_missing(t, NULL);
	}
}

void database_answered(void *arg, const struct sql_answer *a)
{
	struct database_task *t = arg;

	if (t->step == STEP_WORK && a->has_left_transaction) {
		t->branch->has_ended_itself = true;
		database_explain(t, "its work has ended the transaction, and may have committed");
		database_finish(t, TXN_UNKNOWN); /* so that a rollback follows, which reports it */
		return;
	}
	if (a->outcome == SQL_LOST || a->outcome == SQL_UNREACHABLE) {
		lose(t, a);
		return;
	}
	if (t->is_undoing) {
		end_undo(t, a);
		return;
	}
	switch (t->step) {
	case STEP_WORK:
		end_work(t, a);
		break;
	case STEP_PREPARE:
		end_prepare(t, a);
		break;
	case STEP_UNDO:
		assert(!"undoing");
		break;
	case STEP_COMMIT_ALONE:
		end_commit_alone(t, a);
		break;
	case STEP_COMMIT:
	case STEP_ROLLBACK:
		end_second_phase(t, a);
		break;
	case STEP_FENCE:
		end_fence(t, a);
		break;
	case STEP_LOOK:
		end_look(t, a);
		break;
	case STEP_OUTCOME:
	case STEP_OUTCOME_AFTER_PROMOTION:
		if (strcmp(t->value, "promoted") == 0)
			database_send(t, STEP_OUTCOME_AFTER_PROMOTION);
		else if (t->call->verb == TXN_INQUIRE)
			end_inquiry(t, a);
		else
			end_missing(t, t->value);
		break;
	case STEP_LIST:
		if (a->outcome == SQL_DONE)
			t->db->named = sql_pool_last(t->db->pool);
		database_explain(t, a->outcome == SQL_DONE ? t->server : a->text);
		database_finish(t, a->outcome == SQL_DONE ? TXN_DONE : TXN_UNKNOWN);
		break;
	}
}
