/*
 * Reads the records of the items of a batch.
 *
 * Listings of the prefix settle the two common cases at little cost: an item has no record, or is
 * done with this very command, variables and directory. Every other item is read by itself and
 * judged like `once KEY`.
 */
#include "bin/once/batch/survey.h"

#include <string.h>

#include "base/mem.h"
#include "bin/once/record/run_store.h"

#include "base/banned.h"

/* What the listings have shown about an item that is done with this command. */
struct listed_item {
	bool is_done; /* otherwise, the other members are 0 */
	bool agrees; /* with this call in its variables and directory */
	bool is_answered; /* with a final failure */
	char id[REQUEST_ID_BYTES]; /* the salt of their hashes */
};

struct survey_pass {
	const struct batch_survey *survey;
	const struct once_run *common; /* its key is the prefix */
	bool marks_due;
	struct arena scratch;
	struct listed_item *listed; /* by index in the list */
	size_t done_count; /* of those */
	struct once_run stored; /* holds the ID and the hashes of one listed record */
	bool agrees_without_hashes; /* this call agrees with a record that has no variables */
};

/* --- Single records. */

static enum item_state state_of(const struct request_record *r)
{
	switch (r->state) {
	case REQUEST_NONE:
		return ITEM_NEW;
	case REQUEST_RUNNING:
		return ITEM_RUNNING;
	case REQUEST_CRASHED:
		return ITEM_CRASHED;
	case REQUEST_DONE:
		return r->code == 0 ? ITEM_DONE : ITEM_ANSWERED;
	case REQUEST_FAILED:
	case REQUEST_PENDING:
	case REQUEST_RETRYING:
	case REQUEST_FOREIGN:
		break;
	}
	return ITEM_FAILED;
}

static void note_result(struct batch_item *item, const struct request_record *r)
{
	item->code = (uint8_t)r->code;
	item->revision = r->revision;
	item->is_cut = (r->cut & REQUEST_OUT_CUT) != 0;
}

enum exit_code survey_judge(const struct batch_survey *s, struct batch_item *item,
			    struct once_call *call, bool *may_run)
{
	const struct request_record *r = &call->run.record;
	/* Only `once KEY` can resume a runbook. The steps of a key that is gone are mere litter. */
	const bool is_unfinished_runbook =
		r->has_steps && r->state != REQUEST_NONE && r->state != REQUEST_DONE;

	*may_run = false;
	if (r->state == REQUEST_FOREIGN)
		return run_store_report_foreign(call->run.key);
	call->result = once_call_judge(call);
	if (is_unfinished_runbook || call->result == ONCE_REUSED ||
	    call->result == ONCE_VARIABLE_DIFFERS) {
		s->on_refusal(call);
		return EXIT_KEY_REUSED;
	}
	items_set_state(s->list, item, state_of(r));
	note_result(item, r);
	*may_run = call->result == ONCE_UNDECIDED;
	return EXIT_YES;
}

static enum exit_code examine(struct survey_pass *p, struct batch_item *item)
{
	struct once_call call;
	enum exit_code code;
	bool may_run = false;

	item_open_call(p->survey->template, item, &call);
	code = run_store_read(&call.run, /* wants_output */ false);
	if (code == EXIT_YES)
		code = survey_judge(p->survey, item, &call, &may_run);
	item->is_due = p->marks_due && (may_run || item->state == ITEM_RUNNING);
	once_run_release(&call.run);
	return code;
}

/* --- Listings. */

static struct batch_item *find_item(const struct survey_pass *p, const char *key)
{
	return items_find(p->survey->list, key + strlen(p->common->key));
}

/* Return whether this call's variables are those in p->stored. */
static bool variables_agree(const struct survey_pass *p)
{
	return key_variables_agree(&p->stored, buf_span(&p->survey->template->call->variables),
				   &(struct variable_conflict){ 0 });
}

