/*
 * Tests for acknowledged zones, and for recoveries that flap suppression delays.
 */
#include "core/alert/alert.h"

#include "unit/core/alert/scenario.h"

static const struct alert_observation recovering = { .health = ALERT_UNDECIDED,
						     .is_recovering = true };

static void acknowledge_in_zone(struct world *w, uint32_t subject)
{
	observe_all(w, down(subject),
		    (struct alert_observation){ .health = ALERT_FAILING, .is_acknowledged = true });
}

/* Members 1 and 2 fail and are acknowledged, and then member 3 fails. */
static void start_acknowledged_zone(struct world *w)
{
	*w = (struct world){ .count = 3,
			     .receiver_count = 2,
			     .census.size = 9,
			     .routes = { { .repeat_ms = 30 * SECOND },
					 { .after_ms = 40 * SECOND } } };
	world_start(w);
	fail_in_zone(w, 1, true);
	fail_in_zone(w, 2, true);
	world_run(w, 10 * SECOND);
	acknowledge_in_zone(w, 1);
	acknowledge_in_zone(w, 2);
	world_run(w, SECOND);
	fail_in_zone(w, 3, true);
	world_run(w, 100 * SECOND);
	assert_messages(w, 0, "ZF2");
	assert_messages(w, 1, "");
}

static void test_alert__an_acknowledged_zone_stays_quiet_until_it_has_recovered(void **state)
{
	struct world w;

	(void)state;
	start_acknowledged_zone(&w);
	for (uint32_t i = 1; i <= 3; i++) {
		assert_messages(&w, 0, "ZF2");
		observe_all(&w, down(i), healthy);
		world_run(&w, 100 * SECOND);
	}
	assert_messages(&w, 0, "ZF2 ZR3");
	assert_messages(&w, 1, "");
	world_release(&w);
}

static void test_alert__an_acknowledged_zone_does_not_hide_a_failure_after_a_recovery(void **state)
{
	struct world w;

	(void)state;
	start_acknowledged_zone(&w);
	observe_all(&w, down(1), healthy);
	observe_all(&w, down(3), healthy);
	world_run(&w, 100 * SECOND);
	fail_in_zone(&w, 1, false);
	world_run(&w, 50 * SECOND);
	assert_messages(&w, 0, "ZF2 F1 F1");
	assert_messages(&w, 1, "F1");
	observe_all(&w, down(1), healthy);
	world_run(&w, 100 * SECOND);
	assert_messages(&w, 0, "ZF2 F1 F1 R1");
	observe_all(&w, down(2), healthy);
	world_run(&w, 10 * SECOND);
	assert_messages(&w, 0, "ZF2 F1 F1 R1 ZR4");
	assert_messages(&w, 1, "F1 R1");
	world_release(&w);
}

static void test_alert__a_delayed_recovery_does_not_escalate(void **state)
{
	struct world w = { .count = 3,
			   .receiver_count = 2,
			   .routes = { { .repeat_ms = 30 * SECOND },
				       { .after_ms = 40 * SECOND } } };

	(void)state;
	world_start(&w);
	observe_all(&w, down(1), failing);
	world_run(&w, 10 * SECOND);
	observe_all(&w, down(1), recovering);
	world_run(&w, 100 * SECOND);
	observe_all(&w, down(1), healthy);
	world_run(&w, 10 * SECOND);
	assert_messages(&w, 0, "F1 R1");
	assert_messages(&w, 1, "");
	world_release(&w);
}

static void test_alert__a_failure_during_a_delayed_recovery_escalates(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .routes[0].after_ms = 40 * SECOND };

	(void)state;
	world_start(&w);
	acknowledge_in_zone(&w, 1);
	world_run(&w, 100 * SECOND);
	observe_all(&w, down(1), recovering);
	world_run(&w, 10 * SECOND);
	assert_messages(&w, 0, "");
	observe_all(&w, down(1), (struct alert_observation){ .health = ALERT_UNDECIDED });
	world_run(&w, 10 * SECOND);
	assert_messages(&w, 0, "F1");
	world_release(&w);
}

static void test_alert__a_delayed_recovery_keeps_a_zone_acknowledged(void **state)
{
	struct world w;

	(void)state;
	start_acknowledged_zone(&w);
	observe_all(&w, down(1), recovering);
	observe_all(&w, down(2), recovering);
	world_run(&w, 20 * SECOND);
	for (uint32_t i = 1; i <= 3; i++) {
		observe_all(&w, down(i), healthy);
		world_run(&w, 100 * SECOND);
	}
	assert_messages(&w, 0, "ZF2 ZR3");
	assert_messages(&w, 1, "");
	world_release(&w);
}

static void test_alert__a_zone_waits_for_a_delayed_recovery(void **state)
{
	struct world w = {
		.count = 3, .receiver_count = 2, .census.size = 9, .routes[1].after_ms = 40 * SECOND
	};

	(void)state;
	world_start(&w);
	fail_in_zone(&w, 1, true);
	fail_in_zone(&w, 2, true);
	world_run(&w, 10 * SECOND);
	observe_all(&w, down(1), healthy);
	observe_all(&w, down(2), recovering);
	world_run(&w, 100 * SECOND);
	observe_all(&w, down(2), healthy);
	world_run(&w, 10 * SECOND);
	assert_messages(&w, 0, "ZF2 ZR2");
	assert_messages(&w, 1, "");
	world_release(&w);
}

static void test_alert__an_old_acknowledgement_does_not_cover_a_zone(void **state)
{
	struct world w = { .count = 3, .receiver_count = 1, .census.size = 9 };

	(void)state;
	world_start(&w);
	fail_in_zone(&w, 1, false);
	acknowledge_in_zone(&w, 1);
	world_run(&w, 100 * SECOND);
	fail_in_zone(&w, 2, true);
	world_run(&w, 20 * SECOND);
	observe_all(&w, down(2), healthy);
	world_run(&w, 2 * GRACE_MS);
	assert_messages(&w, 0, "F1 ZF2 ZR1");
	world_release(&w);
}
