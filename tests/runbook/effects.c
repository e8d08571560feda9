/*
 * What the commands have really done. This file reads neither the records nor the core's state.
 *
 *	SUCCESS		Status 0 means that every step is in effect.
 *	ONCE		No step in effect runs again, unless its ID protects it.
 *	ORDER		A step starts only after its predecessors outside its group are in effect.
 *	SAME		A step's attempts, its undo and the script that relies on it use one input.
 *	UNDO		Nothing is undone beneath a later effect, and only permanent effects
 *			survive a rollback.
 *	KEPT		A rollback discards nothing that precedes those effects.
 *	STALE		No undo relies on other work from before an earlier rollback.
 *	INSIDE		Undos precede the script's exit.
 *	FINAL		Nothing starts unasked after a rollback.
 *	NEEDLESS	No failure closes a run without undo commands, and a stable script meets no
 *			difference (operator.c).
 *	LIVE		Once faults stop, following the hints finishes the run (search.c).
 *
 * --diverge waives SUCCESS, ORDER, SAME and STALE for what it exempts.
 */
#include "world.h"

/* A guard may skip a step that has never started, as in a plain script. */
static bool is_required(unsigned step)
{
	for (unsigned i = step; i != RUNBOOK_SCRIPT; i = script.steps[i].outer)
		if (script_change_at(&script, i) == CHANGE_GUARD &&
		    world.version != VERSION_FIRST &&
		    (is_exempt(i) || !world.effects[i].has_ever_started))
			return false;
	return script_is_leaf(&script, step);
}

static bool is_missing(unsigned step)
{
	return !world.effects[step].is_present && is_required(step);
}

static bool is_permanent(unsigned step)
{
	if (script.change == CHANGE_GAINS_UNDO && !world.has_gained_undo &&
	    script.steps[script.changed_step].undo == STEP_UNDO_NEVER &&
	    script_is_within(&script, step, script.changed_step))
		return false;
	return script_declares(&script, step, STEP_UNDO_NEVER);
}

static bool needs_undo(unsigned step)
{
	const struct effect *e = &world.effects[step];

	return e->is_present && !e->is_answer && !script_declares(&script, step, STEP_UNDO_NOTHING);
}

/* Return the version of a step's input, or 0 if it does not matter. */
static unsigned input_of(unsigned step)
{
	enum change change = script_change_at(&script, step);

	if (change < CHANGE_COMMAND || change > CHANGE_UNDO_COMMAND || is_exempt(step) ||
	    world.is_input_exempt)
		return 0;
	return current_input();
}

static bool has_input(unsigned step, unsigned input)
{
	return input == 0 || input_of(step) == 0 || input == input_of(step);
}

/* --- Going forward. */

void effects_start(unsigned step)
{
	struct effect *e = &world.effects[step];

	require(!world.is_rolled_back, step, "FINAL: a step starts after a rollback");
	for (unsigned i = 1; i < step; i++)
		require(!is_missing(i) || !script_precedes(&script, i, step) ||
				script_shares_group(&script, i, step),
			step, "ORDER: a step starts without its predecessor");
	require(script.change == CHANGE_COMMAND || has_input(step, e->attempted_input), step,
		"SAME: a step continues with another input");
	e->attempted_input = input_of(step);
	e->has_ever_started = true;
}

void effects_apply(unsigned step)
{
	struct effect *e = &world.effects[step];

	require(!e->is_present, step, "ONCE: a step takes effect twice");
	effects_apply_by_hand(step);
	e->is_answer = script.steps[step].kind == KIND_TEST;
	e->input = input_of(step);
}

void effects_apply_by_hand(unsigned step)
{
	struct effect *e = &world.effects[step];

	trace(step, "is in effect");
	e->is_present = true;
	e->is_answer = e->is_stale = e->is_being_undone = false;
}

void effects_succeed(unsigned step)
{
	for (unsigned i = 1; i <= script.count; i++)
		require(!script_is_within(&script, i, step) || !is_missing(i), i,
			"SUCCESS: a step is not in effect");
	require(has_input(step, world.effects[step].input), step,
		"SAME: the script relies on an effect of another input");
}

/* --- Going back. */

void effects_remove(unsigned step)
{
	for (unsigned i = step; i <= script.count && script_is_within(&script, i, step); i++) {
		struct effect *e = &world.effects[i];

		e->is_present = e->is_answer = e->is_stale = false;
		e->input = 0;
	}
}

/* The system returns to service after a failure, so a backup that was made before it gets old. */
void effects_fail_without_rollback(unsigned step)
{
	for (unsigned i = 1; i < step; i++)
		world.effects[i].is_stale |= world.effects[i].is_present && !is_permanent(i);
}

void effects_start_undo(unsigned step)
{
	struct effect *e = &world.effects[step];

	require(!world.call.processes[RUNBOOK_SCRIPT].has_exited, step,
		"INSIDE: an undo starts after the script has exited");
	require(needs_undo(step) || e->is_being_undone || !script_is_leaf(&script, step), step,
		"UNDO: a step without an effect is undone");
	require(has_input(step, e->input), step, "SAME: an undo uses another input");
	for (unsigned i = 1; i <= script.count; i++) {
		require(!needs_undo(i) || !script_precedes(&script, step, i), step,
			"UNDO: a step is undone beneath a later effect");
		require(i >= step || !world.effects[i].is_stale || !is_required(i), step,
			"STALE: an undo relies on old work");
	}
	e->is_being_undone = world.is_rolled_back = true;
}

void effects_close(void)
{
	bool has_undo_command = false;

	for (unsigned i = 1; i <= script.count; i++) {
		struct effect *e = &world.effects[i];
		bool is_discarded = e->is_present;

		has_undo_command |= script.steps[i].undo == STEP_UNDO_COMMAND;
		if (is_permanent(i))
			continue;
		require(!needs_undo(i), i, "UNDO: an effect survives a rollback");
		for (unsigned j = i + 1; j <= script.count && is_discarded; j++)
			require(!world.effects[j].is_present || !is_permanent(j) ||
					!script_precedes(&script, i, j),
				i, "KEPT: a rollback discards what precedes a permanent effect");
		*e = (struct effect){ .has_ever_started = e->has_ever_started,
				      .is_stale = is_discarded };
	}
	require(has_undo_command || world.wants_rollback, RUNBOOK_SCRIPT,
		"NEEDLESS: a failure closes a run without undo commands");
	world.is_rolled_back = true;
}
