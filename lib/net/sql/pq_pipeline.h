/*
 * Sends a list of SQL statements with parameters (the commands of a struct sql_call) to PostgreSQL
 * in libpq's pipeline mode, and passes their results to the struct sql_session. Private to the
 * PostgreSQL driver, net/sql/sql_postgres.c, which reads the results from libpq and handles errors.
 *
 * The statements are sent in batches, each of which ends with a synchronization point of the
 * pipeline. Most lists need only one batch, and therefore one round trip.
 */
#ifndef NET_SQL_PQ_PIPELINE_H
#define NET_SQL_PQ_PIPELINE_H

#include "net/sql/pq_library.h"
#include "net/sql/sql_session.h"

/* What is known about the parameter types of the first command that has not been sent. */
enum pq_types {
	PQ_TYPES_UNKNOWN,
	PQ_TYPES_DECLARED, /* some may be domains */
	PQ_TYPES_RESOLVED
};

/* All members are private. A zeroed struct is ready for use. */
struct pq_pipeline {
	struct sql_session *session;
	PGconn *db;
	size_t sent; /* number of commands */
	uint64_t rows; /* returned by the current command so far */
	enum pq_types type_state;
	Oid *types;
};

/* Queue the first batch of the session's call. Return false if the connection has failed. */
bool pq_pipeline_start(struct pq_pipeline *p, struct sql_session *session, PGconn *db);

/* Queue the next batch after a synchronization point. Return the same as pq_pipeline_start. */
bool pq_pipeline_send_more(struct pq_pipeline *p);

/* Process a result that is a row or that completes a request successfully. */
void pq_pipeline_use_result(struct pq_pipeline *p, PGresult *result);

/* Free the memory that the pipeline keeps between calls. */
void pq_pipeline_release(struct pq_pipeline *p);

#endif
