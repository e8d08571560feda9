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
	bool is_lost; /* what was read cannot be repeated; valid after input_relay_close */
	/* private */
	enum input_relay_kind kind;
	struct buf kept; /* the bytes that were removed from a stream */
	int64_t start; /* the initial offset; -1 if the input has none */
	int64_t position; /* bytes that this attempt has read */
	int write_fd; /* -1 after the end of the input */
	size_t offered_size; /* bytes in the command's pipe that have not been consumed */
	size_t capacity; /* of that pipe; 0 if it is unknown */
	size_t piece_max; /* lowered whenever the command reads only a part of a piece */
	int timer_fd; /* -1 until the first pause */
	long pause_ns; /* of the timer; 0 unless it stands in for an event of the pipe */
	int error;
};

void input_relay_init(struct input_relay *r);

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
