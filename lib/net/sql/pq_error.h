/*
 * Condenses the multi-line error messages of libpq, PostgreSQL's client library, into single lines.
 * Both postgres:// stores and the participants of tpc-coord use it.
 */
#ifndef NET_SQL_PQ_ERROR_H
#define NET_SQL_PQ_ERROR_H

#include "base/err.h"
#include "base/span.h"

enum {
	PQ_SQLSTATE_BYTES = 5
};

struct pq_sqlstate {
	char text[PQ_SQLSTATE_BYTES + 1]; /* empty if no server has sent one */
};

/* Set err to a line. Of a long one, keep the end, which has the reason for the last failure. */
void pq_error_set(struct span line, struct err *err);

/* Set err to the failures in the verbose message of a connection, and return the last SQLSTATE. */
struct pq_sqlstate pq_error_of_connection(const char *message, struct err *err);

#endif
