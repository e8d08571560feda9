/*
 * Rolls a run back after a failure, as a saga does (Garcia-Molina and Salem, 1987).
 *
 * Steps are undone in the reverse order of their completion, up to the first that has no --undo.
 * What remains is thus what an earlier interruption would have left, and the run can resume there.
 * One write makes the decision durable: the earliest of these steps gets the state STEP_UNDOING.
 *
 * A step that was done and then forgotten also stops a rollback. Its first effect remains, and
 * later steps may depend on it, so an undo of the repetition would not restore an earlier state.
 */
#ifndef ONCE_RUNBOOK_ROLLBACK_H
#define ONCE_RUNBOOK_ROLLBACK_H

#include "call.h"

/* Remember how to undo a step that is done. Everything is copied. */
void rollback_register(struct call *call, const struct runbook_step *step,
		       const struct step_message *enter, struct span value);

/*
 * After the script's last attempt, begin a rollback if one is due, and finish any that has begun.
 * Update the status in the script's result. Return whether all steps have now been undone.
 */
bool rollback_run(struct call *call);

#endif
