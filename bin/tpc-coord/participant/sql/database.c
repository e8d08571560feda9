/*
 * Implements two-phase commit for PostgreSQL and MariaDB participants. The SQL for each kind of
 * server comes from a dialect (dialect.h).
 *
 * A branch is the database's part of a transaction. Each call from the coordinator runs as a task:
 * a sequence of steps, each of which is one message to the server. Work and prepare need the
 * session in which the branch began; other steps can use any session. Besides work, prepare, commit
 * and rollback, there are these steps:
 *
 *	identify   ask a new session which server it has reached
 *	undo	   abort a branch that is not prepared
 *	fence	   terminate the session that may still hold or prepare the branch
 *	lookup	   ask whether the server lists the branch as prepared
 *	outcome	   ask whether a branch that is gone was committed or aborted
 *	confirm	   wait until the synchronous standbys have the commit
 *
 * Each call (left) takes these steps (right). "alone" is a one-phase commit, and "inquire" asks
 * whether such a commit has happened.
 *
 *	work	   identify in a new session -> work; if refused: undo
 *	prepare	   prepare; if refused: undo
 *	alone	   commit; if refused: undo
 *	inquire	   fence -> lookup -> outcome -> confirm
 *	commit	   commit; if the branch is not found: fence -> lookup, and then
 *		   either commit again, or outcome -> confirm
 *	rollback   undo in the branch's own session; or else fence -> lookup, and then
 *		   either rollback or outcome
 *
 * A branch counts as gone only if the lookup after a fence does not find it.
 *
 * A session does the work of one branch, and is then closed, because no reset restores the state
 * after the login. A reset loses MySQL's character set and the effects of init-command, and on
 * PostgreSQL the settings of a login trigger. It also leaves custom variables defined.
 *
 * The branch's "own" session is the one in which it began. A branch is "attached" if, as in
 * MariaDB, it stays bound to that session even after the prepare. Its "evidence", kept in
 * branch->evidence, is data such as the server's transaction ID by which its outcome can be looked
 * up. While a step is answered, t->value is the first column of its last row, and t->is_listed says
 * whether a row has named the branch as prepared.
 */
#include "bin/tpc-coord/participant/sql/database.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "collections/list.h"
#include "collections/tree.h"
#include "core/txn/branch_id.h"
#include "bin/tpc-coord/participant/sql/database_work.h"
#include "bin/tpc-coord/participant/sql/pg.h"
#include "bin/tpc-coord/participant/sql/sql_pool.h"

#include "base/banned.h"

#define UNCHECKED_REASON(why) \
	"cannot tell whether the branch was committed or lost, because " why \
	"; compare the data before you repair it"
#define PREPARED_MARK ":1" /* ends the evidence of a branch that has been prepared */
#define STALLED_REASON "the commit is waiting for a synchronous standby"

enum {
	TEXT_BYTES = 1 << 20,
	FENCE_PAUSE_MS = 10,
	SERVER_BYTES = 256,
	VALUE_BYTES = DATABASE_WORK_VALUE_BYTES /* the evidence for a branch, or its outcome */
};

enum database_step {
	STEP_IDENTIFY,
	STEP_WORK,
	STEP_UNDO,
	STEP_PREPARE,
	STEP_COMMIT_ALONE,
	STEP_COMMIT,
	STEP_ROLLBACK,
	STEP_FENCE,
	STEP_LOOKUP,
	STEP_OUTCOME,
	STEP_OUTCOME_AFTER_PROMOTION,
	STEP_CONFIRM,
	STEP_LIST
};

struct database_branch {
	struct tree_node *node; /* keyed by branch ID */
	struct database_branch *sibling; /* next in the ring of its transaction's branches */
	struct sql_pooled *session; /* the session that it holds between calls, or NULL */
	struct database_task *task; /* the call in progress, or NULL */
	char evidence[VALUE_BYTES]; /* result of the dialect's `changes` query, or "" */
	bool has_begun; /* this process has sent the statements that begin the branch */
	bool may_have_voted; /* this process has sent a prepare or a one-phase commit */
	bool is_prepared; /* the server has told this process that the prepare has succeeded */
	bool reports_canceled_wait; /* a successful commit needs no confirmation */
	bool has_work_ended_transaction; /* for example with COMMIT, which cannot be rolled back */
	bool has_lasting_changes; /* its work wrote to a non-transactional table */
};

struct database_task {
	struct database *db;
	struct database_task *next, **prev_next;
	const struct participant_call *call; /* exactly one of call and list is set */
	const struct participant_list *list;
	struct database_branch *branch; /* NULL for a list */
	struct sql_pooled *session;
	struct database_work work;
	struct sql_pool_wait wait;
	bool in_own_session; /* the branch began in this session */
	struct loop_timer *timer; /* fires at the deadline, or at the end of a pause */
	enum database_step step;
	bool is_pausing; /* waiting to repeat the fence */
	bool has_row; /* the step has returned a row */
	bool is_listed; /* the step's rows name the call's branch as prepared */
	char value[VALUE_BYTES]; /* first column of the last row */
	char server[SERVER_BYTES]; /* identity of the server, from a list or lookup */
	bool is_undoing; /* the branch is being rolled back in its own session; see undo */
	enum txn_answer answer_after_undo;
	struct err why;
};

struct database {
	struct loop *loop;
	const struct dialect *dialect;
	char *address;
	struct sql_pool *pool;
	char listed_server[SQL_POOL_SERVER_BYTES]; /* the server that answered the latest list */
	struct tree branches;
	struct database_task *tasks;
};

