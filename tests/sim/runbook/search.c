/*
 * A depth-first search. An event is ordinary code that calls choose(); the search repeats it from a
 * copy of the world until it has made every sequence of choices. States are identified by a 64-bit
 * hash. They include the number of faults left, so a cycle has no fault, and violates LIVE.
 */
#include <setjmp.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "world.h"

enum {
	CHOICES_MAX = 64, /* in one event */
	EVENTS_MAX = 500, /* in one history */
	LINES_MAX = EVENTS_MAX * 32,
	FIRST_SLOTS = 1024
};

#define ENDLESS "LIVE: following the hints does not finish it"

struct choices {
	unsigned length, next;
	uint8_t taken[CHOICES_MAX], count[CHOICES_MAX];
};

struct hash_set {
	uint64_t *slots;
	size_t size, count;
};

struct script script;
struct world world;

static struct {
	struct choices *choices;
	struct random *random; /* if it is set, it makes the choices */
	double fault_odds;
	jmp_buf death;
	struct hash_set seen;
	uint64_t path[EVENTS_MAX], events;
	unsigned line_count;
	struct line {
		unsigned step;
		const char *text;
	} lines[LINES_MAX];
} search;

/* --- Failures. */

void trace(unsigned step, const char *text)
{
	assert(search.line_count < LINES_MAX);
	search.lines[search.line_count++] = (struct line){ step, text };
}

void search_fail(const char *line)
{
	script_print(&script);
	for (const struct line *l = search.lines; l < search.lines + search.line_count; l++)
		if (l->step == RUNBOOK_SCRIPT)
			printf("  run: %s\n", l->text);
		else
			printf("    step %u: %s\n", l->step, l->text);
	printf("not ok - %s\n", line);
	exit(1);
}

void require(bool holds, unsigned step, const char *text)
{
	if (holds)
		return;
	trace(step, "violates an invariant");
	search_fail(text);
}

/* --- Choices. */

unsigned choose(unsigned count)
{
	struct choices *c = search.choices;

	if (search.random != NULL)
		return random_below(search.random, count);
	if (c->next == c->length) {
		assert(c->length < CHOICES_MAX);
		c->taken[c->length] = 0;
		c->count[c->length++] = count;
	}
	return c->taken[c->next++];
}

static bool next_choices(struct choices *c)
{
	while (c->length > 0 && ++c->taken[c->length - 1] == c->count[c->length - 1])
		c->length--;
	c->next = 0;
	return c->length > 0;
}

bool happens(unsigned step, const char *text)
{
	if (choose(2) == 0)
		return false;
	trace(step, text);
	return true;
}

bool fault(unsigned step, const char *text)
{
	/* A call offers many more occasions, so a random history passes over most of those. */
	if (world.faults_left == 0 ||
	    (search.random != NULL &&
	     !random_happens(search.random, world.has_call ? search.fault_odds : 0.3)) ||
	    !happens(step, text))
		return false;
	world.faults_left--;
	for (; step != RUNBOOK_SCRIPT; step = script.steps[step].outer)
		world.call.processes[step].may_retry = true;
	return true;
}

void die(void)
{
	world.has_call = false;
	longjmp(search.death, 1);
}

/* --- States. */

/* Add a hash other than 0, and return whether it is new. */
static bool add_hash(struct hash_set *set, uint64_t hash)
{
	size_t i;

	if (set->count * 2 >= set->size) {
		struct hash_set old = *set;

		*set = (struct hash_set){ .size = old.size == 0 ? FIRST_SLOTS : old.size * 4 };
		set->slots = mem_zalloc(set->size, sizeof(hash));
		for (i = 0; i < old.size; i++)
			if (old.slots[i] != 0)
				add_hash(set, old.slots[i]);
		mem_free(old.slots);
	}
	for (i = hash & (set->size - 1); set->slots[i] != 0; i = (i + 1) & (set->size - 1))
		if (set->slots[i] == hash)
			return false;
	set->slots[i] = hash;
	set->count++;
	return true;
}

static size_t world_size(void)
{
	if (!world.has_call)
		return offsetof(struct world, call);
	return offsetof(struct world, call.steps) +
	       (script.count + 1) * sizeof(world.call.steps[0]);
}

static bool is_new_state(unsigned depth)
{
	uint64_t hash = state_hash();

	require(depth < EVENTS_MAX, RUNBOOK_SCRIPT, ENDLESS);
	search.path[depth] = hash;
	if (add_hash(&search.seen, hash))
		return true;
	for (unsigned i = 0; i < depth; i++)
		require(search.path[i] != hash, RUNBOOK_SCRIPT, ENDLESS);
	return false;
}

/* --- Histories. */

static void advance(void)
{
	search.events++;
	if (setjmp(search.death) != 0)
		return;
	if (world.has_call)
		call_advance();
	else
		operator_advance();
}

static void explore(unsigned depth)
{
	unsigned line_count = search.line_count;
	struct choices choices = { .length = 0 };
	size_t size = world_size();
	struct world before;

	memcpy(&before, &world, size);
	for (;;) {
		search.choices = &choices;
		advance();
		search.choices = NULL;
		if (!world.is_over && is_new_state(depth))
			explore(depth + 1);
		if (!next_choices(&choices))
			return;
		memcpy(&world, &before, size);
		search.line_count = line_count;
	}
}

static void begin(const struct script *s, unsigned faults, struct random *random)
{
	script = *s;
	world = (struct world){ .faults_left = faults, .place = PLACE_HOME };
	search.random = random;
	search.events = search.line_count = 0;
}

uint64_t search_all(const struct script *s, unsigned faults)
{
	begin(s, faults, NULL);
	explore(0);
	mem_free(search.seen.slots);
	search.seen = (struct hash_set){ .slots = NULL };
	return search.events;
}

uint64_t search_one(const struct script *s, unsigned faults, struct random *random)
{
	begin(s, faults, random);
	search.fault_odds = 0.02 * (1 + random_below(random, 8));
	while (!world.is_over) {
		require(search.events < EVENTS_MAX, RUNBOOK_SCRIPT, ENDLESS);
		advance();
	}
	return search.events;
}
