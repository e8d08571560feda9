/*
 * Implements `once status`, `once show`, `once list`, `once forget` and `once gc`, which inspect or
 * delete stored records. None of them affects a running command.
 */
#include "bin/once/verbs/records.h"

#include <stddef.h>
#include <string.h>

#include "base/assert.h"
#include "cli/nagios.h"
#include "cli/opt_value.h"
#include "cli/row.h"
#include "codec/tsv.h"
#include "os/log.h"
#include "bin/once/call/calendar.h"
#include "bin/once/record/gc.h"
#include "bin/once/verbs/each_report.h"
#include "bin/once/verbs/hint.h"
#include "bin/once/verbs/repair.h"
#include "bin/once/verbs/result.h"
#include "bin/once/verbs/steps.h"

#include "base/banned.h"

struct records_config {
	struct once_options common;
	int is_plugin; /* status: report as a Nagios plugin */
	const char *where; /* forget: HOST:PID of the only run that may be forgotten; NULL: any */
	int is_onward; /* forget: also all done steps after STEP */
	int takes_unfinished; /* forget: also an unfinished runbook with done steps */
	struct gc_policy gc;
};

static_assert(offsetof(struct records_config, common) == 0, "shared options use its offsets");

/* An operation on an existing run, or on its step unless that is RUNBOOK_SCRIPT. */
typedef enum exit_code record_fn(const struct records_config *c, struct once_run *run,
				 uint32_t step, struct out *out);

/* Read the record that KEY stands for, like once_find. */
typedef enum exit_code find_fn(struct once_run *run, bool wants_output);

struct record_verb {
	find_fn *find;
	record_fn *apply;
};

/* Apply the operation to what the operands KEY [STEP] name. */
static enum exit_code with_record(const struct records_config *c, struct opt_operands operands,
				  struct record_verb verb, struct out *out)
{
	uint32_t step = RUNBOOK_SCRIPT;
	struct once_run run;
	enum exit_code code = once_open(&run, &c->common.store, operands.items[0]);

	if (code != EXIT_YES)
		return code;
	code = verb.find(&run, true);
	if (code == EXIT_YES && operands.count > 1)
		code = once_find_step(&run, operands.items[1], &step);
	if (code == EXIT_YES)
		code = verb.apply(c, &run, step, out);
	once_close(&run);
	return code;
}

/* --- Inspecting. */

/* Return the step at which a run stands, preferring one that needs an approval. */
static uint32_t position_of(const struct once_run *run)
{
	for (uint32_t i = 1; i < run->rules.count; i++)
		if (once_run_record(run, i)->state == STEP_WAITING &&
		    run->record.state == REQUEST_RUNNING && !runbook_is_covered(&run->rules, i))
			return i;
	return runbook_current(&run->rules);
}

static const char *state_name(const struct request_record *r)
{
	return r->state == REQUEST_DONE && r->code != 0 ? "answered"
							: request_state_names[r->state];
}

/* The step at which a run stands. Both texts are empty if there is none. */
struct position {
	const char *path, *state;
	bool needs_mark; /* it waits for an operator */
};

static const struct position no_position = { .path = "", .state = "" };

static struct position describe_position(const struct once_run *run)
{
	const uint32_t step = position_of(run);
	const enum step_state state = once_run_record(run, step)->state;

	if (step == RUNBOOK_SCRIPT)
		return no_position;
	return (struct position){ .path = run->steps[step]->path,
				  .state = step_state_names[state],
				  .needs_mark = state == STEP_WAITING };
}

/* Print the row of `once status` or `once list` for a run. */
static void print(const struct once_options *options, const char *key,
		  const struct request_record *record, struct position step, struct out *out)
{
	const bool is_waiting = step.needs_mark && record->state == REQUEST_RUNNING;
	struct row row;

	row_open(&row, out, options->is_json ? ROW_JSON : ROW_TABLE);
	row_text(&row, "key", span_str(key));
	row_text(&row, "state", span_str(is_waiting ? "waiting" : state_name(record)));
	if (request_record_has_result(record))
		row_number(&row, "code", record->code);
	else
		row_nothing(&row, "code");
	row_time(&row, "time", record->time_s);
	once_add_process(&row, record->where);
	row_optional(&row, "step", span_str(step.path));
	row_optional(&row, "step_state", span_str(step.state));
	if (options->is_json) {
		row_time(&row, "until", record->until_s);
		row_number(&row, "attempts", record->attempt);
	}
	row_close(&row);
}

