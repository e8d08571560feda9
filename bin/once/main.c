/*
 * once: run a command once for each key, on one host or many, and give its result again.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "gc.h"
#include "records.h"
#include "run.h"

#include "base/banned.h"

#define COMMON_DEFAULTS \
	{ \
		.store = STORE_OPTIONS_DEFAULTS \
	}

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
	  .help = "those that are older than this (default: 30d)" },
	{ .name = "crashed", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct gc_config, takes_crashed),
	  .help = "runs that died too: their commands may run again" },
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
	.name = "status", .summary = "Writes a key, its state, exit status and time.",
	.hint = OPT_HINT_NAME, .operands = "KEY", .operands_min = 1, .operands_max = 1,
	.options = records_options, .config = &records_config, .run = status_run,
};

static const struct opt_verb show_verb = {
	.name = "show", .summary = "Writes what the command of a key wrote.",
	.hint = OPT_HINT_NAME, .operands = "KEY", .operands_min = 1, .operands_max = 1,
	.options = plain_options, .config = &records_config, .run = show_run,
};

static const struct opt_verb list_verb = {
	.name = "list", .summary = "Writes all keys, or those that start with PREFIX.",
	.hint = OPT_HINT_NAME, .operands = "[PREFIX]", .operands_max = 1,
	.options = records_options, .config = &records_config, .run = list_run,
};

static const struct opt_verb gc_verb = {
	.name = "gc", .summary = "Forgets old results, and writes their keys.",
	.hint = OPT_HINT_NAME, .operands = "[PREFIX]", .operands_max = 1,
	.options = gc_options, .config = &clean_config, .run = gc_run,
};

static const struct opt_verb forget_verb = {
	.name = "forget", .summary = "Forgets a key, so that its command runs again.",
	.hint = OPT_HINT_NAME, .operands = "KEY", .operands_min = 1, .operands_max = 1,
	.options = forget_options, .config = &forget_config, .run = forget_run,
};

static const struct opt_verb *const verbs[] = {
	&run_verb, &status_verb, &show_verb, &list_verb, &gc_verb, &forget_verb, NULL,
};
/* clang-format on */

static const struct opt_tool tool = {
	.name = "once",
	.summary = "Runs a command once for each key, on one host or many.",
	.verbs = verbs,
	.default_verb = "run",
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
