/*
 * Declares the commands with which an operator changes the state of a step: `once mark` records the
 * step as done, and `once forget` makes it run again.
 */
#ifndef ONCE_VERBS_REPAIR_H
#define ONCE_VERBS_REPAIR_H

#include "cli/opt.h"
#include "bin/once/verbs/common.h"

extern const struct opt_verb mark_verb;

/*
 * Make the next call of a run that is not running repeat a step, with the steps inside it and
 * the later steps in the scope. Log any failure, and return the exit status.
 */
enum exit_code repair_forget(struct once_run *run, uint32_t step, enum runbook_scope scope);

#endif