static enum exit_code print_status(const struct records_config *c, struct once_run *run,
				   uint32_t step, struct out *out)
{
	enum exit_code code = run->record.state == REQUEST_DONE ? EXIT_YES : once_load(run);

	(void)step; /* the verb has one operand */
	if (code == EXIT_YES)
		print(&c->common, run->key, &run->record, describe_position(run), out);
	return code;
}

/* Append the state of a run that was found to line, and return its Nagios status. */
static enum nagios describe_run(const struct request_record *r, struct buf *line)
{
	buf_addf(line, "%s", state_name(r));
	if (request_record_has_result(r) && r->code != 0)
		buf_addf(line, " with status %u", (unsigned)r->code);
	buf_addf(line, " (%s, ", r->where);
	calendar_add_time(r->time_s, line);
	buf_addf(line, ")");
	if (r->state == REQUEST_DONE && r->code == 0)
		return NAGIOS_OK;
	return r->state == REQUEST_RUNNING ? NAGIOS_WARNING : NAGIOS_CRITICAL;
}

/* Append the state of key to line, and return its Nagios status. Errors are also logged. */
static enum nagios check_key(const struct store_options *store, const char *key, struct buf *line)
{
	enum nagios level = NAGIOS_UNKNOWN;
	struct once_run run;
	enum exit_code code = once_open(&run, store, key);

	if (code != EXIT_YES) {
		buf_addf(line, "cannot look up the key");
		return NAGIOS_UNKNOWN;
	}
	code = once_find(&run, /* wants_output */ false);
	if (code == EXIT_YES) {
		level = describe_run(&run.record, line);
	} else if (code == EXIT_NO && once_is_batch(run.store, key)) {
		buf_addf(line, "cannot judge a batch, because items that were never started have "
			       "no record; use the exit status of once each");
	} else if (code == EXIT_NO) {
		level = NAGIOS_CRITICAL;
		buf_addf(line, "no run is recorded");
	} else {
		buf_addf(line, "cannot read the record from the store");
	}
	once_close(&run);
	return level;
}

/* Implement `once status --exit-code`: print the line of a Nagios plugin, and return its status. */
static enum nagios print_plugin(const struct store_options *store, const char *key, struct out *out)
{
	enum nagios level;
	struct buf line;

	buf_init(&line, LIMIT_LOG_LINE_BYTES);
	buf_addf(&line, "%s: ", key);
	level = check_key(store, key, &line);
	/* In the output of a plugin, a "|" would introduce the performance data. */
	for (size_t i = 0; i < line.size; i++)
		if (line.data[i] == '|')
			line.data[i] = '?';
	out_add(out, span_str("ONCE "));
	out_add(out, span_str(nagios_name(level)));
	out_add(out, span_str(" - "));
	tsv_field(out, buf_span(&line));
	out_char(out, '\n');
	buf_release(&line);
	return level;
}

struct list_context {
	const struct once_options *common;
	struct store *store;
	struct out *out;
	enum exit_code code; /* of loading steps; after a failure, no more are loaded */
	bool omits_done;
	size_t counts[REQUEST_FOREIGN + 1], answered_count; /* of the runs, by their state */
	enum exit_code foreign; /* EXIT_MALFORMED if a record could not be read */
};

/* Print the row of one listed record, after loading its steps if it may have any. */
static void print_listed(void *arg, const char *key, const struct request_record *r)
{
	struct list_context *l = arg;
	struct once_run run;

	if (r->state == REQUEST_FOREIGN)
		l->foreign = run_store_report_foreign(key); /* the value is not a valid record */
	if (r->state == REQUEST_FOREIGN || r->is_expired)
		return;
	if (r->state == REQUEST_DONE && r->code != 0)
		l->answered_count++;
	else
		l->counts[r->state]++;
	if (l->omits_done && r->state == REQUEST_DONE && r->code == 0)
		return;
	/*
	 * A listing does not show whether a run has steps, so guess. Only the steps of an
	 * unfinished script are needed, and its record never has an expiry time (until_s).
	 */
	if (r->state == REQUEST_DONE || r->until_s != 0) {
		print(l->common, key, r, no_position, l->out);
		return;
	}
	once_run_init(&run, &l->common->store, l->store, key);
	run.record.state = r->state;
	run.record.attempt = r->attempt;
	run.record.has_steps = true;
	if (l->code == EXIT_YES) /* after a failure, load no more steps */
		l->code = once_load(&run);
	print(l->common, key, r, describe_position(&run), l->out);
	once_run_release(&run);
}

