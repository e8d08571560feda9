/*
 * Decides which files a scrub reads, and in which order.
 */
#ifndef ENGINE_CKCHECK_SCRUB_SCHEDULE_H
#define ENGINE_CKCHECK_SCRUB_SCHEDULE_H

#include "engine/ckcheck/scrub/context.h"

/*
 * Examine every listed file with stat(2), mark the missing ones, and fill the queue with the
 * others. Of several hard links to a file, queue the most urgent, and chain the rest to it through
 * next_name. Set the budget.
 */
void schedule_build(struct scrub *s);

/* Return the number of bytes that the run will probably read, or 0 if that is not known. */
uint64_t schedule_estimate(const struct scrub *s);

/*
 * Return whether the file at this position in the queue may be read, after `spent` bytes.
 * `is_first` is set until a file that is not a recheck has been read.
 */
bool schedule_allows(const struct scrub *s, size_t position, uint64_t spent, bool is_first);

#endif
