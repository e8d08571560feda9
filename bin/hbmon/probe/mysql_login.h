/*
 * Logs in to a MySQL or MariaDB server with libmariadb, and logs out again. The call blocks, so
 * probe_mysql.c makes it in a thread.
 */
#ifndef HBMON_PROBE_MYSQL_LOGIN_H
#define HBMON_PROBE_MYSQL_LOGIN_H

#include "net/sql/sql_wait.h"
#include "bin/hbmon/probe/probe_result.h"

/* The strings are borrowed, and are not percent-encoded. */
struct mysql_login {
	const char *server; /* a host, or the path of a Unix socket */
	uint16_t port; /* 0 for a Unix socket */
	const char *user, *password;
	uint64_t connect_ms; /* the time for connecting, which the host's addresses share */
};

/*
 * Log in at the first address that accepts a connection, and return the result. Once connected,
 * only the wake_fd of wait ends the call early. mariadb_library_load must have succeeded.
 */
struct probe_result mysql_login_run(const struct mysql_login *login, const struct sql_wait *wait);

#endif