/* Print the rows of the runs whose keys start with prefix. */
static enum exit_code print_list(struct list_context *l, const char *prefix)
{
	struct err err;
	const enum exit_code code = store_report(
		request_record_list(l->store, ONCE_RUN_KIND, prefix, print_listed, l, &err), &err);

	return exit_worse(code, exit_worse(l->code, l->foreign));
}

static enum exit_code run_list(const void *given, struct opt_operands operands, struct out *out)
{
	struct list_context l = { .common = given, .out = out };
	enum exit_code code = store_open_or_log(&l.store, &l.common->store);

	if (code != EXIT_YES)
		return code;
	code = print_list(&l, operands.count == 0 ? "" : operands.items[0]);
	store_free(l.store);
	return code;
}

/* Implement `once status PREFIX/`: print the items of a batch that are not done, and the counts. */
static enum exit_code print_batch(const struct records_config *c, struct once_run *run,
				  struct out *out)
{
	struct list_context l = {
		.common = &c->common, .store = run->store, .out = out, .omits_done = true
	};
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	enum exit_code code = print_list(&l, run->key);

	each_report_add_count(&line, l.counts[REQUEST_DONE], "done");
	each_report_add_count(&line, l.counts[REQUEST_FAILED] + l.answered_count, "failed");
	each_report_add_count(&line, l.counts[REQUEST_CRASHED], "crashed");
	each_report_add_count(&line, l.counts[REQUEST_PENDING], "pending");
	each_report_add_count(&line, l.counts[REQUEST_RUNNING], "running");
	if (code == EXIT_YES && line.size == 0)
		code = once_report_missing(run, "");
	else if (code == EXIT_YES && out_flush(out) == 0)
		log_error("%s: %s", run->key, line.data);
	buf_release(&line);
	return code;
}

static enum exit_code run_status(const void *given, struct opt_operands operands, struct out *out)
{
	const struct records_config *c = given;
	const char *key = operands.items[0];
	struct once_run run;
	enum exit_code code;

	/* An older slot, or a batch without its unreached items, could pass for a success. */
	if (c->is_plugin)
		return (enum exit_code)print_plugin(&c->common.store, key, out);
	if (!span_ends(span_str(key), SPAN_LITERAL("/")))
		return with_record(c, operands,
				   (struct record_verb){ once_find_newest, print_status }, out);
	code = once_open(&run, &c->common.store, key);
	if (code != EXIT_YES)
		return code;
	code = run_store_read(&run, /* wants_output */ false);
	if (code == EXIT_YES && run.record.state == REQUEST_NONE)
		code = print_batch(c, &run, out);
	else if (code == EXIT_YES)
		code = print_status(c, &run, RUNBOOK_SCRIPT, out);
	once_close(&run);
	return code;
}

/* A runbook has no output of its own. */
static enum exit_code refer_to_steps(struct once_run *run)
{
	enum exit_code code = once_load(run);
	uint32_t step = runbook_current(&run->rules);

	if (code != EXIT_YES)
		return code;
	log_error_hint(LOG_TEXT("%s: only the steps of a runbook have output", run->key), "%s",
		       hint_for_verb(run, step == RUNBOOK_SCRIPT ? "steps" : "show", step));
	return EXIT_NO;
}

/* Implement `once show`: print the stored output of a command, or of one step of a script. */
static enum exit_code print_output(const struct records_config *c, struct once_run *run,
				   uint32_t step, struct out *out)
{
	const struct request_record *r = &run->record;

	(void)c; /* the output is replayed unformatted */
	if (r->has_steps)
		return step == RUNBOOK_SCRIPT ? refer_to_steps(run) : steps_show(run, step, out);
	/*
	 * Without a result, there is nothing to show, except for a crashed attempt whose status and
	 * output once could still store. Its code is not 0.
	 */
	if (!request_record_has_result(r) && r->code == 0) {
		log_error("%s: no result is stored (state: %s)", run->key,
			  request_state_names[r->state]);
		return EXIT_NO;
	}
	out_add(out, buf_span(&r->out));
	if (!once_forward_errors(buf_span(&r->err)))
		return EXIT_IO;
	if (r->cut != 0)
		log_warning("%s: the stored output is " RESULT_LOSS, run->key);
	/* Only incomplete standard output is a failure. */
	return (r->cut & REQUEST_OUT_CUT) != 0 ? EXIT_IO : EXIT_YES;
}

