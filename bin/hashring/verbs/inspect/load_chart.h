/*
 * Draws the bar chart of `hashring plot`, with one bar for the load of each node: its actual share
 * of the data divided by its fair share. The bars are grouped by zone and sorted, busiest first.
 */
#ifndef HASHRING_VERBS_INSPECT_LOAD_CHART_H
#define HASHRING_VERBS_INSPECT_LOAD_CHART_H

#include <stdint.h>

#include "bin/hashring/placement/zones.h"
#include "bin/hashring/verbs/inspect/canvas.h"
#include "bin/hashring/verbs/ring_load.h"

/* The measured balance of one ring. */
struct ring_loads {
	const struct loaded_ring *loaded;
	struct zones zones;
	double *of_node, *of_zone; /* loads; 0 without a fair share */
	uint32_t busiest_node, busiest_zone; /* busiest_zone is ZONES_NONE if there are no zones */
	bool is_estimate;
};

/* Measure a ring, which must outlive l. Release l with ring_loads_release. */
void ring_loads_init(struct ring_loads *l, const struct loaded_ring *loaded);
void ring_loads_release(struct ring_loads *l);

/* Add the loads of new to the canvas, and mark those of old unless it is NULL. */
void load_chart_draw(struct canvas *c, const struct ring_loads *old, const struct ring_loads *new);

#endif
