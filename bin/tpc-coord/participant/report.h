/*
 * Defines the reports that a participant sends to the coordinator during a call, before its answer:
 * result rows, warnings, and the details of a failure. The data of a report is valid only during
 * the callback that receives it.
 */
#ifndef TPC_COORD_PARTICIPANT_REPORT_H
#define TPC_COORD_PARTICIPANT_REPORT_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "core/txn/failure.h"

/* The hint for a lock that a branch of another transaction holds. */
#define PARTICIPANT_LOCK_HINT \
	"if its coordinator has died, run tpc-coord recover with its log or store; without " \
	"those, inspect it with tpc-coord orphans --list --older 0s ADDRESS"

enum participant_report_kind {
	PARTICIPANT_ROW,
	PARTICIPANT_WARNING,
	PARTICIPANT_FAILURE /* precedes the answer of a failed call */
};

struct participant_column {
	struct span name, value;
	bool is_null;
};

struct participant_report {
	enum participant_report_kind kind;
	/* The line of the call's work to which this refers, starting at 1; 0 if there is none. */
	uint64_t line;
	/* For a row. */
	const struct participant_column *columns;
	size_t column_count;
	/* For a warning or a failure. Each may be NULL, except for the message. */
	const char *message, *sqlstate, *detail, *hint;
	/* For a failure: a serialization failure, a deadlock, a lock timeout or an outage. */
	bool is_retryable;
	/* For a warning: the branch has made a change that a rollback does not undo. */
	bool has_lasting_changes;
};

/* Copy a warning or a failure of the named participant. The texts are allocated in the arena. */
struct txn_failure participant_report_copy(const struct participant_report *report,
					   const char *name, struct arena *arena);

#endif
