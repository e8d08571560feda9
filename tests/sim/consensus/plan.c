/*
 * Generates fault plans. Every plan starts with a partition and two crashes, so that no seed is
 * trivial. The remaining troubles are random.
 */
#include "sim/consensus/plan.h"

#include "base/array.h"
#include "sim/consensus/random.h"

enum {
	SECOND = 1000000,
	BY_RULE = 3,
};

struct plan_size plan_size_whole(void)
{
	return (struct plan_size){
		.seconds = 60, .operations = 500, .troubles = UINT64_MAX, .habits = UINT64_MAX
	};
}

static enum trouble_type draw_type(struct random *r, uint64_t habits)
{
	static const enum trouble_type often[] = {
		TROUBLE_CRASH, TROUBLE_CRASH, TROUBLE_CRASH, TROUBLE_CUT,   TROUBLE_CUT,
		TROUBLE_CUT,   TROUBLE_CUT,   TROUBLE_PAUSE, TROUBLE_PAUSE, TROUBLE_POWER,
		TROUBLE_FULL,  TROUBLE_SICK,  TROUBLE_CHURN, TROUBLE_JUMP,  TROUBLE_TRANSFER,
	};
	enum trouble_type type = often[random_below(r, ARRAY_COUNT(often))];

	return type == TROUBLE_JUMP && (habits & HABIT_JUMPS) == 0 ? TROUBLE_CUT : type;
}

static struct plan_trouble draw_trouble(uint64_t seed, uint32_t number, const struct plan *p,
					uint64_t pace_us)
{
	struct random r = random_from(seed, number + 1);
	struct plan_trouble t = { .type = draw_type(&r, p->habits) };

	if (number < BY_RULE) {
		t.type = number == 0 ? TROUBLE_CUT : TROUBLE_CRASH;
		t.at_us = 2 * SECOND + random_below(&r, 50 * SECOND);
	} else {
		t.at_us = SECOND + (number - BY_RULE) * pace_us + random_below(&r, pace_us);
	}
	t.lasts_us = 20000 + random_below(&r, random_happens(&r, 0.2) ? 10 * SECOND : 2 * SECOND);
	t.hits_leader = random_happens(&r, 0.5);
	t.number = random_next(&r);
	if (t.type == TROUBLE_FULL && t.number % 2 == 0)
		t.type = TROUBLE_STALL; /* both delay syncs, so they share their odds */
	return t;
}

/* Choose the habits. odds[] is in the order of enum plan_habit. */
static uint64_t draw_habits(struct random *r)
{
	static const double odds[HABITS] = { 0.5,  0.5, 0.3,  0.8, 0.3, 0.4,
					     0.25, 0.4, 0.08, 0.8, 0.3, 0.15 };
	uint64_t habits = 0;

	for (uint32_t i = 0; i < HABITS; i++)
		if (random_happens(r, odds[i]))
			habits |= 1u << i;
	return habits;
}

void plan_draw(struct plan *p, uint64_t seed, const struct plan_size *size)
{
	static const uint32_t members[] = { 1, 2, 3, 3, 3, 3, 3, 5, 5, 4, 6, 7 };
	struct random r = random_from(seed, 0);
	uint64_t pace_us;

	*p = (struct plan){ .size = *size };
	p->members = members[random_below(&r, ARRAY_COUNT(members))];
	p->habits = draw_habits(&r) & size->habits;
	pace_us = (random_happens(&r, 0.3) ? 1 : 4) * SECOND;
	for (uint32_t i = 0; i < PLAN_TROUBLES_MAX; i++) {
		struct plan_trouble t = draw_trouble(seed, i, p, pace_us);

		if ((size->troubles >> i & 1) != 0 && t.at_us < size->seconds * SECOND)
			p->troubles[p->trouble_count++] = t;
	}
}
