/*
 * Tells the user why `once` has refused to run a step or to finish a script, as decided by
 * core/runbook. Each message names the cause and suggests a remedy.
 */
#ifndef ONCE_VERBS_EXPLANATION_H
#define ONCE_VERBS_EXPLANATION_H

#include "bin/once/call/call.h"

/* Log the reason for a STOP in RUN_DECIDED or RUN_FINISHED, if it needs a message. */
void explain_decision(struct once_call *call, const struct run_progress *p);

#endif
