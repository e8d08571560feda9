/*
 * Holds back the new items of a *rollout*, which is a batch with --max-failures 1, until every item
 * that has failed or crashed has succeeded. Otherwise, each repeated call would break one more
 * host.
 *
 * Such an item is an *obstacle*. So is an item that runs elsewhere, unless its record shows that
 * its first attempt is still running.
 */
#ifndef ONCE_BATCH_ROLLOUT_H
#define ONCE_BATCH_ROLLOUT_H

#include "bin/once/batch/items.h"

/* A zeroed rollout stands for an ordinary batch, and has no obstacles. */
struct rollout {
	size_t obstacle_count;
	uint64_t next_pass_ms; /* when an obstacle is to be read again; 0: none is */
	/* private */
	const struct item_list *list;
	bool *is_obstacle; /* for each item */
	size_t position;
};

/* Find the obstacles in a list that has been surveyed. */
void rollout_init(struct rollout *r, const struct item_list *list);
void rollout_release(struct rollout *r);

/* Return the next obstacle that is due, or NULL if there is none now. */
struct batch_item *rollout_next(struct rollout *r, uint64_t now_ms);

/* Note the state of an item after its job, and the record that the job has last seen. */
void rollout_note(struct rollout *r, const struct batch_item *item,
		  const struct request_record *record, uint64_t now_ms);

/*
 * Make obstacles of the items that were running elsewhere, until they have been read again. Call
 * this after running an item, because they may have failed meanwhile.
 */
void rollout_recheck(struct rollout *r);

/* Return whether an item is an obstacle. */
bool rollout_awaits(const struct rollout *r, const struct batch_item *item);

/* Return whether obstacles remain, although rollout_next will return no more of them. */
bool rollout_is_stuck(const struct rollout *r);

#endif
