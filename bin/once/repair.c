/*
 * Implements once mark, and once forget for a step.
 */
#include "repair.h"

#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "os/log.h"

#include "base/banned.h"

enum {
	USER_BYTES = 64,
	RESULT_BYTES = 64 << 10
};

static enum exit_code refuse_in_rollback(struct once_target *t, const struct runbook_step *next)
{
	log_error("%s: a rollback is in progress at step %s; hint: repeat the run's call to finish "
		  "it; if you have undone that step by hand, run: %s",
		  t->key, next->path, once_target_hint(t, "forget", next));
	return EXIT_RETRY;
}

/* --- once mark */

struct mark_config {
	struct once_options common;
	const char *note, *result;
};

/* The login name survives sudo, so it says more than the current user. */
static void sign_note(struct step_event *e, const char *note)
{
	char user[USER_BYTES];

	if (getlogin_r(user, sizeof(user)) != 0) {
		const struct passwd *entry = getpwuid(getuid());

		if (entry != NULL)
			(void)snprintf(user, sizeof(user), "%s", entry->pw_name);
		else
			(void)snprintf(user, sizeof(user), "uid:%u", (unsigned)getuid());
	}
	(void)snprintf(e->remark, sizeof(e->remark), "%s: %.*s", user, LIMIT_NAME_BYTES - 1, note);
}

static enum exit_code check_mark(const struct mark_config *c, struct once_target *t,
				 const struct runbook_step *step)
{
	const struct runbook_step *next_undo = runbook_next_undo(&t->book);
	const struct step_record *r = &step->record;

	if (next_undo != NULL)
		return refuse_in_rollback(t, next_undo);
	/* A running call reads a record again only while it waits for it. */
	if (t->book.run.state == REQUEST_RUNNING && r->state != STEP_WAITING &&
	    r->state != STEP_DONE) {
		log_error("%s: step %s: its run is still running (%s)", t->key, step->path,
			  t->book.run.where);
		return EXIT_RETRY;
	}
	if (r->state == STEP_DONE && (c->result == NULL || r->has_value)) {
		log_error("%s: step %s: already done", t->key, step->path);
		return EXIT_NO;
	}
	if (r->is_void) {
		log_error("%s: step %s: the run has gone back to before this step, and must reach "
			  "it again",
			  t->key, step->path);
		return EXIT_NO;
	}
	/* A script may have added --value to a command that is done. */
	if (c->result != NULL && !r->wants_value &&
	    (r->state != STEP_DONE || r->program[0] == '\0')) {
		log_error("%s: step %s: it has no --value, so the script would ignore --result; "
			  "hint: any mark lets the run continue; to decline, do not mark the step, "
			  "and interrupt the run",
			  t->key, step->path);
		return EXIT_USAGE;
	}
	if (r->wants_value && c->result == NULL) {
		log_error("%s: step %s: the script needs its value; hint: %s", t->key, step->path,
			  once_target_mark_hint(t, step));
		return EXIT_USAGE;
	}
	return EXIT_YES;
}

static enum exit_code mark(const struct mark_config *c, struct once_target *t,
			   struct runbook_step *step)
{
	struct span value =
		span_str(c->result == NULL ? "" : arena_join(&t->texts, c->result, "\n", ""));
	struct step_record *r = &step->record, before = *r;
	bool was_waiting = r->state == STEP_WAITING;
	enum exit_code code = check_mark(c, t, step);

	if (code != EXIT_YES)
		return code;
	if (!was_waiting)
		runbook_begin_event(&t->book, step, STEP_EVENT_MARK, getpid());
	runbook_end_event(&t->book, step, STEP_DONE, 0);
	if (before.state == STEP_DONE) { /* only the value is new */
		r->code = before.code;
		r->sequence = before.sequence;
	} else if (!was_waiting) {
		r->print = 0;
	}
	r->has_value = r->wants_value = c->result != NULL;
	request_format_where(r->history[0].where, getpid());
	sign_note(r->history, c->note);
	code = once_target_write(t, step, (struct runbook_change){ .value = &value });
	if (code == EXIT_YES && was_waiting && t->book.run.state != REQUEST_RUNNING)
		log_warning("%s: no call is waiting for this mark; hint: repeat the run's call",
			    t->key);
	return code;
}

static enum exit_code run_mark(const void *given, struct opt_operands operands, struct out *out)
{
	const struct mark_config *c = given;
	struct buf value = BUF_INIT(LIMIT_REPLY_BYTES);
	struct runbook_step *step;
	struct once_target t;
	enum exit_code code;

