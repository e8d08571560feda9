/*
 * Prints the commands of the items that `once each` would run, for --dry-run.
 */
#include "bin/once/verbs/each_preview.h"

#include "base/shell_quote.h"
#include "os/log.h"
#include "bin/once/record/assumption.h"
#include "bin/once/verbs/each_report.h"

#include "base/banned.h"

/* Return whether the `ask:` command of --on-crash would decide about an item. */
static bool needs_probe(const struct batch_survey *s, const struct batch_item *item)
{
	return item->state == ITEM_CRASHED &&
	       command_options_have_probe(s->template->call->options);
}

/* Print the commands of the new items, or else of the unfinished ones, and return their number. */
static size_t print_commands(const struct batch_survey *s, bool takes_new, struct out *out)
{
	struct buf line = BUF_INIT(SIZE_MAX / 2);
	size_t count = 0;

	for (size_t i = 0; i < s->list->count; i++) {
		const struct batch_item *item = &s->list->items[i];
		struct once_call call;

		if (!item->is_due || item->state == ITEM_RUNNING || needs_probe(s, item))
			continue;
		if ((item->state == ITEM_NEW) != takes_new)
			continue;
		item_open_call(s->template, item, &call);
		buf_reset(&line);
		shell_quote_all(&line, call.argv);
		out_add(out, buf_span(&line));
		out_char(out, '\n');
		once_run_release(&call.run);
		count++;
	}
	buf_release(&line);
	return count;
}

/* Return whether an item has failed or crashed, and this call would not try it again. */
static bool has_lasting_failure(const struct item_list *list)
{
	for (size_t i = 0; i < list->count; i++)
		if (item_has_failed(&list->items[i]) && !list->items[i].is_due)
			return true;
	return false;
}

static void report_counts(const struct batch_survey *s, size_t run_count, size_t held_count)
{
	const size_t *counts = s->list->state_counts;
	const struct command_options *o = s->template->call->options;
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	each_report_add_count(&line, run_count, "to run");
	buf_add_str(&line, run_count == 0 ? "nothing to run" : "");
	each_report_add_count(&line, counts[ITEM_DONE], "done");
	each_report_add_count(&line, counts[ITEM_RUNNING], "running elsewhere");
	each_report_add_count(&line, counts[ITEM_ANSWERED], "failed for good");
	if (!command_options_allow_rerun(o))
		each_report_add_count(&line, counts[ITEM_CRASHED],
				      command_options_have_probe(o) ? "left to the ask: command"
								    : "crashed");
	each_report_add_count(&line, held_count, "held back by --max-failures 1");
	log_error("%s: dry run: %s", each_report_name(s), line.data);
	buf_release(&line);
}

/* With --assume-done, no command runs. */
static void report_assumptions(const struct batch_survey *s)
{
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	size_t named_count = 0, unnamed_count = 0;

	for (const struct batch_item *item = s->list->items; item < s->list->items + s->list->count;
	     item++) {
		named_count += item->is_due ? 1 : 0;
		unnamed_count += item_is_unnamed(s->template, item) ? 1 : 0;
	}
	buf_add_str(&line, "nothing to run");
	each_report_add_count(&line, named_count, "to record as done");
	each_report_add_count(&line, s->list->state_counts[ITEM_DONE], "done");
	each_report_add_count(&line, unnamed_count, "not named by --assume-done");
	log_error("%s: dry run: %s", each_report_name(s), line.data);
	buf_release(&line);
}

enum exit_code each_preview(const struct batch_survey *s, uint64_t failures_max, struct out *out)
{
	const struct once_call *call = s->template->call;
	const bool is_rollout = failures_max == 1; /* it retries its failures first */
	size_t run_count, held_count = 0;
	enum exit_code code;

	store_set_wait(call->run.store, call->wait_ms);
	code = survey_items(s, /* marks_due */ true);
	if (code != EXIT_YES)
		return code;
	if (assumption_is_given(&call->run)) {
		if (!call->is_quiet)
			report_assumptions(s);
		return EXIT_YES;
	}
	run_count = print_commands(s, /* takes_new */ !is_rollout, out);
	if (is_rollout && has_lasting_failure(s->list))
		held_count = s->list->state_counts[ITEM_NEW];
	else
		run_count += print_commands(s, /* takes_new */ is_rollout, out);
	(void)out_flush(out); /* before the summary; the caller reports an error */
	if (!call->is_quiet)
		report_counts(s, run_count, held_count);
	return EXIT_YES;
}
