/*
 * The rules for going back. A rollback is all or nothing: it begins only if this call can undo
 * every effect that is not permanent, and once the run is undoing, no step starts.
 */
#include "base/assert.h"
#include "core/runbook/internal.h"

#include "base/banned.h"

/* A step that has answered no has nothing to undo, as when mkdir finds its directory. */
static bool needs_undo_command(const struct runbook *r, uint32_t step)
{
	const struct runbook_step *s = &r->steps[step];

	return runbook_is_done(r, step) && s->outer == RUNBOOK_SCRIPT && s->record.code == 0 &&
	       s->record.definition.undo == STEP_UNDO_COMMAND;
}

static bool is_permanent(const struct runbook *r, uint32_t step)
{
	while (r->steps[step].outer != RUNBOOK_SCRIPT)
		step = r->steps[step].outer;
	return r->steps[step].record.definition.undo == STEP_UNDO_NEVER;
}

/* The order of this call counts if it has reached both, because the script may have changed. */
static bool is_later(const struct runbook_step *a, const struct runbook_step *b)
{
	return a->arrival != 0 && b->arrival != 0 ? a->arrival > b->arrival
						  : a->record.position > b->record.position;
}

uint32_t runbook_next_undo(const struct runbook *r)
{
	uint32_t last = RUNBOOK_SCRIPT;

	for (uint32_t i = 1; i < r->count; i++) {
		if (!needs_undo_command(r, i))
			continue;
		if (r->steps[i].record.state == STEP_UNDOING)
			return i;
		if (last == RUNBOOK_SCRIPT || is_later(&r->steps[i], &r->steps[last]))
			last = i;
	}
	return last;
}

/* The latest obstacle is reported, because an operator may undo it by hand. */
struct runbook_decision runbook_check_rollback(const struct runbook *r)
{
	struct runbook_decision d = runbook_act(RUNBOOK_PROCEED, RUNBOOK_SCRIPT);

	for (uint32_t i = 1; i < r->count; i++) {
		const struct step_record *record = &r->steps[i].record;
		bool is_latest =
			d.action != RUNBOOK_STOP || is_later(&r->steps[i], &r->steps[d.subject]);

		if (is_latest && needs_undo_command(r, i) && r->steps[i].arrival == 0)
			d = runbook_stop(RUNBOOK_BLOCKED_BY_UNREACHED, i);
		if (r->state == RUNBOOK_UNDOING || runbook_is_covered(r, i))
			continue;
		if (record->state == STEP_CRASHED)
			return runbook_stop(RUNBOOK_BLOCKED_BY_DOUBT, i);
		if (is_latest && record->state == STEP_DONE &&
		    record->definition.undo == STEP_UNDO_UNDECLARED && !is_permanent(r, i))
			d = runbook_stop(RUNBOOK_BLOCKED_BY_UNDECLARED, i);
	}
	return d;
}

void runbook_reset(struct runbook *r, bool includes_unfinished)
{
	for (uint32_t i = 1; i < r->count; i++)
		if ((includes_unfinished || runbook_is_done(r, i)) && !is_permanent(r, i) &&
		    runbook_can_move(r, i, TRANSITION_RESET))
			runbook_move(r, i, TRANSITION_RESET);
}

/* An operator can mark a waiting step during a call, so end the waits first. */
static void begin_rollback(struct runbook *r)
{
	for (uint32_t i = 1; i < r->count; i++)
		if (r->steps[i].record.state == STEP_WAITING)
			runbook_move(r, i, TRANSITION_FORGET);
	runbook_move_run(r, RUNBOOK_UNDOING);
}

/*
 * Steps without an undo command stay done until runbook_finish, because a later call may have to
 * replay them on its way to an undo command.
 */
struct runbook_decision runbook_roll_back(struct runbook *r)
{
	uint32_t next = runbook_next_undo(r);

	r->only_rolls_back = true;
	if (r->state == RUNBOOK_OPEN)
		begin_rollback(r);
	if (next == RUNBOOK_SCRIPT)
		return runbook_stop(RUNBOOK_ROLLED_BACK, RUNBOOK_SCRIPT);
	/* A trap may have removed what the undo command needs. */
	if (r->steps[RUNBOOK_SCRIPT].attempt.has_exited)
		return runbook_stop(RUNBOOK_ROLLBACK_UNFINISHED, next);
	assert(r->steps[next].arrival != 0);
	runbook_move(r, next, TRANSITION_BEGIN_UNDO);
	/* The step may only just have gained its undo command, so store it before the run. */
	if (r->steps[RUNBOOK_SCRIPT].is_queued)
		runbook_queue_write(r, RUNBOOK_SCRIPT);
	return runbook_act(RUNBOOK_UNDO, next);
}

/* The failed step's own undo command counts, because it may rely on a fresh earlier step. */
static bool has_work_to_undo(const struct runbook *r)
{
	for (uint32_t i = 1; i < r->count && r->has_reached_undo_command; i++) {
		enum step_undo undo = r->steps[i].record.definition.undo;

		if (runbook_is_done(r, i) && !is_permanent(r, i) &&
		    (undo == STEP_UNDO_NOTHING || undo == STEP_UNDO_COMMAND))
			return true;
	}
	return false;
}

struct runbook_decision runbook_give_up(struct runbook *r, uint32_t step)
{
	const struct runbook_step *s = &r->steps[step];
	bool is_main = s->outer == RUNBOOK_SCRIPT && s->record.definition.group == 0;
	bool is_due = is_main && s->attempt.has_failed && has_work_to_undo(r) &&
		      runbook_check_script(r, RUNBOOK_SCRIPT).action != RUNBOOK_STOP;
	struct runbook_decision d =
		is_due ? runbook_check_rollback(r) : runbook_stop(RUNBOOK_NO_REASON, step);

	runbook_leave(r, s->outer, step);
	return d.action == RUNBOOK_STOP ? d : runbook_roll_back(r);
}

struct runbook_decision runbook_end_undo(struct runbook *r, uint32_t step, bool is_success)
{
	assert(r->steps[step].record.state == STEP_UNDOING);
	runbook_queue_write(r, step);
	if (!is_success || r->steps[step].attempt.was_refused_key)
		return runbook_stop(RUNBOOK_ROLLBACK_UNFINISHED, step);
	runbook_move(r, step, TRANSITION_RESET);
	return runbook_roll_back(r);
}
