/*
 * The answer on its way out: one large buffer before one descriptor. The first error sticks;
 * out_finish tells it, so that a full disk is never mistaken for success. A terminal gets control
 * characters written out (base/printable), all else gets the bytes as they are.
 */
#ifndef OS_OUT_H
#define OS_OUT_H

#include <stdbool.h>
#include <stddef.h>

#include "base/span.h"

struct out {
	char *data; /* private, as the rest */
	size_t size, cap; /* cap 0: no room was needed yet */
	int fd;
	int error;
	bool is_asked, is_terminal; /* what the descriptor is, asked at the first write */
};

void out_open(struct out *o, int fd);

void out_add(struct out *o, struct span bytes);
void out_char(struct out *o, char c);

/*
 * Room for size bytes (at most LIMIT_BLOCK_BYTES), flushed first where needed; then out_commit what
 * was written. For loops that cannot afford a call a field.
 */
char *out_room(struct out *o, size_t size);
void out_commit(struct out *o, size_t size);

/* Hands everything to the kernel. 0 or the first error. */
int out_flush(struct out *o);

/*
 * For those who send the bytes another way: takes all that wait, a view until the next call. That
 * is at most LIMIT_BLOCK_BYTES; fd may be -1.
 */
struct span out_drain(struct out *o);

/* Frees it; what waits is lost. */
void out_release(struct out *o);

/*
 * For those who wait long before they write again. The descriptor of a pipe, which a poll for
 * reading finds ready when its reader is gone; -1 where the output is something else.
 */
int out_pipe(const struct out *o);

/* Whether that is so. Then it has done what a write would: SIGPIPE, or an error that sticks. */
bool out_has_no_reader(struct out *o);

/* Flushes, frees, and returns 0 or the first error; the descriptor stays open. */
int out_finish(struct out *o) __attribute__((warn_unused_result));

#endif
