/*
 * Draws the data that a ring change moves as a Sankey diagram, for `hashring plot`. The sending
 * nodes are on the left and the receiving nodes on the right, each side sorted by volume.
 *
 * If replicas are spread over a few zones, most data moves within its own zone. In that case, the
 * nodes are sorted by zone first.
 *
 * If a side has many nodes, only a few are shown individually: the nodes that were themselves
 * changed. If there are none, the nodes with the largest volume are shown, unless the ring has
 * between 2 and COMBINED_MAX zones. The other nodes are combined by zone, or into one group if
 * there are more zones than that, so that the chart has a bounded size.
 */
#include "bin/hashring/verbs/inspect/flow_chart.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "bin/hashring/movement/pairs.h"
#include "bin/hashring/placement/shares.h"
#include "bin/hashring/placement/zones.h"

#include "base/banned.h"

enum {
	NAMED_MAX = 6, /* nodes shown individually on a side that has too many */
	COMBINED_MAX = 6, /* with more zones than this, the other nodes form one group */
	ENDS_MAX = NAMED_MAX + COMBINED_MAX + 1,
	BANDS_HEIGHT = 150, /* of all bands together */
	END_HEIGHT = 40, /* the average is at most this */
	LABEL_HEIGHT = 16,
	GAP = 6,
	CAP_WIDTH = 8,
	PERCENT_WIDTH = 62,
	GROUP_BYTES = 15, /* a group's label without its zone */
	ZONE_BYTES = 22
};

/* A node, or a group of nodes, at which bands start or end. */
struct flow_end {
	uint32_t node; /* the largest, if there are several */
	uint32_t node_count;
	uint32_t zone; /* ZONES_NONE if there is no common zone */
	const char *section; /* the zone to sort by, or empty */
	bool is_group, is_changed;
	double share;
	double y; /* where the next band is attached */
};

struct flow_side {
	const struct diff_side *ring, *other;
	bool is_sender;
	struct zones zones;
	uint32_t *end_of; /* per node that sends or receives: its index in ends */
	struct flow_end ends[ENDS_MAX];
	uint32_t count;
	double x; /* where the bands are attached */
};

struct flow_chart {
	struct canvas *canvas;
	const struct ring_diff *diff;
	struct flow_side from, to;
	double scale; /* pixels per share */
};

/* --- Choosing the ends */

/* Order changed nodes first, and then by descending share. */
static int compare_ends(const void *left, const void *right)
{
	const struct flow_end *a = left, *b = right;

	if (a->is_changed != b->is_changed)
		return a->is_changed ? -1 : 1;
	if (a->share != b->share)
		return a->share > b->share ? -1 : 1;
	if (a->node < b->node)
		return -1;
	return a->node > b->node ? 1 : 0;
}

static int compare_sections(const void *left, const void *right)
{
	const struct flow_end *a = left, *b = right;
	int order = strcmp(a->section, b->section);

	if (order == 0 && a->is_group != b->is_group)
		return a->is_group ? 1 : -1;
	return order != 0 ? order : compare_ends(a, b);
}

/*
 * Return an end (a place where bands attach) for each node that sends or receives data on this
 * side, in the order of compare_ends. The caller frees the array.
 */
static struct flow_end *list_nodes(const struct flow_side *s, const struct moves *moves,
				   uint32_t *count_out)
{
	uint32_t node_count = s->zones.node_count, count = 0;
	struct flow_end *nodes = mem_zalloc(node_count, sizeof(*nodes));

	/* Sum the data of each node, and then compact the array to the nodes that have any. */
	for (const struct ring_move *m = moves->items; m < moves->items + moves->count; m++)
		nodes[s->is_sender ? m->route.from : m->route.to].share += m->share;
	for (uint32_t i = 0; i < node_count; i++)
		if (nodes[i].share > 0)
			nodes[count++] = (struct flow_end){ .node = i,
							    .node_count = 1,
							    .zone = s->zones.of[i],
							    .is_changed = !s->ring->is_unchanged[i],
							    .share = nodes[i].share };
	qsort(nodes, count, sizeof(nodes[0]), compare_ends);
	*count_out = count;
	return nodes;
}

