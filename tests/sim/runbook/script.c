/*
 * Enumerates, draws and prints scripts.
 */
#include "script.h"

#include <stdio.h>

/* Return the outermost step that contains a but not b. */
static unsigned branch_of(const struct script *s, unsigned a, unsigned b)
{
	while (!script_is_within(s, b, s->steps[a].outer))
		a = s->steps[a].outer;
	return a;
}

bool script_shares_group(const struct script *s, unsigned a, unsigned b)
{
	unsigned group = s->steps[branch_of(s, a, b)].group;

	return group != 0 && group == s->steps[branch_of(s, b, a)].group;
}

bool script_precedes(const struct script *s, unsigned a, unsigned b)
{
	if (a >= b || script_is_within(s, b, a))
		return false;
	a = branch_of(s, a, b);
	for (unsigned i = a; i <= b; i++)
		if (s->steps[i].outer == s->steps[a].outer &&
		    (s->steps[i].group == 0 || s->steps[i].group != s->steps[a].group))
			return true;
	return false;
}

/* Return whether a step can follow the previous one in a text. */
static bool is_placed(const struct script *s, unsigned step)
{
	unsigned outer = s->steps[step].outer;

	return script_is_within(s, step - 1, outer) && s->steps[outer].kind <= KIND_TEST;
}

static bool change_applies(const struct script *s)
{
	const struct script_step *step = &s->steps[s->changed_step];

	return s->change != CHANGE_GAINS_GROUP || step->group != 0;
}

static bool is_plain_except(const struct script *s, unsigned step)
{
	for (unsigned i = 1; i <= s->count; i++)
		if (i != step && s->steps[i].kind != KIND_PLAIN)
			return false;
	return true;
}

/* Return whether the script only swaps two concurrent leaves of another. */
static bool is_permutation(const struct script *s)
{
	for (unsigned i = 2; i <= s->count; i++) {
		const struct script_step *a = &s->steps[i - 1], *b = &s->steps[i];

		if (a->outer == b->outer && script_is_leaf(s, i) && !script_precedes(s, i - 1, i) &&
		    a->kind > b->kind)
			return true;
	}
	return false;
}

static bool is_listed_change(const struct script *s)
{
	for (unsigned i = 1; i < s->changed_step && s->change == CHANGE_GAINS_GROUP; i++)
		if (s->steps[i].group != 0)
			return false; /* it is the same change as that of step i */
	if (s->change == CHANGE_DIRECTORY || s->change == CHANGE_GAINS_GROUP)
		return is_plain_except(s, RUNBOOK_SCRIPT);
	return is_plain_except(s, s->changed_step);
}

static void visit_changes(struct script s, void (*visit)(const struct script *))
{
	visit(&s);
	for (s.changed_step = 1; s.changed_step <= s.count; s.changed_step++)
		for (s.change = CHANGE_GUARD; s.change < CHANGE_COUNT; s.change++)
			if (change_applies(&s) && is_listed_change(&s))
				visit(&s);
}

static void extend(struct script s, unsigned count, void (*visit)(const struct script *))
{
	struct script_step *step;

	if (s.count == count) {
		if (!is_permutation(&s))
			visit_changes(s, visit);
		return;
	}
	step = &s.steps[++s.count];
	for (step->outer = 0; step->outer < s.count; step->outer++)
		for (unsigned i = 0; i < KIND_COUNT * 2 && is_placed(&s, s.count); i++) {
			step->group = i % 2;
			step->kind = i / 2;
			extend(s, count, visit);
		}
}

void script_enumerate(unsigned count, void (*visit)(const struct script *))
{
	extend((struct script){ .count = 0 }, count, visit);
}

struct script script_draw(struct random *random)
{
	unsigned count = 3 + random_below(random, STEPS_MAX - 2);
	struct script s = { .count = 0 };

	while (s.count < count) {
		struct script_step *step = &s.steps[++s.count];

		step->outer = random_happens(random, 0.7) ? random_below(random, s.count) : 0;
		step->group = random_happens(random, 0.4) ? 1 + random_happens(random, 0.2) : 0;
		step->kind = random_below(random, KIND_COUNT);
		if (!is_placed(&s, s.count))
			s.count--;
	}
	s.changed_step = 1 + random_below(random, count);
	s.change = random_below(random, CHANGE_COUNT);
	if (!change_applies(&s))
		s.change = CHANGE_NONE;
	return s;
}

void script_print(const struct script *s)
{
	static const char *const kinds[] = { "plain", "test", "keyed", "probed", "manual" };
	static const char *const groups[] = { "", " --parallel a", " --parallel b" };
	static const char *const changes[] = { "",
					       ", guarded",
					       ", changes its command",
					       ", changes a variable",
					       ", changes its directory",
					       ", gains its group" };

	for (unsigned i = 1; i <= s->count; i++) {
		const struct script_step *step = &s->steps[i];

		for (unsigned outer = step->outer; outer != 0; outer = s->steps[outer].outer)
			putchar('\t');
		printf("step %u%s: %s%s\n", i, groups[step->group], kinds[step->kind],
		       changes[script_change_at(s, i)]);
	}
}
