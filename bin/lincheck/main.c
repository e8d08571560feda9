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
	{ .name = "model", .letter = 'm', .kind = OPT_CHOICE, .argument = "MODEL",
	  .choices = history_model_names, .offset = offsetof(struct lincheck_config, model),
	  .help = "object model: register (default), cas, kv, counter or lock" },
	{ .name = "init", .letter = 'i', .kind = OPT_TEXT, .argument = "VALUE",
	  .offset = offsetof(struct lincheck_config, initial),
	  .help = "initial value of each key (default: nil, or 0 for a counter)" },
	{ .name = "format", .letter = 'f', .kind = OPT_CHOICE, .argument = "FORMAT",
	  .choices = history_event_format_names, .offset = offsetof(struct lincheck_config, format),
	  .help = "format of the history: auto (default), tsv, json or jepsen" },
	{ .name = "timeout", .kind = OPT_SECONDS, .argument = "TIME", .min = 1,
	  .max = UINT32_MAX, .offset = offsetof(struct lincheck_config, timeout_ms),
	  .help = "give up after this time (default: never)" },
	{ .name = "mem", .letter = 'M', .kind = OPT_SIZE, .argument = "SIZE", .min = 1 << 20,
	  .max = (uint64_t)1 << 50, .offset = offsetof(struct lincheck_config, memory_max),
	  .help = "memory limit for the search (default: 1G)" },
	{ .name = "jobs", .letter = 'j', .kind = OPT_NUMBER, .argument = "N", .min = 1,
	  .max = LIMIT_JOBS, .offset = offsetof(struct lincheck_config, jobs),
	  .help = "number of keys to check in parallel (default: one per processor)" },
	{ .name = "svg", .kind = OPT_TEXT, .argument = "FILE", .hint = OPT_HINT_FILE,
	  .offset = offsetof(struct lincheck_config, svg),
	  .help = "draw the first failing key, or else the first key, as SVG in FILE" },
	{ .name = "json", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct lincheck_config, is_json),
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
