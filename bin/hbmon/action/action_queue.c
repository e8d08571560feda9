/*
 * Queues the runs of the user's hook command, retries failed runs, and restores the unfinished runs
 * from the journal after a restart.
 *
 * Each subject (such as a sender, job or probe) has a FIFO of the events for which the hook must
 * run. A ready list holds the subjects whose next run can start.
 *
 * When a subject or the hook is removed, the queued events become obsolete. An obsolete event is
 * never retried, and never restored after a restart. The mark is on the event rather than on the
 * slot, because the subject or a hook may return while the event's attempt is still running.
 */
#include "bin/hbmon/action/action_queue.h"

#include "base/backoff.h"
#include "base/err.h"
#include "base/exit.h"
#include "base/mem.h"
#include "base/num.h"
#include "collections/tree.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/hbmon/event/subject_table.h"

#include "base/banned.h"

enum {
	BACKOFF_MS = 1000, /* before the second attempt; doubles with each further one */
	BACKOFF_MS_MAX = 300000,
	RETRY_GRACE_MS_MAX = 300000 /* longer retries count as a failure, even within block_ms */
};

struct action_entry {
	struct action_entry *next;
	struct event *event;
	bool is_obsolete; /* its subject or the hook was removed; so are all earlier entries */
};

struct action_queue {
	struct action_queue_config config;
	struct loop_timer *timer; /* runs start_next */
	struct tree slots; /* subject key -> struct action_slot */
	struct fifo ready;
	struct fifo failed; /* slots whose last action counts as failed, oldest first */
	size_t count, running, completing;
	bool is_full; /* the overflow has been logged */
};

static void push_ready(struct action_slot *a)
{
	struct action_queue *queue = a->owner;

	a->event = a->first->event;
	fifo_push(&queue->ready, &a->ready_link);
	loop_timer_set(queue->timer, loop_now_ms(queue->config.loop));
}

static void drop_first(struct action_slot *a)
{
	struct action_entry *entry = a->first;

	a->first = entry->next;
	if (a->first == NULL)
		a->last = &a->first;
	a->owner->count--;
	a->attempt = 1;
	event_release(entry->event);
	mem_free(entry);
}

static void append(struct action_slot *a, struct event *e)
{
	struct action_entry *entry = mem_zalloc(1, sizeof(*entry));

	entry->event = event_retain(e);
	*a->last = entry;
	a->last = &entry->next;
	a->is_forgotten = false;
	a->owner->count++;
}

/* --- Dropping events. */

static void mark_obsolete(struct action_slot *a)
{
	for (struct action_entry *entry = a->first; entry != NULL; entry = entry->next)
		entry->is_obsolete = true;
}

/* Return whether the first event's attempt is running, or its final result is not durable yet. */
static bool is_in_progress(const struct action_slot *a)
{
	return a->is_running || a->is_completing;
}

enum drop_scope {
	DROP_ALL,
	DROP_OBSOLETE
};

/* Drop a subject's events, except the first, which may be running. */
static void drop_queued(struct action_slot *a, enum drop_scope scope)
{
	struct action_entry *first = a->first;

	if (first == NULL)
		return;
	while (first->next != NULL && (scope == DROP_ALL || first->next->is_obsolete)) {
		struct action_entry *next = first->next;

		first->next = next->next;
		a->owner->count--;
		a->owner->config.stats->dropped++;
		event_release(next->event);
		mem_free(next);
	}
	if (first->next == NULL)
		a->last = &first->next;
}

/* Drop all of a subject's events. If one is in progress, let it end without a retry. */
static void cancel(struct action_slot *a)
{
	if (a->first == NULL)
		return;
	mark_obsolete(a);
	drop_queued(a, DROP_ALL);
	if (is_in_progress(a))
		return;
	drop_first(a);
	a->owner->config.stats->dropped++;
	fifo_remove(&a->ready_link);
	loop_timer_free(a->retry_timer);
	a->retry_timer = NULL;
	a->failing_since_ms = 0;
	a->is_suspended = false;
}

/* --- One action. */

