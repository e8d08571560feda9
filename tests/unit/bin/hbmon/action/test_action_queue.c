/*
 * Tests of the action queue. Each sender's actions run one at a time, failed actions are retried,
 * and the queue is bounded.
 */
#include <stdio.h>

#include "bin/hbmon/action/action_queue.h"
#include "unit/fake_clock.h"
#include "unit/unit.h"

struct world {
	struct loop *loop;
	struct event_queue *events;
	struct journal *journal;
	struct action_queue *actions;
	struct action_stats stats;
	struct action_slot *running[ACTION_QUEUE_RUNNING_MAX + 1];
	size_t running_count;
	uint64_t ends; /* number of completion events */
	bool is_subject_removed;
};

static int start_action(void *arg, struct action_slot *a)
{
	struct world *w = arg;

	assert_true(w->running_count < ACTION_QUEUE_RUNNING_MAX);
	w->running[w->running_count++] = a;
	loop_stop(w->loop);
	return 0;
}

static bool has_subject(void *arg, const struct event *e)
{
	const struct world *w = arg;

	(void)e;
	return !w->is_subject_removed;
}

static void on_idle(void *arg)
{
	struct world *w = arg;

	loop_stop(w->loop);
}

static void on_event(void *arg, struct event *e)
{
	struct world *w = arg;

	w->ends += e->is_done;
}

static void begin(struct world *w)
{
	*w = (struct world){ .loop = loop_new() };
	w->events = event_queue_new(w->loop);
	w->journal = journal_new(&(struct journal_config){ .loop = w->loop, .events = w->events });
	w->actions = action_queue_new(&(struct action_queue_config){ .loop = w->loop,
								     .events = w->events,
								     .journal = w->journal,
								     .start = start_action,
								     .has_subject = has_subject,
								     .start_arg = w,
								     .stats = &w->stats,
								     .on_idle = on_idle,
								     .idle_arg = w });
	event_queue_subscribe(w->events, on_event, w);
}

static void end(struct world *w)
{
	event_queue_free(w->events);
	action_queue_free(w->actions);
	journal_free(w->journal);
	loop_free(w->loop);
}

static void announce(struct world *w, const char *name, uint64_t number)
{
	(void)event_queue_post(w->events, &(struct event){ .name = name,
							   .state = PEER_DOWN,
							   .number = number,
							   .is_announced = true });
}

/* Finish the oldest running action and return its event number. is_again requests a retry. */
static uint64_t end_first(struct world *w, bool is_again)
{
	struct action_slot *a = w->running[0];
	uint64_t number = a->event->number;

	memmove(w->running, w->running + 1, --w->running_count * sizeof(w->running[0]));
	action_finish(a, (struct event_cause){ .kind = CAUSE_EXIT, .status = is_again ? 75 : 0 },
		      span_of(NULL, 0));
	return number;
}

static void test_action_queue__actions_are_serialized_per_sender(void **state)
{
	struct world w;

	(void)state;
	begin(&w);
	announce(&w, "a", 1);
	announce(&w, "b", 2);
	announce(&w, "a", 3);
	(void)loop_run(w.loop);
	assert_int_equal(w.running_count, 2);
	assert_int_equal(end_first(&w, false), 1);
	(void)loop_run(w.loop);
	assert_int_equal(end_first(&w, false), 2);
	while (w.running_count == 0)
		(void)loop_run(w.loop);
	assert_int_equal(end_first(&w, false), 3);
	event_queue_flush(w.events);
	assert_true(action_queue_is_idle(w.actions));
	assert_int_equal(w.ends, 3);
	end(&w);
}

static void test_action_queue__a_job_does_not_wait_for_a_sender_of_the_same_name(void **state)
{
	struct world w;

	(void)state;
	begin(&w);
	announce(&w, "a", 1);
	(void)event_queue_post(w.events, &(struct event){ .name = "a",
							  .type = SUBJECT_JOB,
							  .state = PEER_DOWN,
							  .number = 2,
							  .is_announced = true });
	(void)loop_run(w.loop);
	assert_int_equal(w.running_count, 2);
	end(&w);
}

static uint64_t end_next(struct world *w)
{
	while (w->running_count == 0)
		(void)loop_run(w->loop);
	return end_first(w, false);
}

static void forget(struct world *w, const char *name, enum subject_type type)
{
	(void)event_queue_post(w->events, &(struct event){ .name = name, .type = type });
	event_queue_flush(w->events);
}

static void test_action_queue__a_forgotten_name_is_dropped_after_its_last_action(void **state)
{
	static const char *const names[] = { "a", "b", "c" };
	struct world w;

	(void)state;
	begin(&w);
	for (size_t i = 0; i < 3; i++)
		announce(&w, names[i], i + 1);
	forget(&w, "b", SUBJECT_SENDER);
	for (size_t i = 0; i < 3; i++)
		assert_int_equal(end_next(&w), i + 1);
	forget(&w, "a", SUBJECT_SENDER);
	forget(&w, "c", SUBJECT_JOB);
	/* Only the slot that was kept remembers its last action. */
	for (size_t i = 0; i < 3; i++) {
		announce(&w, names[i], i + 4);
		while (w.running_count == 0)
			(void)loop_run(w.loop);
		assert_int_equal(w.running[0]->last_completed, i == 2 ? 3 : 0);
		assert_int_equal(end_next(&w), i + 4);
	}
	end(&w);
}

