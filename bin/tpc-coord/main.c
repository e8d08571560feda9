/*
 * tpc-coord: changes in databases, files and services together, or not at all.
 */
#include "verbs.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&run_verb,     &serve_verb,   &begin_verb, &exec_verb,    &commit_verb,
	&abort_verb,   &recover_verb, &list_verb,  &resolve_verb, &forget_verb,
	&orphans_verb, &check_verb,   &dump_verb,  NULL,
};

static const struct opt_tool tool = {
	.name = "tpc-coord",
	.summary = "Changes databases, files and services together, or not at all.",
	.verbs = verbs,
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
