/*
 * A shell command for each announced event (actions.h). It finds the fields of the event in its
 * environment, and as a JSON object on standard input: see hbmon(1).
 */
#ifndef MONITOR_ACTION_HOOK_RUNNER_H
#define MONITOR_ACTION_HOOK_RUNNER_H

#include "monitor/action/action_queue.h"
#include "process/child_loop.h"

struct hooks;

enum {
	HOOKS_OUTPUT_BYTES_MAX = 8192 /* the last ones are kept */
};

struct hooks_config {
	struct actions_config actions; /* start is filled here */
	struct child_loop *children;
	const char *command;
	uint64_t timeout_ms; /* for all that it starts */
	bool is_starter; /* of something that stays: its output is not kept, but goes to our log */
};

/* Why this is no command: see struct opt. */
const char *hooks_command_fault(const char *command);

/* What the config points to stays the caller's. */
struct hooks *hooks_new(const struct hooks_config *config);

/* After its children. NULL is fine. */
void hooks_free(struct hooks *h);

struct actions *hooks_actions(const struct hooks *h);

#endif