static void send_step(struct database_task *t, enum database_step step);
static void send_step_in_any_session(struct database_task *t, enum database_step step);
static void on_row(void *arg, const char *const *values, size_t count);
static void on_step_answer(void *arg, const struct sql_answer *a);

/* --- Branches. */

static bool is_same_transaction(struct span a_text, struct span b_text)
{
	struct branch_id a, b;

	return branch_id_read(a_text, &a) && branch_id_read(b_text, &b) &&
	       a.coordinator == b.coordinator && a.epoch == b.epoch && span_equal(a.gid, b.gid);
}

static void join_siblings(struct database *db, struct database_branch *b)
{
	b->sibling = b;
	for (struct tree_node *n = tree_first(&db->branches); n != NULL; n = tree_next(n)) {
		struct database_branch *other = n->value;

		if (other != b && is_same_transaction(tree_key(n), tree_key(b->node))) {
			b->sibling = other->sibling;
			other->sibling = b;
			return;
		}
	}
}

static void leave_siblings(struct database_branch *b)
{
	struct database_branch *previous = b;

	while (previous->sibling != b)
		previous = previous->sibling;
	previous->sibling = b->sibling;
}

static struct database_branch *add_branch(struct database *db, const char *id)
{
	struct tree_node *node = tree_add(&db->branches, span_str(id));
	struct database_branch *b = node->value;

	if (b != NULL)
		return b;
	node->value = b = mem_zalloc(1, sizeof(*b));
	b->node = node;
	join_siblings(db, b);
	return b;
}

static void drop_branch(struct database *db, struct database_branch *b)
{
	struct sql_pooled *s = b->session;

	leave_siblings(b);
	tree_remove(&db->branches, b->node);
	mem_free(b);
	if (s != NULL)
		sql_pool_end(db->pool, s);
}

/* --- Tasks. */

static uint64_t deadline_of(const struct database_task *t)
{
	return t->call != NULL ? t->call->deadline_ms : t->list->deadline_ms;
}

static void free_task(struct database_task *t)
{
	LIST_UNLINK(t);
	loop_timer_free(t->timer);
	database_work_release(&t->work);
	mem_free(t);
}

static void close_session(struct database_task *t)
{
	struct sql_pooled *s = t->session;

	t->session = NULL;
	sql_pool_cancel(&t->wait);
	if (s != NULL)
		sql_pool_end(t->db->pool, s);
}

/* Return whether this answer finishes the branch, so that no further call will come. */
static bool is_last_answer(const struct participant_call *call, enum txn_answer answer)
{
	if (answer == TXN_DONE)
		return call->verb != TXN_WORK && call->verb != TXN_PREPARE;
	if (answer == TXN_READ_ONLY)
		return call->verb == TXN_PREPARE; /* after work, the transaction is still open */
	return answer == TXN_REFUSED; /* any other answer is followed by a further call */
}

/* Return whether the branch is prepared, and no longer attached to the session that prepared it. */
static bool is_detached(const struct database_task *t)
{
	return t->branch->is_prepared && !t->db->dialect->is_attached;
}

/* Leave the branch's own session with the branch, for its next call, or else close the session. */
static void leave_own_session(struct database_task *t, enum txn_answer answer)
{
	if (answer != TXN_DONE && answer != TXN_READ_ONLY) {
		close_session(t); /* its state is unknown */
		return;
	}
	/* The decision may need the votes of more branches than the pool has sessions. */
	if (is_detached(t) && sql_pool_is_crowded(t->db->pool)) {
		close_session(t);
		return;
	}
	t->branch->session = t->session;
	t->session = NULL;
}

/*
 * Adjust the answer for a branch that has written to a non-transactional table. Such a write cannot
 * be undone, so an abort must end in TXN_HEURISTIC_HAZARD, which only a rollback can report.
 */
static enum txn_answer answer_with_lasting_changes(struct database_task *t, enum txn_answer answer)
{
	/* No rollback would follow TXN_REFUSED, so answer TXN_UNKNOWN instead. */
	if (answer == TXN_REFUSED) {
		close_session(t); /* the rollback's fence would terminate it */
		return TXN_UNKNOWN;
	}
	if (t->call->verb != TXN_ROLLBACK)
		return answer;
	/*
	 * A failed rollback stays a failure if the branch may be prepared, or did not begin in this
	 * process. Any other branch is rolled back when its session ends, even if the server is
	 * unreachable, so the lasting changes are reported now.
	 */
	if (answer != TXN_DONE && (t->branch->may_have_voted || !t->branch->has_begun))
		return answer;
	(void)err_set(&t->why, 0,
		      "changes to a non-transactional table (MyISAM, Aria or MEMORY) "
		      "were not rolled back");
	return TXN_HEURISTIC_HAZARD;
}

/*
 * Deliver the answer of a call or a listing, and free the task. The branch's own session is kept
 * for its next call or closed; any other session normally returns to the pool.
 */
static void finish_task(struct database_task *t, enum txn_answer answer)
{
	const struct participant_call *call = t->call;
	const struct participant_list *list = t->list;
	struct database *db = t->db;
	struct err why;
	struct sql_pooled *s;

	/* A write to a non-transactional table cannot be undone, so the answer must say so. */
	if (call != NULL && t->branch->has_lasting_changes)
		answer = answer_with_lasting_changes(t, answer);
	why = t->why; /* a copy, because t is freed before the callback */
	if (call != NULL) {
		t->branch->task = NULL;
		if (t->in_own_session)
			leave_own_session(t, answer);
		if (is_last_answer(call, answer))
			drop_branch(db, t->branch);
	}
	/* The session may be on the wrong server, so make a retry connect again. */
	if (answer == TXN_UNKNOWN || participant_is_standby(t->server))
		close_session(t);
	s = t->session;
	free_task(t);
	if (s != NULL)
		sql_pool_put(db->pool, s);
	if (call != NULL)
		call->on_answer(call->arg, answer, why.text);
	else
		list->on_end(list->arg, answer, why.text);
}

