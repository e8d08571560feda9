/*
 * Records why a transaction has not finished yet, so that other processes, such as
 * `tpc-coord list`, can show the reason.
 *
 * The reason is kept in a "note", a small text file in the subdirectory `pending` of the log
 * directory. A note is only advisory: it is not synced, no decision depends on it, and a failure to
 * write or read it is ignored.
 */
#ifndef TPC_COORD_LOG_PENDING_NOTE_H
#define TPC_COORD_LOG_PENDING_NOTE_H

#include <stdint.h>

#include "base/buf.h"

enum {
	PENDING_NOTE_BYTES = 16384 /* buffer size for a note; writing does not enforce it */
};

struct pending_note {
	const char *dir; /* the log directory */
	uint64_t coordinator; /* as in branch ids */
	uint64_t number; /* of the transaction in its log */
};

/* Replace the text of the note. Empty text removes the note. */
void pending_note_write(const struct pending_note *note, struct span text);

/* Append the text of the note to `out`, or nothing if there is no note. */
void pending_note_read(const struct pending_note *note, struct buf *out);

#endif
