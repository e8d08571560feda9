/*
 * A session with a database server on an event loop: statements go in, rows and one answer come
 * out, and nothing blocks. A driver speaks the protocol of one kind of server, by its own library,
 * which is loaded when the driver is first checked.
 *
 *	if (sql_postgres.check("host=/run/postgresql dbname=books", &err) < 0)
 *		...the library is not installed, or the address is malformed...
 *	s = sql_postgres.connect(loop, "host=/run/postgresql dbname=books");
 *	sql_postgres.run(s, &(struct sql_call){ .text = "SELECT 1", .on_answer = done });
 *	sql_postgres.disconnect(s);
 */
#ifndef NET_SQL_SQL_H
#define NET_SQL_SQL_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "net/loop.h"

enum sql_outcome {
	SQL_DONE, /* all statements */
	SQL_REFUSED, /* the server refused one of them, and ran none of those behind it */
	SQL_UNREACHABLE, /* there is no session: nothing was sent */
	SQL_LOST /* the session ended: what was sent may have happened, or may happen later */
};

enum {
	SQL_STATE_BYTES = 6
};

struct sql_answer {
	enum sql_outcome outcome;
	const char *state; /* SQLSTATE: five characters; "" where the server said nothing */
	unsigned number; /* of the error, where the server numbers them; or 0 */
	const char *text; /* why, in one line; "" with SQL_DONE */
	size_t done; /* statements that the server has run, before the one that it refused */
	/* Of PostgreSQL: it has committed or prepared, or is in no transaction after success. */
	bool has_left_transaction;
};

/* The values of a row as text; NULL is NULL. Valid during the call. */
typedef void sql_row_fn(void *arg, const char *const *values, size_t count);

struct sql_call {
	/*
	 * One statement or more, with ';' between them. NULL: the session becomes as a new one:
	 * without settings, locks and temporary tables of those who had it before. Where that
	 * is refused, another session is needed.
	 */
	const char *text;
	sql_row_fn *on_row; /* rows of all statements; NULL: they are dropped */
	/*
	 * Once, behind all rows, in a turn of the loop. The session may be used and closed in it.
	 */
	void (*on_answer)(void *arg, const struct sql_answer *answer);
	void *arg;
};

struct sql_session;

struct sql_driver {
	/* -ELIBACC: the library is not installed; -EINVAL: no such address can be. */
	int (*check)(const char *address, struct err *err);

	/* Begins to connect. The address was checked. */
	struct sql_session *(*connect)(struct loop *loop, const char *address);

	/* One call at a time, also before there is a connection. The text is copied. */
	void (*run)(struct sql_session *s, const struct sql_call *call);

	/* Whether it can take a call; false: its connection has ended. */
	bool (*is_open)(const struct sql_session *s);

	/* Without an answer to what runs. The server rolls back what is open; NULL is fine. */
	void (*disconnect)(struct sql_session *s);
};

/* The address is a connection string of libpq. */
extern const struct sql_driver sql_postgres;

/* The address is an option file, of which the groups [client] and [tpc-coord] are read. */
extern const struct sql_driver sql_mariadb;

#endif
