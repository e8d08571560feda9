/*
 * Runs the hook (`hbmon watch --hook`), the user's shell command that reacts to state changes. The
 * command receives the fields of the event in its environment, and as a JSON object on standard
 * input; see hbmon-watch(1).
 *
 * The runner applies the --hook options at start-up and on reload, and exports the metrics of the
 * hook. It owns an action queue (action_queue.h), which receives the events directly from the
 * journal and decides when the command runs.
 */
#ifndef HBMON_ACTION_HOOK_RUNNER_H
#define HBMON_ACTION_HOOK_RUNNER_H

#include "base/err.h"
#include "process/child_loop.h"
#include "bin/hbmon/action/action_queue.h"

struct hook_runner;

struct hook_runner_config {
	const char *hook; /* a shell command, or NULL for none */
	uint64_t hook_timeout_ms; /* applies to each attempt; 0 for the default */
};

/* The parts of the monitor that the queue connects to. */
struct hook_runner_context {
	struct loop *loop;
	struct child_loop *children;
	struct event_queue *events;
	struct journal *journal;
	const struct subject_table *subjects;
	loop_fn *on_idle; /* required; called when the queue becomes idle */
	void *arg;
};

/* Check the options and the command (see command_check). Return 0, -EINVAL or -EACCES. */
[[nodiscard]] int hook_runner_check(const struct hook_runner_config *config, struct err *err);

/* Create the runner for a valid config, which is copied. Call it before journal_open. */
struct hook_runner *hook_runner_new(const struct hook_runner_config *config,
				    const struct hook_runner_context *context);

/*
 * Adopt a config that hook_runner_check has accepted. Running attempts continue, and queued events
 * get the new command. If the hook was removed, the queued events are discarded.
 */
void hook_runner_adopt(struct hook_runner *h, const struct hook_runner_config *config);

/* Set the control socket that hooks query, before the loop runs. Take ownership of path. */
void hook_runner_set_control(struct hook_runner *h, char *path);

/* Free h, which may be NULL, after the loop has stopped. child_loop_free kills the commands. */
void hook_runner_free(struct hook_runner *h);

/* Return the number of unfinished actions. */
size_t hook_runner_pending_count(const struct hook_runner *h);

/* Return whether the queue is idle; see action_queue_is_idle. */
bool hook_runner_is_idle(const struct hook_runner *h);

/* Return a subject whose hook counts as failed, or NULL; see action_queue_last_failure. */
const char *hook_runner_last_failure(const struct hook_runner *h, struct event_cause *cause);

/* Write the length of the queue, and the results and durations of attempts. */
void hook_runner_write_metrics(const struct hook_runner *h, struct metrics_writer *w);

/* Return the time limit of one attempt to run the hook. */
uint64_t hook_runner_timeout_ms(const struct hook_runner_config *c);

#endif
