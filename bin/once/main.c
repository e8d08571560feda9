/*
 * once: run a command once per key, on one host or many, and replay its result.
 */
#include <stddef.h>
#include <string.h>

#include "cli/opt.h"
#include "records.h"
#include "run.h"
#include "step_context.h"
#include "steps.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&run_verb,  &step_verb, &status_verb, &steps_verb, &show_verb,
	&list_verb, &mark_verb, &forget_verb, &gc_verb,    NULL,
};

static const struct opt_group groups[] = {
	{ "Run commands", "run" },
	{ "Inspect results", "status" },
	{ "Change results", "mark" },
	{ NULL, NULL },
};

static const struct opt_tool tool = {
	.name = "once",
	.summary = "Run a command once per key, on one host or many.",
	.verbs = verbs,
	.shows_default_options = true,
	.groups = groups,
	.examples = "once invoice-17 -- ./send-invoice 17\n"
		    "once --slot day --retries 2 nightly -- ./backup.sh\n"
		    "once release-1.4 -- sh -ec 'once step build -- make; once step ok --manual'\n",
	.default_verb = "run",
};

/* Return whether the arguments are meant for a step, even if the verb is not in its place. */
static bool mentions_step(char **argv)
{
	for (size_t i = 1; argv[i] != NULL && strcmp(argv[i], "--") != 0; i++)
		if (strcmp(argv[i], step_verb.name) == 0)
			return true;
	return false;
}

int main(int argc, char **argv)
{
	bool is_step = argc > 0 && mentions_step(argv);
	int code = opt_main(&tool, argc, argv);

	if (is_step && code == EXIT_USAGE)
		step_child_report_misuse();
	return code;
}