/*
 * Return how many nodes of a side are shown individually. `nodes` has the changed nodes first, and
 * is then ordered by volume.
 */
static uint32_t count_named(const struct flow_side *s, const struct flow_end *nodes, uint32_t count)
{
	uint32_t changed = 0;

	/* All nodes fit. */
	if (count <= ENDS_MAX)
		return count;
	while (changed < NAMED_MAX && nodes[changed].is_changed)
		changed++;
	/* Show the changed nodes. If there are none, a few zones say enough, so show no node. */
	if (changed > 0 || (s->zones.count > 1 && s->zones.count <= COMBINED_MAX))
		return changed;
	return NAMED_MAX; /* the largest nodes */
}

/*
 * Add a node to the end that combines the nodes of its zone, and create that end if necessary. If
 * the ring has too many zones, there is a single group, whose zone is ZONES_NONE.
 */
static void add_to_group(struct flow_side *s, const struct flow_end *node)
{
	uint32_t zone = s->zones.count <= COMBINED_MAX ? s->zones.of[node->node] : ZONES_NONE;
	uint32_t i = 0;

	while (i < s->count && !(s->ends[i].is_group && s->ends[i].zone == zone))
		i++;
	if (i == s->count)
		s->ends[s->count++] =
			(struct flow_end){ .node = node->node, .zone = zone, .is_group = true };
	s->ends[i].node_count++;
	s->ends[i].share += node->share;
	s->end_of[node->node] = i;
}

/*
 * Sort the ends of a side, by zone first if replicas are spread over a few zones. Then update
 * s->end_of, the index of each node's end, for the count nodes in `nodes`.
 */
static void sort_ends(struct flow_side *s, const struct flow_end *nodes, uint32_t count)
{
	bool is_by_zone = ring_is_spread(s->ring->loaded->ring) && s->zones.count <= COMBINED_MAX;
	uint32_t new_index[ENDS_MAX] = { 0 }; /* of each end, by its index before the sort */

	for (struct flow_end *e = s->ends; e < s->ends + s->count; e++)
		e->section =
			is_by_zone && e->zone != ZONES_NONE ? zones_name(&s->zones, e->zone) : "";
	qsort(s->ends, s->count, sizeof(s->ends[0]), compare_sections);
	for (uint32_t i = 0; i < s->count; i++)
		new_index[s->end_of[s->ends[i].node]] = i;
	for (uint32_t i = 0; i < count; i++)
		s->end_of[nodes[i].node] = new_index[s->end_of[nodes[i].node]];
}

/*
 * Choose and order the ends of the sending or the receiving side of the chart. An end is where
 * bands attach, and stands for one node or a group. s->end_of maps each node to its end.
 */
static void side_init(struct flow_side *s, const struct ring_diff *d, bool is_sender)
{
	struct flow_end *nodes;
	uint32_t count, individual_count;

	s->is_sender = is_sender;
	s->ring = is_sender ? &d->old : &d->new;
	s->other = is_sender ? &d->new : &d->old;
	zones_init(&s->zones, &s->ring->loaded->spec);
	s->end_of = mem_zalloc(s->zones.node_count, sizeof(s->end_of[0]));
	nodes = list_nodes(s, &d->moves, &count);
	individual_count = count_named(s, nodes, count);
	/* The first nodes get an end of their own, and the others are combined into groups. */
	for (uint32_t i = 0; i < individual_count; i++) {
		s->end_of[nodes[i].node] = s->count;
		s->ends[s->count++] = nodes[i];
	}
	for (uint32_t i = individual_count; i < count; i++)
		add_to_group(s, &nodes[i]);
	sort_ends(s, nodes, count);
	mem_free(nodes);
}

static void side_release(struct flow_side *s)
{
	zones_release(&s->zones);
	mem_free(s->end_of);
}

/* --- Drawing */

