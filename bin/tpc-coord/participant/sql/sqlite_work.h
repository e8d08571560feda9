/*
 * Runs the user's SQL statements for a sqlite: participant, in a transaction that is already open.
 * It binds parameters, checks expected row counts and collects result rows.
 *
 * The rows are collected in batches, so that a large result does not accumulate in memory. A worker
 * thread calls sqlite_work_run to produce a batch, and the event loop then calls
 * sqlite_work_send_reports to deliver it. The two calls alternate and never overlap.
 */
#ifndef TPC_COORD_PARTICIPANT_SQL_SQLITE_WORK_H
#define TPC_COORD_PARTICIPANT_SQL_SQLITE_WORK_H

#include "bin/tpc-coord/participant/participant.h"

struct sqlite3;
struct sqlite_work;

enum sqlite_work_state {
	SQLITE_WORK_PAUSED, /* a batch of rows is ready, and the work is not finished */
	SQLITE_WORK_DONE,
	SQLITE_WORK_FAILED
};

/* Create the work of a call. db and call must outlive it. */
struct sqlite_work *sqlite_work_new(struct sqlite3 *db, const struct participant_call *call);

/* Start or continue the work. This blocks. If the work fails, set err to the reason. */
enum sqlite_work_state sqlite_work_run(struct sqlite_work *w, struct err *err);

/* Pass the rows and the failure of the latest batch to the caller of the participant. */
void sqlite_work_send_reports(struct sqlite_work *w);

/* Free the work, finished or not. Do this before closing the database. NULL is accepted. */
void sqlite_work_free(struct sqlite_work *w);

#endif
