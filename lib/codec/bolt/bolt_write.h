/*
 * Writes a file of bbolt, etcd's B+tree database, in order to export a snapshot in etcd's format.
 * The file is written from front to back, with only one unfinished page per tree level in memory.
 *
 * The file starts with meta pages that describe the whole file, so the caller must supply the same
 * items twice. The first pass only computes sizes, and does not read the values. The second pass
 * produces the output.
 *
 *	w = bolt_writer_new();
 *	add_all(w, NULL);                // bolt_add and bolt_end_bucket, then bolt_end
 *	bolt_start_output(w, &out);
 *	add_all(w, &out);                // the caller may empty `out` between calls
 *	bolt_writer_free(w);
 */
#ifndef CODEC_BOLT_BOLT_WRITE_H
#define CODEC_BOLT_BOLT_WRITE_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"

enum {
	LIMIT_BOLT_KEY_BYTES = 255 /* of a key or a bucket name that is written */
};

struct bolt_writer;

/* Return a writer in its first pass. The caller frees it with bolt_writer_free. */
struct bolt_writer *bolt_writer_new(void);
void bolt_writer_free(struct bolt_writer *w); /* w may be NULL */

/*
 * Add an item to the current bucket. Keys must not be empty and must ascend. The value is the
 * concatenation of `count` parts, and must be smaller than 1 GiB.
 *
 * This and the following functions append the pages that they complete to out, which is NULL in the
 * first pass. One call appends at most two earlier values and a few pages.
 */
void bolt_add(struct bolt_writer *w, struct span key, const struct span *parts, size_t count,
	      struct buf *out);

/* End the current bucket, which may be empty. It replaces any bucket of the same name. */
void bolt_end_bucket(struct bolt_writer *w, const char *name, struct buf *out);

/* End a pass after its last bucket. Return the size of the file in bytes. */
uint64_t bolt_end(struct bolt_writer *w, struct buf *out);

/* Start the second pass by appending the meta pages to out. */
void bolt_start_output(struct bolt_writer *w, struct buf *out);

#endif
