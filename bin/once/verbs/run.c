/*
 * Implements `once run`, the default verb, which runs a command or replays its stored result. This
 * file defines and checks the options, and passes them to bin/once/call/call.
 */
#include "bin/once/verbs/run.h"

#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/num.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/once/call/calendar.h"
#include "bin/once/record/assumption.h"
#include "bin/once/variables/variables.h"
#include "bin/once/verbs/command_options.h"
#include "bin/once/verbs/common.h"
#include "bin/once/verbs/display.h"
#include "bin/once/verbs/hint.h"
#include "bin/once/verbs/result.h"

#include "base/banned.h"

/* The table below describes each option. */
struct run_config {
	struct once_options common;
	struct command_options command;
	/* --keep-for (0: forever) and --wait (UINT64_MAX: not set), --lost-after (0: not set) */
	uint64_t kept_ms, wait_ms, lost_ms;
	const char *text, *slot, *match; /* NULL: none */
	const char *keep;
	struct opt_texts exemptions, assumed;
	int never_waits, is_quiet, is_silent, skips_flush;
	int status_fd; /* 0: none */
};

static_assert(offsetof(struct run_config, common) == 0, "shared options use its offsets");

/*
 * Check the command's text, make its input the same for all attempts, and compute its fingerprints.
 * Log any failure, and return the exit status.
 */
static enum exit_code prepare_input(const struct run_config *c, struct once_call *call)
{
	char *const *args = call->argv;
	struct buf input;
	enum exit_code code;
	struct err err;

	if (command_check_text(&c->command, c->text, args, &err) < 0 ||
	    command_check_repeatable(&c->command, c->text, args, &err) < 0) {
		log_failure(&err);
		return EXIT_USAGE;
	}
	code = command_read_input(&c->command, call->is_quiet, &input);
	call->print = command_fingerprint_of_key(c->text, args, c->match, buf_span(&input));
	/*
	 * print is the fingerprint of the command and its input. base_print is the same without the
	 * directory of the program. A text of -c has no such directory, so both are equal.
	 */
	if (c->text != NULL)
		call->base_print = call->print;
	else
		call->base_print = xxh3(span_str(path_name(args[0])),
					command_fingerprint(args + 1, c->match, buf_span(&input)));
	buf_release(&input);
	return code;
}

/* Return the STATUS of --keep, or 0. Higher ones report crashes, refusals and signals. */
static unsigned final_code_of(const char *keep)
{
	uint64_t code;

	return num_parse(span_str(keep), 1, EXIT_UNKNOWN - 1, &code) == 0 ? (unsigned)code : 0;
}

/* Append the key with its current slot to out, as in "nightly.2026-12-24". */
static enum exit_code add_slot_key(const struct calendar_slot *slot, const char *key,
				   struct buf *out)
{
	struct err err;
	int r;

	buf_addf(out, "%s.", key);
	r = slot_add_name(slot, clock_wall_ms(), out, &err);
	if (r == 0)
		return EXIT_YES;
	log_failure(&err);
	return exit_from_errno(r);
}

/* Return whether there is no command, or an empty text of -c. */
static bool lacks_command(const struct run_config *c, size_t operand_count)
{
	if (c->text != NULL)
		return c->text[0] == '\0';
	return operand_count == 1; /* only the key */
}

/* Implement `once run`: check the operands, run the command or replay it, and report the result. */
static enum exit_code run_run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct run_config *c = given;
	bool has_wait = c->wait_ms != UINT64_MAX;
	struct once_call call = { .options = &c->command,
				  .lost_ms = c->lost_ms,
				  .keeps_failure = strcmp(c->keep, "always") == 0,
				  .final_code = final_code_of(c->keep),
				  .is_quiet = c->is_quiet || c->is_silent,
				  .is_silent = c->is_silent,
				  .skips_flush = c->skips_flush,
				  .has_own_input = true,
				  .argv = operands.items + 1,
				  .base_key = c->slot == NULL ? NULL : operands.items[0],
				  .wait_ms = has_wait ? c->wait_ms : 0,
				  .has_default_wait = !has_wait && !c->never_waits };
	struct buf slot_key = BUF_INIT(LIMIT_KV_KEY_BYTES);
	const char *key = operands.items[0];
	struct calendar_slot slot = { .span_ms = 0 };
	struct display display;
	enum exit_code code = EXIT_YES;

	/* Catch `once retry -- COMMAND`, where the user probably means `once try`. */
	if (strcmp(key, "retry") == 0 && strcmp(once_command_line[1], run_verb.name) != 0) {
		log_error_hint("retry is not a verb, and as a key it would "
			       "replay the first success",
			       "write: once try --retries 5 -- COMMAND; "
			       "for a key named retry: once run retry -- COMMAND");
		return EXIT_USAGE;
	}
	if (lacks_command(c, operands.count)) {
		log_error_hint("missing command", "add -- COMMAND or -c TEXT");
		return EXIT_USAGE;
	}
	/*
	 * With --slot, append the current period to the key. An empty key stays empty, so that
	 * once_open refuses it.
	 */
	if (c->slot != NULL && key[0] != '\0' && slot_parse(c->slot, &slot)) {
		code = add_slot_key(&slot, key, &slot_key);
		key = slot_key.size == 0 ? "" : slot_key.data;
	}
	call.kept_s = once_lifetime_s(c->kept_ms, slot.span_ms);
	store_options_export(&c->common.store);
	if (code == EXIT_YES)
		code = prepare_input(c, &call);
	if (code == EXIT_YES)
		code = once_open(&call.run, &c->common.store, key);
	if (code == EXIT_YES) {
		call.run.exemptions = &c->exemptions;
		buf_init(&call.variables, SIZE_MAX / 2);
		/* Unlike a step, a key may name any number of variables. */
		(void)command_variables_find(c->text, call.argv, environ, &call.variables);
		if (c->text != NULL)
			call.argv = command_for_text(&call.run.texts, c->text, "bash", call.argv);
		display_open(&display, &call);
		code = assumption_init(&call.run, &c->assumed);
		if (code == EXIT_YES)
			code = once_call_run(&call);
		display_close(&display);
		code = result_report(&call, code, out);
		assumption_pass_refusal(&call.run, code);
		if (c->status_fd != 0 && !result_write_status(&call, c->status_fd))
			code = code == EXIT_YES ? EXIT_IO : code;
		buf_release(&call.variables);
		once_close(&call.run);
	}
	buf_release(&slot_key);
	/* After Ctrl-C or status 130, die of SIGINT, unless the result is a replay. */
	return call.result == ONCE_REPLAYED ? code : exit_as_command(code);
}

