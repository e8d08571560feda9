/*
 * Warns about abandoned runs when `once` starts a script with steps. These are runs of the same
 * script, under other idempotency keys, that stopped before they finished. Nothing resumes such a
 * run automatically, so the user may otherwise overlook it.
 */
#ifndef ONCE_RUNBOOK_ABANDONED_H
#define ONCE_RUNBOOK_ABANDONED_H

#include "bin/once/runbook/script.h"

/* Add the run to the index of unfinished runs, and report a few abandoned ones to the observer. */
enum store_result abandoned_runs_report(const struct script_config *config, const char *directory,
					struct span first_step);

#endif
