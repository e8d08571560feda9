/*
 * One call: the shell that runs the script, the processes of its steps, and their commands. An
 * event takes one process to its next phase, so concurrent steps interleave in every order.
 */
#include <signal.h>
#include <string.h>

#include "world.h"

enum phase {
	PHASE_UNREACHED,
	PHASE_RUNNING,
	PHASE_PROBING,
	PHASE_WAITING,
	PHASE_PAUSING, /* before a retry */
	PHASE_RETURNED
};

static struct runbook *const rules = &world.call.rules;
static struct process *const processes = world.call.processes;

/* --- The shell. */

static struct step_arrival arrival_of(unsigned step)
{
	const struct script_step *s = &script.steps[step];
	enum change change = script_change_at(&script, step);
	unsigned input = current_input();
	bool lacks_group = script.change == CHANGE_GAINS_GROUP && input == 1 &&
			   s->group == script.steps[script.changed_step].group;
	struct step_definition d = {
		.command = change == CHANGE_COMMAND ? input : 0,
		.directory = change == CHANGE_DIRECTORY ? input : 0,
		.group = s->group == 0 || lacks_group ? 0 : STEP_ANY_GROUP + s->group,
		.variable_count = 1,
		.variables = store_variable(change == CHANGE_VARIABLE ? input : 0,
					    world.is_input_exempt),
	};

	return (struct step_arrival){ .definition = d,
				      .assumption = operator_assumption(step),
				      .on_crash = s->kind == KIND_KEYED    ? STEP_CRASH_RERUN
						  : s->kind == KIND_PROBED ? STEP_CRASH_PROBE
									   : STEP_CRASH_REFUSE,
				      .is_manual = s->kind == KIND_MANUAL,
				      .may_fail = s->kind == KIND_TEST,
				      .is_directory_exempt = world.is_input_exempt };
}

static bool is_active(unsigned step)
{
	return processes[step].phase != PHASE_UNREACHED && processes[step].phase != PHASE_RETURNED;
}

static bool is_finished(unsigned step)
{
	if (processes[step].phase != PHASE_UNREACHED)
		return processes[step].phase == PHASE_RETURNED;
	return processes[script.steps[step].outer].has_quit ||
	       (script_change_at(&script, step) == CHANGE_GUARD && world.version == VERSION_SECOND);
}

static bool can_advance(unsigned step)
{
	unsigned outer = script.steps[step].outer;

	if (processes[step].phase == PHASE_RUNNING) {
		for (unsigned i = step + 1; i <= script.count; i++)
			if (script.steps[i].outer == step && !is_finished(i))
				return false;
	} else if (processes[step].phase == PHASE_UNREACHED) {
		if (processes[outer].phase != PHASE_RUNNING)
			return false;
		for (unsigned i = outer + 1; i < step; i++)
			if (script.steps[i].outer == outer && !is_finished(i) &&
			    script_precedes(&script, i, step))
				return false;
	}
	return !is_finished(step);
}

static void return_failure(unsigned step)
{
	unsigned outer = script.steps[step].outer;

	trace(step, "returns a failure");
	runbook_leave(rules, outer, step);
	processes[step].phase = PHASE_RETURNED;
	/* Only a shell that starts the whole group, as with & and wait, reaches its named steps. */
	if (world.is_assuming && script.steps[step].group != 0)
		return;
	if (!processes[outer].has_quit && !happens(outer, "ignores the failure"))
		processes[outer].has_quit = true;
}

static void maybe_abandon(unsigned step)
{
	unsigned outer = script.steps[step].outer;

	if (!processes[outer].has_exited && fault(outer, "its shell exits without waiting")) {
		processes[outer].has_exited = true;
		runbook_exit(rules, outer, true);
	}
}

/* Send a termination signal to the run, or to one of the steps that enclose a step. */
static void maybe_cancel(unsigned step)
{
	while (step != RUNBOOK_SCRIPT) {
		step = script.steps[step].outer;
		if (!processes[step].is_canceled && fault(step, "is canceled")) {
			processes[step].is_canceled = true;
			runbook_cancel(rules, step, 128 + SIGTERM);
			return;
		}
	}
}

/* --- Commands. */

