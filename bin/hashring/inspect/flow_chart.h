/*
 * Draws the data that a ring change moves, as bands from the sending to the receiving nodes.
 */
#ifndef HASHRING_INSPECT_FLOW_CHART_H
#define HASHRING_INSPECT_FLOW_CHART_H

#include "engine/hashring/diff.h"
#include "canvas.h"

/* Add the chart to the canvas. diff must be finished, and have at least one move. */
void flow_chart_draw(struct canvas *c, const struct ring_diff *diff);

#endif
