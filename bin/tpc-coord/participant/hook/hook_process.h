/*
 * Runs the program of a hook participant for one call, such as a prepare or a commit.
 *
 * A crashed coordinator may have left an earlier call running for the same participant and
 * transaction. The new call first waits for that call to end; see hook_lock.h.
 */
#ifndef TPC_COORD_PARTICIPANT_HOOK_HOOK_PROCESS_H
#define TPC_COORD_PARTICIPANT_HOOK_HOOK_PROCESS_H

#include "core/txn/command_words.h"
#include "bin/tpc-coord/participant/participant.h"

/* Everything that the members point to must stay valid until the process is freed. */
struct hook_process_config {
	const struct participant_host *host;
	const struct command_words *command;
	const char *verb;
	const struct participant_call *call; /* NULL for a list or a batch */
	const char *const *batch_ids; /* needed only during hook_process_start */
	size_t batch_count;
	struct span input;
	bool has_parameters; /* pass the parameters of the call */
	/* On the clock of loop_now_ms. Time spent waiting for an earlier call is added to it. */
	uint64_t deadline_ms;
	struct child_callbacks callbacks; /* on_room is not used */
	/* Called instead of on_end if the program cannot be started after a wait. */
	void (*on_failure)(void *arg, const char *why);
};

struct hook_process;

/*
 * Start the program, or start waiting. On failure, set err and return NULL. A batch and TXN_PREPARE
 * fail instead of waiting. The last callback must call hook_process_free.
 */
struct hook_process *hook_process_start(const struct hook_process_config *config, struct err *err);

/* Terminate a program that has started, as if it had timed out. on_end follows. */
void hook_process_stop(struct hook_process *p);

/* Free the process after its last callback, or after child_loop_free. NULL is accepted. */
void hook_process_free(struct hook_process *p);

#endif
