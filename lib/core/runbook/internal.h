/*
 * Private declarations for the three files that implement the rules of a resumable script
 * (`once step`):
 *
 * - runbook.c changes the states of a run and its steps.
 * - steps.c decides whether a step runs, is skipped or is refused.
 * - requests.c handles the end of the script, and an operator's requests to mark or forget a step.
 */
#ifndef CORE_RUNBOOK_INTERNAL_H
#define CORE_RUNBOOK_INTERNAL_H

#include "core/runbook/runbook.h"

enum runbook_transition {
	TRANSITION_START,
	TRANSITION_WAIT,
	TRANSITION_SUCCEED,
	TRANSITION_FAIL,
	TRANSITION_CRASH,
	TRANSITION_MARK,
	TRANSITION_ASSUME,
	TRANSITION_FORGET
};

/* Return whether the table of transitions allows one for a step. */
bool runbook_can_move(const struct runbook *r, uint32_t step, enum runbook_transition transition);

/* Change the state of a step or of the run, which must be allowed, and queue its write. */
void runbook_move(struct runbook *r, uint32_t step, enum runbook_transition transition);
void runbook_move_run(struct runbook *r, enum runbook_state state);

void runbook_queue_write(struct runbook *r, uint32_t step);

static inline struct runbook_decision runbook_act(enum runbook_action action, uint32_t subject)
{
	return (struct runbook_decision){ .action = action, .subject = subject };
}

static inline struct runbook_decision runbook_stop(enum runbook_reason reason, uint32_t subject)
{
	return (struct runbook_decision){ .action = RUNBOOK_STOP,
					  .reason = reason,
					  .subject = subject };
}

/*
 * Check that the script or command of `outer`, which has exited, has done all its steps.
 * Return PROCEED, or STOP with the reason.
 */
struct runbook_decision runbook_check_complete(const struct runbook *r, uint32_t outer);

#endif