/* Bind the key of a command, if it has one. Return false if that is refused. */
static bool bind_key(unsigned step, struct key *key)
{
	const struct step_record *record = &rules->steps[step].record;
	struct step_binding stored = { key->bound_to, key->releases, key->has_expired };
	struct runbook_decision d;

	if (script.steps[step].kind != KIND_KEYED)
		return true;
	if (key->generation != record->generation)
		*key = (struct key){ .generation = record->generation };
	d = runbook_bind(rules, step, key->bound_to == 0 ? NULL : &stored, world.place);
	if (d.action == RUNBOOK_START) {
		if (fault(step, "crash before its key is bound"))
			die();
		key->bound_to = world.place;
		key->releases = record->releases;
		key->has_expired = key->is_released = false;
	}
	require(d.action != RUNBOOK_STOP || !key->is_released, step,
		"NEEDLESS: a released key is refused");
	operator_notice(d);
	return d.action != RUNBOOK_STOP;
}

static enum step_outcome run_command(unsigned step)
{
	struct key *key = &world.keys[step];

	if (fault(step, "its command cannot be started"))
		return STEP_NOT_STARTED;
	if (!bind_key(step, key))
		return happens(step, "ignores the refusal") ? STEP_SUCCEEDED
							    : STEP_REPORTED_FAILURE;
	if (fault(step, "crash before its effect"))
		die();
	if (fault(step, "cut short before its effect"))
		return STEP_CUT_SHORT;
	if (!world.effects[step].is_present && fault(step, "its command fails")) {
		if (key->bound_to != 0 && happens(step, "unbinds its key"))
			key->bound_to = 0;
		return STEP_REPORTED_FAILURE;
	}
	if ((key->remembered_at & world.place) != 0)
		trace(step, "its key is remembered");
	else
		effects_apply(step);
	if (script.steps[step].kind == KIND_KEYED)
		key->remembered_at |= world.place;
	return fault(step, "cut short after its effect") ? STEP_CUT_SHORT : STEP_SUCCEEDED;
}

static enum step_outcome end_shell(unsigned step)
{
	if (processes[step].is_canceled || fault(step, "its shell is cut short"))
		return STEP_CUT_SHORT;
	return processes[step].has_quit || fault(step, "its last line fails")
		       ? STEP_REPORTED_FAILURE
		       : STEP_SUCCEEDED;
}

/* --- Steps. */

static void start(unsigned step, enum phase phase)
{
	for (unsigned i = 1; i <= script.count; i++)
		if (i != step && script.steps[i].outer == script.steps[step].outer && is_active(i))
			require(arrival_of(step).definition.group != 0, step,
				"ORDER: steps overlap without a group");
	effects_start(step);
	for (unsigned i = step; i <= script.count && script_is_within(&script, i, step); i++)
		processes[i] = (struct process){ .phase = PHASE_UNREACHED };
	processes[step].phase = phase;
}

/* Fail a step instead of carrying out its START, PROBE or WAIT. */
static void withdraw(unsigned step, struct runbook_decision d, uint8_t code)
{
	trace(step, "is interrupted before its start");
	if (d.action != RUNBOOK_PROBE)
		effects_admit(step);
	if (d.action == RUNBOOK_START) {
		runbook_exit(rules, step, false);
		d = runbook_end(rules, step, STEP_NOT_STARTED, code);
		require(d.reason != RUNBOOK_IN_DOUBT || rules->steps[step].attempt.follows_crash,
			step, "NEEDLESS: a step that has not started is in doubt");
		store_write_result(rules, step);
	}
	return_failure(step);
}

static void carry_out(unsigned step, struct runbook_decision d)
{
	store_write_all(rules);
	/* An earlier signal makes no difference until this moment. */
	if (d.action != RUNBOOK_PROCEED && d.action != RUNBOOK_STOP) {
		maybe_cancel(step);
		if (runbook_cancel_code(rules, step) != 0) {
			withdraw(step, d, runbook_cancel_code(rules, step));
			return;
		}
	}
	switch (d.action) {
	case RUNBOOK_START:
		start(step, PHASE_RUNNING);
		break;
	case RUNBOOK_WAIT:
		start(step, PHASE_WAITING);
		break;
	case RUNBOOK_PROBE:
		effects_probe(step);
		processes[step].phase = PHASE_PROBING;
		break;
	case RUNBOOK_PROCEED:
		effects_succeed(step);
		processes[step].phase = PHASE_RETURNED;
		break;
	case RUNBOOK_STOP:
		operator_notice(d);
		return_failure(step);
		break;
	}
}