/* Set the text that accompanies the answer, unless it is already set. */
static void set_reason(struct database_task *t, const char *why)
{
	if (t->why.text[0] == '\0')
		(void)err_set(&t->why, 0, "%s", why);
}

/* Send the task's current step again after a pause. */
static void delay_step(struct database_task *t, uint64_t pause_ms)
{
	t->is_pausing = true;
	loop_timer_set(t->timer, loop_now_ms(t->db->loop) + pause_ms);
}

/* Send the step that has waited for a session. Before work, learn which server it has reached. */
static void on_session(void *arg, struct sql_pooled *s)
{
	struct database_task *t = arg;

	t->session = s;
	if (t->step == STEP_WORK && s->server[0] == '\0')
		send_step(t, STEP_IDENTIFY);
	else
		send_step(t, t->step);
}

/* Return whether the branch has a session that it may keep until the decision. */
static bool holds_session(const struct database *db, const struct database_branch *b)
{
	if (b->session != NULL)
		return true;
	/* Other branches give up their session after the prepare, if the pool is crowded. */
	return db->dialect->is_attached && b->task != NULL && b->task->session != NULL;
}

/* Count the sessions that the task's transaction holds at this address. */
static size_t count_held(void *arg)
{
	const struct database_task *t = arg;
	size_t count = 0;

	for (const struct database_branch *b = t->branch->sibling; b != t->branch; b = b->sibling)
		if (holds_session(t->db, b))
			count++;
	return count;
}

static void send_step_in_any_session(struct database_task *t, enum database_step step)
{
	t->step = step;
	t->in_own_session = step == STEP_WORK;
	t->wait = (struct sql_pool_wait){ .is_work = step == STEP_WORK,
					  .count_held = count_held,
					  .on_session = on_session,
					  .arg = t };
	sql_pool_get(t->db->pool, &t->wait);
}

/* --- Steps. */

/* Return whether the work has changed data. Without a `changes` query, assume that it has. */
static bool has_changes(const struct database_task *t)
{
	return t->db->dialect->changes == NULL || t->branch->evidence[0] != '\0';
}

/* Return whether the step runs the user's SQL, which includes deferred triggers. */
static bool runs_user_sql(const struct database_task *t)
{
	return t->step == STEP_WORK || t->step == STEP_PREPARE || t->step == STEP_COMMIT_ALONE;
}

/* Return whether the step finishes a branch that another session has prepared. */
static bool is_adopting(const struct database_task *t)
{
	return !t->in_own_session && (t->step == STEP_COMMIT || t->step == STEP_ROLLBACK);
}

/* Return the SQL template for the task's step, or NULL if the step needs none. */
static const char *template_of(const struct database_task *t)
{
	const struct dialect *d = t->db->dialect;

	switch (t->step) {
	case STEP_WORK:
		return t->branch->has_begun ? NULL : d->begin; /* the user's SQL follows it */
	case STEP_UNDO:
		return d->undo;
	case STEP_PREPARE:
		return has_changes(t) ? d->prepare : d->end_read_only;
	case STEP_COMMIT_ALONE:
		return d->commit_alone;
	case STEP_COMMIT:
		return d->commit;
	case STEP_ROLLBACK:
		return d->rollback;
	case STEP_FENCE:
		return d->fence;
	case STEP_LOOKUP:
		return d->list_one;
	case STEP_OUTCOME:
		return d->outcome;
	case STEP_OUTCOME_AFTER_PROMOTION:
		return d->outcome_after_promotion;
	case STEP_CONFIRM:
		return t->call->verb == TXN_INQUIRE ? d->confirm_alone : d->confirm;
	case STEP_IDENTIFY:
	case STEP_LIST:
		return d->list;
	}
	return NULL;
}

/*
 * Build the SQL of a step from its template and send it in the task's session; on_step_answer
 * receives the result. For STEP_WORK, the user's statements follow, and invalid ones end the task
 * at once.
 */
static void send_step(struct database_task *t, enum database_step step)
{
	struct sql_call request = { .on_row = on_row, .on_answer = on_step_answer, .arg = t };
	struct dialect_values values = { NULL, NULL };
	struct buf sql = BUF_INIT(TEXT_BYTES);

	assert(t->session != NULL);
	t->step = step;
	t->has_row = t->is_listed = false;
	t->value[0] = '\0';

	if (t->branch != NULL) /* a listing has no branch */
		values = (struct dialect_values){ t->call->id, t->branch->evidence };
	/* To finish a branch that another session has prepared, a dialect may need a prefix. */
	if (is_adopting(t) && t->db->dialect->adopt != NULL)
		buf_add_str(&sql, t->db->dialect->adopt);
	if (template_of(t) != NULL)
		dialect_write(t->db->dialect, template_of(t), &values, &sql);
	if (step == STEP_WORK && !t->branch->has_begun)
		lock_wait_write_timeout(t->db->dialect, t->call->lock_timeout_ms, &sql);

	/* The user's SQL may wait for a lock, so start watching for the session that holds it. */
	if (runs_user_sql(t) && t->work.lock_wait == NULL)
		t->work.lock_wait =
			lock_wait_start(t->db->loop, t->db->dialect, t->db->address, t->call);
	request.text = sql.data;
	/* The driver sets the branch's flag if it sees a write to a non-transactional table. */
	if (t->branch != NULL && t->in_own_session)
		t->work.has_lasting_changes = request.has_lasting_changes =
			&t->branch->has_lasting_changes;
	if (t->branch != NULL && (step == STEP_PREPARE || step == STEP_COMMIT_ALONE))
		t->branch->may_have_voted = true;
	if (runs_user_sql(t))
		database_work_observe(&t->work, &request); /* report its rows and warnings */

	if (step == STEP_WORK && database_work_build(&t->work, &request, &t->why) < 0) {
		finish_task(t, TXN_REFUSED);
	} else {
		if (step == STEP_WORK)
			t->branch->has_begun = true;
		t->db->dialect->driver->run(t->session->sql, &request);
	}
	buf_release(&sql);
}

