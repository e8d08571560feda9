/*
 * Tests for the rules of core/alert that random schedules do not cover: grouping, reminders,
 * failing receivers, reloads, IDs and cost.
 */
#include "core/alert/alert.h"

#include "unit/core/alert/scenario.h"

static const uint64_t day_ms = 86400000;

static enum alert_health health(const struct world *w, size_t monitor, size_t receiver)
{
	return alert_receiver_status(w->nodes[monitor].core, receiver).health;
}

static void test_alert__incidents_within_the_group_wait_share_a_message(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .routes[0].group_wait_ms = 5000 };

	(void)state;
	world_start(&w);
	for (uint32_t i = 1; i <= 4; i++) {
		observe_all(&w, down(i), failing);
		world_run(&w, SECOND);
	}
	observe_all(&w, down(1), healthy); /* before it was sent */
	world_run(&w, 10 * SECOND);
	assert_messages(&w, 0, "F4 R1");
	world_release(&w);
}

static void test_alert__fifty_failures_over_ten_seconds_are_one_message(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .routes[0].group_wait_ms = 2 * SECOND };

	(void)state;
	world_start(&w);
	for (uint32_t i = 0; i < 100; i++) {
		observe_all(&w, down(1 + i % 50), i < 50 ? failing : healthy);
		world_run(&w, i % 50 == 49 ? 4 * SECOND : 200);
	}
	assert_messages(&w, 0, "F50 R50");
	world_release(&w);
}

static void test_alert__a_busy_group_waits_for_a_limited_time_and_delays_no_other(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1, .routes[0].group_wait_ms = 2 * SECOND };
	struct tag other = down(100);

	(void)state;
	other.group = 1;
	world_start(&w);
	for (uint32_t i = 1; i <= 20; i++) {
		observe_all(&w, down(i), failing);
		if (i == 3)
			observe_all(&w, other, failing);
		world_run(&w, 1100);
		if (i == 5)
			assert_messages(&w, 0, "F1");
	}
	world_run(&w, 2 * SECOND);
	assert_messages(&w, 0, "F1 F16 F4");
	world_release(&w);
}

static void test_alert__suspicions_that_persist_together_are_one_message(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1, .routes[0].group_wait_ms = 3 * SECOND };
	struct alert_observation o = { .health = ALERT_FAILING, .delay_ms = 20 * SECOND };

	(void)state;
	world_start(&w);
	for (uint32_t i = 1; i <= 4; i++) {
		observe_all(&w, (struct tag){ i, 0, ALERT_SUSPECT, 1, 0 }, o);
		world_run(&w, 2 * SECOND);
	}
	observe_all(&w, (struct tag){ 4, 0, ALERT_SUSPECT, 1, 0 }, healthy);
	world_run(&w, 30 * SECOND);
	assert_messages(&w, 0, "F3");
	world_release(&w);
}

static void test_alert__an_acknowledgement_stops_reminders_and_escalation(void **state)
{
	struct world w = { .count = 3,
			   .receiver_count = 2,
			   .routes = { { .repeat_ms = 10 * SECOND },
				       { .after_ms = 40 * SECOND } } };
	struct alert_observation acknowledged = { .health = ALERT_FAILING,
						  .is_acknowledged = true };

	(void)state;
	world_start(&w);
	observe_all(&w, down(1), failing);
	world_run(&w, 29 * SECOND);
	assert_messages(&w, 0, "F1 F1 F1");
	assert_int_equal(w.notices[0].round, 0);
	assert_true(w.notices[1].round != 0 && w.notices[1].round != w.notices[2].round);
	node_observe(&w.nodes[2], down(1), acknowledged);
	world_run(&w, 60 * SECOND);
	assert_messages(&w, 0, "F1 F1 F1");
	assert_messages(&w, 1, "");
	node_observe(&w.nodes[2], down(1), failing);
	world_run(&w, 5 * SECOND);
	observe_all(&w, down(1), acknowledged);
	observe_all(&w, down(1), healthy);
	world_run(&w, 5 * SECOND);
	assert_messages(&w, 0, "F1 F1 F1 F1 R1");
	assert_messages(&w, 1, "F1 R1");
	world_release(&w);
}

static void test_alert__a_refresh_continues_after_an_acknowledgement(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1, .routes[0].refresh_ms = 10 * SECOND };

	(void)state;
	world_start(&w);
	observe_all(&w, down(1),
		    (struct alert_observation){ .health = ALERT_FAILING, .is_acknowledged = true });
	world_run(&w, 25 * SECOND);
	observe_all(&w, down(1), healthy);
	world_run(&w, 25 * SECOND);
	assert_messages(&w, 0, "F1 F1 F1 R1");
	world_release(&w);
}

