/*
 * Gives every attempt of a retried command the same standard input. Input that the command does not
 * read stays available, for example to the next command of the calling script.
 *
 * If standard input is a file, it is opened again for each attempt, because other processes may
 * share its offset. If it is a pipe or a stream socket, only the bytes that an attempt actually
 * reads are consumed, and up to 1 MiB of them are kept for the next attempt. No other process may
 * read that pipe or socket while the command does.
 */
#ifndef PROCESS_RELAY_INPUT_RELAY_H
#define PROCESS_RELAY_INPUT_RELAY_H

#include <poll.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

enum input_relay_kind {
	INPUT_RELAY_NONE,
	INPUT_RELAY_FILE,
	INPUT_RELAY_PIPE,
	INPUT_RELAY_SOCKET
};

/* A zeroed relay lets the command inherit standard input. */
struct input_relay {
	int child_fd; /* the command's standard input; STDIN_FILENO if nothing is relayed */
	int write_fd; /* the other end, if child_fd is a pipe; -1 after the end of the input */
	bool is_lost; /* what was read cannot be repeated; valid after input_relay_close */
	/* private */
	enum input_relay_kind kind;
	struct buf kept; /* the bytes that were removed from a stream */
	int64_t start; /* the initial offset; -1 if the input has none */
	int64_t position; /* bytes that this attempt has read */
	size_t offered_size; /* bytes in the command's pipe that have not been consumed */
	size_t capacity; /* of that pipe; 0 if it is unknown */
	size_t piece_max; /* lowered if the pipe cannot grow */
	int timer_fd; /* -1 until the first pause */
	uint64_t paused_ns; /* for this piece; 0 unless the timer stands in for an event */
	struct xxh *hash; /* NULL without a digest */
	uint64_t removed_size; /* bytes that all attempts together have removed from a stream */
	bool has_ended; /* the stream has nothing after those bytes */
	int error;
};

/* Identifies the bytes that a command has read. */
struct input_digest {
	uint64_t size;
	uint64_t hash; /* XXH3 */
	bool has_ended; /* the input is known to have nothing after them */
};

void input_relay_init(struct input_relay *r);

/*
 * If standard input is a pipe, a socket or a here-document, relay it and compute its digest. Call
 * this before the first attempt, for a zeroed or an initialized relay.
 */
void input_relay_start_digest(struct input_relay *r);

/* Return that digest; call this once, after the last attempt. Its size is 0 if there is none. */
struct input_digest input_relay_digest(const struct input_relay *r);

/* Also advance a file past what the last attempt has read, unless its offset has changed. */
void input_relay_release(struct input_relay *r);

/* Begin an attempt. Return 0 or a negative errno. Call input_relay_close in either case. */
[[nodiscard]] int input_relay_open(struct input_relay *r);

/* Return the event after which to call input_relay_advance, which does not block. */
struct pollfd input_relay_event(const struct input_relay *r);
void input_relay_advance(struct input_relay *r);

/* Return whether standard input is a socket of messages, which cannot be relayed or observed. */
bool input_relay_is_message_socket(void);

/* Return whether the last attempt has consumed any input. Valid after input_relay_close. */
bool input_relay_has_read(const struct input_relay *r);

/* Return whether an attempt has read any bytes from a pipe or socket. */
bool input_relay_has_read_stream(const struct input_relay *r);

/* End an attempt. Return 0, or a negative errno if the command may have read truncated input. */
[[nodiscard]] int input_relay_close(struct input_relay *r);

#endif
