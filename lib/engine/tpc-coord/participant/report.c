/*
 * Converts a report, which is valid only during its callback, to a form that can be kept.
 */
#include "engine/tpc-coord/participant/report.h"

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
