/*
 * Prints the result for each file of a `ckcheck scrub` run and the summary, and decides which
 * results need the user's attention and therefore fail the run.
 */
#ifndef CKCHECK_SCRUB_VERDICTS_H
#define CKCHECK_SCRUB_VERDICTS_H

#include "bin/ckcheck/scrub/context.h"

/* Print the row for a file's finding. `job` supplies details for JSON, and may be NULL. */
void verdicts_write(struct scrub *s, size_t index, const struct hash_job *job);

/*
 * Print the remaining rows, including those of earlier failures that this run did not recheck. Log
 * the summary and the hints, and update s->code.
 */
void verdicts_finish(struct scrub *s);

#endif
