/*
 * Recovers the original ring positions (points) of the servers of haproxy, dalli and hash_ring, for
 * display. The points that lookups use differ, because peer_points_finish shifts them so that one
 * search serves all layouts.
 */
#include "core/ring/shifted.h"

#include "base/assert.h"
#include "base/mem.h"
#include "core/ring/points.h"

#include "base/banned.h"

struct point *shifted_points(const struct ring_spec *spec, size_t *count_out)
{
	struct point *points;
	uint32_t *counts;
	int r;

	if (spec->layout != RING_LAYOUT_HAPROXY && spec->layout != RING_LAYOUT_DALLI &&
	    spec->layout != RING_LAYOUT_HASH_RING)
		return NULL;
	counts = mem_zalloc(spec->node_count, sizeof(*counts));
	r = points_count(spec, counts, count_out, NULL);
	assert(r == 0);
	points = points_sorted(spec, counts, *count_out);
	for (size_t i = 0; i < *count_out; i++)
		points[i].at >>= 32;
	mem_free(counts);
	return points;
}

uint64_t shifted_point_at(enum ring_layout layout, const struct point *points, size_t count,
			  uint64_t hash)
{
	uint64_t before, after;
	size_t i = 0;

	while (i < count && points[i].at <= hash)
		i++;
	before = points[i > 0 ? i - 1 : count - 1].at;
	after = points[i < count ? i : 0].at;
	if (layout == RING_LAYOUT_HAPROXY)
		return (uint32_t)(hash - before) <= (uint32_t)(after - hash) ? before : after;
	return layout == RING_LAYOUT_DALLI ? before : after;
}