/* --- Options. */

static const char *validate_slot(const char *text)
{
	struct calendar_slot slot;

	return slot_parse(text, &slot) ? NULL
				       : "must be day, week, month or a TIME from 1s to 366d";
}

static const char *validate_keep(const char *text)
{
	if (strcmp(text, "ok") == 0 || strcmp(text, "always") == 0 || final_code_of(text) != 0)
		return NULL;
	return "must be ok, always or an exit status from 1 to 119";
}

static struct run_config config = { .common = { .store = STORE_OPTIONS_DEFAULTS },
				    .keep = "ok",
				    .kept_ms = UINT64_MAX,
				    .wait_ms = UINT64_MAX,
				    .command = COMMAND_OPTIONS_DEFAULTS };

static const struct opt run_options[] = {
	OPT_TEXT("command", 'c', run_config, text, "TEXT",
		 "run TEXT with bash -euo pipefail; further operands become $1, $2, ...",
		 .is_command = true),
	KEEP_FOR_OPTION(run_config,
			"lifetime of the result (default, and 0: forever; with --slot, 24h)"),
	OPT_SECONDS("wait", 'w', run_config, wait_ms, "TIME", 0, (uint64_t)1 << 40,
		    "maximum wait for a concurrent run and for an unavailable store"),
	OPT_FLAG("no-wait", 'n', run_config, never_waits,
		 "do not wait even for a store that is recovering from a failover",
		 .conflicts = "wait"),
	OPT_TEXT("slot", 0, run_config, slot, "PART",
		 "run once per local day, week or month, or per fixed period such as 1h",
		 .validate = validate_slot, .choices = slot_names),
	OPT_TEXT("keep", 0, run_config, keep, "WHICH",
		 "results to replay: ok (status 0, the default), a STATUS besides 0, or always",
		 .validate = validate_keep,
		 .choices = (const char *const[]){ "ok", "always", NULL }),
	MATCH_OPTION(run_config),
	OPT_TEXTS("diverge", 0, run_config, exemptions, "PATTERN",
		  "let the command ('*'), a variable (NAME=) or a runbook's steps differ from "
		  "earlier calls; done work is still replayed, not run"),
	OPT_TEXTS("assume-done", 0, run_config, assumed, "PATTERN",
		  "record a matching KEY or KEY/STEP as done without running it, and stop at "
		  "other work"),
	OPT_FLAG("no-sync", 0, run_config, skips_flush,
		 "do not flush the file systems before storing results; all steps inherit this"),
	OPT_FLAG("quiet", 'q', run_config, is_quiet,
		 "report only failures, and neither replays nor the progress of steps"),
	OPT_FLAG("silent", 'Q', run_config, is_silent,
		 "like --quiet, and print the command's log only if it fails"),
	OPT_FD("status-fd", 0, run_config, status_fd, "N",
	       "write the outcome to this descriptor as JSON"),
	STORE_PASS_CREDENTIALS_OPTION,
	COMMAND_OPTIONS(run_config),
	LOST_AFTER_OPTION(run_config),
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt_group run_groups[] = {
	{ .title = "Command and result", .first = "command" },
	{ .title = "Messages and credentials", .first = "quiet" },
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
	.example = "once invoice-17 -- echo sent          # a second call only replays the output\n"
		   "once --slot day report -c 'date >report'    # once a day, as from cron\n",
};