static void post_result(const struct action_slot *a, struct event_cause cause, struct span output,
			bool is_done)
{
	struct event end = { .name = a->name,
			     .kind = EVENT_HOOK,
			     .previous = a->event->state,
			     .cause = cause,
			     .number = a->event->number,
			     .output = output,
			     .type = a->event->type,
			     .is_done = is_done };

	(void)event_queue_post(a->owner->config.events, &end);
}

static void retry_now(void *arg)
{
	struct action_slot *a = arg;

	loop_timer_free(a->retry_timer);
	a->retry_timer = NULL;
	push_ready(a);
}

static void schedule_retry(struct action_slot *a)
{
	struct loop *loop = a->owner->config.loop;
	uint64_t delay_ms = backoff_ms(BACKOFF_MS, BACKOFF_MS_MAX, a->attempt - 1);

	a->attempt++;
	a->retry_timer = loop_timer_new(loop, retry_now, a);
	loop_timer_set(a->retry_timer, loop_now_ms(loop) + delay_ms);
}

static void count_attempt(const struct action_slot *a, struct event_cause cause)
{
	struct action_stats *stats = a->owner->config.stats;

	if (cause.kind == CAUSE_EXIT && cause.status == 0)
		stats->done++;
	else
		stats->failed++;
	metrics_observe(&stats->durations, clock_now_us() - a->started_us);
}

/*
 * Record the result of an action. A failure degrades the monitor's own subject, which has no
 * address. The actions of that subject are ignored, so that a failure cannot sustain itself.
 */
static void record_outcome(struct action_slot *a, struct event_cause cause)
{
	if (a->type == SUBJECT_MONITOR && !event_has_value(a->event->address))
		return;
	if (a->first->is_obsolete)
		return; /* no later success could end the failure */
	a->failure = cause;
	if (cause.kind == CAUSE_EXIT && cause.status == 0)
		fifo_remove(&a->failed_link);
	else
		fifo_push(&a->owner->failed, &a->failed_link);
}

/* Return for how long an action may be retried before it counts as failed. */
static uint64_t retry_grace_ms(const struct action_queue *queue)
{
	return num_min(queue->config.policy.block_ms, RETRY_GRACE_MS_MAX);
}

/* A slot is the queue of one subject, and slot->first is the event that the attempt was for. */
void action_finish(struct action_slot *slot, struct event_cause cause, struct span output)
{
	struct action_queue *queue = slot->owner;
	uint64_t now_ms = loop_now_ms(queue->config.loop);
	char text[EVENT_CAUSE_TEXT_BYTES];
	bool wants_retry = cause.kind == CAUSE_EXIT &&
			   (cause.status == EXIT_RETRY || cause.status == EXIT_UNAVAILABLE);
	bool will_retry;

	/*
	 * Deliver the pending events while the attempt still counts as running. Otherwise
	 * post_result may deliver them, and a removal of the subject would free the slot.
	 */
	event_queue_flush(queue->config.events);
	/* An event is obsolete, and is not retried, if its subject or the hook has been removed. */
	will_retry = wants_retry && !slot->first->is_obsolete;
	slot->is_running = false;
	count_attempt(slot, cause);
	if (wants_retry && slot->first->is_obsolete)
		drop_queued(slot, DROP_OBSOLETE); /* they would have waited for the retry */
	/* failing_since_ms is when the current series of retries began, or 0. */
	if (!will_retry)
		slot->failing_since_ms = 0;
	else if (slot->failing_since_ms == 0)
		slot->failing_since_ms = now_ms;
	/* Give up on an event whose retries have held up newer events for too long. */
	if (will_retry && slot->first->next != NULL &&
	    now_ms - slot->failing_since_ms >= queue->config.policy.block_ms) {
		log_error("--hook: dropped an event that blocks newer ones: "
			  "name=%s state=%s cause=%s",
			  slot->name, peer_state_names[slot->event->state],
			  event_cause_text(cause, text));
		queue->config.stats->dropped++;
		will_retry = false;
	}
	/*
	 * Record whether the action counts as failed. That is known once the result is final, or
	 * once the retries have gone on for too long.
	 */
	if (!will_retry || now_ms - slot->failing_since_ms >= retry_grace_ms(queue))
		record_outcome(slot, cause);
	post_result(slot, cause, output, !will_retry);
	queue->running--;
	loop_timer_set(queue->timer, now_ms); /* another action can start */
	if (will_retry) {
		schedule_retry(slot);
	} else {
		slot->is_completing = true; /* the next action starts once the result is durable */
		queue->completing++;
	}
	if (action_queue_is_idle(queue))
		queue->config.on_idle(queue->config.idle_arg);
}

