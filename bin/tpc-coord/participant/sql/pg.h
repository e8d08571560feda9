/*
 * PostgreSQL-specific SQL that is needed outside the pg: participant itself: a prefix that sets a
 * safe search path, and the query that finds the commits that were lost in a failover.
 */
#ifndef TPC_COORD_PARTICIPANT_SQL_PG_H
#define TPC_COORD_PARTICIPANT_SQL_PG_H

#include "base/buf.h"

/*
 * Starts a message that runs outside a branch, so that its names resolve only to built-in objects.
 * The setting ends with the message, and so does not reach another client of a pooler.
 */
#define PG_SAFE_PATH "SET LOCAL search_path = pg_catalog, pg_temp; "

/* The SQLSTATE of the audit query if the role may not read the timeline history. */
#define PG_AUDIT_DENIED "42501"

/*
 * Append a query that finds the committed branches that a primary has lost in a promotion.
 * `evidence` is a comma-separated list of their evidence, which is not escaped. The first row of
 * the result is the server's timeline, in hexadecimal. Each further row is the position of a lost
 * branch in the list, starting at 1. A branch that is prepared again is not lost.
 */
void pg_write_audit(const char *evidence, struct buf *out);

#endif
