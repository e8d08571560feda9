/*
 * Implements the mysql:DEFAULTS-FILE participant, for MariaDB and MySQL.
 *
 * The database's part of a transaction, called a branch, is an XA transaction.
 *
 * While the session that prepared a branch exists, the server reports the branch as unknown to all
 * other sessions. The branch must therefore be finished in its own session, or that session must be
 * terminated first (the "fence" step). So that the session can be found, it holds a GET_LOCK lock
 * whose name is derived from the branch ID. The lock disappears with the session, so nothing is
 * left behind.
 *
 * The server also lists a prepared branch that has no changes, but another session cannot commit
 * such a branch: the server reports that it was rolled back (XA_RBROLLBACK).
 */
#include "bin/tpc-coord/participant/sql/database.h"

#include "base/banned.h"

enum {
	NO_SUCH_SESSION = 1094, /* ER_NO_SUCH_THREAD */
	XA_ERROR = 1401 /* ER_XAER_RMERR, with which MySQL denies XA RECOVER */
};

/*
 * MySQL keeps a UUID in its data directory. MariaDB has no such value, so its identity combines:
 *
 * - server_uid, a hash of a MAC address and the port, or the host name in versions without it;
 * - server_id, which differs between a primary and its replicas;
 * - the path of the data directory;
 * - the creation time of a system table, if the user can see it, which reveals a new directory.
 *
 * Only MySQL executes the first comment, and only MariaDB the second.
 *
 * If `has_start` holds, the identity ends with the server's start time, which is the upper part of
 * UUID_SHORT(). A list has it if a crash can lose a prepare. A lookup always has it, because
 * the setting may have changed.
 *
 * The LIMIT overrides sql_select_limit=0, with which the first branch would be taken for this row.
 */
#define IS_LAZY "@@innodb_flush_log_at_trx_commit IN (0, 2)"
#define SERVER(has_start) \
	"SELECT CONCAT(/*!50700 @@server_uuid */ " \
	"/*M! CONCAT_WS(' ', COALESCE((SELECT variable_value " \
	"FROM information_schema.global_variables WHERE variable_name = 'SERVER_UID'), " \
	"@@hostname), @@port, @@global.server_id, (SELECT UNIX_TIMESTAMP(create_time) " \
	"FROM information_schema.tables WHERE table_schema = 'mysql' " \
	"AND table_name = 'time_zone_leap_second'), @@datadir) */, " \
	"IF(" has_start ", CONCAT('|', UUID_SHORT() >> 24), '')), " IS_LAZY " LIMIT 1;"

static struct participant_replication read_replication(const char *const *values, size_t count)
{
	return (struct participant_replication){ .is_lazy = count > 1 && values[1] != NULL &&
							    values[1][0] == '1' };
}

static const char *explain_list(const struct sql_answer *a)
{
	if (a->outcome != SQL_REFUSED || a->number != XA_ERROR)
		return "";
	return "the server refuses XA RECOVER; on MySQL, if the user may see the prepared "
	       "transactions of all users, run GRANT XA_RECOVER_ADMIN ON *.* TO USER";
}

static bool is_retryable(const struct sql_answer *a)
{
	switch (a->number) {
	case 1020: /* ER_CHECKREAD, a conflict under snapshot isolation */
	case 1205: /* ER_LOCK_WAIT_TIMEOUT */
	case 1213: /* ER_LOCK_DEADLOCK */
	case 1613: /* ER_XA_RBTIMEOUT */
	case 1614: /* ER_XA_RBDEADLOCK */
	case 3572: /* MySQL's ER_LOCK_NOWAIT */
		return true;
	default:
		return false;
	}
}

static const struct dialect mariadb = {
	.driver = &sql_mariadb,
	.kind = SQL_TEXT_MARIADB,
	.part_bytes = 64,
	.is_attached = true,
	/*
	 * The SET does nothing if the lock is acquired, and otherwise fails on an invalid locale.
	 */
	.begin = "SET lc_time_names = IF(GET_LOCK(#, 0) = 1, @@lc_time_names, "
		 "'another session has the lock'), "
		 "session_track_transaction_info = STATE; XA START %",
	/* The lock timeout must not limit the commit, which waits while a backup runs. */
	.prepare = "SET lock_wait_timeout = DEFAULT; XA END %; XA PREPARE %; XA RECOVER",
	.prepare_steps = 3,
	.commit = "XA COMMIT %",
	.rollback = "XA ROLLBACK %; SHOW WARNINGS",
	/* Without autocommit, the server refuses to finish the branch of another session. */
	.adopt = "SET autocommit = 1; ",
	.incomplete_rollback = "1196", /* ER_WARNING_NOT_COMPLETE_ROLLBACK */
	.undo = "XA END %",
	.fence = "KILL IS_USED_LOCK(#)",
	.no_session = NO_SUCH_SESSION,
	.list = SERVER(IS_LAZY) "XA RECOVER",
	.explain_list = explain_list,
	.read_replication = read_replication,
	.list_one = SERVER("TRUE") "XA RECOVER",
	.list_column = 3,
	.missing = "XAE04",
	.empty = "XA100",
	.foreign = "",
	.taken = "XAE08",
	.is_retryable = is_retryable,
};

static void *create(const struct participant_host *host, const char *address, struct err *err)
{
	return database_create(host, &mariadb, address, err);
}

const struct participant_type participant_mysql = {
	.scheme = "mysql",
	.is_shared = true,
	.has_path = true,
	.capabilities = TXN_CAN_PREPARE | TXN_CAN_LIST,
	.create = create,
	.call = database_call,
	.list = database_list,
	.is_on_listed_server = database_is_on_listed_server,
	.release = database_release,
};
