/*
 * Implements once steps, once mark, and once forget for a step.
 */
#include "steps.h"

#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/row.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	USER_BYTES = 64,
	RESULT_BYTES = 64 << 10
};

struct step_table {
	struct arena arena;
	struct runbook_step *items;
	size_t count;
};

/* The caller releases table->arena in any case. */
static enum exit_code read_steps(const struct once_target *t, struct step_table *table)
{
	struct err err;

	*table = (struct step_table){ .arena = ARENA_INIT };
	return store_report(
		runbook_list(t->store, t->key, &table->arena, &table->items, &table->count, &err),
		&err);
}

/* --- once steps */

static void print_step(const struct once_options *c, const struct runbook_step *step,
		       struct out *out)
{
	const struct request_record *r = &step->record;
	bool is_open = r->state == REQUEST_RUNNING || r->state == REQUEST_WAITING;
	uint64_t now_s = clock_wall_ms() / 1000;
	struct row row;

	row_open(&row, out, c->is_json ? ROW_JSON : ROW_TABLE);
	row_text(&row, "step", span_str(step->path));
	row_text(&row, "state", span_str(request_state_names[r->state]));
	if (request_record_has_result(r))
		row_number(&row, "code", r->code);
	else
		row_nothing(&row, "code");
	row_number(&row, "attempts", r->attempt);
	if (is_open)
		row_number(&row, "duration_ms", now_s > r->time_s ? (now_s - r->time_s) * 1000 : 0);
	else if (r->state == REQUEST_CRASHED && r->code == 0) /* nothing saw it end */
		row_nothing(&row, "duration_ms");
	else
		row_number(&row, "duration_ms", r->duration_ms);
	row_time(&row, "time", r->time_s);
	once_add_process(&row, r);
	row_optional(&row, "note", span_str(r->note));
	row_close(&row);
}

static enum exit_code run_steps(const void *given, struct opt_operands operands, struct out *out)
{
	const struct once_options *c = given;
	struct step_table table = { .count = 0 };
	struct once_target t;
	enum exit_code code = once_target_open(&t, &c->store, operands.items[0], NULL);

	if (code != EXIT_YES)
		return code;
	code = once_target_find(&t, false);
	if (code == EXIT_YES)
		code = read_steps(&t, &table);
	for (size_t i = 0; code == EXIT_YES && i < table.count; i++)
		print_step(c, &table.items[i], out);
	arena_release(&table.arena);
	once_target_close(&t);
	return code;
}

/* --- once mark */

struct mark_config {
	struct once_options common;
	const char *note, *result;
};

/* The login name survives sudo, so it says more than the current user. */
static void sign_note(struct request_record *r, const char *note)
{
	char user[USER_BYTES];

	if (getlogin_r(user, sizeof(user)) != 0) {
		const struct passwd *entry = getpwuid(getuid());

		if (entry != NULL)
			(void)snprintf(user, sizeof(user), "%s", entry->pw_name);
		else
			(void)snprintf(user, sizeof(user), "uid:%u", (unsigned)getuid());
	}
	(void)snprintf(r->note, sizeof(r->note), "%s: %.*s", user, LIMIT_NAME_BYTES - 1, note);
}

static enum exit_code mark(const struct mark_config *c, struct once_target *t)
{
	struct request_record *r = &t->record;
	uint64_t now_s = clock_wall_ms() / 1000;
	bool is_ours = false;

	if (r->state == REQUEST_RUNNING) {
		log_error("%s: still running (%s)", t->name, r->where);
		return EXIT_RETRY;
	}
	if (r->state == REQUEST_DONE && (c->result == NULL || (r->cut & REQUEST_OUT_CUT) == 0)) {
		log_error("%s: already done", t->name);
		return EXIT_NO;
	}
	if (r->state == REQUEST_WAITING && now_s > r->time_s)
		r->duration_ms = (now_s - r->time_s) * 1000;
	r->print = r->code = 0;
	r->cut = c->result == NULL && r->state != REQUEST_WAITING ? REQUEST_OUT_CUT : 0U;
	sign_note(r, c->note);
	request_record_set_where(r);
	buf_init(&r->out, RESULT_BYTES + 1);
	if (c->result != NULL)
		buf_addf(&r->out, "%s\n", c->result);
	return once_target_report(t, request_record_finish(r, REQUEST_DONE, 0, &is_ours), &is_ours);
}

static enum exit_code run_mark(const void *given, struct opt_operands operands, struct out *out)
{
	const struct mark_config *c = given;
	struct once_target t;
	enum exit_code code;

	(void)out; /* the exit status is the only result */
	if (c->note == NULL) {
		log_error("--note is required: say why the step counts as done");
		return EXIT_USAGE;
	}
	code = once_target_open(&t, &c->common.store, operands.items[0], operands.items[1]);
	if (code != EXIT_YES)
		return code;
	code = once_target_find(&t, false);
	if (code == EXIT_YES)
		code = mark(c, &t);
	once_target_close(&t);
	return code;
}

