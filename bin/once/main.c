/*
 * once: run a command once for each key, on one host or many, and give its result again.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "core/kv/limit.h"
#include "gc.h"
#include "look.h"
#include "run.h"

#include "base/banned.h"

#define COMMON_DEFAULTS \
	{ \
		.store = STORE_OPTIONS_DEFAULTS \
	}

static struct run_config config = {
	.common = COMMON_DEFAULTS, .kept_ms = 86400000, .lost_ms = 15000, .output_max = 256 << 10
};
static struct once_options look_config = COMMON_DEFAULTS;
static struct forget_config forget_config = { .common = COMMON_DEFAULTS };
static struct gc_config clean_config = { .common = COMMON_DEFAULTS, .older_ms = 2592000000 };

/* clang-format off */
#define TIME(field, long_name, low, text) \
	{ .name = long_name, .kind = OPT_DURATION, .argument = "TIME", \
	  .min = low, .max = (uint64_t)1 << 40, .offset = offsetof(struct run_config, field), \
	  .help = text }

static const struct opt run_options[] = {
	{ .name = "keep-for", .kind = OPT_DURATION, .argument = "TIME",
	  .max = (uint64_t)LIMIT_LEASE_S * 1000, .offset = offsetof(struct run_config, kept_ms),
	  .help = "keep the result for this time (default: 24h; 0: for ever)" },
	{ .name = "wait", .letter = 'w', .kind = OPT_SECONDS, .argument = "TIME",
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct run_config, wait_ms),
	  .help = "maximum wait for a concurrent run and for an unavailable store (default: 0)" },
	{ .name = "no-wait", .letter = 'n', .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct run_config, never_waits),
	  .help = "end with status 75 at once when a run is under way" },
	{ .name = "slot", .kind = OPT_TEXT, .argument = "PART",
	  .offset = offsetof(struct run_config, slot),
	  .help = "once for each day, week or month here, or for each such TIME in UTC" },
	{ .name = "retries", .kind = OPT_NUMBER, .argument = "N", .max = 1000,
	  .offset = offsetof(struct run_config, retries),
	  .help = "run a command that fails up to N times more (default: 0)" },
	TIME(lost_ms, "lost-after", 1000,
	     "a run whose host is silent for this time counts as dead (default: 15s)"),
	{ .name = "on-crash", .kind = OPT_TEXT, .argument = "POLICY",
	  .offset = offsetof(struct run_config, on_crash),
	  .help = "when the run before died: refuse (default), rerun, or ask:COMMAND" },
	{ .name = "keep", .kind = OPT_CHOICE, .argument = "WHICH",
	  .choices = (const char *const[]){ "ok", "always", NULL },
	  .offset = offsetof(struct run_config, keeps_all),
	  .help = "give again what ended with status 0 (ok, the default), or all (always)" },
	{ .name = "match", .kind = OPT_TEXT, .argument = "TEXT",
	  .offset = offsetof(struct run_config, match),
	  .help = "what must be the same for a key, beside the command" },
	{ .name = "max-out", .kind = OPT_SIZE, .argument = "SIZE", .max = 700 << 10,
	  .offset = offsetof(struct run_config, output_max),
	  .help = "keep so much of each output (default: 256K)" },
	{ .name = "quiet", .letter = 'q', .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct run_config, is_quiet),
	  .help = "do not say that a result is an earlier one" },
	{ .name = "status-fd", .kind = OPT_FD, .argument = "N",
	  .offset = offsetof(struct run_config, status_fd),
	  .help = "write what happened to this descriptor, as a JSON object" },
	{ .name = "no-store-wait", .kind = OPT_FLAG, .value = 1, .is_hidden = true,
	  .offset = offsetof(struct run_config, skips_store_wait),
	  .help = "for rpc: fail at once if the store is down before the command has run" },
	{ .name = "crash-at", .kind = OPT_CHOICE, .argument = "STEP", .is_hidden = true,
	  .choices = (const char *const[]){ "nowhere", "leased", "claimed", "running", "ran",
					      "kept", NULL },
	  .offset = offsetof(struct run_config, crash_at), .help = "die there, for tests" },
	STORE_PASS_CREDENTIALS_OPTION,
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt look_options[] = {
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

static const struct opt_verb run_verb = {
	.name = "run", .summary = "Runs a command once for a key, or gives its result again.",
	.hint = OPT_HINT_NAME, .operands = "KEY -- COMMAND [ARG...]", .operands_min = 2,
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.options = run_options, .config = &config, .run = run_run,
};

static const struct opt_verb status_verb = {
	.name = "status", .summary = "Writes a key, its state, exit status and time.",
	.hint = OPT_HINT_NAME, .operands = "KEY", .operands_min = 1, .operands_max = 1,
	.options = look_options, .config = &look_config, .run = status_run,
};

static const struct opt_verb show_verb = {
	.name = "show", .summary = "Writes what the command of a key wrote.",
	.hint = OPT_HINT_NAME, .operands = "KEY", .operands_min = 1, .operands_max = 1,
	.options = plain_options, .config = &look_config, .run = show_run,
};

static const struct opt_verb list_verb = {
	.name = "list", .summary = "Writes all keys, or those that start with PREFIX.",
	.hint = OPT_HINT_NAME, .operands = "[PREFIX]", .operands_max = 1,
	.options = look_options, .config = &look_config, .run = list_run,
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