/* Unlike a row of `once status`, the output does not show to which slot it belongs. */
static enum exit_code find_shown(struct once_run *run, bool wants_output)
{
	const char *const name = run->key;
	const enum exit_code code = once_find_newest(run, wants_output);

	if (code == EXIT_YES && run->key != name)
		log_error("showing %s", run->key);
	return code;
}

static enum exit_code run_show(const void *given, struct opt_operands operands, struct out *out)
{
	return with_record(given, operands, (struct record_verb){ find_shown, print_output }, out);
}

/* --- Deleting. */

/*
 * Refuse to forget an unfinished run that has done steps, because the user may only have omitted
 * STEP. Return EXIT_YES if no such progress would be lost.
 */
static enum exit_code check_no_progress(struct once_run *run)
{
	enum exit_code code;

	if (run->record.state == REQUEST_DONE)
		return EXIT_YES;
	code = once_load(run);
	for (uint32_t i = 1; code == EXIT_YES && i < run->rules.count; i++) {
		if (!runbook_is_done(&run->rules, i))
			continue;
		log_error_hint(LOG_TEXT("cannot forget %s: it is unfinished, and its done steps "
					"would run again",
					run->key),
			       "to repeat one step, add its name; to give up the whole run, add "
			       "--unfinished");
		return EXIT_USAGE;
	}
	return code;
}

/* Implement `once forget` for a run, or for its step unless that is RUNBOOK_SCRIPT. */
static enum exit_code forget(const struct records_config *c, struct once_run *run, uint32_t step,
			     struct out *out)
{
	const struct request_record *r = &run->record;
	const char *latest_process = hint_latest_process(run, step);
	enum exit_code code;
	bool is_ours = false;

	(void)out; /* the exit status is the only result */
	/* c->where is the HOST:PID of --if-process. */
	if (c->where != NULL && strcmp(c->where, latest_process) != 0) {
		log_error("cannot forget %s: its latest run is that of %s, not %s", run->key,
			  latest_process, c->where);
		return EXIT_NO;
	}
	/*
	 * --if-process must not delete a finished run, even if the process matches: in a container,
	 * a later run can have the same host name and process ID.
	 */
	if (c->where != NULL && step == RUNBOOK_SCRIPT && r->state == REQUEST_DONE) {
		log_error("cannot forget %s: its latest run has finished", run->key);
		return EXIT_NO;
	}
	/* Never forget a running command, because the next call would start a second instance. */
	if (r->state == REQUEST_RUNNING) {
		log_error("cannot forget %s: still running (%s)", run->key, r->where);
		return EXIT_RETRY;
	}
	if (step != RUNBOOK_SCRIPT)
		return repair_forget(run, step,
				     c->is_onward ? RUNBOOK_ALL_LATER : RUNBOOK_LATER_MANUAL);
	code = c->takes_unfinished ? EXIT_YES : check_no_progress(run);
	if (code == EXIT_YES)
		code = gc_delete_run(run, &is_ours);
	/* Report a conflict if another process has changed the record meanwhile. */
	return code == EXIT_YES ? run_store_report_change(run, STORE_DONE, &is_ours) : code;
}

/* Like once_find, but if KEY names a batch, say how to start the batch over. */
static enum exit_code find_forgotten(struct once_run *run, bool wants_output)
{
	const char *slash = span_ends(span_str(run->key), SPAN_LITERAL("/")) ? "" : "/";
	const enum exit_code code = run_store_read(run, wants_output);

	if (code != EXIT_YES || run->record.state != REQUEST_NONE)
		return code;
	if (!once_is_batch(run->store, arena_join(&run->texts, run->key, slash, "")))
		return once_find(run, wants_output);
	return once_report_missing(
		run, LOG_TEXT("this is a batch, in which each item has its own key; only if all "
			      "items may run again, including done and crashed ones, run: %s%s "
			      "--older 0 --crashed",
			      hint_for_verb(run, "gc", RUNBOOK_SCRIPT), slash));
}

static enum exit_code run_forget(const void *given, struct opt_operands operands, struct out *out)
{
	const struct records_config *c = given;

	if (c->is_onward && operands.count < 2) {
		log_error_hint("--onward needs a STEP",
			       "name the first step to repeat; once steps KEY lists the steps");
		return EXIT_USAGE;
	}
	return with_record(c, operands, (struct record_verb){ find_forgotten, forget }, out);
}

