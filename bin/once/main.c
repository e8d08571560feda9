/*
 * once: run a command once per key, on one host or many, and replay its result.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "gc.h"
#include "records.h"
#include "run.h"

#include "base/banned.h"

#define COMMON_DEFAULTS { .store = STORE_OPTIONS_DEFAULTS }

static struct once_options records_config = COMMON_DEFAULTS;
static struct forget_config forget_config = { .common = COMMON_DEFAULTS };
static struct gc_config clean_config = { .common = COMMON_DEFAULTS, .older_ms = 2592000000 };

/* clang-format off */
static const struct opt records_options[] = {
	OPT_JSON(once_options),
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt gc_options[] = {
	{ .name = "older", .kind = OPT_DURATION, .argument = "TIME", .max = (uint64_t)1 << 40,
	  .offset = offsetof(struct gc_config, older_ms),
	  .help = "minimum age of the results to delete (default: 30d)" },
	{ .name = "crashed", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct gc_config, takes_crashed),
	  .help = "also delete crashed runs, so that their commands can run again" },
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt forget_options[] = {
	{ .name = "if-where", .kind = OPT_TEXT, .argument = "HOST:PID",
	  .offset = offsetof(struct forget_config, where),
	  .help = "forget the key only if this process made its latest run" },
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt plain_options[] = {
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt_verb status_verb = {
	.name = "status", .summary = "Show the state and exit status of a key.",
	.hint = OPT_HINT_NAME, .operands = "KEY", .operands_min = 1, .operands_max = 1,
	.options = records_options, .config = &records_config, .run = status_run,
};

static const struct opt_verb show_verb = {
	.name = "show", .summary = "Print the stored output of a key.",
	.hint = OPT_HINT_NAME, .operands = "KEY", .operands_min = 1, .operands_max = 1,
	.options = plain_options, .config = &records_config, .run = show_run,
};

static const struct opt_verb list_verb = {
	.name = "list", .summary = "List all keys, or those that start with PREFIX.",
	.hint = OPT_HINT_NAME, .operands = "[PREFIX]", .operands_max = 1,
	.options = records_options, .config = &records_config, .run = list_run,
};

static const struct opt_verb gc_verb = {
	.name = "gc", .summary = "Delete old results and print their keys.",
	.hint = OPT_HINT_NAME, .operands = "[PREFIX]", .operands_max = 1,
	.options = gc_options, .config = &clean_config, .run = gc_run,
};

static const struct opt_verb forget_verb = {
	.name = "forget", .summary = "Delete a key, so that its command can run again.",
	.hint = OPT_HINT_NAME, .operands = "KEY", .operands_min = 1, .operands_max = 1,
	.options = forget_options, .config = &forget_config, .run = forget_run,
};

static const struct opt_verb *const verbs[] = {
	&run_verb, &status_verb, &show_verb, &list_verb, &forget_verb, &gc_verb, NULL,
};
/* clang-format on */

static const struct opt_group groups[] = {
	{ "Run commands", "run" },
	{ "Inspect results", "status" },
	{ "Delete results", "forget" },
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
		    "once list nightly\n",
	.default_verb = "run",
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
