/*
 * Reads and verifies the files that `ckcheck scrub` has scheduled, records the results, and saves
 * the state file at intervals.
 */
#ifndef CKCHECK_SCRUB_READING_H
#define CKCHECK_SCRUB_READING_H

#include "bin/ckcheck/scrub/context.h"

/* Create s->pool. `bytes` is the expected amount, for the progress meter. */
void reading_open(struct scrub *s, uint64_t bytes);

/*
 * Start to read the file whose first line has this index, and the names that are chained to it,
 * unless this run has already done so.
 */
void reading_submit(struct scrub *s, size_t index);

/* Read as much of the queue as the budget allows, and wait for the results. */
void reading_run_queue(struct scrub *s);

/* Read the files that --restore selects, and list the targets in the order of the manifest. */
void reading_run_selected(struct scrub *s);

/* Judge the files whose verdicts depend on the others, as after a copy or a rename. */
void reading_settle_edits(struct scrub *s);

/* Save the state. After a failure, which is logged and sets s->code, do not try again. */
void reading_save(struct scrub *s);

/* Turn the outcomes of a repair into findings, and print the files that were repaired. */
void reading_note_outcomes(struct scrub *s, const struct repair_target *targets, size_t count);

/* Return the finding that corresponds to a condition. */
enum finding reading_finding_of(enum file_condition condition);

#endif
