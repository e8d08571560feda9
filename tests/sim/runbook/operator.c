/*
 * What happens between calls. The operator follows the last hint and repeats the call, until the
 * run is done. Anything else that the operator does counts as a fault.
 */
#include <stddef.h>

#include "world.h"

/* --- Repairs. */

bool operator_mark(unsigned step)
{
	struct runbook_step steps[STEPS_MAX + 1];
	struct runbook r;

	store_load(&r, steps);
	if (runbook_mark(&r, step, world.has_call).action == RUNBOOK_STOP)
		return false;
	store_write_all(&r);
	if (script_is_leaf(&script, step))
		effects_apply_by_hand(step);
	return true;
}

static bool has_later_effect(unsigned step)
{
	for (unsigned i = step + 1; i <= script.count; i++)
		if (!script_is_within(&script, i, step) && world.effects[i].is_present)
			return true;
	return false;
}

/*
 * An effect ends with the write that says so, and the operator need not repeat an interrupted
 * forget.
 */
static void forget(unsigned step, bool is_truthful)
{
	struct runbook_step steps[STEPS_MAX + 1];
	struct runbook r;
	enum runbook_scope scope = RUNBOOK_LATER_MANUAL;
	uint32_t written;

	if (has_later_effect(step) && happens(step, "--onward"))
		scope = RUNBOOK_ALL_LATER;
	store_load(&r, steps);
	if (runbook_forget(&r, step, scope, false).action == RUNBOOK_STOP)
		return;
	world.has_backup = false;
	while (store_write_next(&r, &written)) {
		if (written != step && script_is_within(&script, step, written))
			continue; /* the run, or a step around the forgotten one */
		if (steps[written].record.state != STEP_PENDING)
			continue; /* a step around a later one */
		/* The records cannot know a group that the script has gained since. */
		require(script_is_within(&script, written, step) ||
				script.change == CHANGE_GAINS_GROUP ||
				!script_shares_group(&script, step, written),
			written, "ONCE: a parallel step is forgotten");
		world.keys[written].is_released = true;
		if ((is_truthful || written != step) && script_is_leaf(&script, written))
			effects_remove(written);
	}
}

static void settle(unsigned step)
{
	trace(step, "the operator looks at its effect");
	if (world.effects[step].is_present)
		operator_mark(step);
	else
		forget(step, true);
}

/* A crashed step keeps its ID, so its key would suppress an effect that was removed by hand. */
static bool has_key_in_doubt(unsigned step)
{
	for (unsigned i = step; i <= script.count && script_is_within(&script, i, step); i++)
		if (script.steps[i].kind == KIND_KEYED && world.effects[i].is_present &&
		    (world.records[i].state == STEP_RUNNING ||
		     world.records[i].state == STEP_CRASHED))
			return true;
	return false;
}

static bool expire(unsigned step, struct key *key)
{
	if (key->bound_to == 0 || key->has_expired || !fault(step, "its key expires"))
		return false;
	key->has_expired = true;
	key->remembered_at = 0;
	return true;
}

/* Return whether something has happened to a recorded step. */
static bool disturb(unsigned step)
{
	bool is_leaf = script_is_leaf(&script, step);

	if (!world.has_backup && (is_leaf || world.records[step + 1].state != STEP_NEW) &&
	    fault(step, "once mark"))
		operator_mark(step);
	else if (!has_key_in_doubt(step) && fault(step, "once forget"))
		forget(step, true);
	/* The ID makes up for this mistake, provided that nothing else goes wrong. */
	else if (has_key_in_doubt(step) && is_leaf && world.faults_left == 1 &&
		 script.change == CHANGE_NONE &&
		 (world.keys[step].remembered_at & world.place) != 0 && world.place == PLACE_HOME &&
		 fault(step, "once forget, by mistake"))
		forget(step, false);
	else
		return expire(step, &world.keys[step]);
	return true;
}

/* --- After a restore. */

enum step_assumption operator_assumption(unsigned step)
{
	if (!world.is_assuming)
		return ASSUMPTION_NONE;
	for (unsigned i = step; i <= script.count && script_is_within(&script, i, step); i++)
		if (world.effects[i].is_present)
			return i == step ? ASSUMPTION_DONE : ASSUMPTION_INSIDE;
	return ASSUMPTION_UNNAMED;
}

void operator_notice_end(const struct runbook *r)
{
	for (unsigned i = 1; i <= script.count; i++)
		if (world.effects[i].is_present && !runbook_is_done(r, i) &&
		    r->steps[i].record.state != STEP_CRASHED)
			return; /* an ordinary call would repeat this step */
	if (r->has_unnamed || r->state == RUNBOOK_DONE)
		world.is_assuming = false;
}

/* --- Hints. */

