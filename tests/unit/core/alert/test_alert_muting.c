/*
 * Tests for recoveries that flap suppression delays, and for maintenance.
 */
#include "core/alert/alert.h"

#include "unit/core/alert/scenario.h"

static const struct alert_observation recovering = { .health = ALERT_UNDECIDED,
						     .is_recovering = true };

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
	observe_all(&w, down(1),
		    (struct alert_observation){ .health = ALERT_FAILING, .is_acknowledged = true });
	world_run(&w, 100 * SECOND);
	observe_all(&w, down(1), recovering);
	world_run(&w, 10 * SECOND);
	assert_messages(&w, 0, "");
	observe_all(&w, down(1), (struct alert_observation){ .health = ALERT_UNDECIDED });
	world_run(&w, 10 * SECOND);
	assert_messages(&w, 0, "F1");
	world_release(&w);
}

static void test_alert__a_removal_during_maintenance_alerts_no_further_receiver(void **state)
{
	(void)state;
	for (size_t count = 1; count <= MONITORS; count++) {
		struct world w = { .count = count,
				   .receiver_count = 2,
				   .routes = { { .group_wait_ms = 60 * SECOND },
					       { .after_ms = 20 * SECOND } } };

		world_start(&w);
		observe_all(&w, down(1), failing);
		world_run(&w, 10 * SECOND);
		observe_all(
			&w, down(1),
			(struct alert_observation){ .health = ALERT_UNDECIDED, .is_paused = true });
		world_run(&w, 20 * SECOND);
		for (size_t i = 0; i < count; i++) {
			node_observe(&w.nodes[i], down(1),
				     (struct alert_observation){ .health = ALERT_HEALTHY,
								 .is_retired = true });
			world_run(&w, 5 * SECOND);
		}
		world_run(&w, 100 * SECOND);
		assert_messages(&w, 0, "");
		assert_messages(&w, 1, "");
		world_release(&w);
	}
}
