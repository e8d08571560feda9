/*
 * rpc: commands on other hosts, with their arguments, streams and exit status.
 */
#include <string.h>

#include "rpc/server/launch.h"
#include "verbs.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&serve_verb, &call_verb, &map_verb, &list_verb, &ping_verb, &stat_verb, &drain_verb, NULL,
};

static const struct opt_tool tool = {
	.name = "rpc",
	.summary = "Calls commands on other hosts, and lets others call commands here.",
	.verbs = verbs,
};

int main(int argc, char **argv)
{
	if (argc > 1 && strcmp(argv[1], LAUNCH_OPTION) == 0)
		return launch_main(argc - 2, argv + 2);
	return opt_main(&tool, argc, argv);
}
