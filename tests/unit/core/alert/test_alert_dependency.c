/*
 * Tests for depends-on. In these worlds, subject 3 depends on 2, and 2 depends on 1.
 */
#include "core/alert/alert.h"

#include "unit/core/alert/scenario.h"

static void start(struct world *w)
{
	w->count = MONITORS;
	w->receiver_count = RECEIVERS;
	w->dependencies[2] = 1U << 1;
	w->dependencies[3] = 1U << 2;
	world_start(w);
}

static void change(struct world *w, struct tag tag, struct alert_observation o, uint64_t run_ms)
{
	observe_all(w, tag, o);
	world_run(w, run_ms);
}

static void test_alert__a_chain_that_fails_in_reverse_order_is_one_alert(void **state)
{
	struct world w = { .routes = { { .group_wait_ms = 2 * SECOND },
				       { .after_ms = 30 * SECOND } } };

	(void)state;
	start(&w);
	for (uint32_t i = 3; i >= 1; i--)
		change(&w, down(i), failing, DEPENDENCY_WAIT_MS - SECOND);
	world_run(&w, 100 * SECOND);
	for (uint32_t i = 1; i <= 3; i++)
		change(&w, down(i), healthy, GRACE_MS - 2 * SECOND);
	world_run(&w, 100 * SECOND);
	assert_messages(&w, 0, "F1 R1");
	assert_messages(&w, 1, "F1 R1");
	assert_int_equal(w.notices[0].tag.subject, 1);
	world_release(&w);
}

static void test_alert__a_dependent_that_fails_alone_is_only_delayed(void **state)
{
	struct world w = { .random = 1 };

	(void)state;
	start(&w);
	change(&w, down(2), failing, SECOND);
	change(&w, down(2), healthy, DEPENDENCY_WAIT_MS - 2 * SECOND);
	assert_messages(&w, 0, "");
	world_run(&w, 5 * SECOND);
	assert_messages(&w, 0, "F1 R1");
	world_release(&w);
}

static void test_alert__a_failure_that_outlasts_its_dependency_is_sent(void **state)
{
	struct world w = { .random = 1 };

	(void)state;
	start(&w);
	for (uint32_t i = 1; i <= 3; i++)
		change(&w, down(i), failing, 20 * SECOND);
	change(&w, down(1), healthy, GRACE_MS - SECOND);
	assert_messages(&w, 0, "F1 R1");
	world_run(&w, 100 * SECOND);
	assert_messages(&w, 0, "F1 R1 F1");
	assert_int_equal(w.notices[w.notice_count - 1].tag.subject, 2);
	world_release(&w);
}

static const struct alert_observation masked = { .health = ALERT_UNDECIDED,
						 .is_paused = true,
						 .is_masked = true };

static void test_alert__maintenance_defers_an_alert_that_was_suppressed(void **state)
{
	(void)state;
	for (int recovers = 0; recovers < 2; recovers++) {
		struct world w = { .random = 1 };

		start(&w);
		for (uint32_t i = 1; i <= 3; i++)
			change(&w, down(i), failing, 20 * SECOND);
		for (uint32_t i = 2; i <= 3; i++)
			change(&w, down(i), masked, SECOND);
		change(&w, down(1), healthy, 100 * SECOND);
		assert_messages(&w, 0, "F1 R1");
		for (uint32_t i = 2; recovers && i <= 3; i++)
			change(&w, down(i),
			       (struct alert_observation){ .health = ALERT_HEALTHY,
							   .is_paused = true },
			       100 * SECOND);
		for (uint32_t i = 2; i <= 3; i++)
			observe_all(&w, down(i), recovers ? healthy : failing);
		world_run(&w, 100 * SECOND);
		assert_messages(&w, 0, recovers ? "F1 R1" : "F1 R1 F1");
		assert_int_equal(w.notices[w.notice_count - 1].tag.subject, recovers ? 1 : 2);
		world_release(&w);
	}
}

static void test_alert__a_deferred_alert_hides_no_dependent(void **state)
{
	struct world w = { .random = 1 };

	(void)state;
	start(&w);
	for (uint32_t i = 1; i <= 3; i++)
		change(&w, down(i), failing, 20 * SECOND);
	change(&w, down(2), masked, SECOND);
	change(&w, down(1), healthy, 100 * SECOND);
	assert_messages(&w, 0, "F1 R1 F1");
	assert_int_equal(w.notices[w.notice_count - 1].tag.subject, 3);
	world_release(&w);
}

static size_t count_notices(const struct world *w, uint32_t subject)
{
	size_t count = 0;

	for (size_t i = 0; i < w->notice_count; i++)
		count += w->notices[i].receiver == 0 && w->notices[i].tag.subject == subject;
	return count;
}

