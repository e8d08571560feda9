/*
 * Implements the sqlite:FILE participant.
 *
 * SQLite cannot prepare a transaction. It therefore commits after all other participants have
 * prepared, and its commit decides the outcome of the whole transaction (the "last agent"
 * optimization). The same commit inserts a row into this table:
 *
 *	holdfast_tpc: id (of SQLite's part of the transaction), is_committed, time
 *
 * If the result of the commit is lost, as in a crash, the coordinator looks for this row. If there
 * is none, the coordinator inserts a "not committed" row, whose primary key makes any delayed
 * commit fail. A copy of the database may lack the row although the original has committed, so the
 * evidence of the branch is the identity of the file, and no other file is asked.
 *
 * SQLite blocks, so each call runs in a worker thread. A call that must wait for another writer
 * gives up its thread and sets a timer, because that writer may need a thread in order to finish.
 */
#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/mem.h"
#include "collections/tree.h"
#include "storage/sqlite_library.h"
#include "bin/tpc-coord/participant/identity.h"
#include "bin/tpc-coord/participant/participant.h"
#include "bin/tpc-coord/participant/sql/sqlite_file.h"
#include "bin/tpc-coord/participant/sql/sqlite_work.h"

#include "base/banned.h"

enum {
	BUSY_PAUSE_MS = 5,
	WORK_STEPS = 1000, /* virtual machine steps between checks for cancellation */
	TEXT_BYTES = 1000
};

/* No SQL statement makes the checks of a commit, so this work stands for check_deferred_keys. */
static const char deferred_checks[] = "-- holdfast: check the deferred foreign keys\n";

struct sqlite_branch {
	struct sqlite_participant *participant;
	struct tree_node *node; /* keyed by branch ID */
	struct sqlite_file database;
	char identity[IDENTITY_BYTES]; /* of the open database */
	bool has_outcome_row; /* the open transaction has written to holdfast_tpc */
	const struct participant_call *call; /* the call in progress, or NULL */
	const struct participant_call *pending_rollback; /* it waits for that call to stop */
	atomic_bool is_interrupted; /* tells the worker thread that pending_rollback is set */
	struct loop_timer *pause; /* delays the retry after SQLITE_BUSY */
	bool is_pausing;
	uint64_t busy_until_ms; /* when the call stops waiting for a lock */
	struct sqlite_work *work; /* the work in progress, or NULL */
	enum sqlite_work_state work_state;
	int code; /* latest SQLite result code */
	struct err why;
	bool is_committed; /* value of the row that an inquiry has read */
};

struct sqlite_participant {
	struct loop *loop;
	char *path;
	struct tree branches;
};

/* --- Functions that run in a worker thread. */

static int execute(struct sqlite_branch *b, const char *text, sqlite3_callback on_row)
{
	char *why = NULL;

	b->code = sqlite->sqlite3_exec(b->database.db, text, on_row, b, &why);
	if (b->code != SQLITE_OK)
		(void)err_set(&b->why, 0, "%s",
			      why != NULL ? why : sqlite->sqlite3_errstr(b->code));
	sqlite->sqlite3_free(why);
	return b->code;
}

static int should_interrupt(void *arg)
{
	struct sqlite_branch *b = arg;

	return atomic_load(&b->is_interrupted);
}

/* SQLite tries several directories, and returns an empty name if none of them is writable. */
static bool has_temporary_directory(sqlite3 *db)
{
	char *name = NULL;
	bool is_found;

	(void)sqlite->sqlite3_file_control(db, NULL, SQLITE_FCNTL_TEMPFILENAME,
					   &name); /* or leaves NULL */
	is_found = name != NULL && name[0] != '\0';
	sqlite->sqlite3_free(name);
	return is_found;
}

/* Open the database, unless it is another file than the one in which the branch did its work. */
static int open_database(struct sqlite_branch *b)
{
	int code = sqlite_file_open(&b->database, b->participant->path, &b->why);

	if (code != SQLITE_OK)
		return code;
	if (!identity_matches(b->database.fd, span_str(b->call->evidence)))
		return err_set_hinted(
			&b->why, SQLITE_CANTOPEN, "a different database file is now at this path",
			"put the original file back and run 'tpc-coord recover'; if it is lost, "
			"decide with 'tpc-coord resolve'; see tpc-coord-recover(1)");
	identity_format(b->database.fd, b->identity);
	return SQLITE_OK;
}

