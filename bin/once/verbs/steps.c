/*
 * Implements `once steps`, which lists the steps of a script in a table, and `once show KEY STEP`,
 * which prints the log and history of one step.
 */
#include "bin/once/verbs/steps.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/printable.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/once/call/calendar.h"

#include "base/banned.h"

enum {
	BAR_WIDTH = 20
};

static bool is_open(const struct step_event *e)
{
	return e->state == STEP_RUNNING || e->state == STEP_WAITING;
}

static bool has_duration(const struct step_event *e)
{
	return e->state != STEP_CRASHED || e->duration_ms > 0; /* otherwise nothing saw it end */
}

static uint64_t duration_of(const struct step_event *e, uint64_t now_ms)
{
	return is_open(e) ? num_max(now_ms, e->start_ms) - e->start_ms : e->duration_ms;
}

/* --- The timeline. It omits the time in which no step ran, as before a resumption. */

struct timeline {
	uint64_t *offsets_ms; /* of each step's start */
	uint64_t length_ms;
};

struct step_interval {
	uint64_t start_ms, end_ms;
	size_t index;
};

static int by_start(const void *a, const void *b)
{
	const struct step_interval *p = a, *q = b;

	return (p->start_ms > q->start_ms) - (p->start_ms < q->start_ms);
}

/*
 * Place the latest event of each step on a timeline that omits the time in which no step ran, as
 * before a resumption. The caller frees offsets_ms, which is indexed by step.
 */
static struct timeline timeline_of(const struct once_run *run, uint64_t now_ms)
{
	size_t count = run->rules.count - 1; /* steps are numbered from 1 */
	struct timeline t = { .offsets_ms = mem_zalloc(count + 1, sizeof(uint64_t)) };
	struct step_interval *intervals = mem_zalloc(count + 1, sizeof(intervals[0]));
	uint64_t busy_until_ms = 0, idle_ms = 0;

	for (size_t i = 0; i < count; i++) {
		const struct step_event *e = run->steps[i + 1]->details.history;

		intervals[i] =
			(struct step_interval){ e->start_ms, e->start_ms + duration_of(e, now_ms),
						i + 1 };
	}
	qsort(intervals, count, sizeof(intervals[0]), by_start);
	/*
	 * Move each start back by idle_ms, the total time so far in which no step ran. A gap lies
	 * between the latest end (busy_until_ms, at first 0) and a later start.
	 */
	for (size_t i = 0; i < count; i++) {
		idle_ms += num_max(intervals[i].start_ms, busy_until_ms) - busy_until_ms;
		t.offsets_ms[intervals[i].index] = intervals[i].start_ms - idle_ms;
		busy_until_ms = num_max(busy_until_ms, intervals[i].end_ms);
	}
	t.length_ms = num_max(busy_until_ms - idle_ms, 1); /* never 0, because it is a divisor */
	mem_free(intervals);
	return t;
}

static void add_bar(struct row *row, const struct timeline *t, size_t index, uint64_t duration_ms)
{
	uint64_t first = num_min(t->offsets_ms[index] * BAR_WIDTH / t->length_ms, BAR_WIDTH - 1);
	uint64_t end = (t->offsets_ms[index] + duration_ms) * BAR_WIDTH / t->length_ms;
	char bar[BAR_WIDTH];

	for (uint64_t i = 0; i < BAR_WIDTH; i++)
		bar[i] = i == first || (i > first && i < end) ? '#' : '.';
	row_text(row, "timeline", span_of(bar, BAR_WIDTH));
}

/* --- once steps */

static void add_state(struct row *row, const struct once_run *run, uint32_t step)
{
	const struct step_record *r = once_run_record(run, step);
	bool has_answered_no = r->state == STEP_DONE && r->code != 0;

	row_text(row, "step", span_str(run->steps[step]->path));
	row_text(row, "state", span_str(has_answered_no ? "answered" : step_state_names[r->state]));
	if (r->state == STEP_DONE || r->state == STEP_FAILED)
		row_number(row, "code", r->code);
	else
		row_nothing(row, "code");
	row_number(row, "attempts", run->steps[step]->details.attempts);
}

static void add_exact_details(struct row *row, const struct step_details *details, uint64_t now_ms)
{
	const struct step_event *e = details->history;

	if (has_duration(e))
		row_number(row, "duration_ms", duration_of(e, now_ms));
	else
		row_nothing(row, "duration_ms");
	row_time(row, "time", (e->start_ms + e->duration_ms) / 1000);
	once_add_process(row, e->where);
	row_optional(row, "note", span_str(e->remark));
	row_optional(row, "program", span_str(details->program));
}

