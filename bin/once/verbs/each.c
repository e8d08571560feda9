/*
 * Implements `once each`, which runs a command once for each item of a list. This file defines and
 * checks the options, reads the list, and passes both to bin/once/batch.
 */
#include "bin/once/verbs/each.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/num.h"
#include "cli/stdin_wait.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "process/shell.h"
#include "bin/once/batch/batch.h"
#include "bin/once/batch/placeholders.h"
#include "bin/once/record/assumption.h"
#include "bin/once/variables/variables.h"
#include "bin/once/verbs/command_options.h"
#include "bin/once/verbs/common.h"
#include "bin/once/verbs/each_preview.h"
#include "bin/once/verbs/each_report.h"

#include "base/banned.h"

enum {
	JOBS_MAX = 1024,
	FAILURES_MAX = 20, /* the default of --max-failures */
	LIST_BYTES_MAX = 1 << 30
};

/* The table below describes each option. */
struct each_config {
	struct once_options common;
	struct command_options command;
	uint64_t jobs, failures_max, delay_ms;
	uint64_t kept_ms, wait_ms; /* UINT64_MAX: not set */
	uint64_t lost_ms; /* 0: not set */
	const char *text, *match, *output_dir; /* NULL: none */
	struct opt_texts exemptions, assumed;
	int is_zero, is_quiet, skips_flush, is_dry_run, has_labels;
};

static_assert(offsetof(struct each_config, common) == 0, "shared options use its offsets");

/* Return whether the text of -c may use the item. A user of xargs may have written {} instead. */
static bool may_use_item(const char *text)
{
	static const char *const parameters[] = { "$1", "${1", "$@", "${@", "$*", "${*" };

	for (size_t i = 0; i < ARRAY_COUNT(parameters); i++)
		if (strstr(text, parameters[i]) != NULL)
			return true;
	return strchr(text, '$') != NULL && strstr(text, "{}") == NULL;
}

static int check_usage(const struct each_config *c, const char *prefix, char *const *args,
		       struct err *err)
{
	if (prefix[0] == '\0' || strlen(prefix) >= ITEM_PREFIX_BYTES_MAX)
		return err_set(err, -EINVAL, "invalid PREFIX: must be 1 to %d bytes",
			       ITEM_PREFIX_BYTES_MAX - 1);
	if (c->text == NULL && args[0] == NULL)
		return err_set_hinted(err, -EINVAL, "missing command", "add -- COMMAND or -c TEXT");
	if (placeholders_check_command(c->text, args, err) < 0)
		return -EINVAL;
	if (command_options_have_probe(&c->command) &&
	    placeholders_check_probe(c->command.on_crash, err) < 0)
		return -EINVAL;
	if (c->text != NULL && !may_use_item(c->text))
		return err_set_hinted(err, -EINVAL, "the text of -c would ignore the item",
				      "write \"$1\" for it, as in: -c './import \"$1\"'");
	if (shell_names_input_pipe(c->text, args))
		return err_set_hinted(err, -EINVAL,
				      "only one item could read from a process substitution",
				      "move it inside, as in: -c 'COMMAND <(PRODUCER) \"$1\"'");
	if (isatty(STDIN_FILENO))
		return err_set_hinted(err, -EINVAL, "standard input is a terminal",
				      "give the list of items, one per line, with <FILE or a pipe");
	return command_check_text(&c->command, c->text, args, err);
}

/* Read the list from standard input. Log any failure, and return the exit status. */
static enum exit_code read_list(const struct each_config *c, const char *prefix, char *const *args,
				struct item_list *list)
{
	struct buf input = BUF_INIT(LIST_BYTES_MAX);
	struct err err;
	int r = c->is_quiet ? file_read_fd(STDIN_FILENO, &input, &err)
			    : stdin_wait_read(&input, &err);

