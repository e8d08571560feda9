/*
 * tpc-coord: changes databases, files and services atomically with two-phase commit.
 */
#include <sys/resource.h>

#include "core/txn/txn.h"
#include "os/thread.h"
#include "bin/tpc-coord/verbs/verbs.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&run_verb,   &recover_verb, &list_verb,      &outcome_verb, &serve_verb,  &begin_verb,
	&exec_verb,  &commit_verb,  &abort_verb,     &resolve_verb, &forget_verb, &orphans_verb,
	&check_verb, &dump_verb,    &file_hook_verb, NULL,
};

static const struct opt_group groups[] = {
	{ "Run and recover transactions", "run" },
	{ "Interactive transactions", "serve" },
	{ "Manual repair", "resolve" },
	{ "Diagnostics", "orphans" },
	{ "On the hosts of participants", "file-hook" },
	{ NULL, NULL },
};

static const struct opt_tool tool = {
	.name = "tpc-coord",
	.summary = "Change databases, files and services atomically with two-phase commit.",
	.verbs = verbs,
	.groups = groups,
	.examples = "tpc-coord run --id invoice-17 transfer.plan\n"
		    "tpc-coord recover --every 10s\n"
		    "tpc-coord list\n",
};

/* The usual limit of 1024 descriptors is too low for a hook's pipes in every branch. */
static void raise_fd_limit(void)
{
	const rlim_t wanted = 16 * TXN_BRANCHES_MAX;
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) < 0 || files.rlim_cur >= wanted)
		return;
	files.rlim_cur = files.rlim_max < wanted ? files.rlim_max : wanted;
	(void)setrlimit(RLIMIT_NOFILE, &files); /* on failure, a large transaction may abort */
}

int main(int argc, char **argv)
{
	raise_fd_limit();
	return thread_end_main(opt_main(&tool, argc, argv));
}
