/*
 * Implements the pg:CONNINFO participant, for PostgreSQL.
 *
 * The database's part of a transaction, called a branch, is a prepared transaction. The branch's
 * session is tagged through application_name, so that other sessions can find it. The SQL in this
 * file deals with the following behavior of the server.
 *
 * Votes: in a failed transaction, PREPARE TRANSACTION rolls back without reporting an error. A vote
 * to commit therefore counts only if the server then lists the branch as prepared.
 *
 * Rollbacks: when a client dies, its session still executes what it has received, including a
 * prepare. A branch therefore counts as rolled back only after its session has been terminated.
 *
 * Stalled standbys: a session that waits for a synchronous standby outlasts its client. Such a
 * session is not terminated if it is committing, because the commit would then succeed without the
 * standby. So that these sessions do not accumulate, new branches with changes are refused while a
 * session has been waiting for 5 seconds.
 *
 * If the wait for the standby is canceled or terminated, txid_status reports a commit that a
 * failover would lose. Such a commit is confirmed by making a later commit, whose wait covers all
 * earlier WAL. The session of the later commit has the branch's tag. A retry looks for that tag
 * first (the "fence" step), and so does not add another waiting session.
 *
 * Connection poolers: behind a pooler, another client may get the session as soon as the
 * transaction ends. The tag is therefore local to the transaction, and the message that ends the
 * transaction also resets any settings that the user's SQL has changed.
 *
 * Crashes: txid_status reports the outcome of a finished transaction, even if it was finished by
 * hand. After a crash, however, the server reuses transaction IDs that no prepare or commit had
 * made durable. The identity that is recorded for a server therefore includes the time of its last
 * crash, which is when its statistics were reset. If that time has changed, "committed" counts only
 * for a branch that is known to have been prepared.
 *
 * Failovers: a promoted standby also reuses the transaction IDs that it never received. To look up
 * the outcome later, the coordinator therefore records "TXID:TIMELINE:LSN" for a branch (its
 * "evidence"), where LSN is the WAL position after the branch's work. On a later timeline, the
 * transaction ID is trusted only if the timeline history shows that the server received that
 * position.
 *
 * Search path: other roles may control the search path or create objects in it, so no statement
 * here may depend on it. Outside a branch, each query starts with PG_SAFE_PATH, which sets a safe
 * path. Inside a branch, the path belongs to the user's SQL until the transaction has ended, so
 * every function, operator, type and table is schema-qualified instead. That rules out IN, LIKE,
 * NULLIF and CASE x WHEN, which look up operators implicitly.
 */
#include "bin/tpc-coord/participant/sql/pg.h"

#include "codec/hex.h"
#include "bin/tpc-coord/participant/sql/database.h"

#include <string.h>

#include "base/banned.h"

/* Qualified operators all have the same precedence. */
#define EQUALS " OPERATOR(pg_catalog.=) "
#define DIFFERS " OPERATOR(pg_catalog.<>) "

#define SERVER(columns) \
	PG_SAFE_PATH "SELECT concat(system_identifier, '|', " \
		     "extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()), " \
		     "CASE WHEN pg_is_in_recovery() THEN '" PARTICIPANT_STANDBY_MARK \
		     "' END)" columns " FROM pg_control_system();"

/*
 * Changes to foreign tables assign no transaction ID, so detect them by their locks. Reading the
 * locks is slow, so first check that a foreign table exists.
 */
#define HAS_FOREIGN_CHANGES \
	"(EXISTS (SELECT FROM pg_catalog.pg_foreign_table) AND EXISTS (SELECT FROM " \
	"pg_catalog.pg_lock_status() JOIN pg_catalog.pg_foreign_table " \
	"ON ftrelid" EQUALS "relation WHERE pid" EQUALS "pg_catalog.pg_backend_pid() " \
	"AND mode" DIFFERS "ALL ('{AccessShareLock,RowShareLock}')))"

/*
 * The current timeline, in hexadecimal. This fails on a standby. pg_control_checkpoint() is
 * unsuitable because it lags behind a promotion.
 */
#define TIMELINE "pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8)"

/* The first condition saves reading the sessions of a server without a synchronous standby. */
#define HAS_STALLED_SESSION \
	"pg_catalog.current_setting('synchronous_standby_names')" DIFFERS "'' AND EXISTS (" \
	"SELECT FROM pg_catalog.pg_stat_get_activity(NULL) WHERE wait_event" EQUALS "'SyncRep' " \
	"AND query_start OPERATOR(pg_catalog.<) " \
	"(pg_catalog.clock_timestamp() OPERATOR(pg_catalog.-) '5 s'::pg_catalog.interval) " \
	"AND (pg_catalog.starts_with(application_name, 'tpc.') " \
	"OR pg_catalog.strpos(query, ' PREPARED ''tpc.')" DIFFERS "0))"

