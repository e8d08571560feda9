/*
 * A call is a task: a few steps, each a message to the server. Work and prepare need the session
 * that the branch was begun in, the rest any.
 */
#include "coordinator/participant/database.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "coordinator/participant/database_state.h"

#include "base/banned.h"

enum {
	TEXT_BYTES = 16 << 20
};

/* --- Branches. */

static struct database_branch *add_branch(struct database *db, const char *id)
{
	struct tree_node *node = tree_add(&db->branches, span_str(id));

	if (node->value == NULL) {
		node->value = mem_zalloc(1, sizeof(struct database_branch));
		((struct database_branch *)node->value)->node = node;
	}
	return node->value;
}

static void drop_branch(struct database *db, struct database_branch *b)
{
	if (b->session != NULL)
		sql_pool_end(db->pool, b->session);
	tree_remove(&db->branches, b->node);
	mem_free(b);
}

/* --- Tasks. */

static uint64_t deadline_of(const struct database_task *t)
{
	return t->call != NULL ? t->call->deadline_ms : t->list->deadline_ms;
}

static void free_task(struct database_task *t)
{
	struct database_task **at = &t->db->tasks;

	while (*at != t)
		at = &(*at)->next;
	*at = t->next;
	loop_timer_free(t->timer);
	mem_free(t);
}

void database_end_session(struct database_task *t)
{
	struct sql_pooled *s = t->session;

	t->session = NULL;
	if (t->is_waiting)
		sql_pool_cancel(t->db->pool, &t->wait);
	t->is_waiting = false;
	if (s != NULL)
		sql_pool_end(t->db->pool, s);
}

/* Who has got the session meanwhile can go on. */
static void on_reset(void *arg, const struct sql_answer *a)
{
	struct sql_pooled *s = arg;
	struct database_task *t = s->user;

	s->is_resetting = false;
	s->is_used = a->outcome != SQL_DONE;
	s->user = NULL;
	if (t == NULL)
		return;
	if (a->outcome == SQL_DONE) {
		database_send(t, t->step);
	} else {
		database_end_session(t); /* it was idle for too long */
		database_send_anywhere(t, t->step);
	}
}

/* Takes away settings, locks and temporary tables of the transaction before. */
static void reset(struct database *db, struct sql_pooled *s)
{
	const struct sql_call call = { .on_answer = on_reset, .arg = s };

	s->is_resetting = true;
	db->has_reset = true;
	db->dialect->driver->run(s->sql, &call);
}

/* After this answer nobody asks for the branch again. */
static bool is_last(const struct participant_call *call, enum txn_answer answer)
{
	if (answer == TXN_DONE)
		return call->verb != TXN_WORK && call->verb != TXN_PREPARE;
	return answer == TXN_REFUSED || (answer == TXN_READ_ONLY && call->verb == TXN_PREPARE);
}

/* The session stays with its branch as long as that has something in it. */
static void leave_session(struct database_task *t, enum txn_answer answer)
{
	enum txn_verb verb = t->call->verb;

	bool is_good = answer == TXN_DONE || answer == TXN_READ_ONLY;

	if ((verb == TXN_WORK && is_good) ||
	    (verb == TXN_PREPARE && answer == TXN_DONE && t->db->dialect->is_attached)) {
		t->branch->session = t->session;
		t->session = NULL;
	} else if (!is_good && t->is_own) {
		database_end_session(t); /* who knows what is in it */
	}
}

void database_finish(struct database_task *t, enum txn_answer answer)
{
	const struct participant_call *call = t->call;
	const struct participant_list *list = t->list;
	struct database *db = t->db;
	struct err why = t->why;
	struct sql_pooled *s;
	bool is_finished = call != NULL && is_last(call, answer);

	if (call != NULL) {
		t->branch->task = NULL;
		if (t->session != NULL)
			leave_session(t, answer);
		if (is_finished)
			drop_branch(db, t->branch);
	}
	s = t->session;
	free_task(t);
	/* Another transaction is to be expected, and need not wait for the reset then. */
	if (s != NULL && is_finished && db->has_reset && s->is_used)
		reset(db, s);
	if (s != NULL)
		sql_pool_put(db->pool, s);
	if (call != NULL)
		call->on_answer(call->arg, answer, why.text);
	else
		list->on_end(list->arg, answer, why.text);
}

