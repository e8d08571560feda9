/*
 * Prints the failures and warnings that participants report, with their place in the plan:
 *
 *	NAME: FILE:LINE: MESSAGE (SQLSTATE CODE); detail: DETAIL
 *	hint: HINT
 *
 * Warnings are collected, so that one that many participants report is printed once, with a count.
 */
#ifndef TPC_COORD_VERBS_DIAGNOSTICS_H
#define TPC_COORD_VERBS_DIAGNOSTICS_H

#include "base/buf.h"
#include "core/txn/failure.h"
#include "core/txn/plan.h"
#include "bin/tpc-coord/participant/report.h"

enum {
	DIAGNOSTICS_TEXT_BYTES = 8 * TXN_FAILURE_TEXT_BYTES /* enough for diagnostics_format */
};

/* Set plan, and zero the rest. */
struct diagnostics {
	const struct txn_plan *plan;
	/* private */
	struct arena arena;
	struct diagnostics_warning *warnings; /* in the order of their arrival */
	size_t omitted_count;
};

/* Append a failure in the format above, without its hint. */
void diagnostics_format(const struct txn_failure *f, struct buf *text);

/* Log a message with the hint of a failure, which may be empty. */
void diagnostics_log_error(const char *text, struct span hint);
void diagnostics_log_warning(const char *text, struct span hint);

/* Convert f->line from a line of the participant's work to a file and a line in that file. */
void diagnostics_locate(const struct diagnostics *d, struct txn_failure *f);

/* Keep a copy of a warning from the named participant. */
void diagnostics_add_warning(struct diagnostics *d, const char *name,
			     const struct participant_report *report);

/* Log the failure of the participant with this name, with its location in the plan. */
void diagnostics_log_failure(const struct diagnostics *d, const char *name,
			     const struct participant_report *report);

/* Log the collected warnings, and discard them. */
void diagnostics_flush(struct diagnostics *d);

/* Free the memory of the warnings. */
void diagnostics_release(struct diagnostics *d);

#endif