/* Return what the change does to a node, or NULL if it is unchanged. */
static const char *change_of(const struct flow_side *s, uint32_t node)
{
	const struct ring_spec *here = &s->ring->loaded->spec, *there = &s->other->loaded->spec;
	uint32_t other = s->ring->index_in_other[node];

	if (s->ring->is_unchanged[node])
		return NULL;
	if (other == PAIRS_NONE)
		return s->is_sender ? "leaves" : "joins";
	if (there->nodes[other].state != RING_STATE_UP)
		return s->is_sender ? ring_state_names[there->nodes[other].state] : "returns";
	return shares_weight(here, node) != shares_weight(there, other) ? "reweighted" : "changed";
}

static void add_label(struct canvas *c, const struct flow_side *s, const struct flow_end *e)
{
	const char *change = change_of(s, e->node);

	if (e->node_count == 1) {
		canvas_add_node(c, s->ring->loaded->spec.nodes[e->node].address);
		if (change != NULL)
			buf_addf(&c->svg, " <tspan" TEXT_BOLD ">(%s)</tspan>", change);
	} else if (e->zone != ZONES_NONE) {
		buf_addf(&c->svg, "%u node%s in ", e->node_count, num_plural(e->node_count));
		canvas_add_zone(c, zones_name(&s->zones, e->zone), ZONE_BYTES);
	} else {
		buf_addf(&c->svg, "%u %snodes", e->node_count, s->count > 1 ? "other " : "");
	}
}

static double row_height(const struct flow_chart *f, const struct flow_end *e)
{
	return fmax(e->share * f->scale, LABEL_HEIGHT) + GAP;
}

static double side_height(const struct flow_chart *f, const struct flow_side *s)
{
	double height = 0;

	for (uint32_t i = 0; i < s->count; i++)
		height += row_height(f, &s->ends[i]);
	return height;
}

/*
 * Draw the ends of one side, vertically centered within height, and record where their bands start.
 * Each end, a node or group, has a short bar (its cap), a percentage and a label. These extend
 * outwards from s->x: to the left for the senders, and to the right for the receivers.
 */
static void draw_side(struct flow_chart *f, struct flow_side *s, double height)
{
	struct canvas *c = f->canvas;
	double y = c->y + (height - side_height(f, s)) / 2;
	double cap_x = s->is_sender ? s->x - CAP_WIDTH : s->x;
	double percent_x = s->is_sender ? cap_x - GAP : cap_x + CAP_WIDTH + PERCENT_WIDTH - GAP;
	double label_x = s->is_sender ? percent_x - PERCENT_WIDTH : percent_x + 2 * GAP;

	for (struct flow_end *e = s->ends; e < s->ends + s->count; e++) {
		double middle_y = y + row_height(f, e) / 2, band_height = e->share * f->scale;
		double baseline = middle_y + 4; /* centers the text vertically */

		e->y = middle_y - band_height / 2;
		canvas_rect(c, &(struct canvas_box){ cap_x, e->y, CAP_WIDTH, fmax(band_height, 1) },
			    COLOR_DARK);
		canvas_text_begin(c, label_x, baseline, s->is_sender ? TEXT_END : "");
		add_label(c, s, e);
		canvas_text_end(c);
		canvas_text_begin(c, percent_x, baseline, TEXT_END TEXT_MUTED);
		canvas_add_percent(c, e->share);
		canvas_text_end(c);
		y += row_height(f, e);
	}
}

/*
 * Draw a band whose thickness shows a share of the data, from a sender's end to a receiver's. Then
 * advance both ends, so that their next bands attach below this one.
 */
static void draw_band(struct flow_chart *f, struct flow_end *from, struct flow_end *to,
		      double share, const char *color)
{
	struct canvas *c = f->canvas;
	double left = f->from.x, right = f->to.x, middle = (left + right) / 2;
	double thickness = share * f->scale, visible_thickness = fmax(thickness, 0.5);

	if (share <= 0)
		return;
	/* The outline is a Bezier curve to the right, a line down, and a curve back. */
	buf_addf(&c->svg,
		 "<path fill=\"%s\" fill-opacity=\"0.5\" "
		 "d=\"M%.1f %.1fC%.1f %.1f %.1f %.1f %.1f %.1f"
		 "v%.1fC%.1f %.1f %.1f %.1f %.1f %.1fz\"><title>",
		 color, left, from->y, middle, from->y, middle, to->y, right, to->y,
		 visible_thickness, middle, to->y + visible_thickness, middle,
		 from->y + visible_thickness, left, from->y + visible_thickness);
	canvas_add_percent(c, share);
	buf_add_str(&c->svg, "</title></path>\n");
	from->y += thickness;
	to->y += thickness;
}

