/*
 * Runs a shell command for each event of an action queue. The command receives the fields of the
 * event in its environment, and as a JSON object on standard input; see hbmon(1).
 */
#ifndef MONITOR_ACTION_HOOK_RUNNER_H
#define MONITOR_ACTION_HOOK_RUNNER_H

#include "monitor/action/action_queue.h"
#include "process/child_loop.h"

struct hook_runner;

enum {
	HOOK_RUNNER_OUTPUT_BYTES_MAX = 8192 /* the last ones are kept */
};

struct hook_runner_config {
	struct action_queue_config actions; /* start is filled here */
	struct child_loop *children;
	const char *command;
	uint64_t timeout_ms; /* for all that it starts */
	bool starts_daemon; /* output is not captured, but goes to the monitor's standard error */
};

/* Why this is no command: see struct opt. */
const char *hook_runner_validate_command(const char *command);

/* What the config points to stays the caller's. */
struct hook_runner *hook_runner_new(const struct hook_runner_config *config);

/* After its children. NULL is fine. */
void hook_runner_free(struct hook_runner *h);

struct action_queue *hook_runner_queue(const struct hook_runner *h);

#endif
