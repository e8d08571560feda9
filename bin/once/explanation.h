/*
 * Explains the refusals of core/runbook. Each message names the cause and suggests a remedy.
 */
#ifndef ONCE_EXPLANATION_H
#define ONCE_EXPLANATION_H

#include "engine/once/call.h"

/* Return the request with which the next call continues this one. */
enum runbook_request explain_next_request(const struct once_call *call);

/* Log the reason for a STOP in RUN_DECIDED or RUN_FINISHED, if it needs a message. */
void explain_decision(struct once_call *call, const struct run_progress *p);

/* Log that the run is undone, or why it cannot be rolled back. */
void explain_closed_run(struct once_call *call);

#endif
