/*
 * Checks whether a MySQL or MariaDB server accepts connections, without a password or a client
 * library. The target is a connection URL, such as an application's DATABASE_URL.
 */
#ifndef HBMON_PROBE_PROBE_MYSQL_H
#define HBMON_PROBE_PROBE_MYSQL_H

#include "bin/hbmon/probe/probe_database.h"

constexpr uint16_t PROBE_MYSQL_PORT = 3306;

/* Return whether text starts with mysql:// or mariadb://, possibly with +DRIVER, or mysql2://. */
bool probe_mysql_is_url(struct span text);

/*
 * Parse such a URL. If its parameter socket or unix_socket names a socket, that path is the host.
 * Return NULL, or the reason why text is invalid, which never quotes it.
 */
const char *probe_mysql_parse(struct span text, struct url *out);

/* If a parsed URL names a socket, append its path. */
void probe_mysql_write_socket(const struct url *url, struct buf *out);

/* Complete a login under a fixed name, and without a password. */
probe_database_fn probe_mysql_converse;

#endif
