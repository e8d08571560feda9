/*
 * Reads the stored output of a batch's done items, and writes it to standard output or to the files
 * of --output-dir. Like the survey, it lists the prefix unless only a few items are concerned.
 */
#include "bin/once/batch/replay.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/shell_quote.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/relay/held_output.h"
#include "bin/once/batch/label.h"
#include "bin/once/record/assumption.h"
#include "bin/once/record/run_store.h"

#include "base/banned.h"

static constexpr size_t PIECE_BYTES = 1 << 16;

struct replay {
	const struct batch_survey *survey;
	const struct once_call *common; /* its key is the prefix */
	struct batch_output *output;
	struct buf pending; /* for standard output */
	struct batch_item **pending_items; /* those that have added to it */
	size_t pending_count;
	int error; /* of the first write that has failed, or 0 */
	const char *failed_name; /* the file of that write, or else the prefix */
};

enum batch_sink replay_sink_of_stdout(void)
{
	if (output_is_appended())
		return SINK_NEW_OUTPUT;
	if (!output_is_log())
		return SINK_DATA;
	return held_output_is_emptied() ? SINK_EMPTIED_LOG : SINK_NEW_OUTPUT;
}

int replay_open_directory(struct batch_output *output, struct item_list *list)
{
	int r = output_dir_open(&output->directory);

	for (size_t i = 0; i < list->count && r >= 0; i++) {
		r = output_dir_has(&output->directory, list->items[i].text);
		list->items[i].had_file = r > 0;
	}
	return r < 0 ? r : 0;
}

/*
 * Log a file that an item would overwrite although it has not written it, and return true.
 *
 * The file of an expired result is no exception. It looks like an input, and if another host ran
 * the item again, it would pass for the new result.
 */
static bool has_foreign_file(const struct batch_survey *s, const struct output_dir *directory)
{
	const uint64_t kept_s = s->template->call->kept_s;
	const char *advice =
		kept_s == 0 || kept_s == REQUEST_FOREVER
			? "give each batch its own --output-dir"
			: "files outlast --keep-for, so give each call a new directory, "
			  "as in --output-dir \"out-$(date +%s)\"";

	for (size_t i = 0; i < s->list->count; i++) {
		struct batch_item *item = &s->list->items[i];
		const char *path;

		if (!item->had_file)
			continue;
		item->had_file = false; /* only the first survey counts */
		if (item->state != ITEM_NEW && item->state != ITEM_FAILED)
			continue;
		if (assumption_is_given(&s->template->call->run))
			continue; /* no item runs, and the file may belong to a lost result */
		if (item->state == ITEM_FAILED && output_dir_is_marked(directory, item->text))
			continue; /* its rerun after a crash has failed */
		path = output_dir_path(directory, item->text, &s->template->call->run.texts);
		log_error_hint(LOG_TEXT("%s already exists, but its item is not done", path),
			       OUTPUT_DIR_HINT "%s, or move this file away: %s", advice,
			       HINT_PATH(path));
		return true;
	}
	return false;
}

/* --- Writing. */

static void write_pending(struct replay *r)
{
	if (r->error == 0)
		r->error = fd_write(STDOUT_FILENO, buf_span(&r->pending));
	for (size_t i = 0; i < r->pending_count && r->error != 0 && r->error != -EPIPE; i++)
		if (!r->pending_items[i]->is_cut)
			r->pending_items[i]->delivery = DELIVERY_FAILED;
	r->pending_count = 0;
	buf_reset(&r->pending);
}

static void print(struct replay *r, struct batch_item *item, struct span stored)
{
	struct line_label label;

	if (stored.len == 0)
		return;
	r->pending_items[r->pending_count++] = item;
	if (r->output->has_labels) {
		label_init(&label, item->text);
		label_add(&label, stored, &r->pending);
		label_end(&label, &r->pending);
		label_release(&label);
	} else {
		buf_add(&r->pending, stored);
	}
	if (r->pending.size >= PIECE_BYTES)
		write_pending(r);
}

static void note_file_error(struct replay *r, struct batch_item *item, int error)
{
	item->delivery = DELIVERY_FAILED;
	if (r->error != 0)
		return;
	r->error = error;
	r->failed_name = output_dir_path(&r->output->directory, item->text,
					 &r->survey->template->call->run.texts);
}

static void restore_file(struct replay *r, struct batch_item *item, struct span stored)
{
	struct file_replace file;
	int error = output_dir_create(&r->output->directory, item->text, &file);

	if (error == 0)
		error = fd_write(file.fd, stored);
	if (error == 0)
		error = output_dir_name(&r->output->directory, &file, /* is_done */ true);
	file_replace_release(&file);
	if (error == -EEXIST && output_dir_has(&r->output->directory, item->text) > 0)
		return; /* another call has restored it meanwhile */
	if (error < 0)
		note_file_error(r, item, error);
}

