/*
 * Runs a shell command for each event of an action queue. The command receives the fields of the
 * event in its environment, and as a JSON object on standard input; see hbmon-watch(1).
 */
#ifndef MONITOR_ACTION_HOOK_RUNNER_H
#define MONITOR_ACTION_HOOK_RUNNER_H

#include "monitor/action/action_queue.h"
#include "process/child_loop.h"

struct hook_runner;

enum {
	HOOK_RUNNER_OUTPUT_BYTES_MAX = 8192 /* only the tail of the output is kept */
};

struct hook_runner_config {
	struct action_queue_config actions; /* hook_runner_new sets start and start_arg */
	struct child_loop *children;
};

/* Return the reason why command is invalid, or NULL. This is a validator for struct opt. */
const char *hook_runner_validate_command(const char *command);

/*
 * Create a runner and its action queue. Everything that config points to must outlive it. Call
 * hook_runner_set_command before the loop runs again.
 */
struct hook_runner *hook_runner_new(const struct hook_runner_config *config);

/*
 * Set the command, which is copied, for all attempts that have not started. The process group of
 * an attempt is terminated after timeout_ms.
 */
void hook_runner_set_command(struct hook_runner *h, struct span command, uint64_t timeout_ms);

/* Free the runner, which may be NULL. The loop must have stopped. */
void hook_runner_free(struct hook_runner *h);

/* Return the runner's action queue, which the runner owns. */
struct action_queue *hook_runner_queue(const struct hook_runner *h);

#endif