	if (r == 0)
		r = items_parse(list, &input, c->is_zero, prefix, &err);
	if (r == 0)
		r = placeholders_check_list(args, list, &err);
	buf_release(&input);
	if (r == 0)
		return EXIT_YES;
	log_error_cause(&err, "cannot %s the list of items", r == -EBADMSG ? "use" : "read");
	return exit_from_errno(r);
}

/* Run the items, and report the result. */
static enum exit_code run_batch(const struct each_config *c, struct batch_survey survey,
				enum batch_sink sink)
{
	struct once_batch batch = {
		.survey = survey,
		.job_count = num_max(num_min(c->jobs, survey.list->count), 1),
		.delay_ms = c->delay_ms,
		/* A rollout would not record new items while an old one has failed. */
		.failures_max =
			assumption_is_given(&survey.template->call->run) ? 0 : c->failures_max,
		.output = { .sink = sink,
			    .directory = { .path = c->output_dir,
					   .fd = -1,
					   .skips_sync = c->skips_flush },
			    .has_labels = c->has_labels },
		.on_progress = isatty(STDERR_FILENO) && !c->is_quiet ? each_report_progress : NULL,
	};
	const int r =
		sink == SINK_DIRECTORY ? replay_open_directory(&batch.output, survey.list) : 0;
	enum exit_code code;

	if (r < 0) {
		code = command_report_errno(c->output_dir, "cannot write to this directory", r);
	} else {
		code = batch_run(&batch);
		each_report_end(&batch, code);
	}
	fd_release(batch.output.directory.fd);
	return code;
}

/* Run or preview the items under the template `call`, whose store is open. */
static enum exit_code run_list(const struct each_config *c, struct once_call *call,
			       struct item_list *list, enum batch_sink sink, struct out *out)
{
	const struct item_template template = {
		.call = call,
		.text = c->text,
		.match = c->match,
		.directory = key_variables_describe_directory(&call->run.texts),
	};
	const struct batch_survey survey = { .list = list,
					     .template = &template,
					     .on_refusal = each_report_refusal };
	enum exit_code code;

	call->run.exemptions = &c->exemptions;
	code = assumption_init(&call->run, &c->assumed);
	if (code == EXIT_YES && !c->is_dry_run && !c->skips_flush)
		code = assumption_flush(&call->run);
	if (code != EXIT_YES)
		return code;
	buf_init(&call->variables, SIZE_MAX / 2);
	/* An item is data, so a $NAME in it names no variable. */
	(void)command_variables_find(c->text, call->argv, environ, &call->variables);
	code = c->is_dry_run ? each_preview(&survey, c->failures_max, out)
			     : run_batch(c, survey, sink);
	assumption_pass_refusal(&call->run, code);
	buf_release(&call->variables);
	return code;
}

static enum exit_code run_each(const void *given, struct opt_operands operands, struct out *out)
{
	const struct each_config *c = given;
	const bool has_wait = c->wait_ms != UINT64_MAX;
	const enum batch_sink sink =
		c->output_dir != NULL ? SINK_DIRECTORY : replay_sink_of_stdout();
	const char *prefix = operands.items[0];
	struct once_call call = { .options = &c->command,
				  .argv = operands.items + 1,
				  .kept_s = once_lifetime_s(c->kept_ms, 0),
				  .wait_ms = has_wait ? c->wait_ms : 0,
				  .has_default_wait = !has_wait,
				  .lost_ms = c->lost_ms,
				  .is_quiet = c->is_quiet,
				  .skips_flush = c->skips_flush };
	struct item_list list = { 0 };
	struct arena texts = ARENA_INIT;
	enum exit_code code;
	struct err err;

	if (check_usage(c, prefix, call.argv, &err) < 0) {
		log_failure(&err);
		return EXIT_USAGE;
	}
	if (!span_ends(span_str(prefix), SPAN_LITERAL("/")))
		prefix = arena_join(&texts, prefix, "/", "");
	store_options_export(&c->common.store);
	code = read_list(c, prefix, call.argv, &list);
	if (code == EXIT_YES)
		code = once_open(&call.run, &c->common.store, prefix);
	if (code == EXIT_YES) {
		code = run_list(c, &call, &list, sink, out);
		once_close(&call.run);
	}
	items_release(&list);
	arena_release(&texts);
	return code;
}

