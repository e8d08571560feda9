/*
 * mysql:DEFAULTS-FILE, a MariaDB server. The branch is an XA transaction.
 *
 * As long as the session that has prepared a branch is there, no other can end the branch: the
 * server says that it knows none. So its session ends the branch, or is ended before another one
 * does (fence). It is found by a lock (GET_LOCK) with the name of its tag. Both of the server's
 * functions belong to sessions, so that nothing is left behind.
 *
 * A branch that has changed nothing is listed too, but another session cannot commit it: the server
 * says that it was rolled back (XA_RBROLLBACK).
 */
#include "coordinator/participant/database.h"

#include "base/banned.h"

enum {
	NO_SUCH_SESSION = 1094 /* ER_NO_SUCH_THREAD */
};

#define SERVER "SELECT CONCAT_WS(' ', @@hostname, @@port, @@datadir);"

static const struct dialect mariadb = {
	.driver = &sql_mariadb,
	.kind = SQL_TEXT_MARIADB,
	.part_bytes = 64,
	.is_attached = true,
	/* Changes nothing, or fails, since there is no such locale. */
	.begin = "SET lc_time_names = IF(GET_LOCK(#, 0) = 1, @@lc_time_names, "
		 "'another session has the lock'); XA START %",
	.prepare = "XA END %; XA PREPARE %; XA RECOVER",
	.prepare_steps = 2,
	.commit = "XA COMMIT %",
	.rollback = "XA ROLLBACK %",
	.undo = "XA END %",
	.fence = "KILL IS_USED_LOCK(#)",
	.no_session = NO_SUCH_SESSION,
	.list = SERVER "XA RECOVER",
	.list_one = SERVER "XA RECOVER",
	.list_column = 3,
	.missing = "XAE04",
	.empty = "XA100",
	.taken = "XAE08",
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