static void test_alert__a_pending_refresh_does_not_pass_to_another_receiver(void **state)
{
	struct world w = { .count = 1, .receiver_count = 2, .routes[0].refresh_ms = 10 * SECOND };
	struct alert_route other;

	(void)state;
	world_start(&w);
	observe_all(&w, down(1), failing);
	world_run(&w, SECOND);
	w.nodes[0].faults[0] = REFUSES;
	world_run(&w, 15 * SECOND);
	other = w.routes[1];
	w.routes[1] = w.routes[0];
	w.routes[0] = other;
	w.nodes[0].faults[0] = WORKS;
	w.nodes[0].faults[1] = REFUSES;
	alert_set_receivers(w.nodes[0].core, w.routes, 2);
	world_run(&w, 5 * SECOND);
	assert_int_equal(w.notice_count, 2);
	world_release(&w);
}

static void test_alert__a_rejected_incident_blocks_no_other(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1, .poison = 7 };

	(void)state;
	world_start(&w);
	for (uint32_t i = 1; i <= 20; i++)
		observe_all(&w, down(i), failing);
	world_run(&w, 20 * SECOND);
	assert_int_equal(w.notice_count, 19);
	assert_true(w.attempt_count < 24);
	observe_all(&w, down(7), healthy);
	world_run(&w, 20 * SECOND);
	assert_int_equal(health(&w, 0, 0), ALERT_FAILING);
	observe_all(&w, down(1), healthy);
	world_run(&w, SECOND);
	assert_int_equal(health(&w, 0, 0), ALERT_HEALTHY);
	world_release(&w);
}

static void test_alert__a_message_that_always_fails_blocks_no_other(void **state)
{
	(void)state;
	for (uint32_t group = 0; group < 2; group++) {
		struct world w = {
			.count = 1, .receiver_count = 1, .poison = 7, .does_poison_fail = true
		};
		struct tag later = down(1);

		later.group = group;
		world_start(&w);
		observe_all(&w, down(7), failing);
		world_run(&w, 5 * SECOND);
		observe_all(&w, later, failing);
		world_run(&w, 40 * SECOND);
		observe_all(&w, later, healthy);
		world_run(&w, 40 * SECOND);
		assert_messages(&w, 0, "F1 R1");
		w.poison = 0;
		world_run(&w, 40 * SECOND);
		assert_messages(&w, 0, "F1 R1 F1");
		world_release(&w);
	}
}

static void test_alert__a_batch_that_always_fails_is_split(void **state)
{
	(void)state;
	for (uint32_t poison = 1; poison <= 20; poison++) {
		struct world w = {
			.count = 1, .receiver_count = 1, .poison = poison, .does_poison_fail = true
		};

		world_start(&w);
		for (uint32_t i = 1; i <= 20; i++)
			observe_all(&w, down(i), failing);
		world_run(&w, 300 * SECOND);
		assert_int_equal(w.notice_count, 19);
		world_release(&w);
	}
}

static void test_alert__other_deliveries_do_not_put_off_a_split(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1, .poison = 1, .does_poison_fail = true };
	size_t delivered_count = 0;

	(void)state;
	world_start(&w);
	observe_all(&w, down(1), failing);
	observe_all(&w, down(2), failing);
	for (uint32_t i = 0; i < 60; i++) {
		world_run(&w, SECOND);
		observe_all(&w, down(3 + i / 2), i % 2 == 0 ? failing : healthy);
	}
	for (size_t i = 0; i < w.notice_count; i++)
		delivered_count += w.notices[i].tag.subject == 2;
	assert_int_equal(delivered_count, 1);
	world_release(&w);
}

static void test_alert__a_message_keeps_its_id_during_a_short_outage(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1 };

	(void)state;
	world_start(&w);
	w.nodes[0].faults[0] = LOSES_RESPONSE;
	for (uint32_t i = 1; i <= 20; i++)
		observe_all(&w, down(i), failing);
	world_run(&w, 120 * SECOND);
	w.nodes[0].faults[0] = WORKS;
	world_run(&w, 40 * SECOND);
	assert_true(w.message_count > 4);
	for (size_t i = 0; i < w.notice_count; i++)
		assert_int_equal(w.notices[i].message_id, w.notices[0].message_id);
	world_release(&w);
}

static void test_alert__an_outage_of_the_receiver_adds_at_most_one_message(void **state)
{
	(void)state;
	for (uint64_t outage_ms = SECOND; outage_ms < 2000 * SECOND; outage_ms *= 3) {
		struct world w = { .count = 1, .receiver_count = 1 };

		world_start(&w);
		w.nodes[0].faults[0] = REFUSES;
		for (uint32_t i = 1; i <= 20; i++)
			observe_all(&w, down(i), failing);
		world_run(&w, outage_ms);
		w.nodes[0].faults[0] = WORKS;
		world_run(&w, 40 * SECOND);
		assert_int_equal(w.notice_count, 20);
		assert_in_range(w.message_count, 1, 2);
		world_release(&w);
	}
}

