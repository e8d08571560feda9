/*
 * Forwards the standard output and standard error of a command to their destinations, and captures
 * a copy, without ever blocking this process. The reader of the output, such as a pager, may stall
 * for hours; the command then has to wait, but this process does not.
 */
#ifndef PROCESS_RELAY_OUTPUT_RELAY_H
#define PROCESS_RELAY_OUTPUT_RELAY_H

#include <poll.h>

#include "base/buf.h"
#include "process/child_pipes.h"
#include "process/relay/shared_writer.h"

struct output_capture {
	struct buf kept; /* its limit is the size of the capture */
	bool keeps_end; /* otherwise the start is kept */
	uint64_t total; /* bytes seen, including those that are not kept */
};

/*
 * Add a piece of output. If the capture is full, drop the newest bytes or, with keeps_end, the
 * oldest.
 */
void output_capture_add(struct output_capture *c, struct span piece);

void output_capture_reset(struct output_capture *c);

/* Return whether some output did not fit. */
static inline bool output_capture_is_cut(const struct output_capture *c)
{
	return c->total > c->kept.size;
}

/* Count the output as cut, because more of it may follow. */
static inline void output_capture_mark_cut(struct output_capture *c)
{
	if (!output_capture_is_cut(c))
		c->total = c->kept.size + 1;
}

struct output_relay_config {
	int out_fd; /* receives standard output; -1: it is only captured */
	int err_fd; /* likewise for standard error; 0: our own receives it */
	struct output_capture *out, *err; /* emptied by output_relay_open; may be the same */
	struct output_capture *ends; /* two more such captures, for streams 1 and 2; or NULL */
	/* Called with each piece of stream 1 or 2, and returns what to forward; may be NULL. */
	struct span (*on_output)(void *arg, int stream, struct span piece);
	void *arg;
	/*
	 * If a destination's reader has exited, close the command's pipe, so that the command gets
	 * the SIGPIPE that it would get without the relay. Otherwise, its output is only captured.
	 */
	bool passes_broken_pipe;
	bool escapes; /* control characters for a terminal, as terminal_forward does */
	bool holds_out; /* out_fd is a file that is later copied to our standard output */
	bool merges; /* the command's standard error is a copy of its standard output */
	bool inherits_out,
		inherits_err; /* the command gets our own stream, which is not captured */
};

/* A destination. All members are private. */
struct output_sink {
	struct shared_writer writer;
	struct buf pending;
	size_t written; /* bytes of `pending` */
	int error; /* negative errno of a write, after which nothing more is forwarded */
	bool is_line_open, escapes;
};

struct output_relay {
	struct child_pipes pipes;
	bool is_broken; /* passes_broken_pipe has taken effect */
	struct output_relay_config config; /* this and the following members are private */
	struct output_sink out, err;
	bool is_shared; /* both streams go to one file, and so through `err` */
};

/* Return whether two descriptors are open on the same file, with the same status flags. */
bool output_relay_is_same_file(int a, int b);

/* Create the pipes. Return 0 or a negative errno. Call output_relay_close in either case. */
[[nodiscard]] int output_relay_open(struct output_relay *r, struct output_relay_config config);

/*
 * Close the pipes, and return 0 or the negative errno of a failed write. If shelters is set, the
 * readers of pipes that are still held are put in a shelter (process/supervisor/shelter.h).
 */
int output_relay_close(struct output_relay *r, bool shelters);

/*
 * Like output_relay_close after the command's exit, but leave the output that a reader has not
 * taken, or that background processes have yet to write, to detached processes, which forward it.
 * A reader that has exited counts as a failed write too.
 */
int output_relay_detach(struct output_relay *r);

/* Return the descriptor that the command gets as stream 1 or 2. */
int output_relay_child_fd(const struct output_relay *r, int stream);

/* Return the event of stream 1 or 2 after which to call output_relay_advance. */
struct pollfd output_relay_event(struct output_relay *r, int stream);
void output_relay_advance(struct output_relay *r, int stream);

/* Forward what does not block, and return whether that was all. Without may_wait, drop the rest. */
bool output_relay_drain(struct output_relay *r, bool may_wait);

/* Write text to standard error on a new line, after all that the command has written so far. */
void output_relay_insert(struct output_relay *r, struct span text);

/* Send standard output to fd from now on, beginning with the bytes `earlier`. */
void output_relay_redirect(struct output_relay *r, int fd, struct span earlier);

#endif
