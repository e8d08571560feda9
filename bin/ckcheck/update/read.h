/*
 * Hashes the modified and new files of an update, and saves periodic checkpoints.
 */
#ifndef CKCHECK_UPDATE_READ_H
#define CKCHECK_UPDATE_READ_H

#include "bin/ckcheck/update/context.h"

/* Handle the result of a job. This is the callback of u->pool, whose context is `u`. */
void read_on_digest(void *context, void *arg);

/*
 * Walk the directories, and queue the unlisted files. Call this before any listed file is read. For
 * a new manifest, hash the files at once.
 */
void read_directories(struct update *u, struct opt_operands directories);

/*
 * Hash the files of the LINE_PENDING lines, and queue the differences. Without with_doubted, leave
 * out the lines for which judgement_doubts_line holds.
 */
void read_listed_files(struct update *u, bool with_doubted);

/* Hash the unlisted files that read_directories has queued, and record or queue them. */
void read_new_files(struct update *u);

#endif