static void test_alert__a_receiver_recovers_when_another_monitor_delivers(void **state)
{
	struct world w = { .count = 3, .receiver_count = 2 };

	(void)state;
	world_start(&w);
	for (size_t i = 0; i < MONITORS; i++)
		w.nodes[i].faults[0] = i == 0 ? HANGS : REFUSES;
	observe_all(&w, down(1), failing);
	world_run(&w, 2 * SECOND);
	assert_messages(&w, 1, "F1");
	world_run(&w, 300 * SECOND);
	assert_int_equal(health(&w, 0, 0), ALERT_FAILING);
	assert_true(w.attempt_count < MONITORS * 20);
	w.nodes[2].faults[0] = WORKS;
	world_run(&w, ALERT_RETRY_MS_MAX + 3 * TIMEOUT_MS);
	assert_messages(&w, 0, "F1");
	assert_int_equal(health(&w, 0, 0), ALERT_HEALTHY);
	world_release(&w);
}

static void test_alert__a_new_receiver_gets_open_incidents_but_no_history(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1 };

	(void)state;
	world_start(&w);
	observe_all(&w, down(1), failing);
	observe_all(&w, (struct tag){ 2, 0, ALERT_DOWN, 2, 0 }, failing);
	world_run(&w, SECOND);
	assert_int_equal(w.unrouted_count, 1);
	observe_all(&w, down(1), healthy);
	world_run(&w, SECOND);
	w.receiver_count = 2;
	alert_set_receivers(w.nodes[0].core, w.routes, 2);
	world_run(&w, 5 * SECOND);
	assert_messages(&w, 0, "F1 R1");
	assert_messages(&w, 1, "F1");
	world_release(&w);
}

static void test_alert__isolated_monitors_choose_the_same_id(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1 };
	struct alert_observation o = { .health = ALERT_FAILING, .failure.fact = 1 };

	(void)state;
	world_start(&w);
	w.nodes[0].is_isolated = w.nodes[1].is_isolated = true;
	world_run(&w, 2 * DETECT_MS);
	node_observe(&w.nodes[0], down(1), o); /* an outage that the others miss */
	node_observe(&w.nodes[0], down(1), healthy);
	world_run(&w, 10 * SECOND);
	o.failure.fact = 2;
	observe_all(&w, down(1), o);
	world_run(&w, 5 * SECOND);
	assert_messages(&w, 0, "F1 R1 F1 F1 F1");
	assert_true(w.notices[2].id != w.notices[0].id);
	assert_true(w.notices[2].id == w.notices[3].id && w.notices[3].id == w.notices[4].id);
	world_release(&w);
}

static void test_alert__a_failure_with_a_reused_id_is_delivered_under_a_new_one(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1 };

	(void)state;
	world_start(&w);
	w.nodes[0].is_isolated = true;
	w.nodes[0].faults[0] = REFUSES;
	for (size_t i = 2; i-- > 0;) {
		node_observe(&w.nodes[i], down(1), failing);
		world_run(&w, 10 * SECOND);
		node_observe(&w.nodes[i], down(1), healthy);
		world_run(&w, 10 * SECOND);
	}
	w.nodes[0].is_isolated = false;
	world_run(&w, 10 * SECOND);
	/* The refused attempts might have arrived, so the first recovery is repeated. */
	assert_messages(&w, 0, "F1 R1 R1 F1 R1");
	assert_true(w.notices[3].id != w.notices[0].id);
	world_release(&w);
}

static void test_alert__a_failure_whose_id_was_used_for_a_later_one_is_delivered(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1 };
	size_t count = 0;

	(void)state;
	world_start(&w);
	w.nodes[0].is_isolated = true;
	w.nodes[0].faults[0] = REFUSES;
	for (uint32_t i = 0; i < 2; i++) {
		node_observe(&w.nodes[i], (struct tag){ 1, i, ALERT_DOWN, 1, 0 }, failing);
		world_run(&w, 10 * SECOND);
		node_observe(&w.nodes[i], down(1), healthy);
		world_run(&w, 10 * SECOND);
	}
	w.nodes[0].is_isolated = false;
	world_run(&w, 20 * SECOND);
	for (size_t i = 0; i < w.notice_count; i++)
		count += !w.notices[i].is_resolved && w.notices[i].tag.outage == 0;
	assert_int_equal(count, 1);
	world_release(&w);
}

