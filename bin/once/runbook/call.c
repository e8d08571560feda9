/*
 * The beginning and the end of a call, and what the operator is told about them.
 */
#include "call.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/path.h"
#include "base/shell_quote.h"
#include "codec/hash/xxh.h"
#include "os/log.h"
#include "bin/once/shared/calendar.h"

#include "base/banned.h"

enum {
	SKIPPED_LINES_MAX = 10,
	OTHERS_READ_MAX = 50, /* unfinished runs, most of which may be running */
	OTHERS_NAMED_MAX = 3,
	ERROR_BYTES = 160
};

void call_open(struct call *call, struct call_config config)
{
	*call = (struct call){ .config = config, .book = &config.target->book };
	scope_init(&call->top, 0, NULL);
	step_server_open(&call->server);
}

void call_release(struct call *call)
{
	scope_release(&call->top);
	arena_release(&call->arena);
}

/* --- The beginning. */

/* Identify the script by its file, which may follow an interpreter, or else by its first step. */
static uint64_t family_of(const struct call *call, struct span first_step)
{
	char *const *argv = call->config.script->run.argv;
	struct stat st;

	if (call->config.base_key != NULL)
		return xxh3(span_str(call->config.base_key), 1);
	for (size_t i = 0; argv[i] != NULL; i++)
		if (!span_starts(span_str(argv[i]), SPAN_LITERAL("/bin/")) &&
		    !span_starts(span_str(argv[i]), SPAN_LITERAL("/usr/bin/")) &&
		    stat(argv[i], &st) == 0 && S_ISREG(st.st_mode))
			return xxh3(span_str(path_name(argv[i])), 0);
	return xxh3(first_step, xxh3(span_str(path_name(argv[0])), 0));
}

/* Warn if another run has stopped, and return whether it has. A failure to tell is ignored. */
static bool warn_if_abandoned(const struct once_target *own, const char *key)
{
	struct once_target t;
	const struct request_record *r = &t.book.run;
	char age[NUM_TEXT_BYTES];
	bool is_stopped = false;

	once_target_init(&t, own->options, own->store, key);
	if (request_record_read(&t.book.run, false) == STORE_DONE && r->state != REQUEST_RUNNING) {
		is_stopped = r->has_steps &&
			     (r->state == REQUEST_FAILED || r->state == REQUEST_CRASHED ||
			      r->state == REQUEST_PENDING);
		if (!is_stopped)
			(void)runbook_index_remove(&t.book); /* a crash has left the entry */
	}
	if (is_stopped)
		log_warning(
			"%s: another run of this script is unfinished (%s %s ago); hint: see %s; "
			"resume it under that key, or give it up with: %s --unfinished",
			key, request_state_names[r->state], calendar_age(r->time_s * 1000, age),
			once_target_hint(&t, "steps", NULL), once_target_hint(&t, "forget", NULL));
	once_target_release(&t);
	return is_stopped;
}

static size_t count_finished(const struct runbook *b)
{
	size_t count = 0;

	for (size_t i = 0; i < b->count; i++)
		count += step_record_is_finished(&b->steps[i]->record) &&
			 !runbook_is_covered(b->steps[i]);
	return count;
}

static void announce(struct call *call)
{
	const struct runbook_step *current = runbook_current(call->book);
	const struct display *d = call->config.display;
	size_t finished = count_finished(call->book);
	const char *key = call->book->key;

	if (current != NULL)
		display_line(d, DISPLAY_RUN, "%s: resuming %sat %s", key,
			     call->is_rolling_back ? "the rollback " : "", current->path);
	else
		display_line(d, DISPLAY_RUN, "%s: %s", key, finished > 0 ? "resuming" : "starting");
	call->lists_skipped = finished <= SKIPPED_LINES_MAX;
	if (!call->lists_skipped)
		display_line(d, DISPLAY_SKIPPED, "%zu steps: done earlier", finished);
}

/* Record the run as unfinished, and warn of what the index shows. */
static enum store_result join_index(struct call *call, struct span first_step,
				    const char *directory)
{
	struct buf others = BUF_INIT(LIMIT_RECORD_BYTES);
	enum store_result result =
		runbook_index_add(call->book, family_of(call, first_step), directory, &others);
	struct span rest = buf_span(&others), key;

	for (size_t i = 0, named = 0; i < OTHERS_READ_MAX && named < OTHERS_NAMED_MAX; i++)
		if (span_cut(&rest, '\0', &key) && key.len > 0)
			named += warn_if_abandoned(call->config.target, key.data);
	buf_release(&others);
	return result;
}

enum store_result call_load(struct call *call, struct span first_step)
{
	enum store_result result = STORE_DONE;
	const char *directory;

	if (call->is_loaded)
		return STORE_DONE;
	if (call->book->run.has_steps)
		result = runbook_load(call->book);
	if (result != STORE_DONE)
		return result;
	directory = once_target_check_directory(call->config.target);
	if (first_step.len > 0)
		result = join_index(call, first_step, directory);
	if (result != STORE_DONE)
		return result;
	call->is_loaded = true;
	call->is_rolling_back = runbook_next_undo(call->book) != NULL;
	if (first_step.len > 0)
		announce(call);
	return STORE_DONE;
}

/* --- Steps. */

/* Return whether a word of the command line is its end, or is passed to the script. */
static bool ends_options(const struct call *call, const char *word)
{
	char *const *argument = call->config.script->run.argv;

	while (*argument != NULL && *argument != word)
		argument++;
	return *argument == word;
}

/*
 * Return the command line of this process, with or without --diverge, for a hint. A slot becomes
 * part of the key, so that the command still resumes this run after the slot has ended.
 */