static void deliver(struct replay *r, struct batch_item *item, struct span stored)
{
	const enum batch_sink sink = r->output->sink;

	if (sink == SINK_NEW_OUTPUT) {
		r->output->has_left_out = stored.len > 0;
		item->delivery = DELIVERY_OVER;
		return;
	}
	item->delivery = item->is_cut ? DELIVERY_LOST : DELIVERY_OVER;
	if (item->is_cut && sink != SINK_EMPTIED_LOG)
		return; /* a reader could take the part for the whole */
	if (sink == SINK_DIRECTORY)
		restore_file(r, item, stored);
	else
		print(r, item, stored);
}

/* --- Reading. */

static bool is_pending(const struct batch_item *item)
{
	return item->state == ITEM_DONE && item->delivery == DELIVERY_PENDING;
}

/*
 * After a reader has left, the rest is discarded. One output that is left out settles that. After
 * any other failure, the rest is still read, to find every item whose output is missing.
 */
static bool wants_more(const struct replay *r)
{
	return r->error != -EPIPE && !r->output->has_left_out;
}

/* An output with another revision may be that of a later attempt, and is left to read_one. */
static bool note_output(void *arg, const char *key, struct span stored, uint64_t revision)
{
	struct replay *r = arg;
	struct batch_item *item = items_find(r->survey->list, key + strlen(r->common->run.key));

	if (item != NULL && is_pending(item) && item->revision == revision)
		deliver(r, item, stored);
	return wants_more(r);
}

static enum exit_code read_one(struct replay *r, struct batch_item *item)
{
	struct once_call call;
	enum exit_code code;
	bool may_run;

	item_open_call(r->survey->template, item, &call);
	code = run_store_read(&call.run, /* wants_output */ true);
	if (code == EXIT_YES)
		code = survey_judge(r->survey, item, &call, &may_run);
	if (code == EXIT_YES && item->state == ITEM_DONE) /* it may have been forgotten meanwhile */
		deliver(r, item, buf_span(&call.run.record.out));
	once_run_release(&call.run);
	return code;
}

/* Settle the items that already have their files, and return how many others are pending. */
static size_t count_pending(struct replay *r)
{
	const struct item_list *list = r->survey->list;
	size_t count = 0;

	for (size_t i = 0; i < list->count; i++) {
		struct batch_item *item = &list->items[i];
		int has_file = 0;

		if (!is_pending(item))
			continue;
		if (r->output->sink == SINK_DIRECTORY) {
			has_file = output_dir_has(&r->output->directory, item->text);
			output_dir_unmark(&r->output->directory, item->text);
		}
		if (has_file < 0)
			note_file_error(r, item, has_file);
		else if (has_file > 0)
			item->delivery = DELIVERY_OVER;
		else
			count++;
	}
	return count;
}

/* The replay has ended early, but the status must not depend on how far it has come. */
static void note_cut_items(const struct item_list *list)
{
	for (struct batch_item *item = list->items; item < list->items + list->count; item++)
		if (is_pending(item) && item->is_cut)
			item->delivery = DELIVERY_LOST;
}

enum exit_code replay_items(const struct batch_survey *s, struct batch_output *output)
{
	struct replay r = { .survey = s,
			    .common = s->template->call,
			    .output = output,
			    .failed_name = s->template->call->run.key,
			    .pending = BUF_INIT(SIZE_MAX / 2) };
	const struct once_run *run = &r.common->run;
	enum exit_code code = EXIT_YES;

	if (output->sink == SINK_NEW_OUTPUT && r.common->is_quiet)
		return EXIT_YES; /* only the summary would need to know what is left out */
	if (output->sink == SINK_DIRECTORY && has_foreign_file(s, &output->directory))
		return EXIT_IO;
	r.pending_items = mem_zalloc(s->list->count, sizeof(r.pending_items[0]));
	/* If the listing fails, as after a compaction, the single reads go on or report why. */
	if (count_pending(&r) > SURVEY_SINGLE_READS_MAX && wants_more(&r))
		(void)request_record_list_part(run->store, ONCE_RUN_KIND REQUEST_PART_OUTPUT,
					       run->key, note_output, &r, &(struct err){ 0 });
	for (size_t i = 0; i < s->list->count && code == EXIT_YES && wants_more(&r); i++)
		if (is_pending(&s->list->items[i]))
			code = read_one(&r, &s->list->items[i]);
	write_pending(&r);
	buf_release(&r.pending);
	mem_free(r.pending_items);
	if (r.error == -EPIPE)
		note_cut_items(s->list);
	if (r.error == 0 || r.error == -EPIPE) /* as after head(1) */
		return code;
	return command_report_errno(r.failed_name, "cannot write output", r.error);
}