static void test_alert__a_single_monitor_without_a_disk_does_not_reuse_ids(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1 };

	(void)state;
	world_start(&w);
	for (int i = 0; i < 2; i++) {
		observe_all(&w, down(1), failing);
		world_run(&w, SECOND);
		node_crash(&w.nodes[0], true);
		node_start(&w.nodes[0]);
	}
	assert_messages(&w, 0, "F1 F1");
	assert_true(w.notices[0].id != w.notices[1].id);
	world_release(&w);
}

static void test_alert__an_incident_outlives_its_only_witness_by_the_grace_period(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1 };

	(void)state;
	world_start(&w);
	node_observe(&w.nodes[0], down(1), failing);
	node_observe(&w.nodes[1], down(1), healthy);
	world_run(&w, 3 * GRACE_MS);
	node_crash(&w.nodes[0], true);
	world_run(&w, GRACE_MS);
	assert_messages(&w, 0, "F1");
	world_run(&w, 2 * DETECT_MS);
	assert_messages(&w, 0, "F1 R1");
	world_release(&w);
}

static void test_alert__a_majority_overrules_a_witness_unless_the_failure_is_local(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1 };

	(void)state;
	world_start(&w);
	observe_all(&w, down(1), failing);
	observe_all(
		&w, down(2),
		(struct alert_observation){ .health = ALERT_FAILING, .failure.is_local = true });
	world_run(&w, 5 * SECOND);
	for (size_t i = 0; i < 4; i++)
		node_observe(&w.nodes[i / 2], down(1 + i % 2), healthy);
	world_run(&w, 5 * GRACE_MS);
	assert_messages(&w, 0, "F2 R1");
	assert_int_equal(w.notices[2].tag.subject, 1);
	world_release(&w);
}

static void test_alert__a_recovery_follows_the_late_message_of_a_lost_monitor(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1 };

	(void)state;
	world_start(&w);
	w.nodes[0].faults[0] = LOSES_RESPONSE;
	observe_all(&w, down(1), failing);
	world_run(&w, SECOND);
	assert_non_null(w.nodes[0].attempts[0].notices);
	w.nodes[0].attempts[0].ends_ms = UINT64_MAX;
	w.nodes[0].is_isolated = true;
	observe_all(&w, down(1), healthy);
	world_run(&w, DETECT_MS + 3 * SECOND);
	node_crash(&w.nodes[0], true);
	assert_messages(&w, 0, "F1 R1 F1");
	world_run(&w, 20 * SECOND);
	assert_messages(&w, 0, "F1 R1 F1 R1");
	world_release(&w);
}

static void test_alert__a_monitor_without_its_disk_waits_for_the_generations(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1 };

	(void)state;
	world_start(&w);
	observe_all(&w, down(1), failing);
	observe_all(&w, down(1), healthy);
	world_run(&w, 10 * SECOND);
	node_crash(&w.nodes[0], true);
	node_start(&w.nodes[0]);
	node_observe(&w.nodes[0], down(1), failing);
	node_observe(&w.nodes[0], down(1), healthy);
	world_run(&w, 20 * SECOND);
	assert_messages(&w, 0, "F1 R1 F1 R1");
	assert_true(w.notices[0].id != w.notices[2].id);
	world_release(&w);
}

/* The journal and the shared state are written separately, so either may be behind. */
static void test_alert__a_restored_state_counts_only_if_it_is_newer(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1, .routes[0].after_ms = SECOND };
	struct alert_observation restored = { .is_restored = true, .since_ms = epoch_ms };

	(void)state;
	world_start(&w);
	observe_all(&w, down(1), failing);
	observe_all(&w, down(2), failing);
	observe_all(&w, down(3),
		    (struct alert_observation){ .health = ALERT_FAILING, .is_paused = true });
	world_run(&w, 3 * SECOND);
	node_crash(&w.nodes[0], false);
	node_start(&w.nodes[0]);
	observe_all(&w, down(1), restored);
	restored.since_ms = time_of(&w.nodes[0]).wall_ms;
	observe_all(&w, down(2), restored);
	restored.health = ALERT_FAILING;
	observe_all(&w, down(3), restored);
	world_run(&w, GRACE_MS / 2);
	assert_messages(&w, 0, "F2 F1 R1");
	assert_int_equal(w.notices[3].tag.subject, 2);
	world_release(&w);
}

static void count_incident(void *arg, const struct alert_summary *i)
{
	(void)i;
	++*(size_t *)arg;
}

static void test_alert__an_open_incident_is_kept_and_an_ended_one_expires(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1 };
	size_t count = 0;

	(void)state;
	world_start(&w);
	observe_all(&w, down(1), failing);
	observe_all(&w, down(2), failing);
	observe_all(&w, down(2), healthy);
	for (int day = 0; day < 70; day++) {
		world_run(&w, 2 * SECOND);
		w.now_ms += day_ms;
	}
	alert_each(w.nodes[0].core, 10, count_incident, &count);
	assert_int_equal(count, 1);
	assert_messages(&w, 0, "F2 R1");
	world_release(&w);
}

