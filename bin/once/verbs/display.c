/*
 * Prints the progress of a script's steps on standard error.
 *
 * The names of steps and the notes of operators come from the store, so their unprintable
 * characters are escaped, as in every diagnostic message.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/once/verbs/display.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/printable.h"
#include "base/redact.h"
#include "base/shell_quote.h"
#include "codec/protocol/step_message.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/once/call/calendar.h"
#include "bin/once/record/assumption.h"
#include "bin/once/verbs/common.h"
#include "bin/once/verbs/explanation.h"
#include "bin/once/verbs/hint.h"

#include "base/banned.h"

enum {
	SKIPPED_LINES_MAX = 10
};

enum display_kind {
	DISPLAY_RUN, /* "once:" */
	DISPLAY_HINT,
	DISPLAY_START,
	DISPLAY_SKIPPED,
	DISPLAY_OK,
	DISPLAY_FAILED /* the only kind that --quiet shows */
};

static const struct label {
	const char *text, *color; /* the parameters of an ECMA-48 SGR sequence, or NULL */
} labels[] = {
	[DISPLAY_RUN] = { "once:", NULL },   [DISPLAY_HINT] = { "hint:", NULL },
	[DISPLAY_START] = { "==>", "1;34" }, [DISPLAY_SKIPPED] = { "---", "2" },
	[DISPLAY_OK] = { " ok", "32" },      [DISPLAY_FAILED] = { "FAILED", "1;31" },
};

/*
 * Write "LABEL TEXT" to standard error, through the script's output relay while that is open.
 * --silent holds that output back, so a warning takes the direct way then.
 */
static void write_line(const struct display *d, struct label label, const char *text,
		       bool is_warning)
{
	struct buf line = BUF_INIT(LIMIT_RECORD_BYTES);
	bool has_color = d->has_color && label.color != NULL;
	const bool keeps_lines = false, is_direct = is_warning && d->call->is_silent;

	if (has_color)
		buf_addf(&line, "\033[%sm", label.color);
	buf_addf(&line, "%s ", label.text);
	printable_add(&line, span_str(text), keeps_lines);
	buf_add_str(&line, has_color ? "\033[0m\n" : "\n");
	if (!is_direct && d->call->command != NULL && d->call->command->is_running)
		output_relay_insert(&d->call->command->relay, buf_span(&line));
	else
		(void)fd_write(STDERR_FILENO, buf_span(&line)); /* there is nowhere to report it */
	buf_release(&line);
}

static void write_message(const void *arg, const struct log_message *m)
{
	if (m->text[0] != '\0')
		write_line(arg, (struct label){ .text = m->is_error ? "once:" : "once: warning:" },
			   m->text, !m->is_error);
	if (m->hint != NULL)
		write_line(arg, labels[DISPLAY_HINT], m->hint, !m->is_error);
}

static void join_output(struct display *d)
{
	const char *no_color = getenv("NO_COLOR"), *terminal = getenv("TERM");

	d->has_color = isatty(STDERR_FILENO) && (no_color == NULL || no_color[0] == '\0') &&
		       terminal != NULL && strcmp(terminal, "dumb") != 0;
	d->has_steps = true;
	log_redirect(write_message, d);
}

