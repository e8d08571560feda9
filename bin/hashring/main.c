/*
 * hashring: keys in, nodes out.
 */
#include "base/exit.h"
#include "cli/opt.h"
#include "codec/accel/cpu.h"
#include "verbs.h"

#define BANNED_HOME_OF_ENVIRONMENT
#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&map_verb,  &grep_verb, &split_verb, &explain_verb,   &stats_verb,
	&plan_verb, &node_verb, &lint_verb,  &import_verb,    &export_verb,
	&tune_verb, &dump_verb, &plot_verb,  &self_test_verb, NULL,
};

static const struct opt_tool tool = {
	.name = "hashring",
	.summary = "Maps keys to nodes by consistent hashing.",
	.verbs = verbs,
};

int main(int argc, char **argv)
{
	enum exit_code code = cpu_restrict_tool(tool.name, getenv("HOLDFAST_CPU"));

	return code == EXIT_YES ? opt_main(&tool, argc, argv) : (int)code;
}
