/*
 * Implements `once mark`, which records a step as done, and `once forget KEY STEP`, which makes a
 * step run again.
 */
#include "bin/once/verbs/repair.h"

#include <pwd.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "os/log.h"
#include "process/flush/flush.h"
#include "bin/once/record/repair.h"
#include "bin/once/runbook/progress.h"
#include "bin/once/verbs/hint.h"

#include "base/banned.h"

enum {
	USER_BYTES = 64,
	RESULT_BYTES = 64 << 10
};

/* Log why core/runbook has refused to mark or forget a step, and return the exit status. */
static enum exit_code refuse(struct once_run *run, struct runbook_decision d)
{
	const char *path = run->steps[d.subject]->path;
	const char *name = d.subject == RUNBOOK_SCRIPT
				   ? run->key
				   : arena_join(&run->texts, run->key, ": step ", path);

	if (d.reason == RUNBOOK_IS_DONE)
		log_error("%s: already done", name);
	else if (d.reason == RUNBOOK_IS_RUNNING)
		log_error("%s: its run is still running (%s)", name, run->record.where);
	else if (d.reason == RUNBOOK_HAS_INNER)
		log_error_hint(LOG_TEXT("%s: only the steps inside it can be marked", name), "%s",
			       hint_for_verb(run, "steps", RUNBOOK_SCRIPT));
	return run_reason_status(d.reason);
}

/* --- once mark */

struct mark_config {
	struct once_options common;
	const char *note, *result;
	int skips_flush;
};

static_assert(offsetof(struct mark_config, common) == 0, "shared options use its offsets");

/* The login name survives sudo, so it identifies the operator better than the user ID. */
static const char *sign_note(struct once_run *run, const char *note)
{
	char user[USER_BYTES];

	if (getlogin_r(user, sizeof(user)) != 0) {
		const struct passwd *entry = getpwuid(getuid());

		if (entry != NULL)
			(void)snprintf(user, sizeof(user), "%s", entry->pw_name);
		else
			(void)snprintf(user, sizeof(user), "uid:%u", (unsigned)getuid());
	}
	return arena_join(&run->texts, user, ": ", note);
}

/* Return whether --result is allowed. adds_value means that the step is done without a value. */
static bool accepts_result(const struct once_step *s, bool adds_value)
{
	if (s->details.wants_value)
		return true;
	/* The script may have added --value since, unless the step is manual (no program). */
	return adds_value && s->details.program[0] != '\0';
}

/*
 * Check that the step may be marked as done, with or without --result, and store the mark. Warn if
 * the step was waiting for the mark, but its script is no longer running.
 */
static enum exit_code mark(const struct mark_config *c, struct once_run *run, uint32_t step)
{
	const struct once_step *s = run->steps[step];
	bool is_script_running = run->record.state == REQUEST_RUNNING;
	bool was_waiting = s->is_stored_waiting;
	struct runbook_decision decision = runbook_mark(&run->rules, step, is_script_running);
	/* A step that is already done may still be given the value that it lacks. */
	bool adds_value = decision.reason == RUNBOOK_IS_DONE && decision.subject == step &&
			  c->result != NULL && !s->details.has_value;
	enum exit_code code;

	if (decision.action == RUNBOOK_STOP && !adds_value)
		return refuse(run, decision);
	/* Refuse a --result that the script would not read, and require one that it needs. */
	if (c->result != NULL && !accepts_result(s, adds_value)) {
		log_error_hint(LOG_TEXT("%s: step %s: it has no --value, so the script would "
					"ignore --result",
					run->key, s->path),
			       "any mark lets the run continue; to decline, do not mark the step, "
			       "and interrupt the run");
		return EXIT_USAGE;
	}
	if (s->details.wants_value && c->result == NULL) {
		log_error_hint(
			LOG_TEXT("%s: step %s: the script needs its value", run->key, s->path),
			"%s", hint_for_mark(run, step));
		return EXIT_USAGE;
	}
	/* The value ends with a newline, like the output of a command. */
	code = run_repair_mark(run, step, sign_note(run, c->note),
			       c->result == NULL ? NULL
						 : arena_join(&run->texts, c->result, "\n", ""));
	if (code == EXIT_YES && was_waiting && !is_script_running)
		log_warning_hint(LOG_TEXT("%s: no call is waiting for this mark", run->key),
				 "the step is marked; to continue, repeat the run's call");
	return code;
}

/* Implement `once mark KEY STEP`. */
static enum exit_code run_mark(const void *given, struct opt_operands operands, struct out *out)
{
	const struct mark_config *c = given;
	struct buf value = BUF_INIT(LIMIT_REPLY_BYTES);
	struct step_reading reading = { .value = &value };
	const bool wants_output = false;
	uint32_t step;
	struct once_run run;
	enum exit_code code;

	(void)out; /* the exit status is the only result */
	if (c->note == NULL) {
		log_error("--note is required: say why the step counts as done");
		return EXIT_USAGE;
	}
	/*
	 * Make the operator's work durable before it is recorded as done. Flush before reading the
	 * run, so that no delay lies between that read and the write.
	 */
	if (!c->skips_flush && !flush_run("--no-sync")) {
		log_error("cannot mark the step: the file systems have not been flushed");
		return EXIT_IO;
	}
	code = once_open(&run, &c->common.store, operands.items[0]);
	if (code != EXIT_YES)
		return code;
	code = once_find(&run, wants_output);
	if (code == EXIT_YES)
		code = once_find_step(&run, operands.items[1], &step);
	/* Read the value of a done step only to learn whether it is missing (details.has_value). */
	if (code == EXIT_YES && runbook_is_done(&run.rules, step))
		code = run_store_report(&run, run_store_read_step(&run, step, &reading));
	buf_release(&value);
	if (code == EXIT_YES)
		code = mark(c, &run, step);
	once_close(&run);
	return code;
}