/* --- Answers to steps. */

/* Record the first row of a list, which has the server's identity and its replication state. */
static void record_server(struct sql_pooled *s, const char *const *values, size_t count)
{
	s->server[0] = '\0';
	for (size_t i = 0; i < count; i++) {
		size_t size = strlen(s->server);

		(void)snprintf(s->server + size, sizeof(s->server) - size, "%s\t",
			       values[i] != NULL ? values[i] : "");
	}
}

/*
 * Return whether a row of a rollback says that changes to non-transactional tables remain. Each row
 * is a warning, with its code in the second column.
 */
static bool warns_of_lasting_changes(const struct dialect *d, const char *const *values,
				     size_t count)
{
	return d->incomplete_rollback != NULL && count > 1 && values[1] != NULL &&
	       strcmp(values[1], d->incomplete_rollback) == 0;
}

/*
 * Record a row that a step has returned; t->has_row is false for the first row. In the result of
 * identify, list and lookup, the first row describes the server. The further rows of a list or
 * lookup, and the rows of a prepare, each name a prepared branch in the column d->list_column.
 */
static void on_row(void *arg, const char *const *values, size_t count)
{
	struct database_task *t = arg;
	const struct dialect *dialect = t->db->dialect;
	struct span id;
	const char *first_column = count > 0 && values[0] != NULL ? values[0] : "";
	bool is_list_or_lookup = t->step == STEP_LIST || t->step == STEP_LOOKUP;
	bool names_branch = t->step == STEP_PREPARE || (is_list_or_lookup && t->has_row);

	if ((t->step == STEP_LIST || t->step == STEP_IDENTIFY) && !t->has_row)
		record_server(t->session, values, count);
	/* The first row of a list may also tell how the server replicates. */
	if (t->step == STEP_LIST && !t->has_row && dialect->read_replication != NULL &&
	    t->list->on_replication != NULL)
		t->list->on_replication(t->list->arg, dialect->read_replication(values, count));
	if (t->step == STEP_ROLLBACK && warns_of_lasting_changes(dialect, values, count))
		t->branch->has_lasting_changes = true;
	/*
	 * If the second column of a prepare is true ("t"), the server reports it when a wait for a
	 * standby is canceled. A successful commit then needs no confirm step.
	 */
	if (t->step == STEP_PREPARE && count > 1 && values[1] != NULL)
		t->branch->reports_canceled_wait = strcmp(values[1], "t") == 0;
	if (is_list_or_lookup && !t->has_row)
		(void)snprintf(t->server, sizeof(t->server), "%s", first_column);
	(void)snprintf(t->value, sizeof(t->value), "%s", first_column);
	t->has_row = true;

	if (!names_branch || count <= dialect->list_column || values[dialect->list_column] == NULL)
		return;
	id = span_str(values[dialect->list_column]);
	/* A prepare or a lookup searches for its own branch; a listing reports all that match. */
	if (t->step != STEP_LIST)
		t->is_listed = t->is_listed || span_equal(id, span_str(t->call->id));
	else if (span_starts(id, t->list->prefix))
		t->list->on_branch(t->list->arg, id);
}

/* Roll back the unprepared branch, and then deliver `answer`. */
static void undo(struct database_task *t, enum txn_answer answer)
{
	t->is_undoing = true;
	t->answer_after_undo = answer;
	send_step(t, STEP_UNDO);
}

static void refuse(struct database_task *t, const char *why)
{
	set_reason(t, why);
	undo(t, TXN_REFUSED);
}

/*
 * Continue after a step of rolling back an unprepared branch, and finally answer the call. If the
 * undo failed, close the session, which makes the server roll back.
 */
static void end_undo(struct database_task *t, const struct sql_answer *result)
{
	/* If branches are attached to their sessions, as in MariaDB, a rollback must follow. */
	if (t->step == STEP_UNDO && t->db->dialect->is_attached && t->session != NULL) {
		send_step(t, STEP_ROLLBACK); /* regardless of the result of undo */
		return;
	}
	t->is_undoing = false;
	if (result->outcome == SQL_DONE) {
		finish_task(t, t->answer_after_undo);
		return;
	}
	close_session(t);
	/* A rollback succeeds only once the old session is known to be gone, so fence it. */
	if (t->call->verb == TXN_ROLLBACK)
		send_step_in_any_session(t, STEP_FENCE);
	else
		finish_task(t, t->answer_after_undo);
}

/* Handle a lost connection. The answer depends on what the server may have kept of the branch. */
static void on_session_lost(struct database_task *t, const struct sql_answer *a)
{
	close_session(t);
	if (t->is_undoing) {
		end_undo(t, a);
	} else {
		/* The branch cannot be prepared unless a prepare was sent. */
		bool is_before_prepare = t->step == STEP_IDENTIFY || t->step == STEP_WORK;

		set_reason(t, a->text);
		finish_task(t, is_before_prepare ? TXN_REFUSED : TXN_UNKNOWN);
	}
}