static void print_deleted(void *out, struct once_run *run)
{
	tsv_field(out, span_str(run->key));
	out_char(out, '\n');
}

static void warn_unfinished(void *out, struct once_run *run)
{
	(void)out; /* only deleted keys are printed */
	log_warning_hint(LOG_TEXT("%s: kept, because it is unfinished", run->key),
			 "resume it, or give it up with: %s --unfinished",
			 hint_for_forget(run, RUNBOOK_SCRIPT));
}

static enum exit_code run_gc(const void *given, struct opt_operands operands, struct out *out)
{
	const struct records_config *c = given;

	if (operands.count > 0 && opt_validate_not_empty(operands.items[0]) != NULL) {
		log_error_hint("PREFIX must not be empty", "to select all keys, omit it");
		return EXIT_USAGE;
	}
	return gc_collect(
		&(struct gc_request){ .store = &c->common.store,
				      .prefix = operands.count == 0 ? "" : operands.items[0],
				      .policy = c->gc,
				      .on_deleted = print_deleted,
				      .on_unfinished = warn_unfinished,
				      .arg = out });
}

/* --- Options. */

static struct records_config config = { .common = { .store = STORE_OPTIONS_DEFAULTS },
					.gc.older_ms = UINT64_MAX };

static const struct opt status_options[] = {
	OPT_FLAG("exit-code", 0, records_config, is_plugin,
		 "exit like a Nagios plugin: 0 only if the command has succeeded",
		 .conflicts = "json"),
	OPT_JSON(once_options),
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt list_options[] = {
	OPT_JSON(once_options),
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt show_options[] = {
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt forget_options[] = {
	OPT_FLAG("onward", 0, records_config, is_onward,
		 "also forget all done steps after STEP (default: only manual ones)"),
	OPT_TEXT("if-process", 0, records_config, where, "HOST:PID",
		 "forget the key only if this process made its latest run"),
	OPT_FLAG("unfinished", 0, records_config, takes_unfinished,
		 "forget even an unfinished runbook that has done steps"),
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt gc_options[] = {
	OPT_DURATION("older", 0, records_config, gc.older_ms, "TIME", 0, (uint64_t)1 << 40,
		     "delete all results of this age (default: expired ones, and failures after "
		     "30d)"),
	OPT_FLAG("crashed", 0, records_config, gc.takes_crashed,
		 "also delete crashed runs and unfinished runbooks, which can then run again"),
	STORE_OPTIONS,
	{ .name = NULL },
};

const struct opt_verb status_verb = {
	.name = "status",
	.summary = "Show the state of a key, or the unfinished items under PREFIX/.",
	.hint = OPT_HINT_NAME,
	.operands = "KEY",
	.operands_min = 1,
	.operands_max = 1,
	.options = status_options,
	.config = &config,
	.run = run_status,
	.example = "once status invoice-17\n",
};

const struct opt_verb show_verb = {
	.name = "show",
	.summary = "Print the stored output of a key, or of one of its steps.",
	.hint = OPT_HINT_NAME,
	.operands = "KEY [STEP]",
	.operands_min = 1,
	.operands_max = 2,
	.options = show_options,
	.config = &config,
	.run = run_show,
	.example = "once show release-1 build\n",
};

const struct opt_verb list_verb = {
	.name = "list",
	.summary = "List all keys, or those that start with PREFIX.",
	.hint = OPT_HINT_NAME,
	.operands = "[PREFIX]",
	.operands_max = 1,
	.options = list_options,
	.config = &config,
	.run = run_list,
	.example = "once list photos/\n",
};

const struct opt_verb forget_verb = {
	.name = "forget",
	.summary = "Delete the result of a key or step, so that it runs again.",
	.hint = OPT_HINT_NAME,
	.operands = "KEY [STEP]",
	.operands_min = 1,
	.operands_max = 2,
	.options = forget_options,
	.config = &config,
	.run = run_forget,
	.example = "once forget invoice-17\n"
		   "once forget --onward release-1 build    # go back to this step\n",
};

const struct opt_verb gc_verb = {
	.name = "gc",
	.summary = "Delete old results and print their keys.",
	.hint = OPT_HINT_NAME,
	.operands = "[PREFIX]",
	.operands_max = 1,
	.options = gc_options,
	.config = &config,
	.run = run_gc,
	.example = "once gc --older 90d\n"
		   "once gc photos/ --older 0 --crashed    # start a batch over\n",
};
