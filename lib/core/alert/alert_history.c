/*
 * An incident must be removable at two consecutive reviews. That gives the other monitors,
 * including one that has just returned, the time to receive its final entries.
 */
#include "core/alert/alert_history.h"

#include <stdlib.h>

#include "base/mem.h"
#include "core/alert/alert_zone.h"

#include "base/banned.h"

/* A member that a zone's messages stood for would be sent if it outlived the zone's incident. */
static bool is_needed_by_zone(const struct alert_case *k)
{
	for (const struct alert_case *m = k->track->members; m != NULL; m = m->next_in_zone)
		if (alert_zone_contains(k, m))
			return true;
	for (const struct alert_case *z = k->zone == NULL ? NULL : k->zone->cases; z != NULL;
	     z = z->next_in_track)
		if (z->is_active && alert_zone_overlaps(z, k))
			return true;
	return false;
}

/* Return whether a failure that is still observed, or is observed late, may belong to k. */
static bool may_be_observed(const struct alert_core *c, const struct alert_case *k)
{
	const struct alert_sighting *s = k->track->sighting;

	return k->role == ALERT_ROLE_FAILING || k->failing_count > 0 ||
	       c->now_at < k->ended_at + c->patience_ms || (s != NULL && !s->is_recorded);
}

static bool is_removable(const struct alert_core *c, const struct alert_case *k)
{
	return !k->is_active && !may_be_observed(c, k) && !is_needed_by_zone(k) &&
	       alert_state_are_writers_live(c, k);
}

static int compare_latest_end_first(const void *a, const void *b)
{
	const struct alert_case *x = *(const struct alert_case *const *)a;
	const struct alert_case *y = *(const struct alert_case *const *)b;

	if (x->ended_ms != y->ended_ms)
		return x->ended_ms > y->ended_ms ? -1 : 1;
	return (x->id > y->id) - (x->id < y->id);
}

static void review(struct alert_core *c)
{
	struct alert_case **all = mem_zalloc(c->cases.count, sizeof(all[0]));
	size_t count = 0;

	for (const struct tree_node *n = tree_first(&c->cases); n != NULL; n = tree_next(n)) {
		struct alert_case *k = n->value;
		bool was_removable = k->is_removable;

		k->is_removable = is_removable(c, k);
		if (was_removable && k->is_removable)
			all[count++] = k;
	}
	qsort(all, count, sizeof(all[0]), compare_latest_end_first);
	for (size_t i = c->host.history_max; i < count; i++) {
		if (all[i]->generation > c->generation_floor) {
			c->generation_floor = all[i]->generation;
			c->have_claims_changed = true;
		}
		alert_state_forget(c, all[i]);
	}
	mem_free(all);
}

void alert_history_tick(struct alert_core *c)
{
	if (c->cases.count <= c->host.history_max || !c->view.is_settled ||
	    !alert_state_is_time(c, c->history_at))
		return;
	c->history_at = c->now_at + ALERT_HISTORY_MS;
	(void)alert_state_is_time(c, c->history_at);
	review(c);
}
