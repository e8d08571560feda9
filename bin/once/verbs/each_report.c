/*
 * Formats the progress line, the summary and the hints of `once each`.
 */
#include "bin/once/verbs/each_report.h"

#include <string.h>

#include "base/num.h"
#include "base/shell_quote.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/once/verbs/hint.h"
#include "bin/once/verbs/result.h"

#include "base/banned.h"

enum {
	NAMED_ITEMS_MAX = 10,
	NAME_BYTES_MAX = 60 /* of an item in the list of failures, so that ten fit in a message */
};

/* Append a number with a comma between groups of three digits. */
static void add_number(struct buf *line, size_t number)
{
	char digits[NUM_TEXT_BYTES];
	const size_t count = num_put(number, digits);

	for (size_t i = 0; i < count; i++) {
		if (i > 0 && (count - i) % 3 == 0)
			buf_add_char(line, ',');
		buf_add_char(line, digits[i]);
	}
}

void each_report_add_count(struct buf *line, size_t count, const char *what)
{
	if (count == 0)
		return;
	buf_add_str(line, line->size == 0 ? "" : ", ");
	add_number(line, count);
	buf_addf(line, " %s", what);
}

static void add_fraction(struct buf *line, const struct item_list *list)
{
	add_number(line, list->state_counts[ITEM_DONE]);
	buf_add_str(line, " of ");
	add_number(line, list->count);
}

/* The items that other calls have finished count too, so the rate is that of all hosts. */
void each_report_progress(const struct once_batch *b)
{
	const struct item_list *list = b->survey.list;
	const size_t left_count = b->due_count + b->delayed_count + b->running_count;
	const size_t settled_count = b->first_due_count - num_min(left_count, b->first_due_count);
	const uint64_t passed_ms = clock_now_ms() - b->start_ms;
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	char time[NUM_TEXT_BYTES];

	add_fraction(&line, list);
	each_report_add_count(&line, b->failed_count, "failed");
	each_report_add_count(&line, b->running_count, "running");
	if (b->running_count == 0)
		each_report_add_count(&line, list->state_counts[ITEM_RUNNING], "running elsewhere");
	if (settled_count > 0 && b->stop == BATCH_NOT_STOPPED)
		buf_addf(&line, ", %s left",
			 num_format_time(passed_ms * left_count / settled_count, time));
	log_progress("%s", line.data);
	buf_release(&line);
}

void each_report_refusal(struct once_call *call)
{
	const struct request_record *r = &call->run.record;

	if (r->has_steps && r->state != REQUEST_DONE)
		log_error_hint(LOG_TEXT("%s: key belongs to an unfinished runbook", call->run.key),
			       "an item cannot have steps; resume it with once KEY, or choose "
			       "another prefix");
	else if (call->result == ONCE_VARIABLE_DIFFERS && call->conflict.is_directory)
		log_error_hint(LOG_TEXT("%s: key was used for a file in another directory (%s)",
					call->run.key, r->where),
			       "for other files, choose another prefix; only if these are the same "
			       "files, add --diverge PWD=");
	else if (call->result == ONCE_VARIABLE_DIFFERS)
		(void)result_report(call, EXIT_KEY_REUSED, NULL); /* it returns that status */
	else
		log_error_hint(LOG_TEXT("%s: key was used for a different command or --match text "
					"(%s)",
					call->run.key, r->where),
			       "for other work, choose another prefix; to keep the done items done "
			       "although the command has changed, add --diverge '*'");
}

/* --- The end. */

const char *each_report_name(const struct batch_survey *s)
{
	struct once_run *run = &s->template->call->run;

	return arena_copy(&run->texts, span_of(run->key, strlen(run->key) - 1));
}

static const char *name_of(const struct once_batch *b)
{
	return each_report_name(&b->survey);
}

static void report_summary(const struct once_batch *b)
{
	const struct item_list *list = b->survey.list;
	const size_t *counts = list->state_counts;
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	char time[NUM_TEXT_BYTES];

	if (list->count == 0) {
		log_error("%s: 0 items", name_of(b));
		return;
	}
	add_fraction(&line, list);
	buf_add_str(&line, " done");
	if (b->done_count != counts[ITEM_DONE]) {
		buf_add_str(&line, " (");
		add_number(&line, b->done_count);
		buf_add_str(&line, " by this call)");
	}
	each_report_add_count(&line, counts[ITEM_FAILED] + counts[ITEM_ANSWERED], "failed");
	each_report_add_count(&line, counts[ITEM_CRASHED], "crashed");
	each_report_add_count(&line, counts[ITEM_RUNNING], "running elsewhere");
	each_report_add_count(&line, counts[ITEM_NEW], "not started");
	each_report_add_count(&line, list->duplicate_count,
			      list->duplicate_count == 1 ? "duplicate skipped"
							 : "duplicates skipped");
	log_error("%s: %s, in %s%s", name_of(b), line.data,
		  num_format_time(clock_now_ms() - b->start_ms, time),
		  b->output.has_left_out ? "; the output of other calls is left out" : "");
	buf_release(&line);
}