static void end_attempt(unsigned step)
{
	const struct step_attempt *attempt = &rules->steps[step].attempt;
	enum step_outcome outcome =
		script_is_leaf(&script, step) ? run_command(step) : end_shell(step);
	struct runbook_decision d;

	maybe_abandon(step);
	runbook_exit(rules, step, false);
	d = runbook_end(rules, step, outcome,
			outcome != STEP_SUCCEEDED || script.steps[step].kind == KIND_TEST);
	store_write_result(rules, step);
	if (d.action == RUNBOOK_PROCEED) {
		carry_out(step, d);
		return;
	}
	if (d.reason != RUNBOOK_IN_DOUBT) /* the next arrival decides about that */
		operator_notice(d);
	if (processes[step].is_canceled || runbook_cancel_code(rules, step) != 0)
		return_failure(step);
	else if (!attempt->was_refused_key && processes[step].may_retry &&
		 happens(step, "will retry"))
		processes[step].phase = PHASE_PAUSING;
	else
		return_failure(step);
}

static void end_probe(unsigned step)
{
	struct step_arrival a = arrival_of(step);
	struct runbook_decision d;

	a.on_crash = fault(step, "its probe has no answer") ? STEP_CRASH_REFUSE : STEP_CRASH_RERUN;
	if (a.on_crash == STEP_CRASH_RERUN && world.effects[step].is_present) {
		d = runbook_confirm(rules, step);
		store_write_result(rules, step);
	} else {
		d = runbook_retry(rules, step, &a);
	}
	carry_out(step, d);
}

static void end_wait(unsigned step)
{
	if (runbook_poll(rules, step).action == RUNBOOK_STOP ||
	    runbook_cancel_code(rules, step) != 0 || fault(step, "waits in vain")) {
		return_failure(step);
		return;
	}
	if (step == world.call.marked_step)
		world.call.marked_step = RUNBOOK_SCRIPT;
	else
		require(operator_mark(step), step, "LIVE: a waiting step cannot be marked");
	store_read(rules, step);
	carry_out(step, runbook_poll(rules, step));
}

static void arrive(unsigned step)
{
	struct step_arrival a = arrival_of(step);
	unsigned outer = script.steps[step].outer;

	if (processes[step].phase == PHASE_PAUSING) {
		carry_out(step, runbook_retry(rules, step, &a));
	} else if (fault(outer, "a line before a step fails")) {
		processes[outer].has_quit = true;
	} else {
		trace(step, "arrives");
		carry_out(step, runbook_arrive(rules, step, &a));
	}
}

/* --- The call. */

static void finish(bool is_success)
{
	struct runbook_decision d;

	runbook_exit(rules, RUNBOOK_SCRIPT, false);
	d = runbook_finish(rules, is_success);
	store_write_all(rules);
	if (d.action == RUNBOOK_PROCEED)
		effects_succeed(RUNBOOK_SCRIPT);
	operator_notice(d);
	operator_notice_end(rules);
	world.has_call = false;
}

void call_begin(void)
{
	if (world.run_state == RUNBOOK_DONE) {
		effects_succeed(RUNBOOK_SCRIPT);
		return;
	}
	memset(&world.call, 0, sizeof(world.call));
	store_load(rules, world.call.steps);
	world.has_call = true;
	for (unsigned i = 1; i <= script.count && world.call.marked_step == RUNBOOK_SCRIPT; i++)
		if (world.records[i].state == STEP_WAITING &&
		    fault(i, "a mark races with the call") && operator_mark(i)) {
			world.call.marked_step = i;
			world.has_backup = false;
		}
	processes[RUNBOOK_SCRIPT].phase = PHASE_RUNNING;
}

void call_advance(void)
{
	unsigned ready[STEPS_MAX], count = 0, step;

	for (unsigned i = 1; i <= script.count; i++)
		if (can_advance(i))
			ready[count++] = i;
	if (count == 0) {
		finish(!processes[RUNBOOK_SCRIPT].has_quit &&
		       !processes[RUNBOOK_SCRIPT].is_canceled);
		return;
	}
	step = ready[choose(count)];
	if (processes[step].phase == PHASE_RUNNING)
		end_attempt(step);
	else if (processes[step].phase == PHASE_PROBING)
		end_probe(step);
	else if (processes[step].phase == PHASE_WAITING)
		end_wait(step);
	else
		arrive(step);
}