static void free_slot(struct action_slot *a)
{
	while (a->first != NULL)
		drop_first(a);
	loop_timer_free(a->retry_timer);
	fifo_remove(&a->failed_link);
	mem_free(a->name);
	mem_free(a);
}

/* Free a slot that has no work if its subject or the hook has been removed. */
static void remove_if_unused(struct action_slot *a)
{
	struct tree *slots = &a->owner->slots;
	char key[HEARTBEAT_NAME_BYTES + 1];
	bool is_removed = a->is_forgotten || a->owner->config.policy.is_retired;

	if (!is_removed || a->first != NULL)
		return;
	tree_remove(slots, tree_find(slots, subject_key(span_str(a->name), a->type, key)));
	free_slot(a);
}

static void notify_if_idle(const struct action_queue *queue)
{
	if (action_queue_is_idle(queue))
		queue->config.on_idle(queue->config.idle_arg);
}

/* Advance to the subject's next event, now that the result of the first is durable. */
static void complete(struct action_slot *a)
{
	struct action_queue *queue = a->owner;

	a->is_completing = false;
	queue->completing--;
	a->last_completed = num_max(a->last_completed, a->first->event->number);
	drop_first(a);
	if (a->first != NULL)
		push_ready(a);
	else
		remove_if_unused(a);
	notify_if_idle(queue);
}

static void suspend(struct action_slot *a)
{
	a->is_suspended = true;
	notify_if_idle(a->owner);
}

/* Start the actions that are ready, up to the limit. Those of a subject in maintenance wait. */
static void start_next(void *arg)
{
	struct action_queue *queue = arg;
	struct err err;

	while (!fifo_is_empty(&queue->ready) && queue->running < ACTION_QUEUE_RUNNING_MAX) {
		struct action_slot *slot =
			FIFO_FIRST(&queue->ready, struct action_slot, ready_link);
		int r;

		fifo_remove(&slot->ready_link);
		/*
		 * Do not retry for a subject that has been removed. Ask now, because the event
		 * that reports the removal arrives only when it is durable.
		 */
		if (slot->attempt > 1 &&
		    !queue->config.has_subject(queue->config.start_arg, slot->first->event)) {
			cancel(slot);
			notify_if_idle(queue);
			continue;
		}
		if (slot->is_in_maintenance) {
			suspend(slot);
			continue;
		}
		slot->event = slot->first->event;
		slot->started_us = clock_now_us();
		slot->is_running = true;
		queue->running++;
		r = queue->config.start(queue->config.start_arg, slot);
		if (r < 0) {
			(void)err_set_errno(&err, r);
			action_finish(slot, (struct event_cause){ .kind = CAUSE_START_FAILED },
				      span_str(err.text));
		}
	}
}

/* --- The queue. */

static struct action_slot *find(const struct action_queue *queue, const struct event *e)
{
	char key[HEARTBEAT_NAME_BYTES + 1];
	const struct tree_node *n =
		tree_find(&queue->slots, subject_key(span_str(e->name), e->type, key));

	return n == NULL ? NULL : n->value;
}

static struct action_slot *find_or_add_slot(struct action_queue *queue, const struct event *e)
{
	char key[HEARTBEAT_NAME_BYTES + 1];
	struct span name = span_str(e->name);
	struct tree_node *n = tree_add(&queue->slots, subject_key(name, e->type, key));
	struct action_slot *a = n->value;

	if (a != NULL)
		return a;
	a = n->value = mem_zalloc(1, sizeof(*a));
	a->owner = queue;
	a->attempt = 1;
	a->name = mem_copy(name.data, name.len);
	a->type = e->type;
	a->last = &a->first;
	return a;
}

