/*
 * Queries a database server to find out which session holds the lock that a transaction is waiting
 * for, so that the error message for a lock timeout can name that blocker.
 *
 * tpc-coord labels each of its sessions with a tag, which identifies the transaction and the
 * participant. PostgreSQL shows the tag of a session, so one query is enough. On MariaDB, the tag
 * is the name of a lock that the session holds, and such names cannot be listed. A second query
 * therefore tests which of the likely tags the blocker holds: those of this transaction, and those
 * of the prepared transactions.
 */
#include "bin/tpc-coord/participant/sql/lock_wait.h"

#include <inttypes.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "core/txn/branch_id.h"
#include "bin/tpc-coord/participant/sql/pg.h"

#include "base/banned.h"

enum {
	PERIOD_MS_MIN = 20,
	PREPARED_MAX = 256, /* prepared branches that are considered on MariaDB */
	QUERY_BYTES = 1 << 20,
	NAME_BYTES = 256,
	MARIADB_LOCK_WAIT_TIMEOUT = 1205
};

/*
 * Returns the blocker's process ID, its user, and its tag or the ID of its prepared transaction. A
 * prepared transaction has the process ID 0, and is found through the lock on its transaction ID.
 */
static const char postgres_blocker[] = PG_SAFE_PATH
	"WITH l AS (SELECT *, concat_ws(',', locktype, database, relation, page, tuple, "
	"virtualxid, transactionid, classid, objid, objsubid) AS object FROM pg_locks) "
	"SELECT b.pid, a.usename, coalesce(a.application_name, (SELECT p.gid FROM l wanted "
	"JOIN l held ON held.object = wanted.object AND held.pid IS NULL "
	"JOIN l x ON x.virtualtransaction = held.virtualtransaction "
	"JOIN pg_prepared_xacts p ON p.transaction = x.transactionid "
	"WHERE wanted.pid = w.pid AND NOT wanted.granted LIMIT 1)) "
	"FROM pg_stat_activity w CROSS JOIN unnest(pg_blocking_pids(w.pid)) b(pid) "
	"LEFT JOIN pg_stat_activity a ON a.pid = b.pid WHERE w.application_name = # "
	"ORDER BY a.wait_event_type IS NOT DISTINCT FROM 'Lock' LIMIT 1";

/*
 * Returns the IDs of the prepared branches, with four columns, and then the blocker's connection ID
 * and user. The first comment is executed only by MariaDB, and the second only by MySQL.
 */
static const char mariadb_blocker[] =
	"XA RECOVER; SELECT 'metadata' FROM information_schema.processlist "
	"WHERE id = IS_USED_LOCK(#) AND INSTR(state, 'metadata lock') > 0; "
	"SELECT b.trx_mysql_thread_id, p.user FROM information_schema.innodb_trx r JOIN "
	"/*M! information_schema.innodb_lock_waits w ON w.requesting_trx_id = r.trx_id JOIN "
	"information_schema.innodb_trx b ON b.trx_id = w.blocking_trx_id */ "
	"/*!80000 performance_schema.data_lock_waits w ON w.requesting_engine_transaction_id = "
	"r.trx_id JOIN information_schema.innodb_trx b ON b.trx_id = "
	"w.blocking_engine_transaction_id */ "
	"LEFT JOIN information_schema.processlist p ON p.id = b.trx_mysql_thread_id "
	"WHERE r.trx_mysql_thread_id = IS_USED_LOCK(#) ORDER BY b.trx_state = 'LOCK WAIT' LIMIT 1";

struct blocker {
	bool is_known, is_metadata;
	uint64_t session; /* 0: a prepared transaction without a session */
	char user[NAME_BYTES];
	char name[NAME_BYTES]; /* a tag, the ID of a prepared transaction, or an application */
	unsigned name_count; /* how many names were found; only a single one is certain */
};

