/*
 * Refuses a step that could not be resumed, before its command starts.
 *
 * The shell performs redirections outside the step, and so performs them again when the step is
 * skipped. Descriptors cannot tell a value from a log, so they are used only to refuse.
 */
#ifndef ONCE_REFUSAL_H
#define ONCE_REFUSAL_H

#include "engine/once/step_process.h"

/* Return whether the line is acceptable. Otherwise log why, with a corrected line as the hint. */
bool refusal_check(const struct step_line *line);

/* Likewise, for the text that --stdin has read. */
bool refusal_check_text(const struct step_line *line, struct span text);

/* Return whether the script has made standard error part of the value, with 2>&1. */
bool refusal_merges_errors(const struct step_line *line);

#endif
