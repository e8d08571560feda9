/*
 * The records, with the conditions that bin/once puts on their writes.
 *
 * A call that was taken over can write only the result of an attempt, and only while that step is
 * unchanged. Other calls read the steps when they begin, so it suffices to deliver such a result
 * between calls. At any other moment, a takeover is the same as a crash.
 */
#include <string.h>

#include "world.h"

const struct step_variable *store_variable(unsigned value, bool is_exempt)
{
	static const struct step_variable variables[2][3] = {
		{ { 1, 0, false }, { 1, 1, false }, { 1, 2, false } },
		{ { 1, 0, true }, { 1, 1, true }, { 1, 2, true } },
	};

	return &variables[is_exempt][value];
}

static struct record encode(const struct step_record *r)
{
	const struct step_definition *d = &r->definition;

	return (struct record){ .state = r->state,
				.code = r->code,
				.position = r->position,
				.generation = r->generation,
				.releases = r->releases,
				.command = d->command,
				.directory = d->directory,
				.group = d->group,
				.variable = d->variables[0].value };
}

void store_read(struct runbook *r, unsigned step)
{
	const struct record *s = &world.records[step];
	struct step_record record = {
		.state = s->state,
		.code = s->code,
		.position = s->position,
		.generation = s->generation,
		.releases = s->releases,
		.definition = { .command = s->command,
				.directory = s->directory,
				.group = s->group,
				.variable_count = 1,
				.variables = store_variable(s->variable, false) },
	};

	runbook_restore(r, step, &record, world.has_call);
}

void store_load(struct runbook *r, struct runbook_step *steps)
{
	runbook_init(r, world.run_state, steps);
	for (unsigned i = 1; i <= script.count; i++) {
		runbook_add(r, script.steps[i].outer, is_exempt(i));
		steps[i].is_manual = script.steps[i].kind == KIND_MANUAL;
		if (world.records[i].state != STEP_NEW)
			store_read(r, i);
	}
}

static void put(unsigned step, struct record record)
{
	static const char *const texts[] = {
		[STEP_RUNNING] = "stored as running", [STEP_CRASHED] = "stored as crashed",
		[STEP_FAILED] = "stored as failed",   [STEP_DONE] = "stored as done",
		[STEP_WAITING] = "stored as waiting", [STEP_PENDING] = "stored as pending",
	};

	trace(step, texts[record.state]);
	world.records[step] = record;
	if (step == world.late_step) {
		world.late_step = RUNBOOK_SCRIPT;
		world.late_record = (struct record){ .state = STEP_NEW };
	}
}

bool store_write_next(struct runbook *r, uint32_t *step_out)
{
	static const char *const texts[] = { "stored as open", "stored as done" };
	uint32_t step;

	if (!runbook_next_write(r, &step))
		return false;
	if (fault(step, "crash before its write"))
		die();
	if (world.has_call && !world.has_backup && script.change == CHANGE_NONE &&
	    fault(step, "the last backup precedes its write")) {
		world.has_backup = true;
		memcpy(world.backup, world.records, sizeof(world.backup));
	}
	if (step == RUNBOOK_SCRIPT) {
		trace(step, texts[r->state]);
		world.run_state = r->state;
	} else if (!world.has_call || step != world.call.marked_step) {
		put(step, encode(&r->steps[step].record));
	} else if (r->steps[step].record.state != STEP_WAITING) {
		trace(step, "its write conflicts with the mark");
		die();
	}
	runbook_written(r);
	*step_out = step;
	return true;
}

void store_write_all(struct runbook *r)
{
	uint32_t step;

	while (store_write_next(r, &step))
		continue;
}

void store_write_result(struct runbook *r, unsigned step)
{
	if (fault(step, "takeover before its result is written")) {
		world.late_step = step;
		world.late_record = encode(&r->steps[step].record);
		die();
	}
	store_write_all(r);
}

void store_write_late_result(void)
{
	put(world.late_step, world.late_record);
}

void store_restore(void)
{
	memcpy(world.records, world.backup, sizeof(world.records));
	for (unsigned i = 1; i <= script.count; i++)
		if (world.records[i].state == STEP_NEW)
			world.keys[i] = (struct key){};
	world.has_backup = false;
	world.run_state = RUNBOOK_OPEN;
	world.late_step = RUNBOOK_SCRIPT;
	world.late_record = (struct record){ .state = STEP_NEW };
}