/* Open the database and begin a transaction, unless one is already open. */
static int begin(struct sqlite_branch *b)
{
	if (b->database.db == NULL) {
		b->code = open_database(b);
		if (b->code != SQLITE_OK)
			return b->code;
		/* The handler lets a rollback interrupt a long statement. */
		sqlite->sqlite3_progress_handler(b->database.db, WORK_STEPS, should_interrupt, b);
		(void)sqlite->sqlite3_extended_result_codes(b->database.db, /* onoff */ 0);
		/* Without a writable directory, keep temporary data in memory. */
		if (!has_temporary_directory(b->database.db) &&
		    execute(b, "PRAGMA temp_store = MEMORY", NULL) != SQLITE_OK)
			return b->code;
	}
	if (!sqlite->sqlite3_get_autocommit(b->database.db))
		return SQLITE_OK; /* a transaction is already open */
	/* Under synchronous = FULL, a power failure could revive the journal and undo a commit. */
	return execute(b, "PRAGMA synchronous = EXTRA; PRAGMA foreign_keys = ON; BEGIN IMMEDIATE",
		       NULL);
}

/* Close the database, which rolls back any open transaction. */
static void close_database(struct sqlite_branch *b)
{
	sqlite_work_free(b->work);
	b->work = NULL;
	sqlite_file_close(&b->database);
	b->has_outcome_row = false;
}

/* Fail as COMMIT would if the transaction has left a foreign key violated. */
static void check_deferred_keys(struct sqlite_branch *b)
{
	int is_violated = 0, peak;

	b->code = sqlite->sqlite3_db_status(b->database.db, SQLITE_DBSTATUS_DEFERRED_FKS,
					    &is_violated, &peak, 0);
	assert(b->code == SQLITE_OK);
	if (is_violated) {
		b->code = SQLITE_CONSTRAINT;
		(void)err_set(&b->why, 0, "FOREIGN KEY constraint failed");
	}
}

/* Run the next batch of the work. A busy statement is not retried; it fails the work. */
static void work(struct sqlite_branch *b)
{
	if (b->work == NULL && begin(b) != SQLITE_OK)
		return;
	if (span_equal(b->call->work, span_str(deferred_checks))) {
		check_deferred_keys(b);
		return;
	}
	if (b->work == NULL)
		b->work = sqlite_work_new(b->database.db, b->call);
	b->work_state = sqlite_work_run(b->work, &b->why);
}

/*
 * Insert this branch's row into holdfast_tpc, for a commit or for an inquiry. Return SQLite's code.
 *
 * If the row exists, a commit fails. An inquiry keeps the row's outcome but changes its time, so
 * that SQLite syncs the database: a commit whose last sync failed or was interrupted is visible,
 * but a power failure could still undo it.
 *
 * Only a commit deletes old rows. An inquiry could delete the row that it is about to read.
 *
 * The statements name the schema, because a temporary table of the work would take precedence.
 */
static int write_outcome_row(struct sqlite_branch *b, bool is_commit)
{
	struct buf text = BUF_INIT(TEXT_BYTES);

	buf_add_str(&text, "CREATE TABLE IF NOT EXISTS main.holdfast_tpc (id TEXT PRIMARY KEY, "
			   "is_committed INTEGER, time INTEGER) WITHOUT ROWID;"
			   "CREATE INDEX IF NOT EXISTS main.holdfast_tpc_time "
			   "ON holdfast_tpc (time);");
	if (is_commit)
		buf_add_str(&text, "DELETE FROM main.holdfast_tpc "
				   "WHERE time < strftime('%s', 'now', '-90 days') + 0;");
	buf_addf(&text,
		 "INSERT INTO main.holdfast_tpc VALUES ('%s', %d, strftime('%%s', 'now') + 0) %s;",
		 b->call->id, is_commit,
		 is_commit ? "" : "ON CONFLICT (id) DO UPDATE SET time = time + 1");
	assert(buf_error(&text) == 0);
	b->has_outcome_row = execute(b, text.data, NULL) == SQLITE_OK;
	buf_release(&text);
	return b->code;
}

static bool has_moved(sqlite3 *db)
{
	int is_moved = 0;

	(void)sqlite->sqlite3_file_control(db, NULL, SQLITE_FCNTL_HAS_MOVED, &is_moved); /* or 0 */
	return is_moved != 0;
}

static void commit(struct sqlite_branch *b)
{
	/* SQLite would commit to the old file, and the file at the path would lack the work. */
	if (has_moved(b->database.db)) {
		b->code = SQLITE_CONSTRAINT; /* a definite refusal; see answer_of */
		(void)err_set(&b->why, 0, "the database file was moved or replaced");
		return;
	}
	if (b->has_outcome_row || write_outcome_row(b, /* is_commit */ true) == SQLITE_OK)
		execute(b, "COMMIT", NULL);
}

