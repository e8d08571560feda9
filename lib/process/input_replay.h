/*
 * Gives each attempt of a command the same standard input.
 *
 *	a file			is rewound to where the first attempt began
 *	a pipe or a socket	is relayed, and what the command consumes is kept for later attempts
 *	anything else		such as a terminal, is passed through
 *
 * A relay never takes more from standard input than the command has read, so a command that ignores
 * its input leaves it to the next reader, as in `while read host; do ...; done`.
 */
#ifndef PROCESS_INPUT_REPLAY_H
#define PROCESS_INPUT_REPLAY_H

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

enum {
	INPUT_REPLAY_BYTES = 64 << 20 /* how much of a pipe or socket is kept */
};

/* All members are private. */
struct input_replay {
	bool is_relayed, is_socket;
	int64_t offset; /* where a file began; -1 for anything else */
	struct buf kept; /* what attempts have consumed of a relayed input */
	size_t replayed; /* bytes of `kept` that this attempt has been given */
	size_t lent; /* bytes in the command's pipe that are also still in standard input */
	bool awaits_input; /* the command's pipe is empty */
	int ends[2]; /* the command's pipe; -1: closed */
	int error; /* negative errno of a failure to relay, or 0 */
};

/* Examine standard input, before the first attempt. Release r with input_replay_release. */
void input_replay_init(struct input_replay *r);
void input_replay_release(struct input_replay *r);

/*
 * Begin an attempt. Return the descriptor that the command must get as its standard input, which
 * belongs to r and may be 0, or a negative errno.
 */
int input_replay_begin(struct input_replay *r) __attribute__((warn_unused_result));

/* Return the event after which to call input_replay_advance. Its descriptor may be -1. */
struct pollfd input_replay_event(const struct input_replay *r);
void input_replay_advance(struct input_replay *r);

/*
 * End an attempt, after the command has exited. Return 0, or a negative errno if the command's
 * input was cut short by an error.
 */
int input_replay_end(struct input_replay *r) __attribute__((warn_unused_result));

/* Return false if the attempts have consumed more than could be kept. */
bool input_replay_can_repeat(const struct input_replay *r);

#endif