/*
 * Queue an action for e, which is retained. Once LIMIT_HOOKS events are queued, a new event
 * replaces all of its subject's queued events except the first.
 */
static void enqueue(struct action_queue *queue, struct event *e)
{
	struct action_slot *a = find_or_add_slot(queue, e);

	if (queue->count >= LIMIT_HOOKS) {
		if (!queue->is_full) /* log this once for each overflow */
			log_error("--hook: the queue is full with %zu events; keeping only each "
				  "subject's newest",
				  queue->count);
		drop_queued(a, DROP_ALL);
	}
	queue->is_full = queue->count >= LIMIT_HOOKS;
	append(a, e);
	/* Do not make the new event wait for the backoff of an old one. */
	if (a->retry_timer != NULL)
		retry_now(a);
	else if (a->first->event == e) /* the subject had no other action */
		push_ready(a);
}

/* Return whether the event reports that an action needs no further attempt. */
static bool is_completion(const struct event *e)
{
	return e->is_done && e->kind == EVENT_HOOK;
}

/* Return whether the event reports that its subject has been removed. */
static bool is_removal(const struct event *e)
{
	return e->kind == EVENT_STATE_CHANGE && e->state == PEER_UNKNOWN;
}

/*
 * End the actions of a subject that has been removed. Events that only wait for their turn keep
 * their first attempt, because a sender can expire right after its last change of state.
 */
static void forget(struct action_slot *a)
{
	bool awaits_retry = a->attempt > 1 && !is_in_progress(a);

	if (awaits_retry || a->is_in_maintenance)
		cancel(a);
	else
		mark_obsolete(a);
	a->is_forgotten = true;
	fifo_remove(&a->failed_link);
	remove_if_unused(a);
}

/* Record whether the subject is in maintenance, and resume its actions afterwards. */
static void track_maintenance(const struct action_queue *queue, const struct event *e)
{
	struct action_slot *a = e->kind == EVENT_STATE_CHANGE ? find(queue, e) : NULL;

	if (a == NULL)
		return;
	a->is_in_maintenance = e->condition == SUPPRESSION_CONDITION_MAINTENANCE;
	if (a->is_suspended && !a->is_in_maintenance) {
		a->is_suspended = false;
		push_ready(a);
	}
}

/* Queue an announced event, or advance to a subject's next action once a result is durable. */
static void on_event(void *arg, struct event *e)
{
	struct action_queue *queue = arg;
	struct action_slot *slot = find(queue, e);
	/* A hook that was configured while the event was on its way to the disk must skip it. */
	bool is_skipped = slot != NULL && e->number <= slot->last_completed;

	if (slot != NULL && is_removal(e)) {
		forget(slot);
		notify_if_idle(queue);
	} else if (slot != NULL && is_completion(e) && slot->is_completing) {
		complete(slot);
	} else if (e->is_announced && !is_skipped && !queue->config.policy.is_retired) {
		enqueue(queue, e);
	}
	track_maintenance(queue, e);
}

/* Return the event that stands for all completed actions of a subject in the journal. */
static struct event completion_of(const struct action_slot *a)
{
	return (struct event){ .name = a->name,
			       .kind = EVENT_HOOK,
			       .type = a->type,
			       .number = a->last_completed,
			       .is_done = true };
}

/* Store that a subject's events up to this number need no action. */
static void skip_through(struct action_slot *a, uint64_t number)
{
	struct event end;

	if (number <= a->last_completed)
		return;
	a->last_completed = number;
	end = completion_of(a);
	journal_store(a->owner->config.journal, &end);
}

void action_queue_skip(struct action_queue *queue, const struct event *e)
{
	skip_through(find_or_add_slot(queue, e), e->number);
}

/* Cancel all actions, and store that, so that a later hook does not run for their events. */
static void retire(struct action_queue *queue)
{
	struct tree_node *next;

	for (struct tree_node *n = tree_first(&queue->slots); n != NULL; n = next) {
		struct action_slot *a = n->value;
		uint64_t newest = 0;

		next = tree_next(n);
		for (struct action_entry *entry = a->first; entry != NULL; entry = entry->next)
			newest = entry->event->number;
		skip_through(a, newest);
		cancel(a);
		remove_if_unused(a);
	}
}

