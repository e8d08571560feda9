/*
 * Tests for labels that change during an incident, on monitors whose configurations differ.
 */
#include "core/alert/alert.h"

#include "unit/core/alert/scenario.h"

static void reload(struct node *n, uint32_t receivers)
{
	n->receivers = receivers;
	alert_set_receivers(n->core, n->world->routes, n->world->receiver_count);
}

static void test_alert__the_last_loaded_labels_hold_while_their_monitor_lives(void **state)
{
	(void)state;
	for (size_t first = 0; first < MONITORS; first++) {
		struct world w = { .random = first,
				   .count = MONITORS,
				   .receiver_count = 2,
				   .routes[0].repeat_ms = 30 * SECOND };
		uint64_t version;

		world_start(&w);
		for (size_t i = 0; i < MONITORS; i++)
			reload(&w.nodes[i], 1);
		observe_all(&w, (struct tag){ .subject = 1, .receivers = 1 }, failing);
		world_run(&w, 10 * SECOND);
		reload(&w.nodes[first], 2);
		world_run(&w, 10 * SECOND);
		version = w.version;
		world_run(&w, 60 * SECOND);
		assert_int_equal(w.version, version); /* no monitor overwrites another */
		assert_messages(&w, 0, "F1");
		assert_messages(&w, 1, "F1");
		node_crash(&w.nodes[first], false);
		world_run(&w, 20 * SECOND);
		observe_all(&w, down(1), healthy);
		world_run(&w, 10 * SECOND);
		assert_messages(&w, 0, "F1 F1 R1");
		assert_messages(&w, 1, "F1 R1");
		world_release(&w);
	}
}