/* Format and write a line of progress with the label of its kind, unless --quiet hides it. */
__attribute__((format(__printf__, 3, 4))) static void show(const struct display *d,
							   enum display_kind kind,
							   const char *format, ...)
{
	char text[LIMIT_LOG_LINE_BYTES];
	va_list args;

	if (d->call->is_quiet && kind != DISPLAY_FAILED)
		return;
	va_start(args, format);
	if (kind == DISPLAY_HINT)
		shell_quote_format_hint(text, sizeof(text), format, args);
	else
		(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	redact_urls(text);
	write_line(d, labels[kind], text, /* is_warning */ false);
}

/* --- The beginning. */

/* Count the done steps, except those inside another done step. */
static size_t count_done(const struct runbook *rules)
{
	size_t count = 0;

	for (uint32_t i = 1; i < rules->count; i++)
		count += runbook_is_done(rules, i) && !runbook_is_covered(rules, i);
	return count;
}

/* Say whether the script starts or resumes. Many done steps get one line instead of one each. */
static void show_beginning(struct display *d)
{
	const struct once_run *run = &d->call->run;
	uint32_t current = runbook_current(&run->rules);
	size_t done = count_done(&run->rules);

	d->lists_skipped = done <= SKIPPED_LINES_MAX;
	if (current != RUNBOOK_SCRIPT)
		show(d, DISPLAY_RUN, "%s: resuming at %s", run->key, run->steps[current]->path);
	else
		show(d, DISPLAY_RUN, "%s: %s", run->key, done > 0 ? "resuming" : "starting");
	if (!d->lists_skipped)
		show(d, DISPLAY_SKIPPED, "%zu steps: done earlier", done);
}

static void warn_of_abandoned(struct once_run *other)
{
	char age[NUM_TEXT_BYTES];

	log_warning_hint(LOG_TEXT("%s: another run of this script is unfinished (%s %s ago)",
				  other->key, request_state_names[other->record.state],
				  calendar_age(other->record.time_s * 1000, age)),
			 "see %s; resume it under that key, or give it up with: %s --unfinished",
			 hint_for_verb(other, "steps", RUNBOOK_SCRIPT),
			 hint_for_forget(other, RUNBOOK_SCRIPT));
}

/* --- Steps. */

/* Count a step that is skipped because it is done, and show when and where it ran. */
static void show_skipped(struct display *d, uint32_t step)
{
	const struct once_step *s = d->call->run.steps[step];
	const struct step_event *e = s->details.history;
	unsigned code = once_run_record(&d->call->run, step)->code;
	char age[NUM_TEXT_BYTES], state[sizeof("answered no (status 255)")] = "done";

	d->skipped++;
	if (code != 0)
		(void)snprintf(state, sizeof(state), "answered no (status %u)", code);
	/* Always show a step that this call has recorded with --assume-done. */
	if (d->lists_skipped || s->details.call == d->call->run.record.attempt)
		show(d, DISPLAY_SKIPPED, "%s: %s %s ago on %.*s%s%s", s->path, state,
		     calendar_age(e->start_ms + e->duration_ms, age), once_host_length(e->where),
		     e->where, e->remark[0] == '\0' ? "" : ": ", e->remark);
}

/* Show the outcome of the attempt or wait that a step has just ended. reason may be empty. */
static void show_end(struct display *d, const struct once_step *step, struct span reason)
{
	const struct step_event *event = step->details.history;
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	bool is_done = event->state == STEP_DONE;
	char time[NUM_TEXT_BYTES];

	d->ran += is_done ? 1 : 0;
	buf_add_str(&line, step->path);
	if (event->code != 0) /* a done step has such a status only with --may-fail */
		buf_addf(&line, ": %sstatus %u", is_done ? "answered no, " : "", event->code);
	if (reason.len > 0)
		buf_addf(&line, ": %.*s", (int)reason.len, reason.data);
	if (event->state == STEP_CRASHED)
		buf_add_str(&line, ", outcome unknown");
	if (event->kind == STEP_EVENT_WAIT)
		buf_addf(&line, ": %s", event->remark); /* the note of the operator's mark */
	else
		buf_addf(&line, " (%s)", calendar_duration(event->duration_ms, time));
	show(d, is_done ? DISPLAY_OK : DISPLAY_FAILED, "%s", line.data);
	buf_release(&line);
}

static void note_misuse(struct display *d, struct span name)
{
	if (d->misused == NULL)
		d->misused = arena_copy(&d->call->run.texts, name);
}

/* Explain why a step or the script was stopped, and note what the final message must add. */
static void show_refusal(struct display *d, const struct run_progress *p)
{
	enum runbook_reason reason = p->decision.reason;
	enum exit_code code = run_reason_status(reason);

	explain_decision(d->call, p);
	d->has_doubt |= reason == RUNBOOK_IN_DOUBT;
	/* Until the operator has resolved that doubt, a resumption would stop again. */
	if (reason == RUNBOOK_IN_DOUBT && (p->flags & (STEP_MAY_RERUN | STEP_HAS_PROBE)) == 0)
		d->has_hint = true;
	if (code == EXIT_USAGE || reason == RUNBOOK_REACHED_TWICE)
		note_misuse(d, span_str(d->call->run.steps[p->decision.subject]->path));
	else if (code == EXIT_KEY_REUSED || reason == RUNBOOK_UNREACHED)
		d->has_hint = true;
}

/*
 * Show that a step starts, waits for an operator to mark it as done (`once mark`), or is refused.
 * The other decisions need no message.
 */
static void show_decision(struct display *d, const struct run_progress *p)
{
	const struct once_step *s = d->call->run.steps[p->decision.subject];

	switch (p->decision.action) {
	case RUNBOOK_START:
		if (p->decision.reason == RUNBOOK_CHANGED_COMMAND)
			log_warning("step %s: its command or input has changed since its "
				    "last attempt",
				    s->path);
		if (s->details.attempts == 1)
			show(d, DISPLAY_START, "%s", s->path);
		else
			show(d, DISPLAY_START, "%s (attempt %" PRIu64 ")", s->path,
			     s->details.attempts);
		break;
	case RUNBOOK_WAIT:
		show(d, DISPLAY_START, "%s: waiting", s->path);
		show(d, DISPLAY_HINT, "%s", hint_for_mark(&d->call->run, p->step));
		break;
	case RUNBOOK_STOP:
		show_refusal(d, p);
		break;
	case RUNBOOK_PROBE:
	case RUNBOOK_PROCEED:
		break;
	}
}

/* --- The end. */

/* Show the summary of a finished run, after a warning for each step that it has left undone. */
static void show_finish(const struct display *d)
{
	const struct once_run *run = &d->call->run;
	char end[sizeof("finished with status 255")] = "done";

	for (uint32_t i = 1; i < run->rules.count; i++) {
		const struct runbook_step *s = &run->rules.steps[i];

		/* A run can finish with a step that is not done only if --diverge exempts it. */
		if (s->is_exempt && s->record.state != STEP_NEW && s->record.state != STEP_DONE)
			log_warning("%s: step %s stays %s, because the script no longer reaches it",
				    run->key, run->steps[i]->path,
				    step_state_names[s->record.state]);
	}
	if (d->call->code != 0)
		(void)snprintf(end, sizeof(end), "finished with status %u", (uint8_t)d->call->code);
	if (d->skipped == 0)
		show(d, DISPLAY_RUN, "%s: %s; %zu ran", run->key, end, d->ran);
	else
		show(d, DISPLAY_RUN, "%s: %s; %zu ran, %zu done earlier", run->key, end, d->ran,
		     d->skipped);
}

/*
 * Return where the call has stopped, as in "at build". In step numbers, RUNBOOK_SCRIPT means none.
 * If no step has stopped the script, name any step that it has used wrongly (misused).
 */
static const char *place_of_stop(const struct display *d)
{
	struct once_run *run = &d->call->run;
	const struct step_attempt *script = &run->rules.steps[RUNBOOK_SCRIPT].attempt;
	uint32_t current = runbook_current(&run->rules), step = script->stopped_at;

	if (step == RUNBOOK_SCRIPT && d->misused != NULL)
		return arena_join(&run->texts, "at ",
				  d->misused[0] == '\0' ? "an invalid step" : d->misused, "");
	if (runbook_is_within(&run->rules, current, step))
		step = current; /* an inner step is the more exact place */
	return step == RUNBOOK_SCRIPT ? "between steps"
				      : arena_join(&run->texts, "at ", run->steps[step]->path, "");
}

/*
 * Report the other steps whose outcome is unknown, which the script did not reach because it
 * stopped at the first. Their options are unknown, so word each hint as if it had --may-fail.
 */
static void show_other_doubts(const struct display *d)
{
	const struct runbook *rules = &d->call->run.rules;

	for (uint32_t i = 1; i < rules->count; i++) {
		const struct runbook_step *s = &rules->steps[i];
		struct run_progress p = { .kind = RUN_DECIDED,
					  .step = i,
					  .flags = STEP_MAY_FAIL,
					  .decision = { .action = RUNBOOK_STOP,
							.reason = RUNBOOK_IN_DOUBT,
							.subject = i } };

		if (s->record.state != STEP_CRASHED)
			continue;
		if (s->is_reached)
			continue; /* it was handled when it arrived */
		if (s->is_exempt)
			continue; /* --diverge lets the script leave it out */
		if (runbook_is_covered(rules, i))
			continue; /* it is inside a step that is done */
		explain_decision(d->call, &p);
	}
}

/*
 * Show why and where an unfinished script has stopped, and how to resume it, unless an earlier
 * message has already given other advice (has_hint).
 */
static void show_stop(struct display *d, const struct run_progress *p)
{
	const struct once_run *run = &d->call->run;
	const char *unused = run->rules.has_unnamed ? assumption_find_unused(run) : NULL;
	const char *advice = "to resume, ";

	if (d->misused != NULL)
		advice = "correct the script first; to resume, ";
	else if (unused != NULL)
		advice = "correct the pattern, or name the steps before it too, and ";
	else if (run->rules.has_unnamed)
		advice = "if no further step has taken effect, ";
	if (d->has_doubt)
		show_other_doubts(d);
	show_refusal(d, p);
	if (unused != NULL)
		log_warning("%s: --assume-done %s has recorded nothing, so a call without the "
			    "option would run any step that it stands for",
			    run->key, HINT_WORD(unused));
	log_error_hint(LOG_TEXT("%s: stopped %s; %zu done", run->key, place_of_stop(d),
				count_done(&run->rules)),
		       "%s%s", d->has_hint ? "" : advice,
		       d->has_hint ? "" : hint_for_call(d->call, NULL));
}

/* Turn an event of the run into messages. This is the call's observer. */
static void on_progress(void *arg, const struct run_progress *p)
{
	struct display *d = arg;
	struct once_run *run = &d->call->run;

	switch (p->kind) {
	case RUN_HAS_STEPS:
		/* Each attempt of the script starts afresh. */
		*d = (struct display){ .call = d->call };
		join_output(d);
		break;
	case RUN_BEGAN:
		show_beginning(d);
		break;
	case RUN_FOUND_ABANDONED:
		warn_of_abandoned(p->other);
		break;
	case RUN_DECIDED:
		show_decision(d, p);
		break;
	case RUN_ENDED_EVENT:
		show_end(d, run->steps[p->step], p->text);
		break;
	case RUN_SKIPPED:
		show_skipped(d, p->step);
		break;
	case RUN_WAIT_TIMED_OUT:
		log_error_hint(LOG_TEXT("step %s: not marked as done within its time limit",
					run->steps[p->step]->path),
			       "%s", hint_for_mark(run, p->step));
		break;
	case RUN_SAW_MISUSE:
		note_misuse(d, p->text);
		break;
	case RUN_FINISHED:
		if (run->record.state == REQUEST_DONE)
			show_finish(d);
		else
			show_stop(d, p);
		break;
	}
}

void display_open(struct display *d, struct once_call *call)
{
	*d = (struct display){ .call = call };
	call->observer = (struct run_observer){ .notify = on_progress, .arg = d };
}

void display_close(struct display *d)
{
	if (d->has_steps)
		log_redirect(NULL, NULL);
}