/* --- Options. */

static struct each_config config = { .common = { .store = STORE_OPTIONS_DEFAULTS },
				     .command = COMMAND_OPTIONS_DEFAULTS,
				     .jobs = 1,
				     .failures_max = FAILURES_MAX,
				     .kept_ms = UINT64_MAX,
				     .wait_ms = UINT64_MAX };

static const struct opt options[] = {
	OPT_NUMBER("jobs", 'j', each_config, jobs, "N", 1, JOBS_MAX,
		   "number of items that run at once on this host (default: 1)"),
	OPT_SECONDS("delay", 0, each_config, delay_ms, "TIME", 0, (uint64_t)1 << 40,
		    "minimum time between two starts of this call, including retries; for a pause "
		    "after each item, end the text of -c with sleep"),
	OPT_FLAG("zero", '0', each_config, is_zero, "items end with NUL instead of a newline"),
	OPT_NUMBER("max-failures", 0, each_config, failures_max, "N", 0, UINT32_MAX,
		   "stop after N new items in a row have failed (default: 20; 0: never)"),
	OPT_SECONDS("wait", 'w', each_config, wait_ms, "TIME", 0, (uint64_t)1 << 40,
		    "maximum wait for items that run elsewhere, and for an unavailable store"),
	OPT_FLAG("quiet", 'q', each_config, is_quiet, "report only failures"),
	OPT_FLAG("dry-run", 0, each_config, is_dry_run,
		 "print the commands that this call would run, and change nothing"),
	OPT_FLAG("label", 0, each_config, has_labels,
		 "print the item and a tab before each line of its output"),
	OPT_TEXT("output-dir", 0, each_config, output_dir, "DIR",
		 "write the standard output of each item to its own file in DIR",
		 .hint = OPT_HINT_DIR),
	OPT_TEXT("command", 'c', each_config, text, "TEXT",
		 "run TEXT with bash -euo pipefail; the item is $1", .is_command = true),
	KEEP_FOR_OPTION(each_config, "lifetime of each result (default, and 0: forever)"),
	MATCH_OPTION(each_config),
	OPT_TEXTS("diverge", 0, each_config, exemptions, "PATTERN",
		  "let a variable (NAME=), the directory (PWD=), or the command of matching "
		  "items differ from earlier calls; done items still do not run"),
	OPT_TEXTS("assume-done", 0, each_config, assumed, "PATTERN",
		  "record the items whose keys match as done, and run no item"),
	OPT_FLAG("no-sync", 0, each_config, skips_flush,
		 "do not flush the file systems before storing results"),
	STORE_PASS_CREDENTIALS_OPTION,
	RECORDING_OPTIONS(each_config),
	LOST_AFTER_OPTION(each_config),
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt_group groups[] = {
	{ .title = "The batch", .first = "jobs" },
	{ .title = "Command and result", .first = "command" },
	{ .title = "Attempts", .first = "retries" },
	{ .title = NULL },
};

const struct opt_verb each_verb = {
	.name = "each",
	.summary = "Run a command once for each line of standard input.",
	.hint = OPT_HINT_NAME,
	.operands = "PREFIX -- COMMAND [ARG...]",
	.operands_min = 1, /* with -c */
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.needs_dashes = true,
	.options = options,
	.groups = groups,
	.config = &config,
	.run = run_each,
	.page = "once-each",
	.example =
		"# The item replaces {}, or is appended. {.} is the item without its extension,\n"
		"# {/} its file name, {//} its directory, and {/.} the name without extension.\n"
		"# Repeat the call to run the items that have not succeeded. To start over,\n"
		"# first run: once gc photos/ --older 0 --crashed\n"
		"printf '%s\\n' a.png b.png | once each -j 4 photos -- echo {} {.}.jpg\n",
};