bool action_queue_is_idle(const struct action_queue *queue)
{
	return queue->running == 0 && queue->completing == 0 && fifo_is_empty(&queue->ready);
}

size_t action_queue_pending_count(const struct action_queue *queue)
{
	return queue->count;
}

const char *action_queue_last_failure(const struct action_queue *queue, struct event_cause *cause)
{
	const struct action_slot *a;

	if (fifo_is_empty(&queue->failed))
		return NULL;
	a = FIFO_LAST(&queue->failed, struct action_slot, failed_link);
	*cause = a->failure;
	return a->name;
}

/* --- After a restart. */

/*
 * Rebuild the queue from one event of the journal after a restart. An announced event needs an
 * action, unless a completion with its number or a later one is stored too, or its subject was
 * removed afterwards.
 */
static void on_replay(void *arg, struct event *e)
{
	struct action_queue *queue = arg;
	struct action_slot *slot;

	if (is_completion(e)) {
		slot = find_or_add_slot(queue, e);
		while (slot->first != NULL && slot->first->event->number <= e->number)
			drop_first(slot);
		slot->last_completed = num_max(slot->last_completed, e->number);
		remove_if_unused(slot);
	} else if (is_removal(e)) {
		slot = find_or_add_slot(queue, e);
		while (slot->first != NULL)
			drop_first(slot);
		forget(slot);
	} else if (e->is_announced) {
		slot = find_or_add_slot(queue, e);
		if (e->number > slot->last_completed)
			append(slot, e);
	}
	track_maintenance(queue, e);
}

static void on_start(void *arg)
{
	struct action_queue *queue = arg;

	if (queue->config.policy.is_retired)
		retire(queue);
	for (struct tree_node *n = tree_first(&queue->slots); n != NULL; n = tree_next(n)) {
		struct action_slot *a = n->value;

		if (a->first != NULL) {
			a->attempt = 2; /* it may have run before the restart */
			push_ready(a);
		}
	}
}

static void list_pending(void *arg, event_fn *each, void *each_arg)
{
	const struct action_queue *queue = arg;

	for (struct tree_node *n = tree_first(&queue->slots); n != NULL; n = tree_next(n))
		for (struct action_entry *entry = ((struct action_slot *)n->value)->first;
		     entry != NULL; entry = entry->next)
			if (!entry->is_obsolete)
				each(each_arg, entry->event);
}

static void save_completed(void *arg)
{
	const struct action_queue *queue = arg;

	for (struct tree_node *n = tree_first(&queue->slots); n != NULL; n = tree_next(n)) {
		struct event end = completion_of(n->value);

		if (end.number > 0)
			journal_store(queue->config.journal, &end);
	}
}

/* --- Lifecycle. */

struct action_queue *action_queue_new(const struct action_queue_config *config)
{
	struct action_queue *queue = mem_zalloc(1, sizeof(*queue));

	queue->config = *config;
	fifo_init(&queue->ready);
	fifo_init(&queue->failed);
	queue->timer = loop_timer_new(config->loop, start_next, queue);
	journal_subscribe(config->journal,
			  &(struct journal_subscriber){ .on_event = on_event,
							.on_replay = on_replay,
							.on_start = on_start,
							.list_pending = list_pending,
							.on_checkpoint = save_completed,
							.arg = queue });
	return queue;
}

void action_queue_set_policy(struct action_queue *queue, const struct action_policy *policy)
{
	queue->config.policy = *policy;
	if (policy->is_retired)
		retire(queue);
	while (!fifo_is_empty(&queue->failed))
		fifo_remove(fifo_first(&queue->failed));
	for (struct tree_node *n = tree_first(&queue->slots); n != NULL; n = tree_next(n))
		if (((struct action_slot *)n->value)->retry_timer != NULL)
			retry_now(n->value);
}

void action_queue_free(struct action_queue *queue)
{
	if (queue == NULL)
		return;
	for (struct tree_node *n = tree_first(&queue->slots); n != NULL; n = tree_next(n))
		free_slot(n->value);
	tree_release(&queue->slots);
	loop_timer_free(queue->timer);
	mem_free(queue);
}