static void report_failures(const struct once_batch *b)
{
	const struct item_list *list = b->survey.list;
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	size_t count = 0;

	for (const struct batch_item *item = list->items; item < list->items + list->count;
	     item++) {
		if (!item_has_failed(item))
			continue;
		count++;
		if (count > NAMED_ITEMS_MAX)
			continue;
		buf_addf(&line, "%s%.*s%s", count == 1 ? "" : ", ", NAME_BYTES_MAX, item->text,
			 strlen(item->text) > NAME_BYTES_MAX ? "..." : "");
		if (item->state == ITEM_CRASHED)
			buf_add_str(&line, " (crashed)");
		else
			buf_addf(&line, " (status %u)", item->code);
	}
	if (count > NAMED_ITEMS_MAX)
		each_report_add_count(&line, count - NAMED_ITEMS_MAX, "more");
	if (count > 0)
		log_error("%s: not done: %s", name_of(b), line.data);
	buf_release(&line);
}

/* --- Hints. */

/* Return the first item in this state, which must exist. */
static const struct batch_item *first_in_state(const struct once_batch *b, enum item_state state)
{
	const struct batch_item *item = b->survey.list->items;

	while (item->state != state)
		item++;
	return item;
}

/* Return the first done item whose delivery has this state, or NULL. */
static const struct batch_item *first_with_delivery(const struct once_batch *b,
						    enum item_delivery delivery)
{
	const struct item_list *list = b->survey.list;

	for (size_t i = 0; i < list->count; i++)
		if (list->items[i].state == ITEM_DONE && list->items[i].delivery == delivery)
			return &list->items[i];
	return NULL;
}

/* Return "once VERB KEY" for an item. */
static const char *command_for(const struct once_batch *b, const char *verb,
			       const struct batch_item *item)
{
	struct once_run *common = &b->survey.template->call->run;
	struct once_call call;
	const char *text;

	item_open_call(b->survey.template, item, &call);
	text = arena_copy(&common->texts, span_str(hint_for_verb(&call.run, verb, RUNBOOK_SCRIPT)));
	once_run_release(&call.run);
	return text;
}

/* Return the path of an item's file in --output-dir, quoted for the shell. */
static const char *quoted_path_of(const struct once_batch *b, const struct batch_item *item)
{
	struct arena *texts = &b->survey.template->call->run.texts;
	const char *path = output_dir_path(&b->output.directory, item->text, texts);

	return arena_copy(texts, span_str(HINT_PATH(path)));
}

/* Say how to get the output that this call could not write. */
static void hint_for_unwritten(const struct once_batch *b, const struct batch_item *item)
{
	const bool has_only_copy = first_with_delivery(b, DELIVERY_ONLY_COPY) != NULL;

	if (item->is_cut)
		log_hint("an item is done, but its output is lost; only if a second run is "
			 "harmless, fix the cause, and run: %s",
			 command_for(b, "forget", item));
	else if (b->output.sink == SINK_NEW_OUTPUT || has_only_copy)
		log_hint("fix the cause, and continue with >>FILE, which omits the output that was "
			 "not written; to get that, run for example: %s",
			 command_for(b, "show", item));
	else
		log_hint("the output that was not written is stored; to get it, fix the cause, and "
			 "repeat the call");
}

/* Say what to do about output that an earlier call has printed, but could not store. */
static void hint_for_lost(const struct once_batch *b, const struct batch_item *item)
{
	if (b->output.sink == SINK_DIRECTORY)
		log_hint("the work is done; only if a second run is harmless, run for example: %s; "
			 "otherwise, restore or create %s",
			 command_for(b, "forget", item), quoted_path_of(b, item));
	else
		log_hint("the work is done; if you do not need that output, %s; otherwise, and "
			 "only if a second run is harmless, add --output-dir DIR, and run for "
			 "example: %s",
			 b->output.sink == SINK_DATA ? "add >&2" : "open the log with >>",
			 command_for(b, "forget", item));
}

static void report_unnamed(const struct once_batch *b, const struct batch_item *item)
{
	struct once_run *common = &b->survey.template->call->run;
	const char *key = arena_join(&common->texts, common->key, item->name, "");

	log_error_hint(LOG_TEXT("%s: not run, because no --assume-done names it", key),
		       "name each item that has taken effect, as in --assume-done %s; then repeat "
		       "the call without that option",
		       hint_pattern(common, key));
}

