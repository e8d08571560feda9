/*
 * What an operator can do with the steps of a runbook: list them, mark one, or have one repeated.
 */
#ifndef ONCE_STEPS_H
#define ONCE_STEPS_H

#include "cli/opt.h"
#include "common.h"

extern const struct opt_verb steps_verb, mark_verb;

/* Return EXIT_YES if no step of the run is running. Otherwise log why, and return the status. */
enum exit_code steps_check_idle(const struct once_target *run);

/*
 * Make the next call of the run repeat a step, with the steps inside it. The steps around it and
 * the run resume. Log any failure, and return the exit status.
 */
enum exit_code steps_repeat(const struct once_target *step);

#endif
