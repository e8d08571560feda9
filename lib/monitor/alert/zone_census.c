/*
 * Monitors are not counted, because a monitor is a subject only if it has failed before.
 */
#include "monitor/alert/zone_census.h"

#include "base/mem.h"
#include "monitor/event/subject_labels.h"

#include "base/banned.h"

enum {
	REUSE_MS = 200
};

static void count_subject(void *arg, struct subject *s)
{
	struct zone_census *z = arg;
	enum subject_type type = subject_type(s);
	const char *zone = subject_labels(s).zone;
	size_t next = z->zones.count;
	struct alert_census *count;

	if (zone == NULL || s->state == PEER_LEFT ||
	    (type != SUBJECT_SENDER && type != SUBJECT_JOB && type != SUBJECT_PROBE))
		return;
	if (map_add(&z->zones, span_str(zone), next)) {
		z->counts = mem_room(z->counts, next, &z->cap, sizeof(z->counts[0]));
		z->counts[next] = (struct alert_census){ .size = 0 };
	}
	count = &z->counts[*map_find(&z->zones, span_str(zone))];
	count->size++;
	count->down += s->state == PEER_DOWN;
	count->suspect += s->state == PEER_SUSPECT;
}

struct alert_census zone_census_get(struct zone_census *z, const struct subject_table *subjects,
				    struct span zone, uint64_t now_ms)
{
	const uint64_t *index;

	if (z->counted_ms == 0 || now_ms >= z->counted_ms + REUSE_MS) {
		z->counted_ms = now_ms;
		map_release(&z->zones);
		map_init(&z->zones, 0);
		subject_table_each(subjects, count_subject, z);
	}
	index = map_find(&z->zones, zone);
	if (index == NULL)
		return (struct alert_census){ .size = 0 };
	return z->counts[*index];
}

void zone_census_release(struct zone_census *z)
{
	map_release(&z->zones);
	mem_free(z->counts);
	*z = (struct zone_census){ .cap = 0 };
}