/* Give the remedy for the first obstacle that a repeated call would meet. */
static void give_hint(const struct once_batch *b)
{
	const struct command_options *o = b->survey.template->call->options;
	const size_t *counts = b->survey.list->state_counts;
	const struct batch_item *lost = first_with_delivery(b, DELIVERY_LOST);
	const bool has_only_copy = first_with_delivery(b, DELIVERY_ONLY_COPY) != NULL;
	const bool must_append = has_only_copy && b->output.sink != SINK_NEW_OUTPUT;
	const char *repeat = must_append ? "repeat the call with >>FILE, because >FILE would lose "
					   "that output"
					 : "repeat the call";

	if (b->stop == BATCH_ERROR && !must_append)
		return; /* the error has come with its own remedy */
	if (counts[ITEM_CRASHED] > 0 && !command_options_allow_rerun(o))
		hint_explain_status(first_in_state(b, ITEM_CRASHED)->code, o->limit_ms != 0);
	if (counts[ITEM_CRASHED] > 0 && !command_options_allow_rerun(o))
		log_hint("if a second run is harmless, add --on-crash rerun, and %s; otherwise, "
			 "check each crashed item: if it has taken effect, give only that item to "
			 "this call, with --on-crash ask:true >/dev/null; if not, reverse any "
			 "partial work, and run for example: %s",
			 repeat, command_for(b, "forget", first_in_state(b, ITEM_CRASHED)));
	else if (b->stop == BATCH_TOO_MANY_FAILURES && counts[ITEM_NEW] > 0)
		log_hint("fix the cause, and %s; to go on despite failures, add --max-failures 0",
			 repeat);
	else if (counts[ITEM_ANSWERED] > 0)
		log_hint("--keep has made a failure final; to try such an item again, forget it, "
			 "and %s; run for example: %s",
			 repeat, command_for(b, "forget", first_in_state(b, ITEM_ANSWERED)));
	else if (counts[ITEM_FAILED] > 0)
		log_hint("fix the cause, and %s; for the output of a failure, run for example: %s",
			 repeat, command_for(b, "show", first_in_state(b, ITEM_FAILED)));
	else if (counts[ITEM_DONE] < b->survey.list->count)
		log_hint("to finish the batch, %s", repeat);
	else if (lost != NULL)
		hint_for_lost(b, lost);
	else if (has_only_copy)
		log_hint("for further items, %s; for a new batch, use --output-dir", repeat);
}

/* Name every done item whose standard output this call could not deliver. */
static void report_missing_output(const struct once_batch *b)
{
	const struct item_list *list = b->survey.list;

	for (const struct batch_item *item = list->items; item < list->items + list->count;
	     item++) {
		if (item->state != ITEM_DONE)
			continue;
		if (item->delivery == DELIVERY_FAILED || item->delivery == DELIVERY_LOST)
			log_error("%s%s: done, but its output is missing",
				  b->survey.template->call->run.key, item->name);
	}
}

/* Report the done items whose standard output the store lacks in part. */
static void report_cut_output(const struct once_batch *b)
{
	const size_t copy_count = items_count_deliveries(b->survey.list, DELIVERY_ONLY_COPY);
	const size_t lost_count = items_count_deliveries(b->survey.list, DELIVERY_LOST);

	if (copy_count > 0)
		log_warning("%s: the output of %zu %s exceeds --max-out or contains a credential, "
			    "so a repeated call cannot print it again",
			    name_of(b), copy_count, copy_count == 1 ? "item" : "items");
	if (lost_count > 0)
		log_error("%s: the output is incomplete: that of %zu done %s was not stored whole",
			  name_of(b), lost_count, lost_count == 1 ? "item" : "items");
}

void each_report_end(const struct once_batch *b, enum exit_code code)
{
	const struct batch_item *blocked = first_with_delivery(b, DELIVERY_BLOCKED);
	const struct batch_item *unwritten = first_with_delivery(b, DELIVERY_FAILED);
	const struct batch_item *unnamed = items_find_unnamed(b->survey.template, b->survey.list);

	report_missing_output(b);
	if (b->stop == BATCH_REFUSED)
		return;
	if (b->stop == BATCH_TOO_MANY_FAILURES && b->survey.list->state_counts[ITEM_NEW] > 0)
		log_error("%s: stopped after %zu %s", name_of(b), (size_t)b->failures_max,
			  b->failures_max == 1 ? "failure" : "failures in a row");
	report_cut_output(b);
	if (code != EXIT_YES || !b->survey.template->call->is_quiet)
		report_summary(b);
	report_failures(b);
	if (blocked != NULL)
		log_hint(OUTPUT_DIR_HINT "move %s away, and repeat the call",
			 quoted_path_of(b, blocked));
	else if (unwritten != NULL)
		hint_for_unwritten(b, unwritten);
	else if (unnamed != NULL && b->stop == BATCH_NOT_STOPPED)
		report_unnamed(b, unnamed);
	else
		give_hint(b);
}
