/*
 * The options of once run and once step. Both verbs turn them into an invocation.
 */
#include "run.h"

#include <stdio.h>
#include <string.h>

#include "codec/hash/xxh.h"
#include "core/kv/limit.h"
#include "os/clock.h"
#include "os/log.h"
#include "calendar.h"
#include "invocation.h"

#include "base/banned.h"

static uint64_t fingerprint(char *const *argv, const char *match)
{
	struct xxh *x = xxh_new(XXH_3);
	uint64_t print;

	for (size_t i = 0; argv[i] != NULL; i++)
		xxh_add(x, span_of(argv[i], strlen(argv[i]) + 1));
	if (match != NULL)
		xxh_add(x, span_str(match));
	print = xxh_value(x);
	xxh_free(x);
	return print == 0 ? 1 : print;
}

/* Return the exit status. If the command ran and was interrupted, die of SIGINT as it did. */
static enum exit_code exit_after(const struct invocation *in, enum exit_code code)
{
	bool has_run = in->result_name != NULL && strcmp(in->result_name, "ran") == 0;

	return has_run ? exit_as_command(code) : code;
}

/* --- once run */

/* Write the --status-fd object: {"key":"backup","result":"ran","code":0,...} */
static void write_status(const struct invocation *in)
{
	const char *result = in->result_name == NULL ? "failed" : in->result_name;
	struct row row;
	struct out out;

	if (in->config->status_fd == 0)
		return;
	out_open(&out, in->config->status_fd);
	row_open(&row, &out, ROW_JSON);
	row_text(&row, "key", span_str(in->target.key));
	row_text(&row, "result", span_str(result));
	if (in->code != 0 || strcmp(result, "ran") == 0 || strcmp(result, "replayed") == 0)
		row_number(&row, "code", in->code);
	else
		row_nothing(&row, "code");
	row_boolean(&row, "truncated", in->is_part);
	row_boolean(&row, "timed_out", in->is_late);
	row_close(&row);
	if (out_finish(&out) < 0)
		log_warning("cannot write to --status-fd");
}

/* Write a message to --status-fd as one line. The total is limited, so that the report fits too. */
static void log_to_status(const void *arg, const struct log_message *m)
{
	static _Atomic unsigned count;
	const struct run_config *c = arg;

	if (count++ < 8)
		(void)dprintf(c->status_fd, "once: %.500s%s%.400s\n", m->text,
			      m->hint == NULL ? "" : "; hint: ", m->hint == NULL ? "" : m->hint);
}

static enum exit_code run_run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct run_config *c = given;
	bool has_wait = c->wait_ms != UINT64_MAX;
	char *const *compared = operands.items + (c->ignores_program ? 2 : 1);
	struct invocation in = { .config = c,
				 .store_options = &c->common.store,
				 .argv = operands.items + 1,
				 .print = fingerprint(compared, c->match),
				 .kept_ms = c->kept_ms,
				 .wait_ms = has_wait ? c->wait_ms : 0,
				 .has_default_wait = !has_wait && !c->never_waits,
				 .is_quiet = c->is_quiet };
	struct buf slot_key = BUF_INIT(LIMIT_KV_KEY_BYTES);
	const char *key = operands.items[0];
	struct slot slot;
	enum exit_code code;

	if (c->logs_to_status && c->status_fd != 0)
		log_redirect(log_to_status, c);
	if (c->slot != NULL && slot_parse(c->slot, &slot)) {
		slot_add_key(&slot, key, clock_wall_ms(), &slot_key);
		key = slot_key.size == 0 ? "" : slot_key.data;
		if (in.kept_ms != 0 && in.kept_ms < slot.span_ms)
			in.kept_ms = slot.span_ms; /* or the command could run twice in a slot */
	}
	code = once_target_open(&in.target, in.store_options, key, NULL);
	if (code == EXIT_YES) {
		if (c->slot != NULL) /* the runs of all slots exclude each other */
			buf_addf(&in.target.record.guard_key, "holdfast/once-slot/%s",
				 operands.items[0]);
		code = invocation_run(&in, out);
		write_status(&in);
		once_target_close(&in.target);
	}
	buf_release(&slot_key);
	return exit_after(&in, code);
}

/* --- once step */

static bool check_step(const struct run_config *c, struct opt_operands operands)
{
	const char *name = operands.items[0];
	size_t size = 0;

	while ((unsigned char)name[size] >= ' ' && name[size] != '/')
		size++;
	if (size == 0 || name[size] != '\0')
		log_error("invalid step name '%s': it must not be empty, or contain a slash or a "
			  "control character",
			  name);
	else if (c->is_manual && operands.count > 1)
		log_error("%s: a --manual step has no command", name);
	else if (!c->is_manual && operands.count == 1)
		log_error("%s: missing command; hint: once step %s -- COMMAND", name, name);
	else
		return true;
	return false;
}

