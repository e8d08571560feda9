/*
 * Turns the options of once run into an invocation.
 */
#include "run.h"

#include <string.h>

#include "base/num.h"
#include "codec/hash/xxh.h"
#include "core/kv/limit.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/once/shared/calendar.h"
#include "invocation.h"

#include "base/banned.h"

enum {
	DAY_MS = 86400000,
	CLOSE_WAIT_MS = 1000 /* cron gives each job an empty pipe, and closes it a moment later */
};

/* Return the exit status. If the command ran and was interrupted, die of SIGINT as it did. */
static enum exit_code exit_after(const struct invocation *in, enum exit_code code)
{
	bool has_run = in->result_name != NULL && strcmp(in->result_name, "ran") == 0;

	return has_run ? exit_as_command(code) : code;
}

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

/* Make the input the same for all attempts, and compute the fingerprint. */
static enum exit_code prepare_input(struct invocation *in, char *const *args)
{
	const struct run_config *c = in->config;
	struct buf input;
	enum exit_code code = command_read_input(&c->command, c->is_quiet, &input);

	in->print = command_fingerprint(args, c->match, buf_span(&input));
	if (c->text != NULL)
		in->print = xxh3(span_str(c->text), in->print);
	buf_release(&input);
	if (code != EXIT_YES || c->command.retries == 0 ||
	    command_examine_input(CLOSE_WAIT_MS) == COMMAND_INPUT_REPEATABLE)
		return code;
	log_error("--retries cannot repeat input from a pipe; hint: if the command reads it, add "
		  "--stdin; otherwise, add </dev/null");
	return EXIT_USAGE;
}

/* A result outlives its slot, or the command could run twice in that slot. */
static uint64_t lifetime_s(const struct run_config *c, uint64_t slot_ms)
{
	uint64_t kept_ms = c->kept_ms;

	if (kept_ms == 0)
		return REQUEST_FOREVER;
	if (kept_ms == UINT64_MAX)
		kept_ms = c->slot == NULL ? 0 : DAY_MS;
	return (num_max(kept_ms, slot_ms) + 999) / 1000;
}

static enum exit_code run_run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct run_config *c = given;
	bool has_wait = c->wait_ms != UINT64_MAX;
	struct invocation in = { .config = c,
				 .argv = operands.items + 1,
				 .base_key = c->slot == NULL ? NULL : operands.items[0],
				 .wait_ms = has_wait ? c->wait_ms : 0,
				 .has_default_wait = !has_wait && !c->never_waits };
	struct buf slot_key = BUF_INIT(LIMIT_KV_KEY_BYTES);
	const char *key = operands.items[0];
	struct slot slot = { .span_ms = 0 };
	enum exit_code code;

	if (c->text == NULL ? operands.count == 1 : c->text[0] == '\0') {
		log_error("missing command; hint: add -- COMMAND or -c TEXT");
		return EXIT_USAGE;
	}
	if (c->slot != NULL && slot_parse(c->slot, &slot)) {
		slot_add_key(&slot, key, clock_wall_ms(), &slot_key);
		key = slot_key.size == 0 ? "" : slot_key.data;
	}
	in.kept_s = lifetime_s(c, slot.span_ms);
	store_options_export(&c->common.store);
	code = prepare_input(&in, operands.items + 1);
	if (code == EXIT_YES)
		code = once_target_open(&in.target, &c->common.store, key);
	if (code == EXIT_YES) {
		if (c->slot != NULL) /* the runs of all slots exclude each other */
			buf_addf(&in.target.book.run.guard_key, "holdfast/once-slot/%s",
				 in.base_key);
		if (c->text != NULL)
			in.argv = command_for_text(&in.target.texts, c->text, "bash", in.argv);
		code = invocation_run(&in, out);
		write_status(&in);
		once_target_close(&in.target);
	}
	buf_release(&slot_key);
	return exit_after(&in, code);
}

/* --- Options. */

static const char *validate_slot(const char *text)
{
	struct slot slot;

	return slot_parse(text, &slot) ? NULL : "must be day, week, month or a TIME such as 1h";
}

static struct run_config config = { .common = { .store = STORE_OPTIONS_DEFAULTS },
				    .kept_ms = UINT64_MAX,
				    .wait_ms = UINT64_MAX,
				    .command = COMMAND_OPTIONS_DEFAULTS };

/* clang-format off */
static const struct opt run_options[] = {
	{ .name = "command", .letter = 'c', .kind = OPT_TEXT, .argument = "TEXT",
	  .is_command = true, .offset = offsetof(struct run_config, text),
	  .help = "run TEXT with bash -euo pipefail; further operands become $1, $2, ..." },
	{ .name = "keep-for", .kind = OPT_DURATION, .argument = "TIME",
	  .max = (uint64_t)LIMIT_LEASE_S * 1000, .offset = offsetof(struct run_config, kept_ms),
	  .help = "lifetime of the result (default: until gc; with --slot, 24h; 0: forever)" },
	{ .name = "wait", .letter = 'w', .kind = OPT_SECONDS, .argument = "TIME",
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct run_config, wait_ms),
	  .help = "maximum wait for a concurrent run and for an unavailable store" },
	{ .name = "no-wait", .letter = 'n', .kind = OPT_FLAG, .value = 1,
	  .conflicts = "wait",
	  .offset = offsetof(struct run_config, never_waits),
	  .help = "do not wait even for a store that is recovering from a failover" },
	{ .name = "slot", .kind = OPT_TEXT, .argument = "PART", .validate = validate_slot,
	  .choices = slot_names, .offset = offsetof(struct run_config, slot),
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
	  .help = "report only failures, and neither replays nor the progress of steps" },
	{ .name = "diverge", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct run_config, may_diverge),
	  .help = "resume a runbook even if it does not come back to where it stopped" },
	{ .name = "status-fd", .kind = OPT_FD, .argument = "N",
	  .offset = offsetof(struct run_config, status_fd),
	  .help = "write the outcome to this descriptor as JSON" },
	STORE_PASS_CREDENTIALS_OPTION,
	COMMAND_OPTIONS(run_config),
	{ .name = "lost-after", .kind = OPT_DURATION, .argument = "TIME", .min = 1000,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct run_config, lost_ms),
	  .help = "time until an unresponsive run counts as crashed (default: 15s)" },
	STORE_OPTIONS,
	{ .name = NULL },
};
/* clang-format on */

static const struct opt_group run_groups[] = {
	{ .title = "Command and result", .first = "command" },
	{ .title = "Attempts", .first = "retries" },
	{ .title = NULL },
};

const struct opt_verb run_verb = {
	.name = "run",
	.summary = "Run a command, or replay its stored result.",
	.hint = OPT_HINT_NAME,
	.operands = "KEY -- COMMAND [ARG...]",
	.operands_min = 1, /* with -c */
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.needs_dashes = true,
	.options = run_options,
	.groups = run_groups,
	.config = &config,
	.run = run_run,
};
