/*
 * Checks a `once step` before its command starts, and refuses the step if its usage or redirections
 * would go wrong when the script is resumed.
 *
 * The shell performs a step's redirections even when the step is skipped. For example, `once step
 * dump -- pg_dump >file` would empty the file on resumption. A step's descriptors do not reveal
 * whether its output is data that the script needs or only a log, so only --value makes it data.
 * Apart from refusals, the descriptors decide only whether 2>&1 adds standard error to that value.
 */
#ifndef ONCE_VERBS_REFUSAL_H
#define ONCE_VERBS_REFUSAL_H

#include "bin/once/runbook/step_process.h"

/* Return whether the line is acceptable. Otherwise log why, with a corrected line as the hint. */
bool refusal_check(const struct step_line *line);

/* Likewise, for the text that --stdin has read. */
bool refusal_check_text(const struct step_line *line, struct span text);

/* Return whether the script has made standard error part of the value, with 2>&1. */
bool refusal_merges_errors(const struct step_line *line);

#endif