static bool has_sqlstate(const struct sql_answer *a, const char *state)
{
	return a->outcome == SQL_REFUSED && state[0] != '\0' && strcmp(a->state, state) == 0;
}

/* Return whether a branch that seemed read-only has turned out to have changed a foreign table. */
static bool is_foreign_table_error(const struct database_task *t, const struct sql_answer *a)
{
	return t->step == STEP_PREPARE && !has_changes(t) &&
	       has_sqlstate(a, t->db->dialect->foreign);
}

/*
 * Start the work in a new session. Because the session's server is now known, the coordinator needs
 * a second connection, for a list, only if that server differs from the one that was listed last.
 */
static void end_identify(struct database_task *t, const struct sql_answer *a)
{
	if (a->outcome == SQL_DONE) {
		send_step(t, STEP_WORK);
		return;
	}
	set_reason(t, a->text);
	finish_task(t, TXN_REFUSED);
}

/* Answer TXN_WORK from the server's result. A branch whose work has failed is rolled back. */
static void end_work(struct database_task *t, const struct sql_answer *result)
{
	struct database_branch *b = t->branch;

	/*
	 * The begin has failed because another branch has this ID. An undo would hit that branch,
	 * so only disconnect.
	 */
	if (has_sqlstate(result, t->db->dialect->taken)) {
		set_reason(t, result->text);
		close_session(t);
		finish_task(t, TXN_REFUSED);
		return;
	}
	if (result->outcome != SQL_DONE) {
		refuse(t, result->text);
		return;
	}
	/* The query for changes, which follows the work, may report a stalled standby. */
	if (strcmp(t->work.changes, DIALECT_STALLED) == 0) {
		set_reason(t, "an earlier transaction is still waiting for a synchronous standby");
		participant_send_outage(t->call, t->why.text);
		undo(t, TXN_REFUSED);
		return;
	}
	/* The result of the `changes` query is the evidence that accompanies the answer. */
	memcpy(b->evidence, t->work.changes, sizeof(b->evidence));
	set_reason(t, b->evidence);
	finish_task(t, has_changes(t) ? TXN_DONE : TXN_READ_ONLY);
}

/*
 * Answer TXN_PREPARE from the server's result. The step prepares the branch and then lists the
 * prepared branches as a confirmation. For a branch without changes, it only ends the transaction.
 */
static void end_prepare(struct database_task *t, const struct sql_answer *result)
{
	/* A branch that seemed read-only could not be ended. */
	if (result->outcome != SQL_DONE && !has_changes(t)) {
		refuse(t, is_foreign_table_error(t, result)
				  ? "cannot change a foreign table; add its server to the plan "
				    "instead"
				  : result->text);
		return;
	}
	/* The first prepare_steps statements prepare the branch, and one of them has failed. */
	if (result->outcome != SQL_DONE && result->place.done < t->db->dialect->prepare_steps) {
		refuse(t, result->text);
		return;
	}
	if (result->outcome == SQL_DONE && has_changes(t) && !t->is_listed) {
		refuse(t, "the participant voted yes but does not list the branch");
		return;
	}
	t->branch->is_prepared = true;
	if (result->outcome != SQL_DONE) { /* prepared, but the list failed */
		set_reason(t, result->text);
		finish_task(t, TXN_UNKNOWN);
		return;
	}
	/* The evidence tells a recovery that the prepare has succeeded; see may_id_be_reused. */
	if (has_changes(t) && t->db->dialect->outcome != NULL)
		set_reason(t, ERR_TEXT("%s" PREPARED_MARK, t->branch->evidence));
	else
		set_reason(t, t->branch->evidence);
	finish_task(t, has_changes(t) ? TXN_DONE : TXN_READ_ONLY);
}

/*
 * Answer a one-phase commit. An error from the server means that it has rolled back, unless the
 * error comes from a statement after the COMMIT, which has then left the transaction.
 */
static void end_commit_alone(struct database_task *t, const struct sql_answer *a)
{
	if (a->outcome == SQL_DONE || a->has_left_transaction)
		finish_task(t, TXN_DONE);
	else
		refuse(t, a->text);
}

/* Finish a call whose branch has ended as requested. A commit must also reach the standbys. */
static void finish_as_decided(struct database_task *t)
{
	if (t->call->verb != TXN_ROLLBACK && t->db->dialect->confirm != NULL)
		send_step(t, STEP_CONFIRM);
	else
		finish_task(t, TXN_DONE);
}

static void end_confirm(struct database_task *t, const struct sql_answer *a)
{
	if (a->outcome == SQL_DONE && strcmp(t->value, DIALECT_STALLED) != 0) {
		finish_task(t, TXN_DONE);
		return;
	}
	set_reason(t, a->outcome == SQL_DONE ? STALLED_REASON : a->text);
	finish_task(t, TXN_UNKNOWN);
}

/* Handle the result of committing or rolling back a prepared branch. */
static void end_second_phase(struct database_task *t, const struct sql_answer *result)
{
	const struct dialect *dialect = t->db->dialect;

	if (result->outcome == SQL_DONE && !t->branch->reports_canceled_wait) {
		finish_as_decided(t); /* success does not prove that the standbys have a commit */
	} else if (result->outcome == SQL_DONE) {
		finish_task(t, TXN_DONE); /* this server would report a canceled standby wait */
	} else if (has_sqlstate(result, dialect->empty)) {
		finish_task(t, TXN_DONE); /* the branch had no changes, so its outcome is moot */
	} else if (has_sqlstate(result, dialect->missing)) {
		send_step(t, STEP_FENCE); /* it has ended, or its old session still holds it */
	} else {
		set_reason(t, result->text);
		finish_task(t, TXN_UNKNOWN);
	}
}