static void test_alert__the_id_of_an_expired_incident_is_not_reused(void **state)
{
	(void)state;
	for (int is_restored = 0; is_restored <= 1; is_restored++) {
		struct world w = { .count = 3, .receiver_count = 1 };
		struct alert_observation again = failing;

		world_start(&w);
		/* A monitor that was off may date the second outage from the start of the first. */
		again.is_restored = is_restored;
		again.since_ms = is_restored ? time_of(&w.nodes[0]).wall_ms : 0;
		observe_all(&w, down(1), failing);
		observe_all(&w, down(1), healthy);
		for (int day = 0; day < 32; day++) {
			world_run(&w, 5 * SECOND);
			w.now_ms += day_ms - 5 * SECOND;
		}
		world_run(&w, 5 * SECOND);
		observe_all(&w, down(1), again);
		world_run(&w, 30 * SECOND);
		assert_messages(&w, 0, "F1 R1 F1");
		assert_true(w.notices[0].id != w.notices[2].id);
		world_release(&w);
	}
}

static void test_alert__both_ids_of_a_failure_at_midnight_are_resolved(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .routes[0].group_wait_ms = 2000 };

	(void)state;
	world_start(&w);
	w.now_ms += day_ms - time_of(&w.nodes[0]).wall_ms % day_ms - 10 * SECOND;
	world_run(&w, 9 * SECOND);
	node_observe(&w.nodes[0], down(1), failing);
	w.now_ms += SECOND;
	observe_all(&w, down(1), failing);
	world_run(&w, 30 * SECOND);
	observe_all(&w, down(1), healthy);
	world_run(&w, 30 * SECOND);
	assert_messages(&w, 0, "F2 R2");
	world_release(&w);
}

static void test_alert__many_incidents_take_linear_work_and_few_messages(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .routes[0].group_wait_ms = 2000 };
	const uint32_t count = (uint32_t)unit_cases(10000);

	(void)state;
	world_start(&w);
	for (uint32_t i = 0; i < 2 * count; i++) {
		observe_all(&w, down(i % count), i < count ? failing : healthy);
		if (i % 200 == 0)
			world_step(&w);
		if (i % count == count - 1)
			world_run(&w, 30 * SECOND);
	}
	assert_int_equal(w.notice_count, 2 * count);
	assert_true(w.message_count <= 2 * (count / ALERT_BATCH_MAX + 3));
	assert_true(w.get_count < 100 * count + 10000);
	world_release(&w);
}

static void test_alert__a_rejected_alert_is_sent_again_after_a_reload(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .poison = 7 };

	(void)state;
	world_start(&w);
	observe_all(&w, down(7), failing);
	world_run(&w, 60 * SECOND);
	assert_true(w.attempt_count <= MONITORS + 4);
	w.poison = 0;
	for (size_t i = MONITORS; i-- > 0;) {
		alert_set_receivers(w.nodes[i].core, w.routes, 1);
		world_run(&w, 5 * SECOND);
		assert_messages(&w, 0, "F1");
	}
	assert_int_equal(w.notices[0].round, 0); /* it is not a reminder */
	observe_all(&w, down(7), healthy);
	world_run(&w, 5 * SECOND);
	assert_messages(&w, 0, "F1 R1");
	world_release(&w);
}

static void test_alert__a_rejected_message_is_retried_slowly(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .poison = 7 };

	(void)state;
	world_start(&w);
	observe_all(&w, down(7), failing);
	world_run(&w, 1000 * SECOND);
	assert_true(w.attempt_count < 20);
	w.poison = 0;
	world_run(&w, 310 * SECOND);
	assert_messages(&w, 0, "F1");
	w.poison = 7;
	observe_all(&w, down(7), healthy);
	world_run(&w, 2 * SECOND);
	w.poison = 0;
	world_run(&w, 60 * SECOND);
	assert_messages(&w, 0, "F1 R1");
	world_release(&w);
}

static void test_alert__a_rejected_alert_still_precedes_its_recovery(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1, .poison = 7 };

	(void)state;
	world_start(&w);
	observe_all(&w, down(7), failing);
	world_run(&w, SECOND);
	w.poison = 0;
	observe_all(&w, down(7), healthy);
	world_run(&w, 20 * SECOND);
	assert_messages(&w, 0, "F1 R1");
	world_release(&w);
}

static void test_alert__a_rejected_recovery_is_not_sent_after_the_next_failure(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1 };

	(void)state;
	world_start(&w);
	observe_all(&w, down(7), failing);
	world_run(&w, SECOND);
	w.poison = 7;
	observe_all(&w, down(7), healthy);
	world_run(&w, SECOND);
	w.poison = 0;
	observe_all(&w, down(7), failing);
	world_run(&w, 60 * SECOND);
	assert_messages(&w, 0, "F1 F1");
	world_release(&w);
}

