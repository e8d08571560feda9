/*
 * dlock: run a command under a lock that hosts share.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "common.h"

#include "base/banned.h"

static const struct opt_verb *const all[] = {
	&run_verb,   &guard_verb,   &who_verb,   &list_verb,    &check_verb,
	&break_verb, &acquire_verb, &renew_verb, &release_verb,
};

enum {
	VERBS = sizeof(all) / sizeof(all[0])
};

int main(int argc, char **argv)
{
	struct opt_verb verbs[VERBS + 1] = { { .name = NULL } };
	const struct opt_tool tool = {
		.name = "dlock",
		.summary = "Runs a command under a lock, on one host or many.",
		.verbs = verbs,
		.default_verb = "run",
	};

	for (size_t i = 0; i < VERBS; i++)
		verbs[i] = *all[i];
	return opt_main(&tool, argc, argv);
}