static enum exit_code run_in_context(struct invocation *in, const char *name, struct out *out)
{
	const struct step_context *context = &in->step->context;
	struct buf path = BUF_INIT(LIMIT_KV_KEY_BYTES);
	enum exit_code code;

	if (context->path != NULL)
		buf_addf(&path, "%s/", context->path);
	buf_add_str(&path, name);
	in->store_options = &context->store;
	in->is_quiet = context->is_quiet;
	code = once_target_open(&in->target, in->store_options, context->key,
				buf_error(&path) < 0 ? name : path.data);
	if (code == EXIT_YES) {
		buf_add_str(&in->target.record.guard_key, context->claim_key);
		in->target.record.guard_value = span_str(context->claim_line);
		code = invocation_run(in, out);
		once_target_close(&in->target);
	}
	buf_release(&path);
	return code == EXIT_YES && out_flush(out) < 0 ? EXIT_IO : code;
}

static enum exit_code run_step(const void *given, struct opt_operands operands, struct out *out)
{
	const char *name = operands.items[0];
	struct step_child step;
	struct invocation in = { .config = given,
				 .step = &step,
				 .argv = operands.items + 1,
				 .print = fingerprint(operands.items + 1, NULL),
				 .wait_ms = UINT64_MAX };
	enum exit_code code = step_child_join(&step);

	if (code == EXIT_YES)
		code = step_child_report(&step, name[0] == '\0' ? "without a name" : name, in.print,
					 false);
	if (code == EXIT_YES)
		code = check_step(given, operands) ? run_in_context(&in, name, out) : EXIT_USAGE;
	if (code == EXIT_YES)
		code = step_child_report(&step, name, in.print, true);
	else if (in.store_options != NULL)
		step_child_report_failure(&step);
	step_child_release(&step);
	return exit_after(&in, code);
}

/* --- Options. */

static const char *validate_policy(const char *text)
{
	return strcmp(text, "refuse") == 0 || strcmp(text, "rerun") == 0 ||
			       strncmp(text, "ask:", 4) == 0
		       ? NULL
		       : "must be refuse, rerun or ask:COMMAND";
}

static const char *validate_slot(const char *text)
{
	struct slot slot;

	return slot_parse(text, &slot) ? NULL : "must be day, week, month or a TIME such as 1h";
}

static const char *validate_statuses(const char *text)
{
	return attempts_status_is_listed(text, 0)
		       ? NULL
		       : "must be exit statuses from 1 to 255, separated by commas";
}

static struct run_config config = { .common = { .store = STORE_OPTIONS_DEFAULTS },
				    .kept_ms = 86400000,
				    .wait_ms = UINT64_MAX,
				    .retry_delay_ms = 1000,
				    .output_max = 256 << 10 };

/* clang-format off */
#define TIME(field, long_name, low, text) \
	{ .name = long_name, .kind = OPT_DURATION, .argument = "TIME", \
	  .min = low, .max = (uint64_t)1 << 40, .offset = offsetof(struct run_config, field), \
	  .help = text }

#define ATTEMPT_OPTIONS \
	{ .name = "retries", .kind = OPT_NUMBER, .argument = "N", .max = 1000, \
	  .offset = offsetof(struct run_config, retries), \
	  .help = "retry a failed command up to N times (default: 0)" }, \
	TIME(retry_delay_ms, "retry-delay", 0, \
	     "delay before the first retry, doubled for each further one (default: 1s)"), \
	{ .name = "retry-on", .kind = OPT_TEXT, .argument = "STATUS,...", \
	  .validate = validate_statuses, .offset = offsetof(struct run_config, retry_on), \
	  .help = "retry only after these exit statuses" }, \
	TIME(limit_ms, "time-limit", 1, "terminate an attempt after this long, with status 124"), \
	{ .name = "on-crash", .kind = OPT_TEXT, .argument = "POLICY", .validate = validate_policy, \
	  .offset = offsetof(struct run_config, on_crash), \
	  .help = "what to do if the outcome of the previous attempt is unknown: refuse " \
		  "(default), rerun or ask:COMMAND" }, \
	TIME(lost_ms, "lost-after", 1000, \
	     "time until an unresponsive run counts as crashed (default: 15s)"), \
	{ .name = "max-out", .kind = OPT_SIZE, .argument = "SIZE", .max = 700 << 10, \
	  .offset = offsetof(struct run_config, output_max), \
	  .help = "maximum stored size of each output stream (default: 256K; 0: not needed)" }, \
	{ .name = "crash-at", .kind = OPT_CHOICE, .argument = "STEP", .is_hidden = true, \
	  .choices = (const char *const[]){ "nowhere", "leased", "claimed", "running", "ran", \
					      "kept", NULL }, \
	  .offset = offsetof(struct run_config, crash_at), .help = "for tests: crash here" }