static void test_alert__only_a_delivery_shows_that_a_receiver_has_recovered(void **state)
{
	for (int is_rejected = 0; is_rejected < 2; is_rejected++) {
		struct world w = { .count = 1,
				   .receiver_count = 1,
				   .routes[0].group_wait_ms = 5000 };
		struct node *n = &w.nodes[0];

		world_start(&w);
		w.poison = is_rejected ? 7 : 0;
		n->faults[0] = is_rejected ? WORKS : REFUSES;
		observe_all(&w, down(7), failing);
		for (int i = 0; i < 1000; i++) {
			world_step(&w);
			if (i == 400)
				alert_set_receivers(n->core, w.routes, 1);
			if (i == 700) {
				node_crash(n, false);
				node_start(n);
				observe_all(&w, down(7), failing);
				alert_restore_failure(n->core, 0, epoch_ms + 10 * SECOND);
			}
			assert_true(i < 300 || health(&w, 0, 0) == ALERT_FAILING);
		}
		w.poison = 0;
		n->faults[0] = WORKS;
		world_run(&w, 100 * SECOND);
		assert_int_equal(health(&w, 0, 0), ALERT_HEALTHY);
		world_release(&w);
	}
	(void)state;
}

/* Return the number of incidents of which a monitor stores an entry. */
static void test_alert__a_test_message_counts_on_all_monitors(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .poison = 7 };

	(void)state;
	world_start(&w);
	observe_all(&w, down(7), failing);
	world_run(&w, 20 * SECOND);
	observe_all(&w, down(7), healthy);
	world_run(&w, 20 * SECOND);
	for (size_t i = 0; i < MONITORS; i++)
		assert_int_equal(health(&w, i, 0), ALERT_FAILING);
	alert_confirm_receiver(w.nodes[0].core, 0, time_of(&w.nodes[0]));
	world_run(&w, 5 * SECOND);
	for (size_t i = 0; i < MONITORS; i++)
		assert_int_equal(health(&w, i, 0), ALERT_HEALTHY);
	world_release(&w);
}

static size_t count_stored(struct node *n)
{
	struct alert_entry entries[ALERT_MONITORS_MAX];
	size_t count = 0;

	for (const struct tree_node *t = tree_first(&n->items); t != NULL; t = tree_next(t))
		count += host_get(n, ALERT_TABLE_INCIDENTS, span_from(tree_key(t), 1), entries) > 0;
	return count;
}

/* Let some subjects fail and recover together, and wait until their history has been trimmed. */
static void run_outage(struct world *w, uint32_t first, uint32_t count)
{
	for (uint32_t i = 0; i < 2 * count; i++) {
		observe_all(w, down(first + i % count), i < count ? failing : healthy);
		if (i % count == count - 1)
			world_run(w, 10 * SECOND);
	}
	world_run(w, 120 * SECOND);
}

static void test_alert__the_history_is_bounded_and_ids_are_not_reused(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .history_max = 5 };

	(void)state;
	world_start(&w);
	for (int i = 0; i < 3; i++) {
		run_outage(&w, 1, 50);
		for (size_t j = 0; j < MONITORS; j++)
			assert_int_equal(count_stored(&w.nodes[j]), 5);
		node_crash(&w.nodes[i], i == 1);
		node_start(&w.nodes[i]);
		world_run(&w, 120 * SECOND);
	}
	assert_int_equal(w.notice_count, 300);
	for (size_t i = 0; i < w.notice_count; i++)
		for (size_t j = 0; j < i; j++)
			assert_true(w.notices[i].id != w.notices[j].id ||
				    w.notices[i].is_resolved != w.notices[j].is_resolved);
	world_release(&w);
}

static void test_alert__an_undelivered_incident_is_not_history(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1, .history_max = 1 };

	(void)state;
	world_start(&w);
	w.nodes[0].faults[0] = REFUSES;
	run_outage(&w, 1, 20);
	w.nodes[0].faults[0] = WORKS;
	world_run(&w, 150 * SECOND);
	assert_messages(&w, 0, "F20 R20");
	assert_int_equal(count_stored(&w.nodes[0]), 1);
	world_release(&w);
}