static int read_row(void *arg, int count, char **values, char **names)
{
	struct sqlite_branch *b = arg;

	(void)names;
	assert(count == 1);
	b->is_committed = values[0][0] == '1';
	return 0;
}

static void inquire(struct sqlite_branch *b)
{
	struct buf text = BUF_INIT(TEXT_BYTES);

	if (begin(b) != SQLITE_OK ||
	    (!b->has_outcome_row && write_outcome_row(b, /* is_commit */ false) != SQLITE_OK))
		return;
	buf_addf(&text, "SELECT is_committed FROM main.holdfast_tpc WHERE id = '%s'; COMMIT",
		 b->call->id);
	if (execute(b, text.data, read_row) == SQLITE_OK)
		(void)err_set(&b->why, 0, "the database did not commit");
	buf_release(&text);
}

/* Run the branch's current call in a worker thread, and leave the result in b->code. */
static void run_call(void *arg)
{
	struct sqlite_branch *b = arg;

	b->code = SQLITE_OK;
	switch (b->call->verb) {
	case TXN_WORK:
		work(b);
		break;
	case TXN_COMMIT_ALONE:
		commit(b);
		break;
	case TXN_INQUIRE:
		inquire(b);
		break;
	case TXN_PREPARE:
	case TXN_COMMIT:
	case TXN_ROLLBACK:
	case TXN_FORGET:
		break; /* SQLite cannot prepare, and a rollback needs no thread */
	}
	if (b->code == SQLITE_BUSY)
		return; /* the call may be retried on the open database */
	if (b->code == SQLITE_OK && b->call->verb == TXN_WORK)
		return; /* the transaction stays open for more work or the commit */
	close_database(b);
}

/* --- Functions that run on the event loop. */

static void start(struct sqlite_branch *b, const struct participant_call *call);

static void drop(struct sqlite_branch *b)
{
	loop_timer_free(b->pause);
	tree_remove(&b->participant->branches, b->node);
	mem_free(b);
}

/* Answer the current call, and then start the rollback that has waited for it, if any. */
static void finish(struct sqlite_branch *b, enum txn_answer answer)
{
	const struct participant_call *call = b->call, *pending_rollback = b->pending_rollback;
	struct err why = b->why;

	if (answer == TXN_DONE) /* the text is then the evidence */
		(void)err_set(&why, 0, "%s", call->verb == TXN_WORK ? b->identity : "");
	b->call = b->pending_rollback = NULL;
	if (pending_rollback == NULL && b->database.db == NULL)
		drop(b); /* no transaction is open, and no call follows */
	if (answer != TXN_DONE)
		participant_send_hint(call, why.hint);
	call->on_answer(call->arg, answer, why.text);
	if (pending_rollback != NULL)
		start(b, pending_rollback);
}

/* Return the answer to a call that has ended with the SQLite result code in b->code. */
static enum txn_answer answer_of(const struct sqlite_branch *b)
{
	if (b->code == SQLITE_OK) {
		if (b->call->verb == TXN_INQUIRE && !b->is_committed)
			return TXN_REFUSED;
		return TXN_DONE;
	}
	if (b->call->verb == TXN_WORK)
		return TXN_REFUSED; /* no commit was attempted */
	if (b->code == SQLITE_CONSTRAINT)
		return TXN_REFUSED; /* the commit was rejected before it could take effect */
	return TXN_UNKNOWN; /* an I/O error can occur after the commit has taken effect */
}

static void on_done(void *arg);

/* Report a batch of the work's rows. Then answer the call, or run the next batch. */
static void on_batch_done(struct sqlite_branch *b)
{
	if (b->pending_rollback == NULL)
		sqlite_work_send_reports(b->work);
	if (b->work_state == SQLITE_WORK_DONE) {
		sqlite_work_free(b->work);
		b->work = NULL;
		finish(b, TXN_DONE);
	} else if (b->work_state == SQLITE_WORK_PAUSED && b->pending_rollback == NULL) {
		loop_work(b->participant->loop, run_call, on_done, b);
	} else {
		/* The work has failed, or a rollback has interrupted it. */
		close_database(b);
		finish(b, TXN_REFUSED);
	}
}

static void report_lock_timeout(struct sqlite_branch *b)
{
	const struct participant_report report = {
		.kind = PARTICIPANT_FAILURE,
		.message = b->why.text,
		.detail = b->call->verb == TXN_WORK
				  ? "another connection is writing to the database"
				  : "another connection is reading the database",
		.is_retryable = true
	};

	participant_send_report(b->call, &report);
}

/*
 * Continue a call on the event loop after its thread has run: answer it, or retry it if the
 * database was locked.
 */
