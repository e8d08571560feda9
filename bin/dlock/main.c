/*
 * dlock: run a command under a lock that hosts share.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "common.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&run_verb,   &guard_verb,   &who_verb,   &list_verb,    &check_verb,
	&break_verb, &acquire_verb, &renew_verb, &release_verb, NULL,
};

static const struct opt_tool tool = {
	.name = "dlock",
	.summary = "Runs a command under a lock, on one host or many.",
	.verbs = verbs,
	.default_verb = "run",
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
