/*
 * The calls under way at a database, as its two modules share them. Private to database.c, which
 * begins and ends them and sends what a step says, and to database_answer.c, which knows what
 * follows.
 */
#ifndef COORDINATOR_PARTICIPANT_DATABASE_STATE_H
#define COORDINATOR_PARTICIPANT_DATABASE_STATE_H

#include "collections/tree.h"
#include "coordinator/participant/database.h"
#include "coordinator/participant/sql_pool.h"

enum {
	DATABASE_SERVER_BYTES = 256,
	DATABASE_VALUE_BYTES = 64 /* the evidence for a branch, or its outcome */
};

enum database_step {
	STEP_WORK,
	STEP_UNDO,
	STEP_PREPARE,
	STEP_COMMIT_ALONE,
	STEP_COMMIT,
	STEP_ROLLBACK,
	STEP_FENCE,
	STEP_LOOK,
	STEP_OUTCOME,
	STEP_OUTCOME_AFTER_PROMOTION,
	STEP_LIST
};

struct database_branch {
	struct tree_node *node; /* by its id */
	struct sql_pooled *session; /* between two calls: its own */
	struct database_task *task; /* the call under way */
	char changes[DATABASE_VALUE_BYTES]; /* what the dialect says of them */
	bool has_begun, is_prepared;
	bool has_ended_itself; /* by a statement of its work, which no rollback undoes */
};

struct database_task {
	struct database *db;
	struct database_task *next;
	const struct participant_call *call; /* or */
	const struct participant_list *list;
	struct database_branch *branch; /* of the call */
	struct sql_pooled *session;
	struct sql_pool_wait wait;
	bool is_waiting; /* for a session */
	bool is_own; /* the session is that of the branch */
	struct loop_timer *timer; /* the deadline, or the end of a pause before it */
	enum database_step step;
	bool is_pausing; /* before the next fence */
	bool has_row, is_listed;
	char value[DATABASE_VALUE_BYTES]; /* first column of the last row */
	char server[DATABASE_SERVER_BYTES]; /* that has listed something */
	bool is_undoing; /* what is not prepared, in its own session; then this is the answer: */
	enum txn_answer answer;
	struct err why;
};

struct database {
	struct loop *loop;
	const struct dialect *dialect;
	struct sql_pool *pool;
	uint64_t named; /* sessions up to this number are with the server that was listed last */
	bool has_reset; /* a session: this process has many transactions */
	struct tree branches;
	struct database_task *tasks;
};

/* What a step of the task says goes to the server; the answer comes to database_answered. */
void database_send(struct database_task *t, enum database_step step);
void database_row(void *arg, const char *const *values, size_t count);
void database_answered(void *arg, const struct sql_answer *a);

/* The same in any session, as soon as there is one. */
void database_send_anywhere(struct database_task *t, enum database_step step);

/* Rolls back what is not prepared, in its own session, and then answers. */
void database_undo(struct database_task *t, enum txn_answer answer);

/* The next step waits a little. */
void database_pause(struct database_task *t, uint64_t pause_ms);

void database_end_session(struct database_task *t);

/* Why the answer is no; the first reason counts. */
void database_explain(struct database_task *t, const char *why);

/* Answers, and frees the task. */
void database_finish(struct database_task *t, enum txn_answer answer);

/* Whether the branch has changed anything, as far as the database tells. */
bool database_has_changes(const struct database_task *t);

#endif
