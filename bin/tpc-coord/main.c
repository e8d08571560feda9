/*
 * tpc-coord: changes databases, files and services atomically with two-phase commit.
 */
#include "verbs.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&run_verb,    &recover_verb, &list_verb,   &outcome_verb, &serve_verb,
	&begin_verb,  &exec_verb,    &commit_verb, &abort_verb,   &resolve_verb,
	&forget_verb, &orphans_verb, &check_verb,  &dump_verb,    NULL,
};

static const struct opt_group groups[] = {
	{ "Run and recover transactions", "run" },
	{ "Interactive transactions", "serve" },
	{ "Manual repair", "resolve" },
	{ "Diagnostics", "orphans" },
	{ NULL, NULL },
};

static const struct opt_tool tool = {
	.name = "tpc-coord",
	.summary = "Change databases, files and services atomically with two-phase commit.",
	.verbs = verbs,
	.groups = groups,
	.examples = "tpc-coord run --gid invoice-17 transfer.plan\n"
		    "tpc-coord recover --every 10s\n"
		    "tpc-coord list\n",
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
