/*
 * Translates the SQL that a transaction runs on a database participant (its "work") into commands
 * for the database driver. The rows, warnings and errors that the driver returns become reports for
 * the coordinator (report.h). If the work specifies an expected row count, this module checks it.
 */
#ifndef TPC_COORD_PARTICIPANT_SQL_DATABASE_WORK_H
#define TPC_COORD_PARTICIPANT_SQL_DATABASE_WORK_H

#include "base/arena.h"
#include "codec/sql_scan.h"
#include "bin/tpc-coord/participant/participant.h"
#include "bin/tpc-coord/participant/sql/dialect.h"
#include "bin/tpc-coord/participant/sql/lock_wait.h"

enum {
	DATABASE_WORK_VALUE_BYTES = 64
};

/* The caller sets `dialect` and `call`, and zeroes the rest. */
struct database_work {
	const struct dialect *dialect;
	const struct participant_call *call;
	/* The result of the dialect's `changes` query, or "". */
	char changes[DATABASE_WORK_VALUE_BYTES];
	const bool *has_lasting_changes; /* the flag of the branch, or NULL */
	struct lock_wait *lock_wait; /* explains a lock timeout; owned, and may be NULL */
	/* private */
	struct arena arena;
	struct sql_command *commands; /* the opening statements, the work, and that query */
	size_t command_count;
	struct sql_statement *statements; /* of the work */
	size_t statement_count, statement_cap, command_cap;
	size_t first, end; /* the range of commands that belong to the work */
	struct err mismatch; /* describes an unexpected row count, or is "" */
};

/* Make the driver's call send its rows and warnings as reports, and check row counts. */
void database_work_observe(struct database_work *w, struct sql_call *call);

/*
 * Give the call the commands for the work. They start with the statements of the call's text, which
 * may be NULL. If the work cannot be run, report the failure, set err and return -EINVAL.
 */
[[nodiscard]] int database_work_build(struct database_work *w, struct sql_call *call,
				      struct err *err);

/*
 * Report a failed call, and return its reason, which is valid as long as w and the answer. This
 * also accepts the answers of later steps, for which no commands were built.
 */
const char *database_work_report_failure(const struct database_work *w, const struct sql_answer *a);

/* Free the commands, which no session may be using. */
void database_work_release(struct database_work *w);

#endif
