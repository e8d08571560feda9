/*
 * Writes asynchronously to a descriptor that may block, such as a full pipe or a busy disk. Data is
 * queued up to a limit and written by another thread, so the event loop never waits.
 *
 *	w = writer_new(&(struct writer_config){ .loop = loop, .fd = 1, .bytes_max = 1 << 20 });
 *	if (!writer_add(w, line))
 *		...check writer_error, or try again in on_done...
 *	...when no write is in progress...
 *	writer_free(w);
 */
#ifndef NET_WRITER_H
#define NET_WRITER_H

#include "base/span.h"
#include "net/loop.h"

struct writer;

/* Write all bytes, and return 0 or a negative errno. This runs in the other thread. */
typedef int writer_fn(void *arg, struct span bytes);

struct writer_config {
	struct loop *loop;
	int fd; /* borrowed; unused with write_out; on a terminal, control characters are escaped */
	writer_fn *write_out; /* NULL: write to fd */
	size_t bytes_max; /* limit of the queue, not counting the write in progress */
	loop_fn *on_done; /* required; a write has completed or failed (see writer_error) */
	void *arg; /* passed to write_out and on_done */
};

/* Create a writer with an empty queue. */
struct writer *writer_new(const struct writer_config *config);

/* Free the writer. No write may be in progress (see loop_has_background). Accepts NULL. */
void writer_free(struct writer *w);

/*
 * Queue a copy of bytes. Return false and queue nothing if they do not fit or a write has failed.
 */
bool writer_add(struct writer *w, struct span bytes);

/* Return the total number of bytes queued, or written, so far. */
uint64_t writer_added(const struct writer *w);
uint64_t writer_written(const struct writer *w);

/* Return 0, or the negative errno of the failed write, after which nothing more is written. */
int writer_error(const struct writer *w);

#endif