static void on_done(void *arg)
{
	struct sqlite_branch *b = arg;
	uint64_t now_ms = loop_now_ms(b->participant->loop);

	if (b->work != NULL) {
		on_batch_done(b); /* the user's SQL is running, in batches */
	} else if (b->code != SQLITE_BUSY) {
		finish(b, answer_of(b));
	} else if (b->pending_rollback == NULL && now_ms < b->busy_until_ms) {
		/* The database is locked, and there is time to try again. */
		b->is_pausing = true;
		loop_timer_set(b->pause, now_ms + BUSY_PAUSE_MS);
	} else {
		/* A rollback has arrived, or the wait has timed out. Nothing is committed. */
		close_database(b);
		if (b->pending_rollback == NULL && b->busy_until_ms < b->call->deadline_ms)
			report_lock_timeout(b); /* the lock timeout has expired, not the deadline */
		finish(b, b->call->verb == TXN_INQUIRE ? TXN_UNKNOWN : TXN_REFUSED);
	}
}

static void on_pause(void *arg)
{
	struct sqlite_branch *b = arg;

	b->is_pausing = false;
	loop_work(b->participant->loop, run_call, on_done, b);
}

/* Start a call. A rollback only closes the database; other calls run in a worker thread. */
static void start(struct sqlite_branch *branch, const struct participant_call *call)
{
	uint64_t lock_end_ms = loop_now_ms(branch->participant->loop) + call->lock_timeout_ms;
	/*
	 * The lock timeout applies if it ends before the deadline. It reports a retryable failure,
	 * which does not suit an inquiry, because the transaction may have committed.
	 */
	bool has_lock_timeout = call->lock_timeout_ms > 0 && call->verb != TXN_INQUIRE &&
				lock_end_ms < call->deadline_ms;

	branch->call = call;
	branch->busy_until_ms = has_lock_timeout ? lock_end_ms : call->deadline_ms;
	branch->why = (struct err){ .text = "" };
	atomic_store(&branch->is_interrupted, false);
	if (call->verb == TXN_ROLLBACK) {
		close_database(branch);
		finish(branch, TXN_DONE);
	} else if (call->verb == TXN_COMMIT_ALONE && branch->database.db == NULL) {
		(void)err_set(&branch->why, 0, "the database transaction is no longer open");
		finish(branch, TXN_REFUSED);
	} else {
		loop_work(branch->participant->loop, run_call, on_done, branch);
	}
}

/*
 * Find or create the branch of a call, and start the call. A rollback that arrives during another
 * call interrupts that call, and starts when it has ended.
 */
static void handle_call(void *participant, const struct participant_call *call)
{
	struct sqlite_participant *p = participant;
	struct tree_node *node = tree_add(&p->branches, span_str(call->id));
	struct sqlite_branch *b = node->value;

	if (b == NULL) {
		node->value = b = mem_zalloc(1, sizeof(*b));
		b->participant = p;
		b->node = node;
		b->pause = loop_timer_new(p->loop, on_pause, b);
	}
	if (b->call == NULL) {
		start(b, call);
		return;
	}
	assert(call->verb == TXN_ROLLBACK);
	b->pending_rollback = call;
	atomic_store(&b->is_interrupted, true);
	if (b->is_pausing)
		loop_timer_set(b->pause, loop_now_ms(p->loop)); /* ends the wait early */
}

/*
 * Load SQLite and check that the database file is accessible. A missing file is not created,
 * because a mistyped path would give an empty database.
 */
static void *create_participant(const struct participant_host *host, const char *address,
				struct err *err)
{
	struct sqlite_participant *p;

	if (sqlite_file_load_library(err) < 0)
		return NULL;
	if (access(address, R_OK | W_OK) < 0) {
		(void)err_wrap(err, err_set_errno(err, -errno), "%s", address);
		return NULL;
	}
	p = mem_zalloc(1, sizeof(*p));
	p->loop = host->loop;
	p->path = mem_copy(address, strlen(address));
	tree_init(&p->branches);
	return p;
}

static void release_participant(void *participant)
{
	struct sqlite_participant *p = participant;
	struct tree_node *node;

	while ((node = tree_first(&p->branches)) != NULL) {
		close_database(node->value);
		drop(node->value);
	}
	tree_release(&p->branches);
	mem_free(p->path);
	mem_free(p);
}

const struct participant_type participant_sqlite = {
	.scheme = "sqlite",
	.has_path = true,
	.capabilities = TXN_CAN_COMMIT_ALONE,
	.deferred_checks = deferred_checks,
	.create = create_participant,
	.call = handle_call,
	.release = release_participant,
};
