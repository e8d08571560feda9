/*
 * Copies a warning or failure that a participant has reported, so that the coordinator can keep it.
 * The original report is valid only during its callback.
 */
#include "bin/tpc-coord/participant/report.h"

#include "base/banned.h"

struct txn_failure participant_report_copy(const struct participant_report *report,
					   const char *name, struct arena *arena)
{
	return (struct txn_failure){ .participant = txn_failure_copy_text(arena, name),
				     .line = report->line,
				     .message = txn_failure_copy_text(arena, report->message),
				     .sqlstate = txn_failure_copy_text(arena, report->sqlstate),
				     .detail = txn_failure_copy_text(arena, report->detail),
				     .hint = txn_failure_copy_text(arena, report->hint) };
}
