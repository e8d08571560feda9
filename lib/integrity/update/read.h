/*
 * Hashes the modified and new files of an update, and saves periodic checkpoints.
 */
#ifndef INTEGRITY_UPDATE_READ_H
#define INTEGRITY_UPDATE_READ_H

#include "integrity/update/context.h"

/* Handle the result of a job. This is the callback of u->pool, whose context is `u`. */
void read_on_digest(void *context, void *arg);

/* Hash the files of all LINE_PENDING lines, and queue the differences. */
void read_listed_files(struct update *u);

/* Hash the unlisted files below the directories, and record or queue them. */
void read_new_files(struct update *u, struct opt_operands directories);

#endif
