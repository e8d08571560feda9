/*
 * Schedules and retries the runs of the hook, the user's command that reacts to state changes. The
 * journal delivers the events, and each event that is announced (not suppressed) causes one action,
 * that is, one run of the hook with its retries. The actions for one subject (such as a sender, job
 * or probe) run in order. Actions for different subjects run concurrently, at most
 * ACTION_QUEUE_RUNNING_MAX at a time.
 *
 * An attempt that exits with EXIT_UNAVAILABLE or EXIT_RETRY is retried with exponential backoff.
 * The action for a subject's newest event is retried indefinitely, but the retries for an older
 * event may delay newer events only for the configured time block_ms. An action that is still being
 * retried after block_ms or five minutes, whichever is shorter, counts as failed, although its
 * retries continue.
 *
 * No attempt starts while a subject is in maintenance; its actions stay queued.
 *
 * Removing the hook discards all actions. Removing a subject discards those that wait for a retry
 * or for the end of maintenance; its other actions get one attempt, unless the monitor restarts
 * first. In both cases, a running attempt continues, but is not retried and cannot count as failed.
 *
 * The result of each attempt is posted as an event, and a subject's next action starts only when
 * that event is durable. After a restart, the unfinished actions run again. Only the first of them
 * for each subject can have run before, so it starts with the attempt number 2. These guarantees
 * hold only if the journal is open and its disk neither stalls nor fails.
 */
#ifndef HBMON_ACTION_ACTION_QUEUE_H
#define HBMON_ACTION_ACTION_QUEUE_H

#include "collections/fifo.h"
#include "daemon/metrics.h"
#include "bin/hbmon/journal/journal.h"

struct action_queue;

enum {
	LIMIT_HOOKS = 100000, /* maximum number of queued events */
	ACTION_QUEUE_RUNNING_MAX = 8
};

/* The actions of one subject. event is the one that is running or about to run. */
struct action_slot {
	const struct event *event;
	uint64_t attempt; /* starts at 1; above 1, the action may already have taken effect */
	/* private */
	uint64_t failing_since_ms; /* when the current series of retries began, or 0 */
	struct loop_timer *retry_timer; /* NULL unless a retry is scheduled */
	struct action_queue *owner;
	struct fifo_link ready_link;
	struct fifo_link failed_link; /* linked if the last action counts as failed */
	struct event_cause failure; /* of that action */
	char *name;
	enum subject_type type;
	struct action_entry *first, **last;
	uint64_t last_completed; /* number of the last event whose action has completed */
	bool is_forgotten; /* the subject is gone, so the slot is freed once it has no work */
	uint64_t started_us; /* start of the current attempt */
	bool is_running; /* an attempt has started, and action_finish has not been called */
	bool is_completing; /* the result is not durable yet */
	bool is_in_maintenance; /* according to the last event that the journal has delivered */
	bool is_suspended; /* an attempt is due, and waits for the end of maintenance */
};

/*
 * Start an action, and call action_finish later, never from within this call. Return 0, or a
 * negative errno if the action cannot be started; it is then not retried.
 */
typedef int action_start_fn(void *arg, struct action_slot *a);

/* The counters of a queue. They must start zeroed. */
struct action_stats {
	uint64_t done, failed; /* successful and failed attempts */
	uint64_t dropped; /* events discarded for newer ones, or after a removal */
	struct metrics_histogram durations; /* of attempts */
};

/* The settings of a queue that can change while it runs. */
struct action_policy {
	uint64_t block_ms; /* how long the retries of an event may hold up newer ones */
	bool is_retired; /* there is no hook: discard all actions, and ignore new events */
};

struct action_queue_config {
	struct loop *loop;
	struct event_queue *events; /* receives the results */
	struct journal *journal; /* the queue subscribes to it */
	action_start_fn *start;
	/* Required. Return whether the subject exists now, even if its events are not durable. */
	bool (*has_subject)(void *arg, const struct event *e);
	void *start_arg; /* for start and has_subject */
	struct action_policy policy;
	struct action_stats *stats; /* required */
	loop_fn *on_idle; /* required; called when action_queue_is_idle becomes true */
	void *idle_arg;
};

/* Create a queue and subscribe it to the journal, before journal_open. config is copied. */
struct action_queue *action_queue_new(const struct action_queue_config *config);

/* Free the queue, which may be NULL, and release its events. */
void action_queue_free(struct action_queue *queue);

/*
 * Replace the policy, and start the scheduled retries now, because a new configuration may have
 * removed the cause of their failure. Forget the recorded failures.
 */
void action_queue_set_policy(struct action_queue *queue, const struct action_policy *policy);

/*
 * Record that e and the earlier events of its subject need no action, so that a restart does not
 * queue them. If e has not been delivered yet, it is not queued either.
 */
void action_queue_skip(struct action_queue *queue, const struct event *e);

/* Finish the current attempt. cause and output are copied into the event that reports it. */
void action_finish(struct action_slot *a, struct event_cause cause, struct span output);

/* Return whether no action is running, completing or ready. Scheduled retries do not count. */
bool action_queue_is_idle(const struct action_queue *queue);

/* Return the number of unfinished events, including those that await a retry. */
size_t action_queue_pending_count(const struct action_queue *queue);

/*
 * Return the name of a subject whose last action has failed permanently or for too long, and set
 * *cause. Of several, return the most recent. Return NULL if there is none.
 */
const char *action_queue_last_failure(const struct action_queue *queue, struct event_cause *cause);

#endif
