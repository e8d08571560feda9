/*
 * Checks a MySQL or MariaDB server by logging in as the user of a connection URL, and limits those
 * logins so that they cannot harm the server or the account.
 */
#ifndef HBMON_PROBE_PROBE_MYSQL_H
#define HBMON_PROBE_PROBE_MYSQL_H

#include "collections/tree.h"
#include "net/loop.h"
#include "bin/hbmon/probe/probe_database.h"
#include "bin/hbmon/probe/probe_result.h"

constexpr uint16_t PROBE_MYSQL_PORT = 3306;

/*
 * Parse a URL. If its parameter socket or unix_socket names a socket, that path is the host.
 * Return NULL, or the reason why text is invalid, which never quotes it.
 */
const char *probe_mysql_parse(struct span text, struct url *out);

/* If a parsed URL names a socket, append its path. */
void probe_mysql_write_socket(const struct url *url, struct buf *out);

/* A server, a user and a password. All checks that name these share one login. */
struct mysql_account;

/* The accounts that one loop checks. Zero it, and set the public members. */
struct probe_mysql {
	struct loop *loop;
	/* Receives the result of each login. It must not start another. */
	void (*on_login)(void *arg, const struct mysql_account *account,
			 const struct probe_result *result);
	void *arg;
	/* private */
	struct tree accounts;
};

/*
 * Start a login for a parsed URL, or join the one that is under way, and return its account.
 * *result is then the result for a check that times out first. If no login may or can start, return
 * NULL, and store the check's result. mariadb_library_load must have succeeded.
 */
const struct mysql_account *probe_mysql_start(struct probe_mysql *p, const struct url *url,
					      uint64_t timeout_ms, struct probe_result *result);

/* Abandon the logins that are under way, and free the accounts. */
void probe_mysql_release(struct probe_mysql *p);

#endif
