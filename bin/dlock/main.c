/*
 * dlock: run a command under a distributed lock.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "bin/dlock/verbs/common.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&run_verb, &guard_verb, &acquire_verb, &renew_verb, &release_verb,
	&who_verb, &list_verb,  &check_verb,   &break_verb, NULL,
};

static const struct opt_group groups[] = {
	{ "Run commands", "run" },
	{ "Hold a lock across several commands", "acquire" },
	{ "Inspect and recover", "who" },
	{ NULL, NULL },
};

static const struct opt_tool tool = {
	.name = "dlock",
	.summary = "Run a command under a lock, on one host or many.",
	.verbs = verbs,
	.lazy_verbs = "*",
	.shows_default_options = true,
	.groups = groups,
	.needs_store = true,
	.examples = "dlock deploy -- ./deploy.sh\n"
		    "dlock --no-wait report -- ./report.sh\n"
		    "dlock db --also files -- ./backup.sh\n"
		    "dlock --slots 2 --stop-on-failure restart -- systemctl restart web\n",
	.default_verb = "run",
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
