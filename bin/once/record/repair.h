/*
 * Stores an operator's change to a step, for `once mark` and `once forget`. The caller must have
 * loaded the run's steps. Both functions log any failure of the store, and return an exit status.
 */
#ifndef ONCE_RECORD_REPAIR_H
#define ONCE_RECORD_REPAIR_H

#include "bin/once/record/run.h"

/*
 * Store a step that runbook_mark has accepted, or supply the value of a done one. value is NULL if
 * there is none.
 */
enum exit_code run_repair_mark(struct once_run *run, uint32_t step, const char *note,
			       const char *value);

/* Store the changes of a runbook_forget that was accepted. */
enum exit_code run_repair_forget(struct once_run *run, uint32_t step);

#endif
