/*
 * Helpers for tests that script the failures in a simulated world.
 */
#ifndef UNIT_CORE_ALERT_SCENARIO_H
#define UNIT_CORE_ALERT_SCENARIO_H

#include "unit/core/alert/world.h"

static inline struct tag down(uint32_t subject)
{
	return (struct tag){ .subject = subject, .kind = ALERT_DOWN, .receivers = 3 };
}

static inline void observe_all(struct world *w, struct tag tag, struct alert_observation o)
{
	for (size_t i = 0; i < w->count; i++)
		if (w->nodes[i].core != NULL)
			node_observe(&w->nodes[i], tag, o);
}

static const struct alert_observation failing = { .health = ALERT_FAILING };
static const struct alert_observation healthy = { .health = ALERT_HEALTHY };

/* Compare the messages so far with text such as "F2 R1": the status and the number of incidents. */
static inline void assert_messages(const struct world *w, size_t receiver, const char *expected)
{
	char text[1024] = "";
	size_t size = 0, count = 0;

	for (const struct notice *n = w->notices; n < w->notices + w->notice_count; n++) {
		if (n->receiver != receiver)
			continue;
		count++;
		if (n + 1 < w->notices + w->notice_count && n[1].message == n->message)
			continue;
		size += (size_t)snprintf(text + size, sizeof(text) - size, "%s%c%zu",
					 size > 0 ? " " : "", n->is_resolved ? 'R' : 'F', count);
		assert_true(size < sizeof(text));
		count = 0;
	}
	assert_string_equal(text, expected);
}

#endif