static void test_alert__a_flapping_dependency_grants_one_grace_period(void **state)
{
	const struct alert_observation ups[] = {
		healthy, { .health = ALERT_UNDECIDED, .is_recovering = true }
	};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct world w = { .random = 1 };

		start(&w);
		change(&w, down(2), failing, 0);
		for (size_t blip = 0; blip < 2; blip++) {
			change(&w, down(1), failing, 2 * SECOND);
			change(&w, down(1), ups[i], GRACE_MS - 3 * SECOND);
			assert_int_equal(count_notices(&w, 2), blip);
		}
		world_release(&w);
	}
}

static void test_alert__a_warning_suppresses_only_warnings(void **state)
{
	(void)state;
	for (int i = 0; i < 4; i++) {
		struct world w = { .is_warning = { [1] = i / 2 != 0, [2] = i % 2 != 0 } };

		start(&w);
		change(&w, down(1), failing, 0);
		change(&w, down(2), failing, 30 * SECOND);
		assert_int_equal(count_notices(&w, 2), w.is_warning[1] && !w.is_warning[2]);
		world_release(&w);
	}
}

static void test_alert__a_dependency_that_has_become_unknown_suppresses_nothing(void **state)
{
	struct world w = { .random = 1 };

	(void)state;
	start(&w);
	change(&w, down(1), failing, 5 * SECOND);
	change(&w, down(1), (struct alert_observation){ .health = ALERT_UNDECIDED }, GRACE_MS);
	change(&w, down(2), failing, SECOND);
	change(&w, down(2), healthy, 10 * SECOND);
	change(&w, down(2), failing, 10 * SECOND);
	assert_messages(&w, 0, "F1 F1 R1 F1");
	world_release(&w);
}

static void test_alert__a_receiver_without_the_alert_of_the_dependency_is_alerted(void **state)
{
	enum {
		UNSELECTED,
		ACKNOWLEDGED,
		REJECTED
	};

	(void)state;
	for (int why = UNSELECTED; why <= REJECTED; why++) {
		struct world w = { .routes[1].after_ms = 20 * SECOND, .poison = why == REJECTED };
		struct alert_observation o = failing;
		struct tag router = down(1);

		router.receivers = why == UNSELECTED ? 1 : 3;
		o.is_acknowledged = why == ACKNOWLEDGED;
		start(&w);
		change(&w, router, o, 0);
		change(&w, down(2), failing, 30 * SECOND);
		assert_messages(&w, 0, "F1");
		assert_messages(&w, 1, "F1");
		for (const struct notice *n = w.notices; n < w.notices + w.notice_count; n++)
			assert_int_equal(n->tag.subject,
					 n->receiver == 1 || why == REJECTED ? 2 : 1);
		world_release(&w);
	}
}

static void test_alert__a_late_dependency_stops_reminders_but_no_recovery(void **state)
{
	struct world w = { .routes = { { .repeat_ms = 30 * SECOND },
				       { .after_ms = 40 * SECOND } } };

	(void)state;
	start(&w);
	change(&w, down(2), failing, 25 * SECOND);
	change(&w, down(1), failing, 25 * SECOND);
	assert_messages(&w, 0, "F1 F1");
	assert_messages(&w, 1, "F1"); /* the escalation has not waited for that of subject 1 */
	change(&w, down(2), healthy, 2 * SECOND);
	assert_messages(&w, 0, "F1 F1 R1");
	assert_messages(&w, 1, "F1 R1");
	world_release(&w);
}

static void test_alert__a_short_outage_stays_suppressed_across_restarts(void **state)
{
	struct world w = { .routes[0].group_wait_ms = 5 * SECOND, .history_max = 1 };

	(void)state;
	start(&w);
	change(&w, down(2), failing, SECOND);
	change(&w, down(2), healthy, SECOND);
	change(&w, down(1), failing, SECOND);
	change(&w, down(1), healthy, 200 * SECOND);
	w.dependencies[2] = 0;
	for (struct node *n = w.nodes; n < w.nodes + MONITORS; n++) {
		node_crash(n, false);
		node_start(n);
	}
	world_run(&w, 100 * SECOND);
	assert_messages(&w, 0, "F1 R1");
	world_release(&w);
}

static void test_alert__a_reload_that_removes_a_dependency_releases_the_alert(void **state)
{
	struct world w = { .random = 1 };

	(void)state;
	start(&w);
	change(&w, down(1), failing, 0);
	change(&w, down(2), failing, 30 * SECOND);
	assert_messages(&w, 0, "F1");
	w.dependencies[2] = 0;
	alert_set_receivers(w.nodes[0].core, w.routes, RECEIVERS);
	world_run(&w, 2 * SECOND);
	assert_messages(&w, 0, "F1 F1");
	world_release(&w);
}
