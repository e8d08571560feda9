/*
 * Draws the chart of `hashring plot` that shows the data moved by a ring change. Bands lead from
 * the nodes that send data to the nodes that receive it (a Sankey diagram).
 */
#ifndef HASHRING_VERBS_INSPECT_FLOW_CHART_H
#define HASHRING_VERBS_INSPECT_FLOW_CHART_H

#include "bin/hashring/movement/diff.h"
#include "bin/hashring/verbs/inspect/canvas.h"

/* Add the chart to the canvas. diff must be finished, and have at least one move. */
void flow_chart_draw(struct canvas *c, const struct ring_diff *diff);

#endif
