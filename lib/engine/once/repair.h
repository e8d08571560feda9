/*
 * Stores an operator's change to a step. The run's steps must have been loaded. Both functions log
 * a failure of the store, and return the exit status.
 */
#ifndef ENGINE_ONCE_REPAIR_H
#define ENGINE_ONCE_REPAIR_H

#include "engine/once/run.h"

/*
 * Store a step that runbook_mark has accepted, or supply the value of a done one. value is NULL if
 * there is none.
 */
enum exit_code run_repair_mark(struct once_run *run, uint32_t step, const char *note,
			       const char *value);

/* Store the changes of a runbook_forget that was accepted. */
enum exit_code run_repair_forget(struct once_run *run, uint32_t step);

#endif
