/*
 * Describes the failure that aborted a transaction, as its participant reported it. This module
 * does no I/O.
 */
#ifndef CORE_TXN_FAILURE_H
#define CORE_TXN_FAILURE_H

#include "base/arena.h"
#include "codec/wire.h"

enum {
	TXN_FAILURE_TEXT_BYTES = 2048 /* maximum size of each text */
};

/* A text that is unknown is empty. If there is no failure, `participant` is empty. */
struct txn_failure {
	struct span participant; /* its name in the plan */
	struct span file;
	uint64_t line; /* in `file`, or without one in the failed piece of work; 0 if unknown */
	struct span message, sqlstate, detail, hint;
};

/* Copy a text to the arena, truncated at a UTF-8 character boundary. NULL gives an empty text. */
struct span txn_failure_copy_text(struct arena *arena, const char *text);

/* Encode a failure. Errors are recorded in the writer. */
void txn_failure_write(struct wire_writer *w, const struct txn_failure *f);

/* Decode a failure, whose spans point into the input. Errors are recorded in the reader. */
struct txn_failure txn_failure_read(struct wire *w);

#endif
