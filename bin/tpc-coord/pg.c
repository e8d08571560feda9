/*
 * pg:CONNINFO, a PostgreSQL server. The branch is a prepared transaction.
 *
 * PREPARE TRANSACTION of a transaction that has failed rolls back and reports no error, so the
 * coordinator believes only what is listed. When a client dies its session finishes what it was
 * sent, also a prepare: before a branch counts as rolled back its session is ended by its tag, the
 * application_name.
 *
 * txid_status tells what became of a transaction that is gone, also when somebody has ended it by
 * hand. But a crash takes the numbers that no prepare or commit has brought to disk, and the server
 * gives them out again. So behind its name is when it has crashed last: its statistics begin then.
 */
#include "database.h"

#include "base/banned.h"

#define SERVER \
	"SELECT concat(system_identifier, '|', " \
	"extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time())) FROM pg_control_system();"

/* They give the transaction no number, but their locks show them. Locks are slow to read. */
#define HAS_FOREIGN_CHANGES \
	"(EXISTS (SELECT FROM pg_foreign_table) AND EXISTS (SELECT FROM pg_lock_status() " \
	"JOIN pg_foreign_table ON ftrelid = relation WHERE pid = pg_backend_pid() " \
	"AND mode NOT IN ('AccessShareLock', 'RowShareLock')))"

static const struct dialect postgres = {
	.driver = &sql_postgres,
	.kind = SQL_TEXT_POSTGRES,
	.begin = "SET application_name = #; BEGIN",
	.changes = "SELECT txid_current_if_assigned()",
	/* With a number it commits as the decision, or its prepare refuses it. */
	.changes_if_notified = "SELECT CASE WHEN NOT pg_is_in_recovery() THEN txid_current() END",
	.prepare = "PREPARE TRANSACTION %; SELECT gid FROM pg_prepared_xact() WHERE gid = %",
	.prepare_steps = 1,
	.end_read_only = "SELECT 1 / (NOT " HAS_FOREIGN_CHANGES ")::int; COMMIT",
	.foreign = "22012", /* division by zero */
	/* A prepare is durable whatever the settings say. */
	.commit_alone = "SELECT set_config('synchronous_commit', 'local', true) "
			"WHERE current_setting('synchronous_commit') = 'off'; COMMIT",
	.commit = "COMMIT PREPARED %",
	.rollback = "ROLLBACK PREPARED %",
	.undo = "ROLLBACK",
	.fence = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
		 "WHERE application_name = # AND pid <> pg_backend_pid()",
	/* The view pg_prepared_xacts joins two more tables, and takes twice as long. */
	.list = SERVER "SELECT gid FROM pg_prepared_xact() WHERE dbid = "
		       "(SELECT oid FROM pg_database WHERE datname = current_database())",
	.list_one = SERVER "SELECT gid FROM pg_prepared_xact() WHERE gid = %",
	.outcome = "SELECT txid_status($)",
	.missing = "42704",
	.empty = "",
	.taken = "", /* prepare says so, and has rolled back */
};

static void *create(const struct participant_host *host, const char *address, struct err *err)
{
	return database_create(host, &postgres, address, err);
}

const struct participant_type pg_type = {
	.scheme = "pg",
	.can = TXN_CAN_PREPARE | TXN_CAN_COMMIT_ALONE | TXN_CAN_LIST,
	.create = create,
	.call = database_call,
	.list = database_list,
	.is_named = database_is_named,
	.release = database_release,
};
