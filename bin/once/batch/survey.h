/*
 * Finds out from the store which items of a batch are done. These functions log any failure, and
 * return an exit status.
 */
#ifndef ONCE_BATCH_SURVEY_H
#define ONCE_BATCH_SURVEY_H

#include "bin/once/batch/items.h"

/* Up to this many items are read one by one, because the prefix may have many more keys. */
static constexpr size_t SURVEY_SINGLE_READS_MAX = 32;

struct batch_survey {
	struct item_list *list;
	const struct item_template *template;
	/* Explain why a key refuses this call. It has steps, or call->result gives the reason. */
	void (*on_refusal)(struct once_call *call);
};

/*
 * Update an item from the record that its call has just read, without contacting the store. Set
 * *may_run if the command, or the probe of --on-crash, may run now.
 */
enum exit_code survey_judge(const struct batch_survey *s, struct batch_item *item,
			    struct once_call *call, bool *may_run);

/*
 * Update every item that is not done. With marks_due, also set is_due for those that this call
 * should run or wait for. This blocks, so no item may be running.
 */
enum exit_code survey_items(const struct batch_survey *s, bool marks_due);

#endif