/* --- Repeating a step. */

static enum exit_code check_idle(const struct once_target *run, const struct step_table *table)
{
	for (size_t i = 0; i < table->count; i++)
		if (table->items[i].record.state == REQUEST_RUNNING) {
			log_error("%s: step %s: still running (%s)", run->key, table->items[i].path,
				  table->items[i].record.where);
			return EXIT_RETRY;
		}
	return EXIT_YES;
}

enum exit_code steps_check_idle(const struct once_target *run)
{
	struct step_table table;
	enum exit_code code = read_steps(run, &table);

	if (code == EXIT_YES)
		code = check_idle(run, &table);
	arena_release(&table.arena);
	return code;
}

/* Return whether path is that of outer, or of a step inside it. */
static bool is_within(const char *path, const char *outer)
{
	size_t size = strlen(outer);

	return strncmp(path, outer, size) == 0 && (path[size] == '\0' || path[size] == '/');
}

/* The record must have been read without its output, which is thus deleted. */
static enum exit_code make_pending(struct once_target *t)
{
	bool is_ours = false;

	t->record.code = t->record.cut = 0;
	t->record.note[0] = '\0';
	return once_target_report(
		t, request_record_finish(&t->record, REQUEST_PENDING, 0, &is_ours), &is_ours);
}

/* A step that is repeated accepts a new command. One that only resumes does not. */
static enum exit_code reopen(const struct once_target *repeated, const struct runbook_step *listed)
{
	bool is_repeated = is_within(listed->path, repeated->path), is_ours = false;
	struct once_target t;
	enum exit_code code;

	if (!is_repeated && !is_within(repeated->path, listed->path))
		return EXIT_YES;
	once_target_init(&t, repeated->store, repeated->key, listed->path);
	code = once_target_read(&t, false);
	if (is_repeated)
		t.record.print = 0;
	if (code == EXIT_YES && t.record.created == listed->record.created &&
	    t.record.attempt == listed->record.attempt)
		code = make_pending(&t);
	else if (code == EXIT_YES)
		code = once_target_report(&t, STORE_DONE, &is_ours);
	request_record_release(&t.record);
	return code;
}

/*
 * The run is changed last, and only if nothing else has changed it. If it has started meanwhile,
 * the operator is therefore told to try again.
 */
static enum exit_code repeat_in(struct once_target *run, const struct once_target *step)
{
	struct step_table table;
	enum exit_code code = read_steps(run, &table);
	bool is_ours = false;

	if (code == EXIT_YES)
		code = check_idle(run, &table);
	if (code == EXIT_YES && request_record_lease(&run->record) != 0)
		code = once_target_report(
			run, runbook_set_lease(&run->record, run->store, run->key, 0, &is_ours),
			&is_ours);
	for (size_t i = 0; code == EXIT_YES && i < table.count; i++)
		code = reopen(step, &table.items[i]);
	arena_release(&table.arena);
	return code == EXIT_YES ? make_pending(run) : code;
}

enum exit_code steps_repeat(const struct once_target *step)
{
	struct once_target run;
	enum exit_code code;

	once_target_init(&run, step->store, step->key, NULL);
	code = once_target_find(&run, false);
	if (code == EXIT_YES && run.record.state == REQUEST_RUNNING) {
		log_error("%s: cannot be repeated while its run is in progress (%s)", step->name,
			  run.record.where);
		code = EXIT_RETRY;
	}
	if (code == EXIT_YES)
		code = repeat_in(&run, step);
	request_record_release(&run.record);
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
static const struct opt steps_options[] = {
	OPT_JSON(once_options),
	STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt mark_options[] = {
	{ .name = "note", .kind = OPT_TEXT, .argument = "TEXT", .validate = validate_note,
	  .offset = offsetof(struct mark_config, note),
	  .help = "the reason, which is stored with your user name (required)" },
	{ .name = "result", .kind = OPT_TEXT, .argument = "TEXT", .validate = validate_result,
	  .offset = offsetof(struct mark_config, result),
	  .help = "a line that the step replays as its standard output" },
	STORE_OPTIONS,
	{ .name = NULL },
};

const struct opt_verb steps_verb = {
	.name = "steps", .summary = "Show the steps of a run.",
	.hint = OPT_HINT_NAME, .operands = "KEY", .operands_min = 1, .operands_max = 1,
	.options = steps_options, .config = &config, .run = run_steps,
};

const struct opt_verb mark_verb = {
	.name = "mark", .summary = "Mark a manual, failed or crashed step as done.",
	.hint = OPT_HINT_NAME, .operands = "KEY STEP", .operands_min = 2, .operands_max = 2,
	.options = mark_options, .config = &config, .run = run_mark,
};
/* clang-format on */