	(void)out; /* the exit status is the only result */
	if (c->note == NULL) {
		log_error("--note is required: say why the step counts as done");
		return EXIT_USAGE;
	}
	code = once_target_open(&t, &c->common.store, operands.items[0]);
	if (code != EXIT_YES)
		return code;
	code = once_target_find(&t, false);
	if (code == EXIT_YES)
		code = once_target_find_step(&t, operands.items[1], &step);
	if (code == EXIT_YES) /* this shows whether the value is missing */
		code = store_report(runbook_read(&t.book, step, &value, NULL), &t.book.run.why);
	buf_release(&value);
	if (code == EXIT_YES)
		code = mark(c, &t, step);
	once_target_close(&t);
	return code;
}

/* --- Repeating a step. */

/* A step that was cut short keeps its ID, because the operator may be wrong about its effect. */
static enum exit_code reopen(struct once_target *t, struct runbook_step *step,
			     const struct runbook_step *repeated)
{
	struct step_record *r = &step->record;
	bool may_have_run = step_record_was_cut_short(r);
	const struct span nothing = { 0 };
	struct runbook_change change = { .value = &nothing, .ignores_step = true };

	if (runbook_is_within(step, repeated)) {
		if (!may_have_run)
			request_generate_id(r->id);
		r->is_void = r->is_void || (step != repeated && !may_have_run);
		r->is_due = r->is_due && step == repeated;
		change.log = &nothing;
	} else if (!runbook_is_within(repeated, step)) {
		return EXIT_YES;
	}
	r->state = STEP_PENDING;
	r->code = 0;
	r->has_value = false;
	return once_target_write(t, step, change);
}

/* If forgetting `step` resets work that is done, record this in its top-level step. */
static void note_repetition(const struct runbook *b, struct runbook_step *step)
{
	struct runbook_step *top = step;

	while (top->outer != NULL)
		top = top->outer;
	for (size_t i = 0; i < b->count; i++) {
		const struct runbook_step *other = b->steps[i];

		if (other->record.state == STEP_DONE &&
		    (runbook_is_within(other, step) || runbook_is_within(step, other)))
			top->record.is_repeated = true;
	}
}

static void warn_of_later_steps(struct once_target *t, const struct runbook_step *step)
{
	for (size_t i = 0; i < t->book.count; i++) {
		const struct runbook_step *later = t->book.steps[i];

		if (later->record.state != STEP_DONE ||
		    later->record.position < step->record.position)
			continue;
		log_warning(
			"%s: the steps after %s stay done, including any approval; hint: repeat "
			"those that depend on it, as in: %s",
			t->key, step->path, once_target_hint(t, "forget", later));
		return;
	}
}

/*
 * The run is reopened before its steps, so that it never counts as done while one is pending. That
 * also takes it from a call that has only lost contact with the store. The writes of the steps
 * rely on that record alone, because detaching a step from its lease changes its revision.
 */
enum exit_code repair_forget(struct once_target *t, struct runbook_step *step)
{
	struct runbook *b = &t->book;
	const struct runbook_step *next_undo = runbook_next_undo(b);
	enum exit_code code = EXIT_YES;
	bool was_done = step->record.state == STEP_DONE, is_ours = false;

	if (next_undo != NULL && next_undo != step)
		return refuse_in_rollback(t, next_undo);
	if (b->run.state == REQUEST_DONE || b->run.state == REQUEST_UNDONE)
		code = once_target_report(t, runbook_set_lease(b, 0, &is_ours), &is_ours);
	b->run.code = 0;
	if (code == EXIT_YES)
		code = once_target_report(
			t, request_record_finish(&b->run, REQUEST_PENDING, 0, &is_ours), &is_ours);
	if (code == EXIT_YES && next_undo != NULL) {
		code = once_target_report(t, runbook_finish_undo(b, step, &is_ours), &is_ours);
		if (code == EXIT_YES && runbook_next_undo(b) == NULL)
			log_warning(
				"%s: the rollback is complete; another call would run its steps "
				"again",
				t->key);
		return code;
	}
	note_repetition(b, step);
	for (size_t i = 0; code == EXIT_YES && i < b->count; i++)
		code = reopen(t, b->steps[i], step);
	if (code == EXIT_YES && was_done)
		warn_of_later_steps(t, step);
	return code;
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

/* clang-format off */
static const struct opt mark_options[] = {
	{ .name = "note", .kind = OPT_TEXT, .argument = "TEXT", .validate = validate_note,
	  .offset = offsetof(struct mark_config, note),
	  .help = "the reason, which is stored with your user name (required)" },
	{ .name = "result", .kind = OPT_TEXT, .argument = "TEXT", .validate = validate_result,
	  .offset = offsetof(struct mark_config, result),
	  .help = "the value of a step that has --value" },
	STORE_OPTIONS,
	{ .name = NULL },
};

const struct opt_verb mark_verb = {
	.name = "mark", .summary = "Mark a manual, failed or crashed step as done.",
	.hint = OPT_HINT_NAME, .operands = "KEY STEP", .operands_min = 2, .operands_max = 2,
	.options = mark_options, .config = &config, .run = run_mark,
	.page = "once-step",
};
/* clang-format on */
