/*
 * Shows the steps of a runbook: all of them in a table, or one with its log and its history.
 */
#ifndef ONCE_VERBS_STEPS_H
#define ONCE_VERBS_STEPS_H

#include "cli/opt.h"
#include "bin/once/verbs/common.h"

extern const struct opt_verb steps_verb;

/* Implement once show for a step. Return the exit status. */
enum exit_code steps_show(struct once_run *run, uint32_t step, struct out *out);

#endif
