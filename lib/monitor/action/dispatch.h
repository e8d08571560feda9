/*
 * Creates and owns the action queues that the options ask for: hook, webhook, escalation steps and
 * restart. The queues receive their events directly from the journal.
 */
#ifndef MONITOR_ACTION_DISPATCH_H
#define MONITOR_ACTION_DISPATCH_H

#include "base/err.h"
#include "monitor/action/action_queue.h"
#include "net/tls/tls_options.h"

struct dispatch;

/*
 * hook and restart are shell commands, and escalate is a list for escalation_parse. webhook is a
 * URL, and webhook_key is the path of its signing key, or NULL to send unsigned requests. Any other
 * NULL string disables that action.
 */
struct dispatch_config {
	const char *hook, *escalate, *restart;
	uint64_t hook_timeout_ms; /* applies to each command and webhook request */
	int is_newest_only; /* see action_queue.h */
	const char *webhook, *webhook_key;
	struct tls_options webhook_tls; /* the caller has validated these files */
};

/* The parts of the monitor that the queues connect to. */
struct dispatch_context {
	struct loop *loop;
	struct event_queue *events;
	struct journal *journal;
	const struct subject_table *subjects;
	loop_fn *on_idle; /* required; called when a queue becomes idle */
	void *arg;
};

/* Read and validate the files that config names. Return 0 or a negative errno. */
int dispatch_check(const struct dispatch_config *config, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Create the queues; call it before journal_open. Nothing in config is needed afterwards. Return 0
 * or a negative errno, after which the journal must not be opened or receive events.
 */
int dispatch_open(struct dispatch **out, const struct dispatch_config *config,
		  const struct dispatch_context *context, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Do the part of a reload that can fail, without changing any action. Return 0 or a negative errno.
 * The caller may abandon the reload afterwards.
 */
int dispatch_prepare(struct dispatch *d, const struct dispatch_config *config, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Adopt the config that dispatch_prepare has just accepted. Running attempts continue, and queued
 * events get the new command or URL. If an action was removed, each of its queued events gets one
 * more attempt with the old command or URL.
 */
void dispatch_adopt(struct dispatch *d, const struct dispatch_config *config);

/* Kill the running commands and free r, which may be NULL. */
void dispatch_free(struct dispatch *r);

/* Return the number of unfinished actions in all queues. */
size_t dispatch_pending_count(const struct dispatch *r);

/* Return whether every queue is idle; see action_queue_is_idle. */
bool dispatch_is_idle(const struct dispatch *r);

/* Write the length of the queues, and the results and durations of attempts, by kind of action. */
void dispatch_write_metrics(const struct dispatch *d, struct metrics_writer *w);

#endif
