/*
 * Matches the patterns of --assume-done against the names that commands get in ONCE_KEY: KEY for a
 * key or an item, and KEY/STEP for a step.
 */
#ifndef ONCE_RECORD_ASSUMPTION_H
#define ONCE_RECORD_ASSUMPTION_H

#include "bin/once/record/run.h"

/*
 * Give the run the patterns of this call and of any enclosing one, and export them, so that a key
 * or batch in the script cannot repeat its work. Log any failure, and return the exit status.
 */
enum exit_code assumption_init(struct once_run *run, const struct opt_texts *given);

/*
 * If a call with inherited patterns ends with status 69, stop the enclosing script or step. That
 * might otherwise ignore the status, and be recorded as done without the refused work.
 */
void assumption_pass_refusal(const struct once_run *run, enum exit_code code);

/* Return whether the call, or one that encloses it, has --assume-done. */
bool assumption_is_given(const struct once_run *run);

/* Return what the run's patterns say about the name that is its key followed by `suffix`. */
enum step_assumption assumption_of_suffix(const struct once_run *run, const char *suffix);

/* Return what they say about a step, or with RUNBOOK_SCRIPT about the key. */
enum step_assumption assumption_of(const struct once_run *run, uint32_t step);

/* Return the first pattern that names steps of this run, but matches none that is done; or NULL. */
const char *assumption_find_unused(const struct once_run *run);

/*
 * Flush the file systems if the call has --assume-done, because the operator may have done the work
 * just now. Log any failure, and return the exit status.
 */
enum exit_code assumption_flush(const struct once_run *run);

#endif
