/*
 * rpc: run commands on other hosts, with their arguments, streams and exit status.
 */
#include <string.h>

#include "bin/rpc/exec/launch.h"
#include "bin/rpc/job/job_runner.h"
#include "bin/rpc/verbs/verbs.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&call_verb,   &fleet_verb, &list_verb,    &jobs_verb,  &attach_verb,
	&cancel_verb, &rerun_verb, &resolve_verb, &serve_verb, &drain_verb,
	&ping_verb,   &stat_verb,  NULL,
};

static const struct opt_group groups[] = {
	{ .title = "Call commands", .first = "call" },
	{ .title = "Manage the jobs of call --detach", .first = "jobs" },
	{ .title = "Run a server", .first = "serve" },
	{ .title = "Diagnose a server", .first = "ping" },
	{ .title = NULL },
};

static const struct opt_tool tool = {
	.name = "rpc",
	.summary = "Run commands on other hosts, and offer local commands to remote clients.",
	.verbs = verbs,
	.lazy_verbs = "call list jobs ping stat",
	.groups = groups,
	.examples = "rpc serve -l '*:7070' -k /etc/rpc.key -m 'count=wc -l'\n"
		    "rpc call -k /etc/rpc.key web1 count <access.log\n"
		    "rpc fleet --batch 10 --max-failures 2 hosts.txt restart\n",
};

int main(int argc, char **argv)
{
	if (argc > 1 && strcmp(argv[1], LAUNCH_OPTION) == 0)
		return launch_main(argc - 2, argv + 2);
	if (argc > 1 && strcmp(argv[1], JOB_RUNNER_OPTION) == 0)
		return job_runner_main(argc - 2, argv + 2);
	return opt_main(&tool, argc, argv);
}
