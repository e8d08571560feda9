/*
 * Lets `ckcheck update` skip files that are still being written, such as uploads, until the next
 * update, and detects a file that is skipped in every update.
 *
 * The state file has room to track only one skipped file: a hash of its name, and the time when it
 * was first skipped. That file stays tracked for as long as every update skips it. After that,
 * another skipped file is chosen at random, so that a new upload each night cannot hide a file that
 * is written continuously.
 */
#ifndef CKCHECK_UPDATE_POSTPONE_H
#define CKCHECK_UPDATE_POSTPONE_H

#include "bin/ckcheck/update/context.h"

/* Take over the tracked file from the history. Call this once u->started_s is set. */
void postpone_begin(struct update *u);

/* Note that a file is being written. Return false if it has been postponed for too long. */
bool postpone_file(struct update *u, const char *path);

/* Print UNSTABLE for a file, count it for the summary, and worsen u->code. */
void postpone_report(struct update *u, const char *path);

#endif
