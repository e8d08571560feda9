/*
 * Removes the oldest finished incidents from an hbmon monitor's alert history when there are too
 * many.
 *
 * The history is reviewed periodically, and an incident is removed only if it qualifies at two
 * consecutive reviews. The delay gives the other monitors, including one that has just returned,
 * the time to receive the incident's final entries.
 */
#include "core/alert/alert_history.h"

#include <stdlib.h>

#include "base/mem.h"

#include "base/banned.h"

/* Return whether a current or late observation of a failure may belong to the incident. */
static bool may_be_observed(const struct alert_core *c, const struct alert_incident *incident)
{
	const struct alert_observed_failure *observed = incident->subject->observed;

	return incident->role == ALERT_ROLE_FAILING || incident->other_witness_count > 0 ||
	       c->now_at < incident->ended_at + c->grace_ms ||
	       (observed != NULL && !observed->is_recorded);
}

static bool is_removable(const struct alert_core *c, const struct alert_incident *incident)
{
	return !incident->is_active && !may_be_observed(c, incident) &&
	       alert_state_are_writers_live(c, incident);
}

static int compare_latest_end_first(const void *a, const void *b)
{
	const struct alert_incident *x = *(const struct alert_incident *const *)a;
	const struct alert_incident *y = *(const struct alert_incident *const *)b;

	if (x->ended_ms != y->ended_ms)
		return x->ended_ms > y->ended_ms ? -1 : 1;
	return (x->id > y->id) - (x->id < y->id);
}

/* Keep the history_max removable incidents that ended last, and remove the other removable ones. */
static void review(struct alert_core *c)
{
	struct alert_incident **removable = mem_zalloc(c->incidents.count, sizeof(removable[0]));
	size_t count = 0;

	for (const struct tree_node *n = tree_first(&c->incidents); n != NULL; n = tree_next(n)) {
		struct alert_incident *incident = n->value;
		bool was_removable = incident->is_removable;

		incident->is_removable = is_removable(c, incident);
		if (was_removable && incident->is_removable)
			removable[count++] = incident;
	}
	qsort(removable, count, sizeof(removable[0]), compare_latest_end_first);
	for (size_t i = c->host.history_max; i < count; i++) {
		/* New incidents start above the floor, so the removed ID is not used again. */
		if (removable[i]->generation > c->generation_floor) {
			c->generation_floor = removable[i]->generation;
			c->have_claims_changed = true;
		}
		alert_state_forget(c, removable[i]);
	}
	mem_free(removable);
}

void alert_history_tick(struct alert_core *c)
{
	if (c->incidents.count <= c->host.history_max || !c->view.is_settled ||
	    !alert_state_is_time(c, c->history_at))
		return;
	c->history_at = c->now_at + ALERT_HISTORY_MS;
	(void)alert_state_is_time(c, c->history_at); /* schedule a tick for the next review */
	review(c);
}