/*
 * Continue after an attempt to terminate the session that may still hold the branch. Repeat the
 * attempt until that session is gone, and then look the branch up.
 */
static void end_fence(struct database_task *t, const struct sql_answer *result)
{
	const struct dialect *dialect = t->db->dialect;
	bool is_session_gone;

	/*
	 * If the dialect has an error number in no_session, the fence fails with that error once
	 * the session is gone. In any other dialect, it then succeeds without returning a row.
	 */
	if (result->outcome == SQL_DONE)
		is_session_gone = dialect->no_session == 0 && !t->has_row;
	else
		is_session_gone = dialect->no_session != 0 && result->number == dialect->no_session;
	if (is_session_gone) {
		send_step(t, STEP_LOOKUP);
	} else if (strcmp(t->value, DIALECT_STALLED) == 0) {
		set_reason(t, STALLED_REASON);
		finish_task(t, TXN_UNKNOWN);
	} else if (result->outcome == SQL_DONE) {
		delay_step(t, FENCE_PAUSE_MS); /* the session still existed, so check again */
	} else {
		set_reason(t, result->text);
		finish_task(t, TXN_UNKNOWN);
	}
}

/*
 * Return whether the server may have given the branch's transaction ID to another client, so that
 * the outcome "committed" proves nothing. A crash, which changes the server's identity, frees the
 * IDs that were not durable. A successful prepare makes the ID durable.
 */
static bool may_id_be_reused(const struct database_task *t)
{
	if (t->branch->is_prepared ||
	    span_ends(span_str(t->call->evidence), span_str(PREPARED_MARK)))
		return false;
	return strcmp(t->call->server, t->server) != 0;
}

/*
 * Finish a commit or rollback whose branch is known to be gone, by comparing its outcome with the
 * decision. `outcome` is:
 * - "committed" or "aborted";
 * - "lost" if the branch never reached this server before a failover;
 * - any other text if the server does not know the branch, as after a restore;
 * - NULL if the outcome could not be looked up.
 */
static void end_missing(struct database_task *t, const char *outcome)
{
	bool wants_commit = t->call->verb == TXN_COMMIT;
	bool is_committed = outcome != NULL && strcmp(outcome, "committed") == 0;

	if (!wants_commit) {
		/* The rollback is done, unless the outcome proves a commit. */
		if (is_committed && !may_id_be_reused(t))
			finish_task(t, TXN_HEURISTIC_COMMIT);
		else
			finish_as_decided(t);
	} else if (is_committed) {
		finish_as_decided(t);
	} else if (outcome == NULL && t->call->attempt > 1) {
		finish_as_decided(t); /* presumably an earlier attempt has committed it */
	} else if (outcome != NULL && strcmp(outcome, "aborted") == 0) {
		set_reason(t, "the prepared branch was rolled back without the coordinator");
		finish_task(t, TXN_HEURISTIC_ROLLBACK);
	} else if (outcome != NULL && strcmp(outcome, "lost") == 0) {
		set_reason(t, "the prepared branch was lost in a failover");
		finish_task(t, TXN_HEURISTIC_ROLLBACK);
	} else { /* a commit, of a branch whose outcome is unknown */
		set_reason(t, "the prepared branch is missing");
		finish_task(t, TXN_HEURISTIC_HAZARD);
	}
}

/* Determine the outcome of a one-phase commit whose answer was lost, from t->value. */
static void end_inquiry(struct database_task *t, const struct sql_answer *result)
{
	if (result->outcome == SQL_DONE && strcmp(t->value, "committed") == 0 &&
	    !may_id_be_reused(t)) {
		finish_as_decided(t);
	} else if (result->outcome == SQL_DONE &&
		   (strcmp(t->value, "aborted") == 0 || strcmp(t->value, "lost") == 0)) {
		set_reason(t, "the database did not commit");
		finish_task(t, TXN_REFUSED);
	} else {
		set_reason(t, result->outcome == SQL_DONE
				      ? "the database cannot determine whether it committed"
				      : result->text);
		finish_task(t, TXN_UNKNOWN);
	}
}

/* Compare two server identities, ignoring the part after '|', which changes with each crash. */
static bool is_same_server(const char *a, const char *b)
{
	size_t size = strcspn(a, "|");

	return size == strcspn(b, "|") && memcmp(a, b, size) == 0;
}

/*
 * Return whether a branch that is to be committed may have been lost in a restart, on a server that
 * cannot report outcomes. The recorded identity of such a server ends with '|' and its start time
 * only if a crash can lose a branch there, so a different identity then reveals a restart.
 */
static bool may_be_lost_in_restart(const struct database_task *t)
{
	return t->call->verb == TXN_COMMIT && t->db->dialect->outcome == NULL &&
	       strchr(t->call->server, '|') != NULL && strcmp(t->call->server, t->server) != 0;
}

/* Return whether the lookup has reached a standby, while its primary may hold the branch. */
static bool may_be_hidden_by_standby(const struct database_task *t)
{
	if (t->branch->has_begun && !t->branch->may_have_voted)
		return false; /* no prepare was sent */
	/* A branch that began on a standby has only read. */
	return participant_is_standby(t->server) && !participant_is_standby(t->call->server);
}

static bool can_look_up_outcome(const struct database_task *t)
{
	return t->branch->evidence[0] != '\0' && t->db->dialect->outcome != NULL;
}

