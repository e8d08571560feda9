/*
 * Builds the command lines, such as `once forget KEY`, that the hints of error messages suggest.
 * They are quoted so that the user can paste them into a shell. The returned strings are valid as
 * long as the struct once_run.
 */
#ifndef ONCE_VERBS_HINT_H
#define ONCE_VERBS_HINT_H

#include "bin/once/call/call.h"

/* The arguments of main, before the parser has rearranged them. */
extern char **once_command_line;

/* Return "once VERB KEY [STEP]", with any --store. step may be RUNBOOK_SCRIPT. */
const char *hint_for_verb(struct once_run *run, const char *verb, uint32_t step);

/* Return the HOST:PID that --if-process must name to forget a step or RUNBOOK_SCRIPT. */
const char *hint_latest_process(const struct once_run *run, uint32_t step);

/* Return the command that forgets the latest attempt, and is refused after a later one. */
const char *hint_for_forget(struct once_run *run, uint32_t step);

/* Return a quoted shell pattern that matches only this name. */
const char *hint_pattern(struct once_run *run, const char *name);

/* Return the complete command that marks a step. */
const char *hint_for_mark(struct once_run *run, uint32_t step);

/*
 * Return "run: " and the command line of this call, with a --diverge for `exempt` unless that is
 * NULL, and without --assume-done. If the line cannot be shown, would lack an enclosing lock, or
 * still needs that option, describe the call instead.
 */
const char *hint_for_call(struct once_call *call, const char *exempt);

/* Return "repeat the call", with what that needs, for a hint that already has commands. */
const char *hint_for_repetition(struct once_call *call);

/* Return whether a command would appear in a message unchanged, so that it can be pasted. */
bool hint_fits(const struct buf *command);

/* If an outcome is unknown because the command exited with 124 or 255, log how to avoid that. */
void hint_explain_status(unsigned code, bool has_time_limit);

#endif