/* Print a row for each step. A terminal gets ages and a timeline instead of exact values. */
static void print_steps(struct once_run *run, bool is_json, struct out *out)
{
	bool is_for_people = !is_json && isatty(STDOUT_FILENO);
	uint64_t now_ms = clock_wall_ms();
	struct timeline timeline = timeline_of(run, now_ms);
	char text[NUM_TEXT_BYTES];
	struct row row;

	for (const uint32_t *step = once_run_in_order(run); *step != RUNBOOK_SCRIPT; step++) {
		const struct step_event *e = run->steps[*step]->details.history;
		uint64_t duration_ms = duration_of(e, now_ms);

		row_open(&row, out, is_json ? ROW_JSON : ROW_TABLE);
		add_state(&row, run, *step);
		if (is_for_people) {
			calendar_age(e->start_ms, text);
			row_text(&row, "started",
				 span_str(arena_join(&run->texts, text, " ago", "")));
			calendar_duration(duration_ms, text);
			row_optional(&row, "took", span_str(has_duration(e) ? text : ""));
			add_bar(&row, &timeline, *step, duration_ms);
			row_optional(&row, "host",
				     span_of(e->where, (size_t)once_host_length(e->where)));
			row_optional(&row, "note", span_str(e->remark));
		} else {
			add_exact_details(&row, &run->steps[*step]->details, now_ms);
		}
		row_close(&row);
	}
	mem_free(timeline.offsets_ms);
}

static enum exit_code run_steps(const void *given, struct opt_operands operands, struct out *out)
{
	const struct once_options *options = given;
	struct once_run run;
	const bool wants_output = false;
	enum exit_code code = once_open(&run, &options->store, operands.items[0]);

	if (code != EXIT_YES)
		return code;
	code = once_find(&run, wants_output);
	if (code == EXIT_YES)
		code = once_load(&run);
	if (code == EXIT_YES)
		print_steps(&run, options->is_json, out);
	once_close(&run);
	return code;
}

/* --- once show */

/*
 * Append one line of a step's history, such as:
 * "attempt 2: failed with status 1 after 41s, 2026-12-24 13:30 on web1:4711: No space left"
 */
static void add_event(struct buf *out, const struct step_event *e, uint64_t attempt)
{
	static const char *const kinds[] = { [STEP_EVENT_ATTEMPT] = "attempt",
					     [STEP_EVENT_WAIT] = "approval",
					     [STEP_EVENT_MARK] = "mark" };
	char text[NUM_TEXT_BYTES];

	buf_add_str(out, kinds[e->kind]);
	if (e->kind == STEP_EVENT_ATTEMPT)
		buf_addf(out, " %" PRIu64, attempt);
	buf_addf(out, ": %s", step_state_names[e->state]);
	if (e->code != 0)
		buf_addf(out, " with status %u", e->code);
	if (has_duration(e) && e->kind != STEP_EVENT_MARK)
		buf_addf(out, " %s %s", is_open(e) ? "for" : "after",
			 calendar_duration(duration_of(e, clock_wall_ms()), text));
	buf_add_str(out, ", ");
	calendar_add_time(e->start_ms / 1000, out);
	buf_add_str(out, " on ");
	printable_add(out, span_str(e->where), false);
	buf_add_str(out, e->remark[0] == '\0' ? "" : ": ");
	printable_add(out, span_str(e->remark), false);
	buf_add_char(out, '\n');
}

/* Append the events of a step, oldest first, and number the attempts among them. */
static void add_history(struct buf *out, const struct step_details *details)
{
	uint64_t attempt = details->attempts;

	/* The history has only the latest events, newest first. Count back to before them. */
	for (size_t i = 0; i < details->history_count; i++)
		attempt -= details->history[i].kind == STEP_EVENT_ATTEMPT;
	for (size_t i = details->history_count; i-- > 0;) {
		attempt += details->history[i].kind == STEP_EVENT_ATTEMPT;
		add_event(out, &details->history[i], attempt);
	}
}

enum exit_code steps_show(struct once_run *run, uint32_t step, struct out *out)
{
	struct buf value = BUF_INIT(LIMIT_REPLY_BYTES), log = BUF_INIT(LIMIT_REPLY_BYTES);
	struct buf for_stderr = BUF_INIT(LIMIT_REPLY_BYTES);
	struct step_reading reading = { .value = &value, .log = &log };
	enum exit_code code = run_store_report(run, run_store_read_step(run, step, &reading));
	const struct step_details *details = &run->steps[step]->details;
	enum step_state state = once_run_record(run, step)->state;
	bool has_final_value = state == STEP_DONE && details->has_value;

	/*
	 * Standard output gets the value of a done step with --value, or the log of a step without
	 * --value. Standard error gets the history and, with --value, the log and any value that is
	 * not final.
	 */
	add_history(&for_stderr, details);
	if (details->wants_value)
		buf_add(&for_stderr, buf_span(&log));
	if (details->wants_value && !has_final_value)
		buf_add(&for_stderr, buf_span(&value));
	else
		out_add(out, buf_span(details->wants_value ? &value : &log));
	if (code == EXIT_YES && !once_forward_errors(buf_span(&for_stderr)))
		code = EXIT_IO;
	if (code == EXIT_YES && details->wants_value && !has_final_value) {
		log_error("%s: step %s: it has no value (state: %s)", run->key,
			  run->steps[step]->path, step_state_names[state]);
		code = EXIT_NO;
	}
	buf_release(&value);
	buf_release(&log);
	buf_release(&for_stderr);
	return code;
}

static struct once_options config = { .store = STORE_OPTIONS_DEFAULTS };

static const struct opt options[] = {
	OPT_JSON(once_options),
	STORE_OPTIONS,
	{ .name = NULL },
};

const struct opt_verb steps_verb = {
	.name = "steps",
	.summary = "Show the steps of a run.",
	.hint = OPT_HINT_NAME,
	.operands = "KEY",
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run_steps,
	.page = "once-step",
	.example = "once steps release-1\n",
};