/* --- Repeating a step. */

/* Return the done steps after a step, in a list that ends with RUNBOOK_SCRIPT. */
static const uint32_t *done_after(struct once_run *run, uint32_t step)
{
	uint32_t *list = arena_alloc(&run->texts, run->rules.count, sizeof(list[0]));
	size_t count = 0;

	for (const uint32_t *i = once_run_in_order(run); *i != RUNBOOK_SCRIPT; i++)
		if (runbook_is_done(&run->rules, *i) && runbook_is_later(&run->rules, *i, step))
			list[count++] = *i;
	list[count] = RUNBOOK_SCRIPT;
	return list;
}

/* Name the steps of done_after that have been forgotten too. Return whether any is still done. */
static bool report_later_steps(const struct once_run *run, const uint32_t *later)
{
	bool is_any_done = false;

	for (; *later != RUNBOOK_SCRIPT; later++)
		if (runbook_is_done(&run->rules, *later))
			is_any_done = true;
		else
			log_error("%s: also forgot step %s", run->key, run->steps[*later]->path);
	return is_any_done;
}

/* Return the crashed commands at or inside a step, in a list that ends with RUNBOOK_SCRIPT. */
static const uint32_t *crashed_within(struct once_run *run, uint32_t step)
{
	uint32_t *list = arena_alloc(&run->texts, run->rules.count, sizeof(list[0]));
	size_t count = 0;

	for (uint32_t i = 1; i < run->rules.count; i++)
		if (once_run_record(run, i)->state == STEP_CRASHED &&
		    !run->rules.steps[i].has_inner && runbook_is_within(&run->rules, i, step))
			list[count++] = i;
	list[count] = RUNBOOK_SCRIPT;
	return list;
}

/*
 * Only the operator knows whether the ID still protects any work. The hint cannot name a process,
 * because the mark replaces it, but the mark is refused once the step is done.
 */
static void warn_of_kept_id(struct once_run *run, uint32_t step)
{
	log_warning_hint(
		LOG_TEXT("%s: step %s keeps its ONCE_ID, so a service that has seen the ID "
			 "will not repeat its work",
			 run->key, run->steps[step]->path),
		"to renew the ID, only if you have reversed that work, run: %s && %s",
		hint_for_mark(run, step), hint_for_verb(run, "forget", step));
}

enum exit_code repair_forget(struct once_run *run, uint32_t step, enum runbook_scope scope)
{
	/* The messages depend on the states before runbook_forget changes them. */
	const uint32_t *crashed = crashed_within(run, step), *later = done_after(run, step);
	bool was_done = runbook_is_done(&run->rules, step);
	struct runbook_decision d =
		runbook_forget(&run->rules, step, scope, run->record.state == REQUEST_RUNNING);
	enum exit_code code =
		d.action == RUNBOOK_STOP ? refuse(run, d) : run_repair_forget(run, step);
	bool keeps_later_steps;

	if (code != EXIT_YES)
		return code;
	keeps_later_steps = report_later_steps(run, later);
	if (keeps_later_steps && was_done)
		log_warning_hint(LOG_TEXT("%s: the commands after %s stay done", run->key,
					  run->steps[step]->path),
				 "to repeat them all, run: %s --onward",
				 hint_for_forget(run, step));
	for (; *crashed != RUNBOOK_SCRIPT; crashed++)
		warn_of_kept_id(run, *crashed);
	return EXIT_YES;
}

/* --- Options. */

static const char *validate_note(const char *text)
{
	return text[0] == '\0' || strlen(text) >= LIMIT_NAME_BYTES ? "must be 1 to 254 bytes"
								   : NULL;
}

static const char *validate_result(const char *text)
{
	return strlen(text) > RESULT_BYTES ? "must be at most 64K" : NULL;
}

static struct mark_config config = { .common = { .store = STORE_OPTIONS_DEFAULTS } };

static const struct opt mark_options[] = {
	OPT_TEXT("note", 0, mark_config, note, "TEXT",
		 "the reason, which is stored with your user name (required)",
		 .validate = validate_note),
	OPT_TEXT("result", 0, mark_config, result, "TEXT", "the value of a step that has --value",
		 .validate = validate_result),
	OPT_FLAG("no-sync", 0, mark_config, skips_flush,
		 "do not flush the file systems before storing the mark"),
	STORE_OPTIONS,
	{ .name = NULL },
};

const struct opt_verb mark_verb = {
	.name = "mark",
	.summary = "Mark a manual, failed or crashed step as done.",
	.hint = OPT_HINT_NAME,
	.operands = "KEY STEP",
	.operands_min = 2,
	.operands_max = 2,
	.options = mark_options,
	.config = &config,
	.run = run_mark,
	.page = "once-step",
	.example = "once mark --note 'checked on staging' release-2 approve\n",
};
