/*
 * dcount: counters that many processes and hosts share.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "common.h"

#include "base/banned.h"

static const struct opt_verb *const all[] = {
	&incr_verb,  &decr_verb,  &get_verb,   &set_verb,  &cas_verb, &next_verb,
	&limit_verb, &watch_verb, &reset_verb, &list_verb, &del_verb,
};

enum {
	VERBS = sizeof(all) / sizeof(all[0])
};

int main(int argc, char **argv)
{
	struct opt_verb verbs[VERBS + 1] = { { .name = NULL } };
	const struct opt_tool tool = {
		.name = "dcount",
		.summary =
			"Counts, hands out numbers and waits for them, across processes and hosts.",
		.verbs = verbs,
	};

	for (size_t i = 0; i < VERBS; i++)
		verbs[i] = *all[i];
	return opt_main(&tool, argc, argv);
}