struct lock_wait {
	struct loop *loop;
	const struct dialect *dialect;
	const char *address;
	const struct participant_call *call;
	struct loop_timer *timer;
	/* The sample in progress. */
	struct sql_session *session;
	struct blocker blocker;
	struct buf candidates; /* the part of MariaDB's second query about prepared branches */
	unsigned candidate_count;
	/* The result of the latest sample. */
	struct err detail;
	const char *hint;
	bool is_own_transaction;
	bool last_sample_was_empty; /* it found no blocker, so `detail` may be from an older one */
};

void lock_wait_write_timeout(const struct dialect *d, uint64_t timeout_ms, struct buf *text)
{
	uint64_t seconds = (timeout_ms + 999) / 1000;

	if (timeout_ms > 0 && d->kind == SQL_TEXT_POSTGRES)
		buf_addf(text, "; SET LOCAL lock_timeout = %" PRIu64, timeout_ms);
	else if (timeout_ms > 0)
		buf_addf(text,
			 "; SET innodb_lock_wait_timeout = %" PRIu64
			 ", lock_wait_timeout = %" PRIu64,
			 seconds, seconds);
}

/* --- The description of a blocker. */

/* Write the ID of a branch of the waiting transaction. */
static bool write_sibling(const struct lock_wait *w, uint32_t number,
			  char id[static BRANCH_ID_BYTES + 1])
{
	struct branch_id branch;

	if (!branch_id_read(span_str(w->call->id), &branch))
		return false;
	branch.number = number;
	branch_id_write(&branch, id);
	return true;
}

/* Return whether `name` is the ID or the tag of this branch of the waiting transaction. */
static bool is_sibling(const struct lock_wait *w, uint32_t number, const char *name)
{
	char id[BRANCH_ID_BYTES + 1], tag[DIALECT_TAG_BYTES + 1];

	if (!write_sibling(w, number, id))
		return false;
	dialect_tag(id, tag);
	return strcmp(name, id) == 0 || strcmp(name, tag) == 0;
}

/*
 * Append the description of a blocker that is a branch of a tpc-coord transaction, and set the
 * hint. The blocker's session is 0 if it is a prepared transaction.
 */
static void describe_branch(struct lock_wait *w, const struct branch_id *id, struct buf *text)
{
	const struct blocker *blocker = &w->blocker;
	/*
	 * A tag that dialect_tag has shortened has no start time, and may lack the end of the GID.
	 */
	bool may_be_cut = id->begun_s == 0 && strlen(blocker->name) == DIALECT_TAG_BYTES;

	/* The blocker may be another branch of the transaction that is waiting. */
	w->is_own_transaction = is_sibling(w, id->number, blocker->name);
	buf_addf(text, "participant %" PRIu32 " of ", id->number + 1);
	if (w->is_own_transaction) {
		buf_add_str(text, "this transaction, which is the same database");
		w->hint = "a transaction cannot wait for itself; move the statements that use "
			  "the same rows to one participant";
		return;
	}
	buf_addf(text, "the %stpc-coord transaction %.*s%s",
		 blocker->session == 0 ? "prepared " : "", (int)id->gid.len, id->gid.data,
		 may_be_cut ? "..." : "");
	if (blocker->session == 0) {
		buf_addf(text, " (branch %s)", blocker->name);
		w->hint = PARTICIPANT_LOCK_HINT;
	}
}

/*
 * Turn the latest sample of the blocker into the detail and the hint of an error. The blocker's
 * session is 0 if it is a prepared transaction, which has no connection.
 */