/*
 * Continue after asking whether the server lists the branch as prepared. If so, commit it or roll
 * it back. If not, find out how it has ended. t->call->server is the server's identity when the
 * branch was prepared, or "", and t->server is its identity now.
 */
static void end_lookup(struct database_task *t, const struct sql_answer *result)
{
	bool is_inquiry = t->call->verb == TXN_INQUIRE;

	if (result->outcome != SQL_DONE) {
		set_reason(t, result->text);
		finish_task(t, TXN_UNKNOWN);
	} else if (t->is_listed && !is_inquiry) {
		send_step(t, t->call->verb == TXN_COMMIT ? STEP_COMMIT : STEP_ROLLBACK);
	} else if (t->call->server[0] != '\0' && !is_same_server(t->call->server, t->server)) {
		set_reason(t, "a different server is now at this address");
		finish_task(t, TXN_UNKNOWN);
	} else if (may_be_hidden_by_standby(t)) {
		set_reason(t, PARTICIPANT_STANDBY_REASON);
		finish_task(t, TXN_UNKNOWN);
	} else if (may_be_lost_in_restart(t)) {
		set_reason(t, UNCHECKED_REASON("the server has restarted"));
		finish_task(t, TXN_HEURISTIC_HAZARD);
	} else if (is_inquiry || can_look_up_outcome(t)) {
		send_step(t, STEP_OUTCOME);
	} else {
		end_missing(t, /* outcome */ NULL);
	}
}

static void end_list(struct database_task *t, const struct sql_answer *a)
{
	if (a->outcome != SQL_DONE) {
		set_reason(t, a->text);
		finish_task(t, TXN_UNKNOWN);
		return;
	}
	memcpy(t->db->listed_server, t->session->server, sizeof(t->db->listed_server));
	set_reason(t, t->server);
	finish_task(t, TXN_DONE);
}

/* If a step has failed, report an outage or the details of the error, and set the reason. */
static void report_step_failure(struct database_task *t, const struct sql_answer *a)
{
	/* These steps run a query for prepared branches, whose errors a dialect may explain. */
	bool lists_branches =
		t->step == STEP_IDENTIFY || t->step == STEP_LIST || t->step == STEP_LOOKUP;

	/* A foreign table error is omitted here, because end_prepare gives it a better message. */
	if (a->is_outage && t->list != NULL && t->list->on_outage != NULL)
		t->list->on_outage(t->list->arg);
	else if (a->is_outage && (t->step == STEP_IDENTIFY || runs_user_sql(t)))
		participant_send_outage(t->call, a->text);
	else if (a->outcome == SQL_REFUSED && runs_user_sql(t) && !is_foreign_table_error(t, a))
		set_reason(t, database_work_report_failure(&t->work, a));
	if (lists_branches && t->db->dialect->explain_list != NULL)
		set_reason(t, t->db->dialect->explain_list(a));
}

/* Continue after asking how a branch that is gone has ended. The answer is in t->value. */
static void end_outcome(struct database_task *t, const struct sql_answer *a)
{
	if (t->call->verb == TXN_COMMIT && has_sqlstate(a, PG_AUDIT_DENIED))
		set_reason(t, UNCHECKED_REASON("the role may not read the timeline history"));
	/* After a failover, first check that the branch has reached this server. */
	if (strcmp(t->value, "promoted") == 0)
		send_step(t, STEP_OUTCOME_AFTER_PROMOTION);
	else if (t->call->verb == TXN_INQUIRE)
		end_inquiry(t, a);
	else
		end_missing(t, t->value);
}

/* Pass the server's answer to the function that continues the task after its current step. */
static void on_step_answer(void *arg, const struct sql_answer *a)
{
	struct database_task *t = arg;

	if (t->step == STEP_WORK && a->has_left_transaction) {
		t->branch->has_work_ended_transaction = true;
		set_reason(t, "the work ended the transaction and may have committed it");
		finish_task(t, TXN_UNKNOWN); /* so that a rollback follows, which reports it */
		return;
	}
	report_step_failure(t, a);
	if (a->outcome == SQL_LOST || a->outcome == SQL_UNREACHABLE) {
		on_session_lost(t, a);
		return;
	}
	if (t->is_undoing) {
		end_undo(t, a);
		return;
	}
	switch (t->step) {
	case STEP_IDENTIFY:
		end_identify(t, a);
		break;
	case STEP_WORK:
		end_work(t, a);
		break;
	case STEP_PREPARE:
		end_prepare(t, a);
		break;
	case STEP_UNDO:
		assert(!"undoing"); /* end_undo has handled it above */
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
	case STEP_LOOKUP:
		end_lookup(t, a);
		break;
	case STEP_OUTCOME:
	case STEP_OUTCOME_AFTER_PROMOTION:
		end_outcome(t, a);
		break;
	case STEP_CONFIRM:
		end_confirm(t, a);
		break;
	case STEP_LIST:
		end_list(t, a);
		break;
	}
}

/* --- Calls. */

static void time_out(struct database_task *t)
{
	struct err why;
	bool is_outage = sql_explain_timeout(t->session != NULL ? t->session->sql : NULL, &why);

	if (is_outage && t->list != NULL && t->list->on_outage != NULL)
		t->list->on_outage(t->list->arg);
	close_session(t);
	set_reason(t, why.text);
	finish_task(t, TXN_UNKNOWN);
}

/* Repeat the fence if a pause has ended. Otherwise, the task has reached its deadline. */
static void on_timer(void *arg)
{
	struct database_task *t = arg;

	if (t->is_pausing && loop_now_ms(t->db->loop) < deadline_of(t)) {
		t->is_pausing = false;
		loop_timer_set(t->timer, deadline_of(t));
		send_step(t, t->step);
	} else {
		time_out(t);
	}
}

