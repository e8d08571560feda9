/*
 * lincheck checks histories of operations for linearizability. This file defines its options.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "core/history/event.h"
#include "core/history/model.h"
#include "os/thread_pool.h"
#include "bin/lincheck/verbs/check.h"

#include "base/banned.h"

static struct lincheck_config config = { .memory_max = (uint64_t)1 << 30 };

static const struct opt options[] = {
	OPT_CHOICE("model", 'm', lincheck_config, model, "MODEL", history_model_names,
		   "object model: register (default), cas, kv, counter or lock"),
	OPT_TEXT("init", 'i', lincheck_config, initial, "VALUE",
		 "initial value of each key (default: nil, or 0 for a counter)"),
	OPT_CHOICE("format", 'f', lincheck_config, format, "FORMAT", history_event_format_names,
		   "format of the history: auto (default), tsv, json or jepsen"),
	OPT_SECONDS("timeout", 0, lincheck_config, timeout_ms, "TIME", 1, UINT32_MAX,
		    "give up after this time (default: never)"),
	OPT_SIZE("mem", 'M', lincheck_config, memory_max, "SIZE", 1 << 20, (uint64_t)1 << 50,
		 "memory limit for the search (default: 1G)"),
	OPT_NUMBER("jobs", 'j', lincheck_config, jobs, "N", 1, LIMIT_JOBS,
		   "number of keys to check in parallel (default: one per processor)"),
	OPT_TEXT("svg", 0, lincheck_config, svg, "FILE",
		 "draw the first failing key, or else the first key, as SVG in FILE",
		 .hint = OPT_HINT_FILE),
	OPT_FLAG("json", 0, lincheck_config, is_json, "write one JSON object per line"),
	{ .name = NULL },
};

static const struct opt_verb check_verb = {
	.name = "check",
	.summary = "Check whether a history of operations is linearizable.",
	.operands = "[FILE]",
	.hint = OPT_HINT_FILE,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = check_run,
	.example = "lincheck --svg window.svg history.tsv\n",
};

static const struct opt_verb *const verbs[] = { &check_verb, NULL };

static const struct opt_tool tool = {
	.name = "lincheck",
	.summary = "Check histories of operations for linearizability.",
	.verbs = verbs,
	.default_verb = "check",
	.shows_default_options = true,
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