static bool is_misuse(enum runbook_reason reason)
{
	return reason >= RUNBOOK_REACHED_TWICE && reason <= RUNBOOK_OVERLAPS;
}

static bool is_difference(enum runbook_reason reason)
{
	return reason >= RUNBOOK_CHANGED_COMMAND && reason <= RUNBOOK_UNREACHED;
}

static bool lacks_option(void)
{
	return script.change == CHANGE_GAINS_GROUP && world.version == VERSION_FIRST;
}

static bool is_justified(struct runbook_decision d)
{
	if (is_misuse(d.reason))
		return lacks_option();
	if (d.reason == RUNBOOK_UNREACHED)
		return script.change == CHANGE_GAINS_GROUP ||
		       (script.change == CHANGE_GUARD && world.version != VERSION_FIRST);
	if (d.reason == RUNBOOK_CHANGED_COMMAND && world.records[d.subject].state == STEP_FAILED)
		return false;
	return !is_difference(d.reason) ||
	       (world.version != VERSION_FIRST && world.effects[d.subject].attempted_input != 0);
}

void operator_notice(struct runbook_decision d)
{
	const char *text = NULL;

	if (is_misuse(d.reason))
		text = "refused as a misuse";
	else if (is_difference(d.reason))
		text = d.reason == RUNBOOK_UNREACHED ? "was not reached" : "refused as changed";
	else if (d.reason == RUNBOOK_IN_DOUBT)
		text = "refused as in doubt";
	else if (d.reason == RUNBOOK_KEY_ELSEWHERE || d.reason == RUNBOOK_KEY_EXPIRED)
		text = "its key is refused";
	if (text == NULL || world.hint_reason != RUNBOOK_NO_REASON)
		return;
	trace(d.subject, text);
	require(is_justified(d), d.subject, "NEEDLESS: a step is refused without a cause");
	world.hint_reason = d.reason;
	world.hint_step = d.subject;
}

static void resolve_difference(enum runbook_reason reason, unsigned step)
{
	if (world.version == VERSION_SECOND && script.change != CHANGE_GAINS_GROUP &&
	    happens(RUNBOOK_SCRIPT, "the first version is restored")) {
		world.version = VERSION_RESTORED;
	} else if (reason == RUNBOOK_CHANGED_VARIABLE || reason == RUNBOOK_CHANGED_DIRECTORY) {
		trace(step, "--diverge NAME=");
		world.is_input_exempt = true;
	} else {
		trace(step, "--diverge");
		world.exempt_steps |= 1U << step;
	}
}

static void follow_hint(void)
{
	enum runbook_reason reason = world.hint_reason;
	unsigned step = world.hint_step;

	world.hint_reason = world.hint_step = 0;
	if (is_misuse(reason)) {
		trace(RUNBOOK_SCRIPT, "the missing option is added");
		world.version = VERSION_SECOND;
	} else if (is_difference(reason)) {
		resolve_difference(reason, step);
	} else if (reason == RUNBOOK_KEY_ELSEWHERE && world.place == PLACE_AWAY &&
		   happens(RUNBOOK_SCRIPT, "returns to the first place")) {
		world.place = PLACE_HOME;
	} else {
		settle(step);
	}
}

/* --- Events. */

/* Return whether something other than a call has happened. */
static bool intervene(void)
{
	bool has_keys = false;

	if (world.late_step != RUNBOOK_SCRIPT &&
	    happens(world.late_step, "its late result arrives")) {
		store_write_late_result();
		return true;
	}
	if (world.has_backup && happens(RUNBOOK_SCRIPT, "the store is restored")) {
		store_restore();
		world.is_assuming = true;
		return true;
	}
	for (unsigned i = 1; i <= script.count; i++) {
		if (!world.is_assuming && world.records[i].state != STEP_NEW && disturb(i))
			return true;
		has_keys |= world.keys[i].bound_to != 0;
	}
	if (has_keys && world.place == PLACE_HOME &&
	    fault(RUNBOOK_SCRIPT, "moves to another place"))
		world.place = PLACE_AWAY;
	else if (script.change != CHANGE_NONE && world.version == VERSION_FIRST &&
		 world.was_called && happens(RUNBOOK_SCRIPT, "the second version appears"))
		world.version = VERSION_SECOND;
	else
		return false;
	return true;
}

static void call(void)
{
	trace(RUNBOOK_SCRIPT, "called");
	world.was_called = true;
	world.is_over = world.run_state == RUNBOOK_DONE;
	call_begin();
}

void operator_advance(void)
{
	if (world.hint_reason == RUNBOOK_NO_REASON) {
		if (!intervene())
			call();
	} else if (fault(RUNBOOK_SCRIPT, "the operator ignores the hint")) {
		world.hint_reason = world.hint_step = 0;
	} else {
		follow_hint();
	}
}
