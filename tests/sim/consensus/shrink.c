/*
 * Shrinks a failing run by removing habits, troubles and time for as long as it still fails for the
 * same reason. Each removal changes all later events, so the result is not necessarily minimal.
 */
#include <stdio.h>
#include <string.h>

#include "sim/consensus/sim.h"

enum {
	RUNS_MAX = 400
};

struct search {
	struct sim *s;
	struct sim_run *run;
	char word[32]; /* the failure message up to its colon */
	uint32_t runs;
};

static void take_word(const char *failure, char *word, size_t size)
{
	size_t length = strcspn(failure, ":");

	(void)snprintf(word, size, "%.*s", (int)length, failure);
}

/* Run with the given size, and adopt that size if the run still fails for the same reason. */
static bool try(struct search *search, struct plan_size size)
{
	struct sim_run run = *search->run;
	char word[sizeof(search->word)];

	if (search->runs++ >= RUNS_MAX)
		return false;
	run.size = size;
	if (sim_run(search->s, &run))
		return false;
	take_word(search->s->failure, word, sizeof(word));
	if (strcmp(word, search->word) != 0)
		return false;
	size.seconds = search->s->now_us / 1000000 + 1 < size.seconds
			       ? search->s->now_us / 1000000 + 1
			       : size.seconds;
	search->run->size = size;
	return true;
}

/* Clear as many bits as possible, trying large groups first. Return whether any were cleared. */
static bool clear_bits(struct search *search, uint64_t *bits, uint32_t count)
{
	bool has_changed = false;

	for (uint32_t width = count / 2; width > 0; width /= 2)
		for (uint32_t first = 0; first < count; first += width) {
			uint64_t before = *bits;
			uint64_t mask = ((uint64_t)1 << width) - 1;
			struct plan_size size;

			if ((before & mask << first) == 0)
				continue;
			*bits = before & ~(mask << first);
			size = search->run->size;
			*bits = before;
			has_changed = try(search, size) || has_changed;
		}
	return has_changed;
}

void shrink(struct sim *s, struct sim_run *run)
{
	struct search search = { .s = s, .run = run };
	struct plan_size size = run->size;
	bool shows = run->shows, goes_on = true;

	take_word(s->failure, search.word, sizeof(search.word));
	run->shows = false;
	/* Start by dropping what is rarely or never used. */
	size.troubles &= ((uint64_t)1 << PLAN_TROUBLES_MAX / 2) - 1;
	(void)try(&search, size);
	size = run->size;
	size.habits &= (1u << HABITS) - 1;
	size.operations = 0;
	(void)try(&search, size);
	while (goes_on && search.runs < RUNS_MAX) {
		goes_on = clear_bits(&search, &run->size.habits, HABITS);
		goes_on = clear_bits(&search, &run->size.troubles, PLAN_TROUBLES_MAX) || goes_on;
		size = run->size;
		size.seconds /= 2;
		goes_on = (size.seconds > 0 && try(&search, size)) || goes_on;
	}
	run->shows = shows;
	(void)sim_run(s, run); /* leave the smallest run's failure in s */
}