static const char *repetition(struct call *call, bool diverges)
{
	struct buf line = BUF_INIT(LIMIT_RECORD_BYTES);
	char **word = once_command_line + 1;
	const char *text;

	buf_add_str(&line, "once ");
	if (strcmp(*word, "run") == 0)
		buf_addf(&line, "%s ", *word++);
	buf_add_str(&line, diverges ? "--diverge " : "");
	for (; !ends_options(call, *word); word++) {
		bool is_slot = span_starts(span_str(*word), SPAN_LITERAL("--slot"));

		if (is_slot || strcmp(*word, "--diverge") == 0) {
			word += strcmp(*word, "--slot") == 0;
			continue;
		}
		shell_quote(&line,
			    span_str(*word == call->config.base_key ? call->book->key : *word));
		buf_add_char(&line, ' ');
	}
	shell_quote_all(&line, word);
	if (once_fits_hint(&line))
		text = arena_join(&call->arena, "run: ", line.data, "");
	else
		text = diverges ? "repeat the call with once --diverge" : "repeat the call";
	buf_release(&line);
	return text;
}

void call_report_divergence(struct call *call, const char *what, const struct runbook_step *missed)
{
	log_error("%s: the script has not come back to step %s, %s; hint: if a test now skips that "
		  "step, restore the test's answer, and for later runs make the test a step with "
		  "--may-fail; only if no work is lost, %s",
		  what, missed->path,
		  missed->record.state == STEP_UNDONE ? "which a rollback has undone"
		  : missed->record.is_due             ? "which has failed"
						      : "where the last call stopped",
		  repetition(call, true));
	call->has_hint = true;
}

bool call_is_complete(struct call *call, struct scope *scope)
{
	const char *name = scope->step == NULL ? call->book->key : scope->step->path;
	const struct runbook_step *missed = scope_missed(scope, call->book);

	if (call->is_rolling_back)
		return false;
	if (scope->has_stragglers)
		log_error("%s: the script exited before its steps had ended; hint: wait for steps "
			  "that run in the background",
			  name);
	else if (scope->is_stopped)
		log_error("%s: the script went on, although %s%s has not succeeded%s", name,
			  scope->stopped_at[0] == '\0' ? "a step" : "its step ", scope->stopped_at,
			  scope->has_failure ? "; hint: if that is acceptable, use --may-fail"
					     : "");
	else if (missed != NULL && !call->config.may_diverge)
		call_report_divergence(call, name, missed);
	else if (missed != NULL && !step_record_is_finished(&missed->record))
		log_warning("%s: step %s stays %s, because the script no longer reaches it", name,
			    missed->path, step_state_names[missed->record.state]);
	return !scope->has_stragglers && !scope->is_stopped &&
	       (missed == NULL || call->config.may_diverge);
}

void call_show_end(const struct call *call, const struct runbook_step *step, struct span reason)
{
	const struct step_event *e = step->record.history;
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	char time[NUM_TEXT_BYTES];

	buf_add_str(&line, step->path);
	if (e->kind == STEP_EVENT_UNDO)
		buf_add_str(&line, e->state == STEP_DONE ? ": undone" : ": undo");
	if (e->code != 0)
		buf_addf(&line, ": status %u", e->code);
	if (reason.len > 0)
		buf_addf(&line, ": %.*s", (int)reason.len, reason.data);
	if (e->state == STEP_CRASHED)
		buf_add_str(&line, ", outcome unknown");
	display_line(call->config.display, e->state == STEP_DONE ? DISPLAY_OK : DISPLAY_FAILED,
		     "%s (%s)", line.data, calendar_duration(e->duration_ms, time));
	buf_release(&line);
}

void call_note_error(struct runbook_step *step, struct span reason, struct span log)
{
	struct step_event *e = step->record.history;
	struct span last = SPAN_LITERAL(""), line;

	while (e->state != STEP_DONE && span_cut(&log, '\n', &line))
		if (span_trim(line).len > 0)
			last = span_trim(line);
	if (reason.len > 0)
		last = reason;
	(void)snprintf(e->remark, ERROR_BYTES, "%.*s", (int)last.len, last.data);
}

/* --- The end. */

void call_report(struct call *call)
{
	const struct runbook *b = call->book;
	const struct runbook_step *current = runbook_current(b);
	const char *where = call->top.stopped_at;
	const char *advice = call->has_refusal ? "; hint: correct the script first; to resume, "
					       : "; hint: to resume, ";
	size_t finished = count_finished(b);

	if (current != NULL && (where[0] == '\0' || current->outer != NULL))
		where = current->path;
	if (b->run.state == REQUEST_DONE && call->skipped == 0)
		display_line(call->config.display, DISPLAY_RUN, "%s: done; %zu ran", b->key,
			     call->ran);
	else if (b->run.state == REQUEST_DONE)
		display_line(call->config.display, DISPLAY_RUN,
			     "%s: done; %zu ran, %zu done earlier", b->key, call->ran,
			     call->skipped);
	else if (b->run.state == REQUEST_UNDONE)
		log_error("%s: rolled back, except for any work of the failed step %s; "
			  "hint: to start afresh, %s",
			  b->key, where, repetition(call, false));
	else if (current != NULL && runbook_next_undo(b) != NULL)
		log_error(
			"%s: the rollback stopped at %s; hint: if you undo that step by hand, run: "
			"%s; to resume, %s",
			b->key, current->path,
			once_target_hint(call->config.target, "forget", current),
			repetition(call, false));
	else
		log_error("%s: stopped %s%s; %zu done%s%s", b->key,
			  where[0] != '\0'       ? "at "
			  : call->top.is_stopped ? "at an invalid step"
						 : "between steps",
			  where, finished, call->has_hint ? "" : advice,
			  call->has_hint ? "" : repetition(call, false));
}