void database_explain(struct database_task *t, const char *why)
{
	if (t->why.text[0] == '\0')
		(void)err_set(&t->why, 0, "%s", why);
}

void database_pause(struct database_task *t, uint64_t pause_ms)
{
	t->is_pausing = true;
	loop_timer_set(t->timer, loop_now_ms(t->db->loop) + pause_ms);
}

static void on_session(void *arg, struct sql_pooled *s)
{
	struct database_task *t = arg;

	t->is_waiting = false;
	t->session = s;
	if (t->step == STEP_WORK && s->is_used && !s->is_resetting)
		reset(t->db, s);
	if (s->is_resetting)
		s->user = t;
	else
		database_send(t, t->step);
}

void database_send_anywhere(struct database_task *t, enum database_step step)
{
	t->step = step;
	t->is_waiting = true;
	t->is_own = step == STEP_WORK;
	t->wait = (struct sql_pool_wait){ .is_work = step == STEP_WORK,
					  .on_session = on_session,
					  .arg = t };
	sql_pool_get(t->db->pool, &t->wait);
}

/* --- Steps. */

bool database_has_changes(const struct database_task *t)
{
	return t->db->dialect->changes == NULL || t->branch->changes[0] != '\0';
}

static const char *template_of(const struct database_task *t)
{
	const struct dialect *d = t->db->dialect;

	switch (t->step) {
	case STEP_WORK:
		return t->branch->has_begun ? NULL : d->begin;
	case STEP_UNDO:
		return d->undo;
	case STEP_PREPARE:
		return database_has_changes(t) ? d->prepare : d->end_read_only;
	case STEP_COMMIT_ALONE:
		return d->commit_alone;
	case STEP_COMMIT:
		return d->commit;
	case STEP_ROLLBACK:
		return d->rollback;
	case STEP_FENCE:
		return d->fence;
	case STEP_LOOK:
		return d->list_one;
	case STEP_OUTCOME:
		return d->outcome;
	case STEP_OUTCOME_AFTER_PROMOTION:
		return d->outcome_after_promotion;
	case STEP_LIST:
		return d->list;
	}
	return NULL;
}

/* False: the work is not to be sent, and the task has ended. */
static bool write_text(struct database_task *t, struct buf *text)
{
	const struct dialect *d = t->db->dialect;
	struct dialect_values values = { NULL, NULL };
	const char *template = template_of(t);
	int r;

	if (t->branch != NULL)
		values = (struct dialect_values){ t->call->id, t->branch->changes };
	if (template != NULL)
		dialect_write(d, template, &values, text);
	if (t->step != STEP_WORK)
		return true;
	r = dialect_write_work(d, t->call->work, text, &t->why);
	if (r == 0 && d->changes != NULL) {
		bool may_notify = sql_text_has_word(t->call->work, "notify") ||
				  sql_text_has_word(t->call->work, "pg_notify");

		buf_addf(text, ";%s", may_notify ? d->changes_if_notified : d->changes);
		/* Without this question the work would pass for one that has changed nothing. */
		if (buf_error(text) < 0)
			r = err_set(&t->why, -EMSGSIZE, "the work is too long");
	}
	if (r < 0) {
		database_finish(t, TXN_REFUSED);
		return false;
	}
	t->branch->has_begun = true;
	return true;
}

void database_send(struct database_task *t, enum database_step step)
{
	struct sql_call call = { .on_row = database_row, .on_answer = database_answered, .arg = t };
	struct buf text = BUF_INIT(TEXT_BYTES);

	assert(t->session != NULL);
	t->step = step;
	t->has_row = t->is_listed = false;
	t->value[0] = '\0';
	if (write_text(t, &text)) {
		call.text = text.data;
		t->session->is_used = t->session->is_used || step == STEP_WORK;
		t->db->dialect->driver->run(t->session->sql, &call);
	}
	buf_release(&text);
}

/* --- Calls. */

static void give_up(struct database_task *t)
{
	database_end_session(t);
	database_explain(t, "it took too long");
	database_finish(t, TXN_UNKNOWN);
}

