/*
 * What the commands have really done. This file reads neither the records nor the core's state.
 *
 *	SUCCESS		If a run finishes, every step is in effect.
 *	ONCE		No step in effect runs again, unless its ID protects it.
 *	ORDER		A step starts only after its predecessors outside its group are in effect.
 *	SAME		A step's attempts and the script that relies on it use one input.
 *	CANCEL		No command, probe or wait starts inside a canceled script or step.
 *	ASSUME		With --assume-done, a step starts only if it may rerun, or has a
 *			named one inside.
 *	NEEDLESS	A stable script meets no difference (operator.c).
 *	LIVE		Once faults stop, following the hints finishes the run (search.c).
 *
 * --diverge waives SUCCESS, ORDER and SAME for what it exempts.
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

/* Return the version of a step's input, or 0 if it does not matter. */
static unsigned input_of(unsigned step)
{
	enum change change = script_change_at(&script, step);

	if (change < CHANGE_COMMAND || change > CHANGE_DIRECTORY || is_exempt(step) ||
	    world.is_input_exempt)
		return 0;
	return current_input();
}

static bool has_input(unsigned step, unsigned input)
{
	return input == 0 || input_of(step) == 0 || input == input_of(step);
}

static void require_not_canceled(unsigned step)
{
	for (unsigned i = step; i != RUNBOOK_SCRIPT; i = script.steps[i].outer)
		require(!world.call.processes[script.steps[i].outer].is_canceled, step,
			"CANCEL: a step starts after a termination signal");
}

void effects_probe(unsigned step)
{
	require_not_canceled(step);
}

void effects_start(unsigned step)
{
	require_not_canceled(step);
	require(operator_assumption(step) != ASSUMPTION_UNNAMED ||
			script.steps[step].kind == KIND_KEYED,
		step, "ASSUME: a step starts that the operator has not named");
	effects_admit(step);
}

void effects_admit(unsigned step)
{
	struct effect *e = &world.effects[step];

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
	e->input = input_of(step);
}

void effects_apply_by_hand(unsigned step)
{
	struct effect *e = &world.effects[step];

	trace(step, "is in effect");
	e->is_present = true;
}

void effects_succeed(unsigned step)
{
	for (unsigned i = 1; i <= script.count; i++)
		require(!script_is_within(&script, i, step) || !is_missing(i), i,
			"SUCCESS: a step is not in effect");
	require(has_input(step, world.effects[step].input), step,
		"SAME: the script relies on an effect of another input");
}

void effects_remove(unsigned step)
{
	world.effects[step].is_present = false;
	world.effects[step].input = 0;
}