static void test_alert__a_monitor_that_returns_after_days_causes_no_message(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .history_max = 5 };

	(void)state;
	world_start(&w);
	run_outage(&w, 100, 20);
	for (uint32_t i = 1; i <= 10; i++)
		observe_all(&w, down(i), failing);
	world_run(&w, 10 * SECOND);
	node_crash(&w.nodes[2], false); /* it keeps ten open incidents */
	for (uint32_t i = 1; i <= 10; i++)
		observe_all(&w, down(i), healthy);
	for (int day = 0; day < 3; day++) {
		run_outage(&w, 200, 50);
		assert_true(count_stored(&w.nodes[0]) <= 5 + 10 + 5);
		w.now_ms += day_ms;
		world_run(&w, 10 * SECOND);
	}
	node_start(&w.nodes[2]);
	world_run(&w, 150 * SECOND);
	assert_int_equal(w.notice_count, 2 * (20 + 10 + 150));
	for (size_t i = 0; i < MONITORS; i++)
		assert_int_equal(count_stored(&w.nodes[i]), 5);
	world_release(&w);
}

static void test_alert__a_forgotten_incident_that_returns_in_parts_is_not_sent(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .history_max = 1 };
	struct node *n = &w.nodes[0];

	(void)state;
	world_start(&w);
	w.nodes[1].faults[0] = w.nodes[2].faults[0] = REFUSES;
	run_outage(&w, 1, 5);
	for (size_t writer = MONITORS; writer-- > 0; world_run(&w, 2 * SECOND)) {
		for (struct tree_node *t = tree_first(&n->items); t != NULL; t = tree_next(t)) {
			struct item *item = t->value;
			const struct value *v = &item->disk[writer];

			if (item->memory[writer].version == 0) {
				copy_value(&item->memory[writer], v);
				announce(n, tree_key(t), v);
			}
		}
	}
	world_run(&w, 30 * SECOND);
	assert_int_equal(w.notice_count, 10);
	world_release(&w);
}

static void test_alert__an_open_incident_survives_a_step_of_the_clock(void **state)
{
	for (size_t count = 1; count <= MONITORS; count += 2) {
		struct world w = { .count = count,
				   .receiver_count = 2,
				   .routes[1].after_ms = 20 * SECOND };

		world_start(&w);
		observe_all(&w, down(1), failing);
		world_run(&w, 5 * SECOND);
		for (size_t i = 0; i < count; i++)
			w.nodes[i].skew_ms += 400 * day_ms;
		world_run(&w, 30 * SECOND);
		observe_all(&w, down(1), healthy);
		world_run(&w, 30 * SECOND);
		assert_messages(&w, 0, "F1 R1");
		assert_messages(&w, 1, "F1 R1");
		world_release(&w);
	}
	(void)state;
}

static void test_alert__an_outage_of_months_is_one_incident(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1 };

	(void)state;
	world_start(&w);
	observe_all(&w, down(1), failing);
	for (int i = 0; i < 4 * 70; i++) {
		world_run(&w, 2 * SECOND);
		w.now_ms += day_ms / 4;
	}
	observe_all(&w, down(1), healthy);
	world_run(&w, 5 * SECOND);
	assert_messages(&w, 0, "F1 R1");
	world_release(&w);
}

static void test_alert__an_open_incident_outlasts_months_of_frequent_restarts(void **state)
{
	struct world w = { .count = 1, .receiver_count = 1 };

	(void)state;
	world_start(&w);
	observe_all(&w, down(1), failing);
	for (int i = 0; i < 5 * 35; i++) {
		world_run(&w, 5 * SECOND);
		node_crash(&w.nodes[0], false);
		w.now_ms += day_ms / 5;
		node_start(&w.nodes[0]);
		observe_all(&w, down(1), failing);
	}
	observe_all(&w, down(1), healthy);
	world_run(&w, 5 * SECOND);
	assert_messages(&w, 0, "F1 R1");
	world_release(&w);
}

static void test_alert__monitors_with_other_names_choose_other_ids(void **state)
{
	uint64_t ids[2];

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct world w = { .count = 2 + i, .receiver_count = 1 };

		world_start(&w);
		observe_all(&w, down(1), failing);
		world_run(&w, 5 * SECOND);
		assert_messages(&w, 0, "F1");
		ids[i] = w.notices[0].id;
		world_release(&w);
	}
	assert_true(ids[0] != ids[1]);
}

static void test_alert__a_reminder_has_the_latest_details(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .routes[0].repeat_ms = 20 * SECOND };
	struct alert_observation o = { .health = ALERT_FAILING, .is_update = true };

	(void)state;
	world_start(&w);
	for (uint32_t run = 1; run <= 3; run++) {
		node_observe(&w.nodes[run % 2], (struct tag){ 1, run, ALERT_DOWN, 1, 0 }, o);
		world_run(&w, run == 1 ? 5 * SECOND : 20 * SECOND);
	}
	assert_messages(&w, 0, "F1 F1 F1");
	assert_int_equal(w.notices[2].tag.outage, 3);
	assert_int_equal(w.notices[2].id, w.notices[0].id);
	world_release(&w);
}