/*
 * Draw up to two bands from each sender's end to each receiver's: one for the necessary moves, and
 * one for the needless moves, which are those between unchanged nodes.
 */
static void draw_bands(struct flow_chart *f)
{
	const struct moves *moves = &f->diff->moves;
	double shares[ENDS_MAX][ENDS_MAX][2] = { 0 }; /* the last index is 1 for needless moves */

	for (const struct ring_move *m = moves->items; m < moves->items + moves->count; m++)
		shares[f->from.end_of[m->route.from]][f->to.end_of[m->route.to]]
		      [diff_is_needless(f->diff, &m->route)] += m->share;
	for (uint32_t i = 0; i < f->from.count; i++)
		for (uint32_t k = 0; k < f->to.count; k++) {
			draw_band(f, &f->from.ends[i], &f->to.ends[k], shares[i][k][0], COLOR_DATA);
			draw_band(f, &f->from.ends[i], &f->to.ends[k], shares[i][k][1],
				  COLOR_PROBLEM);
		}
}

static size_t label_length(const struct canvas *c, const struct flow_side *s,
			   const struct flow_end *e)
{
	const char *change = change_of(s, e->node);
	size_t zone = e->zone == ZONES_NONE ? 0 : strlen(zones_name(&s->zones, e->zone));

	if (e->node_count > 1)
		return GROUP_BYTES + (zone < ZONE_BYTES ? zone : ZONE_BYTES);
	return canvas_node_length(c, s->ring->loaded->spec.nodes[e->node].address) +
	       (change == NULL ? 0 : strlen(change) + sizeof(" ()"));
}

/* Return the width of the labels, percentages and caps of one side. */
static double margin_of(const struct canvas *c, const struct flow_side *s)
{
	double length = 0;

	for (uint32_t i = 0; i < s->count; i++)
		length = fmax(length, (double)label_length(c, s, &s->ends[i]));
	return length * CANVAS_CHAR_WIDTH + GAP + PERCENT_WIDTH + CAP_WIDTH;
}

static const char *explanation_of(const struct moves *moves)
{
	for (const struct ring_move *m = moves->items; m < moves->items + moves->count; m++)
		if (m->route.from != m->route.drop)
			return "Percentages refer to all stored data. The data of a node that is "
			       "down is copied from the other replicas.";
	return "Percentages refer to all stored data.";
}

void flow_chart_draw(struct canvas *c, const struct ring_diff *diff)
{
	struct flow_chart f = { .canvas = c, .diff = diff };
	double height;

	side_init(&f.from, diff, true); /* the senders */
	side_init(&f.to, diff, false); /* the receivers */
	/* Pixels per share: all bands together fill BANDS_HEIGHT, or less if there are few ends. */
	f.scale = fmin(BANDS_HEIGHT, END_HEIGHT * fmax(f.from.count, f.to.count)) /
		  diff->totals.moved;
	f.from.x = CANVAS_LEFT + margin_of(c, &f.from);
	f.to.x = CANVAS_RIGHT - margin_of(c, &f.to);
	height = fmax(side_height(&f, &f.from), side_height(&f, &f.to));
	canvas_heading(c, "Where the data moves", explanation_of(&diff->moves));
	canvas_text(c, f.from.x, c->y + 6, TEXT_END TEXT_BOLD, "from");
	canvas_text(c, f.to.x, c->y + 6, TEXT_BOLD, "to");
	c->y += 12;
	draw_side(&f, &f.from, height);
	draw_side(&f, &f.to, height);
	draw_bands(&f);
	c->y += height;
	side_release(&f.from);
	side_release(&f.to);
}
