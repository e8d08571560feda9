/*
 * Checks whether a PostgreSQL server accepts connections, by the rule of pg_isready(1), without a
 * password or libpq. The target is a libpq connection URI, such as an application's DATABASE_URL.
 */
#ifndef HBMON_PROBE_PROBE_POSTGRES_H
#define HBMON_PROBE_PROBE_POSTGRES_H

#include "bin/hbmon/probe/probe_database.h"

enum {
	PROBE_POSTGRES_HOSTS_MAX = 16
};

/*
 * Parse a URL, and apply its parameters host, hostaddr, port, user and dbname to *out. As in
 * libpq, PGHOST, PGHOSTADDR and PGPORT are the defaults of the first three. The path is that
 * of the database. The authority lists all servers, and the host is the first. Return NULL, or the
 * reason why text is invalid, which never quotes it.
 */
const char *probe_postgres_parse(struct span text, struct url *out);

/* Parse a valid URL as if it listed only one of its servers. Return false after the last. */
bool probe_postgres_server(struct span text, size_t index, struct url *out);

/* If the host of a parsed URL is a directory, append the path of the socket there. */
void probe_postgres_write_socket(const struct url *url, struct buf *out);

/* Send the startup message, which names the user and the database, and nothing else. */
probe_database_fn probe_postgres_converse;

#endif
