/*
 * Callbacks through which the executor records each call that has an idempotency key, so that a
 * repeated call gets the stored result.
 *
 * The table of jobs (job/keyed_call.c) implements the callbacks. It responds later, from the event
 * loop, by calling the executor's functions command_retry, command_replay and command_settle.
 */
#ifndef RPC_EXEC_KEY_KEEPER_H
#define RPC_EXEC_KEY_KEEPER_H

#include <signal.h>

#include "base/arena.h"
#include "process/child.h"
#include "bin/rpc/exec/executor.h"

/* This is not SIGTERM, so that a request of the server differs from a shutdown of the host. */
enum {
	KEY_KEEPER_STOP_SIGNAL = SIGUSR1
};

enum {
	KEY_KEEPER_EXIT_CUT = 1 /* the process could not pass on all of the command's output */
};

struct keyed_call;

struct key_claim {
	struct command *command;
	const struct method *method;
	const struct call_start *start;
	const struct caller *caller;
	bool lacks_room; /* refuse with CALL_BUSY if the call would start its command */
	bool is_taken; /* output: the call starts nothing, and gets an earlier call's result */
};

struct key_keeper {
	/* Claim the key of a call. Return NULL and set *why to refuse the call. */
	struct keyed_call *(*claim)(void *arg, struct key_claim *claim, struct call_refused *why);
	/* Return whether the claim is durable, and still holds. */
	bool (*may_start)(const struct keyed_call *k);
	/*
	 * Make `child` start a process that runs the command and records its result. That process
	 * terminates the command on KEY_KEEPER_STOP_SIGNAL. Return 0 or a negative errno.
	 */
	int (*prepare)(struct keyed_call *k, struct child_config *child, struct arena *a);
	/* Learn whether the process has started. This directly follows every call of prepare. */
	void (*on_spawn)(struct keyed_call *k, int error);
	/*
	 * Learn that the process has been given all of its input, just before the pipe is closed.
	 * The process must record no result if the pipe was closed without this call.
	 */
	void (*on_input_complete)(struct keyed_call *k);
	/* Resume a replay that command_replay has paused. */
	void (*resume)(struct keyed_call *k);
	/* Free k. A key whose command has not started is released. */
	void (*release)(struct keyed_call *k);
};

/* Set the keeper, which is borrowed. Do this before the first call is added. */
void executor_set_keeper(struct executor *all, const struct key_keeper *keeper, void *arg);

/* Pass stored output to the client. Return false to pause the replay. */
bool command_replay(struct command *c, int stream, struct span piece);

/* Give a call its result, or the refusal `why` if end is NULL. This may free its keyed_call. */
void command_settle(struct command *c, const struct call_end *end, const struct call_refused *why);

#endif
