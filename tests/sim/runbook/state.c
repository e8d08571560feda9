/*
 * Decides which states of the world are the same. Leaving out what cannot influence a later
 * decision makes the search many times smaller. Random histories do not depend on this file.
 *
 *   - A generation or a count of releases only grows, so it matters only whether a key has it.
 *   - Positions are compared only between siblings that are not in one group.
 *   - A call's copy of a record differs from the store only in its state and group.
 */
#include "base/splitmix.h"
#include "world.h"

/* Append a value of a given width to a word. */
static inline void pack(uint64_t *word, unsigned value, unsigned bits)
{
	*word = *word << bits | value;
}

static uint64_t mix(uint64_t hash, uint64_t word)
{
	hash ^= word;
	return splitmix_next(&hash);
}

static unsigned earlier_siblings(const struct record *r, unsigned step)
{
	unsigned set = 0;

	for (unsigned i = 1; i <= script.count; i++)
		if (r[i].position < r[step].position && r[i].state != STEP_NEW &&
		    script.steps[i].outer == script.steps[step].outer &&
		    (r[i].group <= STEP_ANY_GROUP || r[i].group != r[step].group))
			set |= 1U << i;
	return set;
}

static inline void pack_record(uint64_t *word, const struct record *r)
{
	pack(word, r->state, 4);
	pack(word, r->state == STEP_DONE && r->code != 0, 1);
	pack(word, r->command | r->directory | r->variable, 2); /* one is in use */
	pack(word, r->group, 2);
}

static inline void pack_key(uint64_t *word, const struct key *key, const struct record *r)
{
	bool is_current = key->generation == r->generation;

	pack(word, is_current ? key->remembered_at : 0, 2);
	pack(word, is_current ? key->bound_to : 0, 2);
	pack(word, is_current && key->has_expired, 1);
	pack(word, is_current && key->is_released, 1);
}

static inline void pack_process(uint64_t *word, unsigned step)
{
	const struct process *p = &world.call.processes[step];
	const struct runbook_step *s = &world.call.steps[step];

	pack(word, p->phase, 3);
	pack(word, s->record.state, 4);
	pack(word, s->record.definition.group, 2);
	pack(word, s->is_reached, 1);
	pack(word, s->is_active, 1);
	if (step != RUNBOOK_SCRIPT && !s->is_active) {
		pack(word, 0, 6);
		return;
	}
	pack(word, p->may_retry, 1);
	pack(word, p->has_quit, 1);
	pack(word, p->has_exited, 1);
	pack(word, p->is_canceled, 1);
	pack(word, s->attempt.follows_crash, 1);
	pack(word, s->attempt.is_stopped, 1);
}

static uint64_t step_word(unsigned step)
{
	const struct record *r = &world.records[step];
	const struct effect *e = &world.effects[step];
	uint64_t word = earlier_siblings(world.records, step);

	pack_record(&word, r);
	if (script.steps[step].kind == KIND_KEYED)
		pack_key(&word, &world.keys[step], r);
	pack(&word, e->is_present, 1);
	if (step == script.changed_step) {
		pack(&word, e->has_ever_started, 1);
		pack(&word, e->input, 2);
		pack(&word, e->attempted_input, 2);
	}
	if (world.has_backup) {
		pack(&word, world.backup[step].state, 4);
		pack(&word, earlier_siblings(world.backup, step), STEPS_MAX + 1);
	}
	if (world.has_call)
		pack_process(&word, step);
	return word;
}

static uint64_t run_word(void)
{
	uint64_t word = world.faults_left;

	pack(&word, world.run_state, 2);
	pack(&word, world.late_step, 3);
	pack_record(&word, &world.late_record);
	pack(&word, world.version, 2);
	pack(&word, world.place, 2);
	pack(&word, world.exempt_steps, 8);
	pack(&word, world.is_input_exempt, 1);
	pack(&word, world.has_backup, 1);
	pack(&word, world.is_assuming, 1);
	pack(&word, world.hint_reason, 8);
	pack(&word, world.hint_step, 3);
	pack(&word, world.has_call, 1);
	return word;
}

static uint64_t call_word(void)
{
	uint64_t word = world.call.marked_step;

	pack_process(&word, RUNBOOK_SCRIPT);
	pack(&word, world.call.rules.has_unnamed, 1);
	/* A named step may follow the step that has stopped the script. */
	for (unsigned i = 0; i <= script.count && world.is_assuming; i++)
		pack(&word, world.call.steps[i].attempt.stopped_at, 3);
	return word;
}

uint64_t state_hash(void)
{
	uint64_t hash = mix(0, run_word());

	for (unsigned i = 1; i <= script.count; i++)
		hash = mix(hash, step_word(i));
	return world.has_call ? mix(hash, call_word()) : hash;
}
