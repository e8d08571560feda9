/*
 * lincheck checks histories of operations for linearizability. This file defines its options.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "core/history/event.h"
#include "core/history/model.h"
#include "os/thread_pool.h"
#include "check.h"

#include "base/banned.h"

static struct lincheck_config config = { .memory_max = (uint64_t)1 << 30 };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "model", .letter = 'm', OPT_BIND(OPT_CHOICE, struct lincheck_config, model),
	  .argument = "MODEL", .choices = history_model_names,
	  .help = "object model: register (default), cas, kv, counter or lock" },
	{ .name = "init", .letter = 'i', OPT_BIND(OPT_TEXT, struct lincheck_config, initial),
	  .argument = "VALUE",
	  .help = "initial value of each key (default: nil, or 0 for a counter)" },
	{ .name = "format", .letter = 'f', OPT_BIND(OPT_CHOICE, struct lincheck_config, format),
	  .argument = "FORMAT", .choices = history_event_format_names,
	  .help = "format of the history: auto (default), tsv, json or jepsen" },
	{ .name = "timeout", OPT_BIND(OPT_SECONDS, struct lincheck_config, timeout_ms),
	  .argument = "TIME", .min = 1, .max = UINT32_MAX,
	  .help = "give up after this time (default: never)" },
	{ .name = "mem", .letter = 'M', OPT_BIND(OPT_SIZE, struct lincheck_config, memory_max),
	  .argument = "SIZE", .min = 1 << 20, .max = (uint64_t)1 << 50,
	  .help = "memory limit for the search (default: 1G)" },
	{ .name = "jobs", .letter = 'j', OPT_BIND(OPT_NUMBER, struct lincheck_config, jobs),
	  .argument = "N", .min = 1, .max = LIMIT_JOBS,
	  .help = "number of keys to check in parallel (default: one per processor)" },
	{ .name = "svg", OPT_BIND(OPT_TEXT, struct lincheck_config, svg), .argument = "FILE",
	  .hint = OPT_HINT_FILE,
	  .help = "draw the first failing key, or else the first key, as SVG in FILE" },
	{ .name = "json", OPT_BIND(OPT_FLAG, struct lincheck_config, is_json), .value = 1,
	  .help = "write one JSON object per line" },
	{ .name = NULL },
};
/* clang-format on */

static const struct opt_verb check_verb = {
	.name = "check",
	.summary = "Check whether a history of operations is linearizable.",
	.operands = "[FILE]",
	.hint = OPT_HINT_FILE,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = check_run,
};

static const struct opt_verb *const verbs[] = { &check_verb, NULL };

static const struct opt_tool tool = {
	.name = "lincheck",
	.summary = "Check histories of operations for linearizability.",
	.verbs = verbs,
	.default_verb = "check",
	.shows_default_options = true,
	.examples = "lincheck history.tsv\n"
		    "lincheck --model cas --svg window.svg history.edn\n",
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
