/*
 * Decides which files a scrub reads, and in which order.
 */
#ifndef CKCHECK_SCRUB_SCHEDULE_H
#define CKCHECK_SCRUB_SCHEDULE_H

#include "bin/ckcheck/scrub/context.h"

/*
 * Examine every listed file with stat(2), mark the missing ones, and fill the queue with the
 * others. Of several hard links to a file, queue the most urgent, and chain the rest to it through
 * next_name. Set the budget.
 */
void schedule_build(struct scrub *s);

/* Return the number of bytes that the run will probably read, or 0 if that is not known. */
uint64_t schedule_estimate(const struct scrub *s);

/* A run's progress through the queue. Start with zeros; all members are private. */
struct schedule_cursor {
	size_t position; /* of the next recheck or old file */
	size_t arrivals; /* the number of arrivals picked so far */
	uint64_t bytes, arrival_bytes; /* charged to each of the two size budgets */
	uint64_t recheck_spent; /* the part of the budget that the rechecks have used */
};

/*
 * Pick the next file to read, and set *index_out to the index of its first manifest line. Return
 * false if the queue or the budget is exhausted.
 */
bool schedule_pick(const struct scrub *s, struct schedule_cursor *c, size_t *index_out);

#endif