static void on_time(void *arg)
{
	struct database_task *t = arg;

	if (t->is_pausing && loop_now_ms(t->db->loop) < deadline_of(t)) {
		t->is_pausing = false;
		loop_timer_set(t->timer, deadline_of(t));
		database_send(t, t->step);
	} else {
		give_up(t);
	}
}

static struct database_task *add_task(struct database *db, uint64_t deadline_ms)
{
	struct database_task *t = mem_zalloc(1, sizeof(*t));

	t->db = db;
	t->next = db->tasks;
	db->tasks = t;
	t->timer = loop_timer_new(db->loop, on_time, t);
	loop_timer_set(t->timer, deadline_ms);
	return t;
}

/* What is prepared can be ended in any session; what is not is gone with its own. */
static void start(struct database_task *t)
{
	enum txn_verb verb = t->call->verb;
	struct database_branch *b = t->branch;

	t->session = b->session;
	b->session = NULL;
	if (t->session != NULL && !t->db->dialect->driver->is_open(t->session->sql))
		database_end_session(t);
	t->is_own = t->session != NULL;
	if (verb == TXN_FORGET) {
		database_finish(t, TXN_DONE);
	} else if (verb == TXN_ROLLBACK && b->has_ended_itself) {
		database_finish(t, TXN_HEURISTIC_HAZARD);
	} else if (verb == TXN_ROLLBACK && t->is_own) {
		database_undo(t, TXN_DONE);
	} else if (t->is_own) {
		database_send(t, verb == TXN_WORK           ? STEP_WORK
				 : verb == TXN_PREPARE      ? STEP_PREPARE
				 : verb == TXN_COMMIT_ALONE ? STEP_COMMIT_ALONE
							    : STEP_COMMIT);
	} else if (verb == TXN_ROLLBACK) {
		database_send_anywhere(t, b->is_prepared ? STEP_ROLLBACK : STEP_FENCE);
	} else if (verb == TXN_COMMIT) {
		database_send_anywhere(t, STEP_COMMIT);
	} else if (verb == TXN_INQUIRE) {
		database_send_anywhere(t, STEP_FENCE);
	} else if (verb == TXN_WORK && !b->has_begun) {
		database_send_anywhere(t, STEP_WORK);
	} else {
		database_explain(t, "its session has ended");
		database_finish(t, TXN_REFUSED);
	}
}

void database_call(void *participant, const struct participant_call *call)
{
	struct database *db = participant;
	struct database_branch *b = add_branch(db, call->id);
	struct database_task *t;

	if (b->task != NULL) {
		assert(call->verb == TXN_ROLLBACK);
		give_up(b->task);
		b = add_branch(db, call->id);
	}
	t = add_task(db, call->deadline_ms);
	t->call = call;
	t->branch = b;
	/* The evidence may come from a shared store, and becomes part of a statement. */
	if (b->changes[0] == '\0' &&
	    call->evidence[strspn(call->evidence, "0123456789ABCDEF:/")] == '\0')
		(void)snprintf(b->changes, sizeof(b->changes), "%s", call->evidence);
	b->task = t;
	start(t);
}

void database_list(void *participant, const struct participant_list *list)
{
	struct database_task *t = add_task(participant, list->deadline_ms);

	t->list = list;
	database_send_anywhere(t, STEP_LIST);
}

bool database_is_on_listed_server(const void *participant, const char *id)
{
	const struct database *db = participant;
	const struct tree_node *node = tree_find(&db->branches, span_str(id));
	const struct database_branch *b = node == NULL ? NULL : node->value;

	return b != NULL && b->session != NULL && b->session->number <= db->named;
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
	db->pool = sql_pool_open(host->sql_pools, host->loop, dialect->driver, address);
	tree_init(&db->branches);
	return db;
}

void database_release(void *participant)
{
	struct database *db = participant;
	struct tree_node *node;

	while (db->tasks != NULL) {
		database_end_session(db->tasks);
		free_task(db->tasks);
	}
	while ((node = tree_first(&db->branches)) != NULL)
		drop_branch(db, node->value);
	tree_release(&db->branches);
	sql_pool_close(db->pool);
	mem_free(db);
}