/* The second receiver takes only critical incidents, and the failure becomes critical later. */
static void test_alert__an_incident_is_routed_by_its_latest_details(void **state)
{
	const struct alert_observation o = { .health = ALERT_FAILING, .is_update = true };

	(void)state;
	for (size_t witness = 0; witness < 3; witness++) {
		struct world w = { .count = 3, .receiver_count = 2 };

		world_start(&w);
		w.nodes[witness].faults[0] = REFUSES; /* so that another monitor has a record too */
		node_observe(&w.nodes[witness], (struct tag){ 1, 1, ALERT_DEGRADED, 1, 0 }, o);
		world_run(&w, 20 * SECOND);
		assert_messages(&w, 0, "F1");
		assert_messages(&w, 1, "");
		node_observe(&w.nodes[witness], (struct tag){ 1, 2, ALERT_DEGRADED, 3, 0 }, o);
		world_run(&w, 20 * SECOND);
		assert_messages(&w, 1, "F1");
		world_release(&w);
	}
}

static void degrade(struct world *w, uint16_t cause)
{
	observe_all(w, (struct tag){ 1, cause, ALERT_DEGRADED, 3, 0 },
		    (struct alert_observation){
			    .health = ALERT_FAILING, .failure.causes = cause, .is_update = true });
	world_run(w, 5 * SECOND);
}

static void test_alert__each_cause_of_a_warning_is_sent_once(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1 };

	(void)state;
	world_start(&w);
	for (int i = 0; i < 6; i++)
		degrade(&w, i % 2 == 0 ? 2 : 4);
	assert_messages(&w, 0, "F1 F1");
	assert_int_equal(w.notices[1].tag.outage, 4);
	world_release(&w);
}

static void test_alert__an_acknowledged_warning_covers_no_new_cause_and_no_failure(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .routes[0].repeat_ms = 20 * SECOND };
	struct node *n = &w.nodes[1];
	const uint32_t subject = 1;
	const struct span name = span_of(&subject, sizeof(subject));

	(void)state;
	world_start(&w);
	assert_false(alert_acknowledge_warnings(n->core, name, time_of(n)));
	degrade(&w, 2);
	assert_true(alert_acknowledge_warnings(n->core, name, time_of(n)));
	world_run(&w, 100 * SECOND);
	assert_messages(&w, 0, "F1");
	degrade(&w, 4);
	world_run(&w, 20 * SECOND);
	assert_messages(&w, 0, "F1 F1 F1");
	assert_true(alert_acknowledge_warnings(n->core, name, time_of(n)));
	observe_all(&w, down(1), failing);
	world_run(&w, 30 * SECOND);
	assert_messages(&w, 0, "F1 F1 F1 F1 F1");
	assert_int_equal(w.notices[4].tag.kind, ALERT_DOWN);
	world_release(&w);
}

/* Simulate a contact that ends before any incident is transferred. */
static void copy_claims(const struct node *from, struct node *to)
{
	for (struct tree_node *t = tree_first(&from->items); t != NULL; t = tree_next(t))
		for (size_t i = 0; i < MONITORS && tree_key(t).data[0] == ALERT_TABLE_CLAIMS; i++)
			(void)merge_value(to, tree_key(t), i,
					  &((const struct item *)t->value)->memory[i]);
}

/* The escalation is known only from the record that the monitor with the new disk overwrites. */
static void test_alert__a_recovery_follows_an_alert_whose_record_was_overwritten(void **state)
{
	(void)state;
	for (int do_others_restart = 0; do_others_restart <= 1; do_others_restart++) {
		struct world w = { .count = 3,
				   .receiver_count = 1,
				   .routes[0].after_ms = 60 * SECOND };
		struct node *n = &w.nodes[0];

		world_start(&w);
		w.nodes[1].skew_ms = w.nodes[2].skew_ms = 0;
		n->skew_ms = SECOND; /* its escalation is due first */
		node_observe(n, down(1), failing);
		world_run(&w, 70 * SECOND);
		assert_messages(&w, 0, "F1");
		assert_int_equal(w.notices[0].monitor, 0);
		node_crash(n, true);
		n->is_isolated = true;
		node_start(n);
		copy_claims(&w.nodes[1], n);
		node_observe(n, down(1), failing);
		world_run(&w, 4 * SECOND);
		node_observe(n, down(1), healthy);
		n->is_isolated = false;
		for (size_t i = 1; i < w.count && do_others_restart; i++) {
			node_crash(&w.nodes[i], false);
			node_start(&w.nodes[i]);
		}
		world_run(&w, 60 * SECOND);
		assert_true(w.notices[w.notice_count - 1].is_resolved);
		assert_int_equal(w.notices[w.notice_count - 1].id, w.notices[0].id);
		world_release(&w);
	}
}
