/*
 * The scripts that the model runs. Steps are numbered from 1 in the order of the text, and adjacent
 * siblings of one group run concurrently. Only a leaf, a step without inner steps, has an effect.
 */
#ifndef SIM_RUNBOOK_SCRIPT_H
#define SIM_RUNBOOK_SCRIPT_H

#include "core/runbook/runbook.h"
#include "sim/consensus/random.h"

enum {
	STEPS_MAX = 6
};

enum kind {
	KIND_PLAIN,
	KIND_TEST, /* --may-fail, and it answers no; the kinds below are only for leaves */
	KIND_KEYED, /* --on-crash rerun; its command uses the ID as a bound key */
	KIND_PROBED,
	KIND_MANUAL,
	KIND_COUNT
};

/* How the second version of a script differs from the first, at one step. */
enum change {
	CHANGE_NONE,
	CHANGE_GUARD, /* the script skips it */
	CHANGE_COMMAND,
	CHANGE_VARIABLE,
	CHANGE_DIRECTORY,
	CHANGE_GAINS_GROUP, /* the first version lacks --parallel, in its whole group */
	CHANGE_COUNT
};

struct script {
	unsigned count;
	struct script_step {
		unsigned outer, group;
		enum kind kind;
	} steps[STEPS_MAX + 1];
	enum change change;
	unsigned changed_step;
};

static inline bool script_is_leaf(const struct script *s, unsigned step)
{
	return step == s->count || s->steps[step + 1].outer != step;
}

static inline bool script_is_within(const struct script *s, unsigned step, unsigned outer)
{
	while (step > outer)
		step = s->steps[step].outer;
	return step == outer;
}

static inline enum change script_change_at(const struct script *s, unsigned step)
{
	return step == s->changed_step ? s->change : CHANGE_NONE;
}

/* Return whether the script waits for step a before it reaches step b. */
bool script_precedes(const struct script *s, unsigned a, unsigned b);

/* Return whether two steps are, or are inside, siblings of one group. a precedes b. */
bool script_shares_group(const struct script *s, unsigned a, unsigned b);

/*
 * Visit the scripts of `count` steps, with every nesting and membership of one group:
 *   - scripts without a change, with every combination of kinds;
 *   - scripts with each change at each step. The other steps are plain, and so is that one
 *     for CHANGE_DIRECTORY and CHANGE_GAINS_GROUP.
 */
void script_enumerate(unsigned count, void (*visit)(const struct script *));

/* Draw a script of three to STEPS_MAX steps, with any kinds, two groups and any change. */
struct script script_draw(struct random *random);

void script_print(const struct script *s);

#endif
