/*
 * Prints the result for each file of `ckcheck update`, such as NEW or FAILED, and the final summary
 * of failures.
 */
#ifndef CKCHECK_UPDATE_REPORT_H
#define CKCHECK_UPDATE_REPORT_H

#include "bin/ckcheck/update/context.h"

/* Print a verdict that --quiet does not suppress. */
void update_report_row(const struct update *u, const char *verdict, const char *path);

/* Report a change to the tree, unless --quiet is set. */
void update_report_change(const struct update *u, const char *verdict, const char *path,
			  const char *from);

/* Print FAILED for a file, and count it for the summary. */
void update_report_failed(struct update *u, const char *path, enum change_kind kind);

/* Print UNREADABLE for a file, count it for the summary, and worsen u->code. */
void update_report_unreadable(struct update *u, const char *path);

/* Log the failed and missing files with hints, and worsen u->code if there are any. */
void update_report_summary(struct update *u, bool has_directories);

#endif