/* Note a listed record if it shows that its item is done, and otherwise have the item read. */
static void note_record(void *arg, const char *key, const struct request_record *r)
{
	struct survey_pass *p = arg;
	const struct item_template *t = p->survey->template;
	struct batch_item *item = find_item(p, key);
	struct listed_item *listed;

	if (item == NULL || item->state == ITEM_DONE)
		return;
	item->is_examined = item->is_due = false;
	if (r->state != REQUEST_DONE)
		return;
	if (r->print != item_fingerprint(t, item, &p->scratch) && !item_is_exempt(t, item))
		return;
	listed = &p->listed[item - p->survey->list->items];
	listed->is_done = true;
	listed->agrees = p->agrees_without_hashes || item_is_exempt(t, item);
	listed->is_answered = r->code != 0;
	memcpy(listed->id, r->id, sizeof(listed->id));
	note_result(item, r);
	p->done_count++;
}

/* Hashes with another revision are those of a later attempt. */
static bool note_variables(void *arg, const char *key, struct span hashes, uint64_t revision)
{
	struct survey_pass *p = arg;
	const struct item_template *t = p->survey->template;
	const struct batch_item *item = find_item(p, key);
	struct listed_item *listed =
		item == NULL ? NULL : &p->listed[item - p->survey->list->items];

	if (listed == NULL || !listed->is_done)
		return true;
	memcpy(p->stored.record.id, listed->id, sizeof(listed->id));
	buf_reset(&p->stored.record.variables);
	buf_add(&p->stored.record.variables, hashes);
	listed->agrees =
		revision == item->revision && (variables_agree(p) || item_is_exempt(t, item));
	if (!key_variables_agree_on_directory(&p->stored, t->directory) &&
	    item_is_relative_path(item))
		listed->agrees = false;
	return true;
}

/* List the records and their variables, and settle the items that they show to be done. */
static enum exit_code list_records(struct survey_pass *p)
{
	const struct once_run *common = p->common;
	struct item_list *list = p->survey->list;
	enum store_result result;
	struct err err;

	once_run_init(&p->stored, common->options, common->store, common->key);
	p->stored.exemptions = common->exemptions;
	p->agrees_without_hashes = variables_agree(p);
	p->listed = mem_zalloc(list->count, sizeof(p->listed[0]));
	result = request_record_list(common->store, ONCE_RUN_KIND, common->key, note_record, p,
				     &err);
	if (result == STORE_DONE && p->done_count > 0)
		result = request_record_list_part(common->store,
						  ONCE_RUN_KIND REQUEST_PART_VARIABLES, common->key,
						  note_variables, p, &err);
	for (size_t i = 0; i < list->count && result == STORE_DONE; i++) {
		if (!p->listed[i].agrees)
			continue;
		list->items[i].is_examined = true;
		items_set_state(list, &list->items[i],
				p->listed[i].is_answered ? ITEM_ANSWERED : ITEM_DONE);
	}
	mem_free(p->listed);
	once_run_release(&p->stored);
	arena_release(&p->scratch);
	return store_report(result, &err);
}

enum exit_code survey_items(const struct batch_survey *s, bool marks_due)
{
	struct item_list *list = s->list;
	struct survey_pass p = { .survey = s,
				 .common = &s->template->call->run,
				 .marks_due = marks_due };
	const size_t open_count = list->count - list->state_counts[ITEM_DONE];
	const bool uses_listing = open_count > SURVEY_SINGLE_READS_MAX;
	enum exit_code code = EXIT_YES;

	/* A new item stays as it is unless the listing has a record for it. */
	for (struct batch_item *item = list->items; item < list->items + list->count; item++) {
		item->is_due = marks_due && item->state == ITEM_NEW;
		item->is_examined =
			item->state == ITEM_DONE || (uses_listing && item->state == ITEM_NEW);
	}
	if (uses_listing)
		code = list_records(&p);
	for (size_t i = 0; i < list->count && code == EXIT_YES; i++)
		if (!list->items[i].is_examined)
			code = examine(&p, &list->items[i]);
	/* Items have no order, so an unnamed one must not keep later ones from being recorded. */
	for (struct batch_item *item = list->items; item < list->items + list->count; item++)
		item->is_due = item->is_due && !item_is_unnamed(s->template, item);
	return code;
}