static void describe(struct lock_wait *w)
{
	const struct blocker *b = &w->blocker;
	struct buf text = BUF_INIT(LIMIT_ERR_BYTES);
	bool has_name = b->name_count == 1; /* with several candidates, the name is uncertain */
	struct branch_id id;

	w->hint = NULL;
	w->is_own_transaction = false;
	w->detail = (struct err){ .text = "" };
	if (b->is_metadata) { /* MariaDB; replaced below if the blocker is known too */
		(void)err_set(&w->detail, 0, "blocked by a metadata lock");
		w->hint = "look for LOCK TABLES or DDL in SHOW PROCESSLIST";
	}
	if (!b->is_known)
		return;
	if (has_name && branch_id_read(span_str(b->name), &id))
		describe_branch(w, &id, &text);
	else if (b->session == 0) /* "the prepared transaction NAME" or "a prepared transaction" */
		buf_addf(&text, "%s prepared transaction%s%s", has_name ? "the" : "a",
			 has_name ? " " : "", has_name ? b->name : "");
	else
		buf_add_str(&text, has_name ? b->name : "another client");
	if (b->session == 0 && b->name_count > 1) { /* MariaDB does not say which one blocks */
		buf_addf(&text, " (one of %u branches, such as %s)", b->name_count, b->name);
		w->hint = PARTICIPANT_LOCK_HINT;
	}
	if (b->session != 0)
		buf_addf(&text, " (session %" PRIu64 "%s%s)", b->session,
			 b->user[0] == '\0' ? "" : ", user ", b->user);
	(void)err_set(&w->detail, 0, "blocked by %s", text.data);
	buf_release(&text);
}

/* --- Samples. */

static void schedule(struct lock_wait *w)
{
	uint64_t period_ms = w->call->lock_timeout_ms / 2;

	loop_timer_set(w->timer, loop_now_ms(w->loop) +
					 (period_ms > PERIOD_MS_MIN ? period_ms : PERIOD_MS_MIN));
}

static void add_possible_name(struct blocker *b, const char *name)
{
	if (name == NULL || name[0] == '\0' || strcmp(name, b->name) == 0)
		return;
	(void)snprintf(b->name, sizeof(b->name), "%s", name);
	b->name_count++;
}

/*
 * Add a SELECT that returns `id` if the connection in @blocker, which may be NULL, has its tag.
 * MySQL detaches a prepared branch from its connection, which keeps the tag.
 */
static void add_candidate(const struct lock_wait *w, const char *id, struct buf *query)
{
	const struct dialect_values values = { .id = id, .changes = id };

	dialect_write(w->dialect,
		      " UNION SELECT '$' FROM DUAL WHERE IS_USED_LOCK(#) <=> @blocker"
		      " /*!80029 OR @blocker IS NULL */",
		      &values, query);
}

/*
 * Record a row of the query for the blocker. The number of columns tells which of the query's
 * results the row belongs to: 1 for a metadata lock, 4 for a prepared branch, and 2 or 3 for the
 * blocker itself.
 */
static void on_blocker_row(void *arg, const char *const *values, size_t column_count)
{
	struct lock_wait *w = arg;
	struct blocker *b = &w->blocker;
	struct branch_id id;

	if (column_count == 1) {
		b->is_metadata = true; /* MariaDB: the call waits for a metadata lock */
	} else if (column_count == 4) {
		/*
		 * MariaDB's XA RECOVER: values[3] is the ID of a prepared branch, which may be the
		 * blocker. A valid branch ID needs no escaping.
		 */
		if (values[3] != NULL && branch_id_read(span_str(values[3]), &id) &&
		    w->candidate_count++ < PREPARED_MAX)
			add_candidate(w, values[3], &w->candidates);
	} else if (column_count >= 2 && values[0] != NULL) {
		/* The blocker: its session, its user and, on PostgreSQL, its name. */
		b->is_known = num_parse(span_str(values[0]), 0, UINT64_MAX, &b->session) == 0;
		(void)snprintf(b->user, sizeof(b->user), "%s", values[1] != NULL ? values[1] : "");
		add_possible_name(b, column_count > 2 ? values[2] : NULL);
	}
}

static void on_candidate_row(void *arg, const char *const *values, size_t count)
{
	add_possible_name(&((struct lock_wait *)arg)->blocker, count > 0 ? values[0] : NULL);
}

