/*
 * Runs the items of `once each`, several at a time, with one connection to the store and
 * one lease. Other hosts may work on the same list at the same time.
 *
 * Each call tries every unfinished item once: first the new ones in the order of the list, then
 * those that have failed or crashed, and last those that were running elsewhere, if they fail
 * there. bin/once/batch/rollout.h describes the exception.
 */
#ifndef ONCE_BATCH_BATCH_H
#define ONCE_BATCH_BATCH_H

#include "bin/once/batch/replay.h"

enum batch_stop {
	BATCH_NOT_STOPPED,
	BATCH_REFUSED, /* nothing has run, and the states of the items may be unknown */
	BATCH_SIGNALED,
	BATCH_ERROR, /* of the store, the output or the program; it has been logged */
	BATCH_TOO_MANY_FAILURES
};

struct once_batch {
	struct batch_survey survey;
	uint64_t job_count;
	uint64_t failures_max; /* consecutive failures of new items that stop the call; 0: never */
	uint64_t delay_ms; /* the least time between two starts */
	struct batch_output output;
	/* Called a few times a second while a line of progress can be shown; may be NULL. */
	void (*on_progress)(const struct once_batch *b);
	/* Results, which are also valid during on_progress. */
	uint64_t start_ms; /* on clock_now_ms */
	size_t running_count; /* of this call's items */
	size_t delayed_count; /* of this call's items that wait for their turn under --delay */
	size_t due_count; /* of the items that this call may still run or wait for */
	size_t first_due_count; /* the same, at the start */
	size_t done_count, failed_count; /* of the items that this call has run */
	enum batch_stop stop;
};

/* Run the batch, and return the exit status, which is 0 only if every item is done. */
enum exit_code batch_run(struct once_batch *b);

#endif