static struct database_task *add_task(struct database *db, uint64_t deadline_ms)
{
	struct database_task *t = mem_zalloc(1, sizeof(*t));

	t->db = db;
	LIST_PUSH(&db->tasks, t);
	t->timer = loop_timer_new(db->loop, on_timer, t);
	loop_timer_set(t->timer, deadline_ms);
	return t;
}

/* Return the step for a call, other than a rollback, that runs in the branch's own session. */
static enum database_step step_of_verb(enum txn_verb verb)
{
	if (verb == TXN_WORK)
		return STEP_WORK;
	if (verb == TXN_PREPARE)
		return STEP_PREPARE;
	return verb == TXN_COMMIT_ALONE ? STEP_COMMIT_ALONE : STEP_COMMIT;
}

/*
 * Choose the first step of a call. If the session in which the branch began is still open, the call
 * runs there. Without it, any session can finish a prepared branch, but an unprepared branch is
 * lost.
 */
static void start_call(struct database_task *t)
{
	enum txn_verb verb = t->call->verb;
	struct database_branch *branch = t->branch;

	t->session = branch->session;
	branch->session = NULL;
	if (t->session != NULL && !t->db->dialect->driver->is_open(t->session->sql))
		close_session(t);
	t->in_own_session = t->session != NULL;
	if (verb == TXN_FORGET) {
		finish_task(t, TXN_DONE);
	} else if (verb == TXN_ROLLBACK && branch->has_work_ended_transaction) {
		finish_task(t, TXN_HEURISTIC_HAZARD); /* the work may have committed itself */
	} else if (verb == TXN_ROLLBACK && t->in_own_session && is_detached(t)) {
		send_step(t, STEP_ROLLBACK); /* prepared, and not attached to the session */
	} else if (verb == TXN_ROLLBACK && t->in_own_session) {
		undo(t, TXN_DONE); /* not prepared, or still attached to the session */
	} else if (t->in_own_session) {
		send_step(t, step_of_verb(verb));
	} else if (verb == TXN_ROLLBACK) {
		/* Unless the branch is known to be prepared, first end its old session. */
		send_step_in_any_session(t, branch->is_prepared ? STEP_ROLLBACK : STEP_FENCE);
	} else if (verb == TXN_COMMIT) {
		send_step_in_any_session(t, STEP_COMMIT);
	} else if (verb == TXN_INQUIRE) {
		send_step_in_any_session(t, STEP_FENCE);
	} else if (verb == TXN_WORK && !branch->has_begun) {
		send_step_in_any_session(t, STEP_WORK); /* that session becomes the branch's own */
	} else { /* more work, a prepare or a one-phase commit needs the own session */
		set_reason(t, "the database session was lost");
		participant_send_outage(t->call, t->why.text);
		finish_task(t, TXN_REFUSED);
	}
}

void database_call(void *participant, const struct participant_call *call)
{
	struct database *db = participant;
	struct database_branch *b = add_branch(db, call->id);
	struct database_task *t;

	/* A rollback interrupts the call in progress. Ending that call may drop the branch. */
	if (b->task != NULL) {
		assert(call->verb == TXN_ROLLBACK);
		time_out(b->task);
		b = add_branch(db, call->id);
	}
	t = add_task(db, call->deadline_ms);
	t->call = call;
	t->work = (struct database_work){ .dialect = db->dialect, .call = call };
	t->branch = b;
	/*
	 * If the branch's evidence is not known here, take it from the call. It may come from a
	 * shared store and becomes part of a statement, so accept only harmless characters.
	 */
	if (b->evidence[0] == '\0' &&
	    call->evidence[strspn(call->evidence, "0123456789ABCDEF:/")] == '\0')
		(void)snprintf(b->evidence, sizeof(b->evidence), "%s", call->evidence);
	b->task = t;
	start_call(t);
}

void database_list(void *participant, const struct participant_list *list)
{
	struct database_task *t = add_task(participant, list->deadline_ms);

	t->list = list;
	send_step_in_any_session(t, STEP_LIST);
}

bool database_is_on_listed_server(const void *participant, const char *id)
{
	const struct database *db = participant;
	const struct tree_node *node = tree_find(&db->branches, span_str(id));
	const struct database_branch *b = node == NULL ? NULL : node->value;

	return b != NULL && b->session != NULL &&
	       strcmp(b->session->server, db->listed_server) == 0;
}

void *database_create(const struct participant_host *host, const struct dialect *dialect,
		      const char *address, struct err *err)
{
	struct database *db;

	if (dialect->driver->check(address, err) < 0)
		return NULL;
	db = mem_zalloc(1, sizeof(*db));
	db->loop = host->loop;
	db->dialect = dialect;
	db->address = mem_copy(address, strlen(address));
	db->pool = sql_pool_open(host->sql_pools, host->loop, dialect->driver, address);
	tree_init(&db->branches);
	return db;
}

void database_release(void *participant)
{
	struct database *db = participant;
	struct tree_node *node;

	for (struct database_task *t = db->tasks; t != NULL; t = t->next)
		sql_pool_cancel(&t->wait); /* or it would get the next session that is closed */
	while (db->tasks != NULL) {
		close_session(db->tasks);
		free_task(db->tasks);
	}
	while ((node = tree_first(&db->branches)) != NULL)
		drop_branch(db, node->value);
	tree_release(&db->branches);
	sql_pool_close(db->pool);
	mem_free(db->address);
	mem_free(db);
}