/* Queue the events 1 and 2 of the sender "a", and start the first. Retries may block forever. */
static void begin_running(struct world *w)
{
	begin(w);
	action_queue_set_policy(w->actions, &(struct action_policy){ .block_ms = UINT64_MAX });
	announce(w, "a", 1);
	announce(w, "a", 2);
	while (w->running_count == 0)
		(void)loop_run(w->loop);
}

static void test_action_queue__a_returning_subject_does_not_revive_old_retries(void **state)
{
	struct event_cause cause;
	struct world w;

	(void)state;
	begin_running(&w);
	forget(&w, "a", SUBJECT_SENDER);
	announce(&w, "a", 9);
	event_queue_flush(w.events);
	assert_int_equal(end_first(&w, true), 1);
	assert_null(action_queue_last_failure(w.actions, &cause));
	assert_int_equal(end_next(&w), 9);
	end(&w);
}

static void test_action_queue__a_new_hook_does_not_run_for_old_events(void **state)
{
	struct world w;

	(void)state;
	begin_running(&w);
	action_queue_set_policy(w.actions, &(struct action_policy){ .is_retired = true });
	announce(&w, "a", 3); /* it is delivered only after the hook has been added */
	action_queue_set_policy(w.actions, &(struct action_policy){ .block_ms = UINT64_MAX });
	action_queue_skip(w.actions, &(struct event){ .name = "a", .number = 3 });
	assert_int_equal(end_first(&w, true), 1);
	announce(&w, "a", 4);
	assert_int_equal(end_next(&w), 4);
	end(&w);
}

static void test_action_queue__no_retry_starts_before_a_removal_is_durable(void **state)
{
	struct world w;

	(void)state;
	begin_running(&w);
	assert_int_equal(end_first(&w, true), 1);
	w.is_subject_removed = true;
	action_queue_set_policy(w.actions, &(struct action_policy){ .block_ms = UINT64_MAX });
	while (w.running_count == 0 && action_queue_pending_count(w.actions) > 0)
		(void)loop_run(w.loop);
	assert_int_equal(w.running_count, 0);
	assert_true(action_queue_is_idle(w.actions));
	end(&w);
}

/* Posting the result to a full event queue would deliver the removal, which frees the slot. */
static void test_action_queue__a_retry_ends_while_a_full_queue_holds_its_removal(void **state)
{
	struct world w;

	(void)state;
	fake_clock_start();
	fake_clock_set_step_us(100);
	begin_running(&w);
	(void)end_first(&w, true);
	while (w.running_count == 0)
		(void)loop_run(w.loop);
	event_queue_flush(w.events);
	for (int i = 0; i < EVENT_QUEUE_CAPACITY; i++)
		(void)event_queue_post(w.events, &(struct event){ .name = i == 0 ? "a" : "b" });
	assert_int_equal(end_first(&w, false), 1);
	event_queue_flush(w.events);
	assert_int_equal(action_queue_pending_count(w.actions), 1);
	assert_int_equal(end_next(&w), 2);
	event_queue_flush(w.events);
	assert_true(action_queue_is_idle(w.actions));
	end(&w);
	fake_clock_end();
}

static void test_action_queue__overflow_keeps_the_newest_event_of_a_sender(void **state)
{
	struct world w;
	char name[16];

	(void)state;
	begin(&w);
	for (uint64_t number = 1; number <= LIMIT_HOOKS; number++) {
		(void)snprintf(name, sizeof(name), "s%u", (unsigned)(number % 100));
		announce(&w, name, number);
	}
	announce(&w, "s7", LIMIT_HOOKS + 1);
	event_queue_flush(w.events);
	assert_int_equal(action_queue_pending_count(w.actions),
			 LIMIT_HOOKS - LIMIT_HOOKS / 100 + 2);
	/* Complete the first action of each of the 100 senders. */
	for (uint64_t number = 1; number <= 100; number++)
		assert_int_equal(end_next(&w), number);
	/* All other events of s7 were replaced by its newest. */
	for (uint64_t number = 101; number <= 107; number++)
		assert_int_equal(end_next(&w), number == 107 ? LIMIT_HOOKS + 1 : number);
	end(&w);
}

static void test_action_queue__five_minutes_of_retries_count_as_a_failure(void **state)
{
	struct event_cause cause;
	struct world w;

	(void)state;
	fake_clock_start();
	fake_clock_set_step_us(100);
	begin(&w);
	action_queue_set_policy(w.actions, &(struct action_policy){ .block_ms = UINT64_MAX });
	announce(&w, "a", 1);
	for (int minute = 0; minute <= 5; minute++) {
		assert_null(action_queue_last_failure(w.actions, &cause));
		while (w.running_count == 0)
			(void)loop_run(w.loop);
		(void)end_first(&w, true);
		fake_clock_advance_ms(60000);
	}
	assert_non_null(action_queue_last_failure(w.actions, &cause));
	assert_int_equal(end_next(&w), 1);
	assert_null(action_queue_last_failure(w.actions, &cause));
	end(&w);
	fake_clock_end();
}
