/*
 * The pg:CONNINFO participant, for PostgreSQL. A branch is a prepared transaction.
 *
 * In a failed transaction, PREPARE TRANSACTION rolls back without reporting an error, so a vote
 * counts only if the branch is listed. When a client dies, its session still executes what it has
 * received, including a prepare. A branch therefore counts as rolled back only after its session,
 * which is tagged through application_name, has been terminated.
 *
 * txid_status reports the outcome of a finished transaction, even if it was finished by hand. After
 * a crash, however, the server reuses transaction IDs that no prepare or commit had made durable.
 * The server's identity therefore includes the time of its last crash, which is when its statistics
 * were reset.
 *
 * A promoted standby also reuses the transaction IDs that it never received. The evidence for a
 * branch is therefore "TXID:TIMELINE:LSN", where LSN is the WAL position after its work. On a later
 * timeline the ID counts only if the timeline history shows that the server received that position.
 */
#include "coordinator/participant/sql/database.h"

#include <string.h>

#include "base/banned.h"

#define SERVER \
	"SELECT concat(system_identifier, '|', " \
	"extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time())) FROM pg_control_system();"

/*
 * Changes to foreign tables assign no transaction ID, so detect them by their locks. Reading the
 * locks is slow, so first check that a foreign table exists.
 */
#define HAS_FOREIGN_CHANGES \
	"(EXISTS (SELECT FROM pg_foreign_table) AND EXISTS (SELECT FROM pg_lock_status() " \
	"JOIN pg_foreign_table ON ftrelid = relation WHERE pid = pg_backend_pid() " \
	"AND mode NOT IN ('AccessShareLock', 'RowShareLock')))"

/*
 * The current timeline, in hexadecimal. This fails on a standby. pg_control_checkpoint() is
 * unsuitable because it lags behind a promotion.
 */
#define TIMELINE "left(pg_walfile_name(pg_current_wal_lsn()), 8)"

#define EVIDENCE(txid) \
	"SELECT CASE WHEN NOT pg_is_in_recovery() THEN " txid " || ':' || " TIMELINE \
	" || ':' || pg_current_wal_insert_lsn() END"

#define FROM_EVIDENCE \
	" FROM (SELECT e[1]::bigint AS txid, e[2] AS timeline, e[3]::pg_lsn AS lsn " \
	"FROM string_to_array('$', ':') e) evidence"

/* The WAL position at which this server left the timeline of the evidence, or NULL. */
#define SWITCH_POINT \
	"substring(pg_read_file('pg_wal/' || " TIMELINE " || '.history') FROM " \
	"'(?n)^' || ('x' || timeline)::bit(32)::bigint || '[[:blank:]]([0-9A-F/]+)')::pg_lsn"

/*
 * A prepared transaction belongs to the role that is current at PREPARE, and only that role or a
 * superuser can finish it. So return to the connection's own role first; this also keeps a role
 * from reaching the next branch that uses the session. Deferred triggers run before the reset,
 * because they must have the privileges that the work chose.
 */
#define RESET_ROLE "SET CONSTRAINTS ALL IMMEDIATE; SET SESSION AUTHORIZATION DEFAULT; RESET ROLE; "

/* These are serialization_failure, deadlock_detected and lock_not_available. */
static bool is_retryable(const struct sql_answer *a)
{
	return strcmp(a->state, "40001") == 0 || strcmp(a->state, "40P01") == 0 ||
	       strcmp(a->state, "55P03") == 0;
}

static const struct dialect postgres = {
	.driver = &sql_postgres,
	.kind = SQL_TEXT_POSTGRES,
	.begin = "SET application_name = #; BEGIN",
	.changes = EVIDENCE("txid_current_if_assigned()"),
	/* Assign an ID, so that the branch either commits in one phase or fails to prepare. */
	.changes_if_notified = EVIDENCE("txid_current()"),
	.prepare = RESET_ROLE
	"PREPARE TRANSACTION %; SELECT gid FROM pg_prepared_xact() WHERE gid = %",
	.prepare_steps = 4,
	.end_read_only = RESET_ROLE "SELECT 1 / (NOT " HAS_FOREIGN_CHANGES ")::int; COMMIT",
	.foreign = "22012", /* division by zero */
	/* A prepare is always durable, but a plain commit needs synchronous_commit. */
	.commit_alone = RESET_ROLE "SELECT set_config('synchronous_commit', 'local', true) "
				   "WHERE current_setting('synchronous_commit') = 'off'; COMMIT",
	.commit = "COMMIT PREPARED %",
	.rollback = "ROLLBACK PREPARED %",
	.undo = "ROLLBACK",
	.fence = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
		 "WHERE application_name = # AND pid <> pg_backend_pid()",
	/* The pg_prepared_xacts view joins two more tables and takes twice as long. */
	.list = SERVER "SELECT gid FROM pg_prepared_xact() WHERE dbid = "
		       "(SELECT oid FROM pg_database WHERE datname = current_database())",
	.list_one = SERVER "SELECT gid FROM pg_prepared_xact() WHERE gid = %",
	.outcome = "SELECT CASE WHEN pg_is_in_recovery() THEN NULL "
		   "WHEN timeline <> " TIMELINE " THEN 'promoted' "
		   "ELSE txid_status(txid) END" FROM_EVIDENCE,
	.outcome_after_promotion = "SELECT CASE " SWITCH_POINT " >= lsn "
				   "WHEN true THEN txid_status(txid) "
				   "WHEN false THEN 'lost' END" FROM_EVIDENCE,
	.missing = "42704",
	.empty = "",
	.taken = "", /* a duplicate ID is reported by prepare, which rolls back */
	.is_retryable = is_retryable,
};

static void *create(const struct participant_host *host, const char *address, struct err *err)
{
	return database_create(host, &postgres, address, err);
}

const struct participant_type participant_pg = {
	.scheme = "pg",
	.is_shared = true,
	.capabilities = TXN_CAN_PREPARE | TXN_CAN_COMMIT_ALONE | TXN_CAN_LIST,
	.create = create,
	.call = database_call,
	.list = database_list,
	.is_on_listed_server = database_is_on_listed_server,
	.release = database_release,
};