/* Close the sample's connection, and update the description of the blocker. */
static void end_sample(void *arg, const struct sql_answer *a)
{
	struct lock_wait *w = arg;

	(void)a; /* after an error, the rows that did arrive are still true */
	w->dialect->driver->disconnect(w->session);
	w->session = NULL;
	/*
	 * A sample that finds nothing may have come just after the lock timeout. The previous
	 * description is therefore cleared only by the second such sample in a row.
	 */
	if (w->blocker.is_known || w->blocker.is_metadata || w->last_sample_was_empty)
		describe(w);
	w->last_sample_was_empty = !w->blocker.is_known && !w->blocker.is_metadata;
}

/*
 * Finish the first query. If it has found a blocker on MariaDB, send the second query, which tests
 * which tag the blocker holds.
 */
static void on_blocker_answer(void *arg, const struct sql_answer *a)
{
	struct lock_wait *w = arg;
	struct sql_call call = { .on_row = on_candidate_row, .on_answer = end_sample, .arg = w };
	struct buf query = BUF_INIT(QUERY_BYTES);
	char id[BRANCH_ID_BYTES + 1];

	if (a->outcome != SQL_DONE || !w->blocker.is_known ||
	    w->dialect->kind == SQL_TEXT_POSTGRES) {
		end_sample(w, a); /* there is no blocker to name, or PostgreSQL has named it */
		return;
	}
	buf_addf(&query, "SET @blocker = NULLIF(%" PRIu64 ", 0); SELECT ''", w->blocker.session);
	/*
	 * Add one SELECT for each branch that may be the blocker: the prepared ones and, if the
	 * blocker has a session, those of the waiting transaction.
	 */
	buf_add(&query, buf_span(&w->candidates));
	for (uint32_t i = 0; w->blocker.session != 0 && i < TXN_BRANCHES_MAX; i++)
		if (write_sibling(w, i, id))
			add_candidate(w, id, &query);
	call.text = query.data;
	w->dialect->driver->run(w->session, &call);
	buf_release(&query);
}

/* On each tick of the timer, open a second connection and ask who blocks the call. */
static void start_sample(void *arg)
{
	struct lock_wait *w = arg;
	const struct dialect_values values = { .id = w->call->id, .changes = "" };
	struct sql_call call = { .on_row = on_blocker_row,
				 .on_answer = on_blocker_answer,
				 .arg = w };
	struct buf query = BUF_INIT(QUERY_BYTES);

	schedule(w);
	if (w->session != NULL)
		return; /* the previous sample is still running */
	w->blocker = (struct blocker){ .is_known = false };
	w->candidate_count = 0;
	buf_reset(&w->candidates);
	dialect_write(w->dialect,
		      w->dialect->kind == SQL_TEXT_POSTGRES ? postgres_blocker : mariadb_blocker,
		      &values, &query);
	call.text = query.data;
	w->session = w->dialect->driver->connect(w->loop, w->address);
	w->dialect->driver->run(w->session, &call);
	buf_release(&query);
}

struct lock_wait *lock_wait_start(struct loop *loop, const struct dialect *d, const char *address,
				  const struct participant_call *call)
{
	struct lock_wait *w;

	if (call->lock_timeout_ms == 0)
		return NULL;
	w = mem_alloc(sizeof(*w));
	*w = (struct lock_wait){ .loop = loop,
				 .dialect = d,
				 .address = address,
				 .call = call,
				 .timer = loop_timer_new(loop, start_sample, w),
				 .candidates = BUF_INIT(QUERY_BYTES) };
	schedule(w);
	return w;
}

void lock_wait_explain(const struct lock_wait *w, const struct sql_answer *a,
		       struct participant_report *report)
{
	if (w == NULL || w->detail.text[0] == '\0')
		return;
	if (strcmp(a->state, "55P03") != 0 && a->number != MARIADB_LOCK_WAIT_TIMEOUT)
		return;
	report->detail = w->detail.text;
	report->hint = w->hint;
	report->is_retryable = !w->is_own_transaction;
}

void lock_wait_free(struct lock_wait *w)
{
	if (w == NULL)
		return;
	w->dialect->driver->disconnect(w->session);
	loop_timer_free(w->timer);
	buf_release(&w->candidates);
	mem_free(w);
}
