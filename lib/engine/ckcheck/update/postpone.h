/*
 * Leaves files that are being written, such as uploads, for the next update, and notices a file
 * that is always being written.
 *
 * The history has room for one postponed file: a hash of its name, and when it was first postponed.
 * That file is tracked for as long as every update postpones it. Then another is chosen at random,
 * so that a new upload each night cannot hide a file that never comes to rest.
 */
#ifndef ENGINE_CKCHECK_UPDATE_POSTPONE_H
#define ENGINE_CKCHECK_UPDATE_POSTPONE_H

#include "engine/ckcheck/update/context.h"

/* Take over the tracked file from the history. Call this once u->started_s is set. */
void postpone_begin(struct update *u);

/* Note that a file is being written. Return false if it has been postponed for too long. */
bool postpone_file(struct update *u, const char *path);

/* Print UNSTABLE for a file, count it for the summary, and worsen u->code. */
void postpone_report(struct update *u, const char *path);

#endif