#define EVIDENCE(txid) \
	"SELECT CASE WHEN pg_catalog.pg_is_in_recovery() OR " txid " IS NULL THEN NULL " \
	"WHEN " HAS_STALLED_SESSION " THEN '" DIALECT_STALLED "' " \
	"ELSE pg_catalog.concat_ws(':', " txid ", " TIMELINE ", " \
	"pg_catalog.pg_current_wal_insert_lsn()) END"

#define FROM_EVIDENCE \
	" FROM (SELECT e[1]::bigint AS txid, e[2] AS timeline, e[3]::pg_lsn AS lsn " \
	"FROM string_to_array('$', ':') e) evidence"

/* The first timeline has no history file. */
#define HISTORY \
	"CASE " TIMELINE " WHEN '00000001' THEN '' " \
	"ELSE pg_read_file('pg_wal/' || " TIMELINE " || '.history') END"

/* The WAL position at which this server left the timeline of the evidence, or NULL. */
#define SWITCH_POINT(history) \
	"substring(" history " FROM " \
	"'(?n)^' || ('x' || timeline)::bit(32)::bigint || '[[:blank:]]([0-9A-F/]+)')::pg_lsn"

/*
 * The columns of struct participant_replication. A role without privileges sees only the process
 * IDs of WAL senders. Those for logical replication are connected to a database.
 */
#define REPLICATION \
	", CASE WHEN NOT pg_is_in_recovery() THEN " TIMELINE " END, " \
	"(current_setting('synchronous_standby_names') = '' OR " \
	"current_setting('synchronous_commit') IN ('off', 'local')) AND EXISTS (SELECT FROM " \
	"pg_stat_get_wal_senders() s, pg_stat_get_activity(s.pid) a WHERE a.datid IS NULL)"

/*
 * A prepared transaction belongs to the role that is current at PREPARE, and only that role or a
 * superuser can finish it. So return to the connection's own role first; this also keeps a role
 * from reaching another client of a pooler. Deferred triggers run before the role changes, because
 * they must have the privileges that the work chose.
 */
#define RESET_ROLE "SET CONSTRAINTS ALL IMMEDIATE; SET SESSION AUTHORIZATION DEFAULT; RESET ROLE; "

/* A canceled wait for a standby causes only a warning, which the driver must receive. */
#define SHOW_WARNINGS "SET LOCAL client_min_messages = warning; "

/*
 * A commit waits for the standby only if its transaction has written WAL. Creating and removing a
 * large object does that, needs no privilege by default, and leaves nothing behind.
 */
#define CONFIRM \
	PG_SAFE_PATH SHOW_WARNINGS "SET LOCAL application_name = #; SET TRANSACTION READ WRITE; " \
				   "SELECT CASE WHEN " HAS_STALLED_SESSION \
				   " THEN '" DIALECT_STALLED "' " \
				   "WHEN current_setting('synchronous_standby_names') <> '' " \
				   "THEN lo_unlink(lo_create(0))::text END"

/* These are serialization_failure, deadlock_detected and lock_not_available. */
static bool is_retryable(const struct sql_answer *a)
{
	return strcmp(a->state, "40001") == 0 || strcmp(a->state, "40P01") == 0 ||
	       strcmp(a->state, "55P03") == 0;
}

static struct participant_replication read_replication(const char *const *values, size_t count)
{
	uint64_t timeline;

	if (count < 3 || values[1] == NULL || hex_number(span_str(values[1]), &timeline) < 0)
		return (struct participant_replication){ .timeline = 0 };
	return (struct participant_replication){ .timeline = (uint32_t)timeline,
						 .is_asynchronous =
							 values[2] != NULL && values[2][0] == 't' };
}