static const struct opt run_options[] = {
	{ .name = "keep-for", .kind = OPT_DURATION, .argument = "TIME",
	  .max = (uint64_t)LIMIT_LEASE_S * 1000, .offset = offsetof(struct run_config, kept_ms),
	  .help = "how long to keep the result (default: 24h; 0: forever)" },
	{ .name = "wait", .letter = 'w', .kind = OPT_SECONDS, .argument = "TIME",
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct run_config, wait_ms),
	  .help = "maximum wait for a concurrent run and for an unavailable store" },
	{ .name = "no-wait", .letter = 'n', .kind = OPT_FLAG, .value = 1,
	  .conflicts = "wait",
	  .offset = offsetof(struct run_config, never_waits),
	  .help = "do not wait even for a store that is recovering from a failover" },
	{ .name = "slot", .kind = OPT_TEXT, .argument = "PART", .validate = validate_slot,
	  .offset = offsetof(struct run_config, slot),
	  .help = "run once per local day, week or month, or per fixed period such as 1h" },
	{ .name = "keep", .kind = OPT_CHOICE, .argument = "WHICH",
	  .choices = (const char *const[]){ "ok", "always", NULL },
	  .offset = offsetof(struct run_config, keeps_all),
	  .help = "results to replay: ok (status 0 only, the default) or always" },
	{ .name = "match", .kind = OPT_TEXT, .argument = "TEXT",
	  .offset = offsetof(struct run_config, match),
	  .help = "text that must match the first call's, in addition to the command" },
	{ .name = "quiet", .letter = 'q', .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct run_config, is_quiet),
	  .help = "do not report that a result is replayed" },
	{ .name = "status-fd", .kind = OPT_FD, .argument = "N",
	  .offset = offsetof(struct run_config, status_fd),
	  .help = "write the outcome to this descriptor as JSON" },
	STORE_PASS_CREDENTIALS_OPTION,
	ATTEMPT_OPTIONS,
	{ .name = "no-store-wait", .kind = OPT_FLAG, .value = 1, .is_hidden = true,
	  .offset = offsetof(struct run_config, skips_store_wait),
	  .help = "for rpc: fail immediately if the store is down before the command has run" },
	{ .name = "log-to-status", .kind = OPT_FLAG, .value = 1, .is_hidden = true,
	  .offset = offsetof(struct run_config, logs_to_status),
	  .help = "for rpc: write messages to --status-fd, before the outcome" },
	{ .name = "ignore-program", .kind = OPT_FLAG, .value = 1, .is_hidden = true,
	  .offset = offsetof(struct run_config, ignores_program),
	  .help = "for rpc: compare only the arguments with those of the first call" },
	{ .name = "replay-only", .kind = OPT_FLAG, .value = 1, .is_hidden = true,
	  .offset = offsetof(struct run_config, only_replays),
	  .help = "for rpc: replay a stored result, but never run the command" },
	{ .name = "replay-ok", .kind = OPT_FLAG, .value = 1, .is_hidden = true,
	  .offset = offsetof(struct run_config, reruns_failed),
	  .help = "for rpc: run the command again if the stored result is a failure" },
	{ .name = "end-at", .kind = OPT_NUMBER, .argument = "MS", .is_hidden = true,
	  .max = (uint64_t)1 << 62, .offset = offsetof(struct run_config, end_ms),
	  .help = "for rpc: the time limit, in milliseconds since boot" },
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt step_options[] = {
	{ .name = "manual", .kind = OPT_FLAG, .value = 1, .conflicts = "retries on-crash",
	  .offset = offsetof(struct run_config, is_manual),
	  .help = "run no command, and wait until an operator marks the step as done" },
	ATTEMPT_OPTIONS,
	{ .name = NULL },
};
/* clang-format on */

static const struct opt_group run_groups[] = {
	{ .title = "Key and result", .first = "keep-for" },
	{ .title = "Attempts", .first = "retries" },
	{ .title = NULL },
};

const struct opt_verb run_verb = {
	.name = "run",
	.summary = "Run a command, or replay its stored result.",
	.hint = OPT_HINT_NAME,
	.operands = "KEY -- COMMAND [ARG...]",
	.operands_min = 2,
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.needs_dashes = true,
	.options = run_options,
	.groups = run_groups,
	.config = &config,
	.run = run_run,
};

const struct opt_verb step_verb = {
	.name = "step",
	.summary = "Run one step of the enclosing run, unless it is done already.",
	.operands = "NAME -- COMMAND [ARG...]",
	.operands_min = 1, /* with --manual */
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.needs_dashes = true,
	.options = step_options,
	.config = &config,
	.run = run_step,
};
