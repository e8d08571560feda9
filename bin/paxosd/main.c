/*
 * paxosd: a member of a replicated key-value store.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include <stddef.h>

#include "cli/opt.h"
#include "bin/paxosd/verbs/options.h"
#include "bin/paxosd/verbs/run.h"

#include "base/banned.h"

static struct paxosd_config config;

static opt_run start;

static const struct opt_verb run_verb = {
	.name = "run",
	.summary = "Run a member of a replicated key-value store.",
	.operands = "",
	.options = run_options,
	.groups = run_option_groups,
	.config = &config,
	.run = start,
	.example = "# To try a cluster of three members on this host, write: paxosd --dev 3\n"
		   "paxosd --new -d data\n",
};

static enum exit_code start(const void *given, struct opt_operands operands, struct out *out)
{
	(void)given; /* the same as run_verb.config */
	return run(&run_verb, operands, out);
}

static const struct opt_verb *const verbs[] = { &run_verb, NULL };

static const struct opt_tool tool = {
	.name = "paxosd",
	.summary = "Run a replicated key-value store that serves the etcd v3 API.",
	.verbs = verbs,
	.default_verb = "run",
};

int main(int argc, char **argv)
{
	config.temp_dir = getenv("TMPDIR");
	return opt_main(&tool, argc, argv);
}