static const struct dialect postgres = {
	.driver = &sql_postgres,
	.kind = SQL_TEXT_POSTGRES,
	.begin = "BEGIN; SET LOCAL application_name = #",
	.changes = EVIDENCE("pg_catalog.txid_current_if_assigned()"),
	/* Assign an ID, so that the branch either commits in one phase or fails to prepare. */
	.changes_if_notified = EVIDENCE("pg_catalog.txid_current()"),
	.prepare = RESET_ROLE SHOW_WARNINGS
	"PREPARE TRANSACTION %; RESET ALL; " PG_SAFE_PATH
	"SELECT gid, current_setting('client_min_messages') <> 'error' "
	"FROM pg_prepared_xact() WHERE gid = %",
	.prepare_steps = 5,
	/* COMMIT would run a cursor WITH HOLD to its end, and its query may write. */
	.end_read_only = RESET_ROLE "SELECT pg_catalog.int4div(1, (NOT " HAS_FOREIGN_CHANGES
				    ")::pg_catalog.int4); CLOSE ALL; COMMIT; RESET ALL",
	.foreign = "22012", /* division by zero */
	/* A prepare is always durable, but a plain commit needs synchronous_commit. */
	.commit_alone = RESET_ROLE SHOW_WARNINGS
	"SELECT pg_catalog.set_config('synchronous_commit', 'local', true) "
	"WHERE pg_catalog.current_setting('synchronous_commit')" EQUALS "'off'; COMMIT; RESET ALL",
	.commit = "COMMIT PREPARED %",
	.rollback = "ROLLBACK PREPARED %",
	.undo = "ROLLBACK",
	.fence = PG_SAFE_PATH "SELECT CASE WHEN wait_event = 'SyncRep' "
			      "AND strpos(query, 'PREPARE TRANSACTION') = 0 "
			      "THEN '" DIALECT_STALLED "' ELSE pg_terminate_backend(pid)::text END "
			      "FROM pg_stat_activity "
			      "WHERE application_name = # AND pid <> pg_backend_pid()",
	/* The pg_prepared_xacts view joins two more tables and takes twice as long. */
	.list = SERVER(
		REPLICATION) "SELECT gid FROM pg_prepared_xact() WHERE dbid = "
			     "(SELECT oid FROM pg_database WHERE datname = current_database())",
	.read_replication = read_replication,
	.list_one = SERVER("") "SELECT gid FROM pg_prepared_xact() WHERE gid = %",
	.outcome = PG_SAFE_PATH "SELECT CASE WHEN pg_is_in_recovery() THEN NULL "
				"WHEN timeline <> " TIMELINE " THEN 'promoted' "
				"ELSE txid_status(txid) END" FROM_EVIDENCE,
	.outcome_after_promotion = PG_SAFE_PATH
	"SELECT CASE " SWITCH_POINT(HISTORY) " >= lsn "
					     "WHEN true THEN txid_status(txid) "
					     "WHEN false THEN 'lost' END" FROM_EVIDENCE,
	.confirm = CONFIRM,
	/* The work may have chosen a stronger setting than the session's. */
	.confirm_alone = "SET LOCAL synchronous_commit = on; " CONFIRM,
	.missing = "42704",
	.empty = "",
	.taken = "", /* a duplicate ID is reported by prepare, which rolls back */
	.is_retryable = is_retryable,
};

/*
 * If the server left a branch's timeline no later than the end of its work, or is not descended
 * from that timeline, the branch is lost, and its ID may have been reused. Otherwise the server
 * has received the ID, but not necessarily the prepare or the commit: a promotion aborts every
 * transaction that is neither. txid_status is NULL for an ID that is older than the commit log,
 * and fails for one that is in the future.
 */
void pg_write_audit(const char *evidence, struct buf *out)
{
	buf_add_str(out, PG_SAFE_PATH);
	buf_add_str(out, "SELECT " TIMELINE "; WITH server AS (SELECT " HISTORY " AS history) "
			 "SELECT n FROM server, (SELECT n, split_part(e, ':', 1)::bigint AS txid, "
			 "split_part(e, ':', 2) AS timeline, split_part(e, ':', 3)::pg_lsn AS lsn "
			 "FROM unnest(string_to_array('");
	buf_add_str(out, evidence);
	buf_add_str(out,
		    "', ',')) WITH ORDINALITY list(e, n)) evidence "
		    "WHERE CASE WHEN " SWITCH_POINT(
			    "history") " > lsn "
				       "AND txid < txid_snapshot_xmax(txid_current_snapshot()) "
				       "THEN txid_status(txid) = 'aborted' ELSE true END");
}

static void *create(const struct participant_host *host, const char *address, struct err *err)
{
	return database_create(host, &postgres, address, err);
}

const struct participant_type participant_pg = {
	.scheme = "pg",
	.is_shared = true,
	.deferred_checks = "SET CONSTRAINTS ALL IMMEDIATE\n",
	.capabilities = TXN_CAN_PREPARE | TXN_CAN_COMMIT_ALONE | TXN_CAN_LIST,
	.create = create,
	.call = database_call,
	.list = database_list,
	.is_on_listed_server = database_is_on_listed_server,
	.release = database_release,
};
