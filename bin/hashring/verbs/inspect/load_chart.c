/*
 * Draws the load of each node as a bar chart, for `hashring plot`.
 *
 * The bars are sorted by load and arranged in panels, which all have the same scale. Each zone gets
 * a panel. If the ring has no zones, each column of the chart is a panel. For a very large ring, a
 * panel shows only its highest and lowest bars.
 */
#include "bin/hashring/verbs/inspect/load_chart.h"

#include <math.h>
#include <stdlib.h>

#include "base/mem.h"
#include "bin/hashring/movement/pairs.h"
#include "bin/hashring/placement/shares.h"

#include "base/banned.h"

#define COLOR_NODE "#8fb3da"
#define COLOR_BUSY_NODE "#eb9a76"

enum {
	LIMIT_DRAWN_NODES = 120,
	LIMIT_DRAWN_ZONES = 24,
	ONE_COLUMN_ROWS = 16, /* with more rows than this, use several columns if they fit */
	COLUMNS_MAX = 3,
	COLUMN_GAP = 24,
	ROW_HEIGHT = 17,
	BAR_HEIGHT = 11,
	BAR_WIDTH_MIN = 84,
	VALUE_WIDTH = 44,
	NOTE_WIDTH = 46,
	LABEL_BYTES_MIN = 10,
	ZONE_BYTES = 24
};

/* A node or a zone. */
struct bar {
	const char *name; /* NULL for a node that stands for omitted ones, or the zone of no name */
	const char *note; /* why the node has no load, or that it is new; or NULL */
	double load, old_load; /* old_load is 0 if there is nothing to mark */
	uint32_t zone; /* the zone's number; the nodes without a zone have the highest */
	uint32_t order; /* breaks ties */
	uint32_t omitted; /* number of nodes that this row stands for */
};

struct panel {
	struct bar zone;
	struct bar *bars;
	uint32_t count;
};

struct load_chart {
	struct canvas *canvas;
	const struct ring_loads *old, *new;
	struct bar *bars;
	struct panel *panels;
	uint32_t bar_count, panel_count, columns;
	bool has_zones;
	double label_width, column_width; /* pixels; the label includes the value */
	double scale; /* pixels per unit of load */
};

/* Return a load without rounding noise, so that equal loads stay in the order of the ring file. */
static double load_of(double share, double wanted)
{
	return round(shares_load(share, wanted) * 1e9) / 1e9;
}

static uint32_t find_highest(const double *loads, uint32_t count)
{
	uint32_t highest = 0;

	for (uint32_t i = 1; i < count; i++)
		if (loads[i] > loads[highest])
			highest = i;
	return highest;
}

void ring_loads_init(struct ring_loads *l, const struct loaded_ring *loaded)
{
	uint32_t count = loaded->spec.node_count;
	double *wanted = shares_wanted(&loaded->spec), *zones_wanted;

	l->loaded = loaded;
	zones_init(&l->zones, &loaded->spec);
	/* of_node and of_zone first receive the actual shares of the data. */
	l->of_node = mem_zalloc(count, sizeof(l->of_node[0]));
	l->is_estimate = !shares_measure(loaded->ring, count, l->of_node);
	l->of_zone = zones_sum(&l->zones, l->of_node);
	zones_wanted = zones_sum(&l->zones, wanted);
	/* Convert them to loads, by dividing each by its fair share. */
	for (uint32_t i = 0; i < count; i++)
		l->of_node[i] = load_of(l->of_node[i], wanted[i]);
	for (uint32_t i = 0; i < l->zones.count; i++)
		l->of_zone[i] = load_of(l->of_zone[i], zones_wanted[i]);
	l->busiest_node = find_highest(l->of_node, count);
	l->busiest_zone =
		l->zones.count > 0 ? find_highest(l->of_zone, l->zones.count) : ZONES_NONE;
	mem_free(wanted);
	mem_free(zones_wanted);
}

void ring_loads_release(struct ring_loads *l)
{
	zones_release(&l->zones);
	mem_free(l->of_node);
	mem_free(l->of_zone);
}

/* --- Arranging the bars */

static int compare_loads(const struct bar *a, const struct bar *b)
{
	if (a->load != b->load)
		return a->load > b->load ? -1 : 1;
	if (a->order < b->order)
		return -1;
	return a->order > b->order ? 1 : 0;
}

static int compare_bars(const void *left, const void *right)
{
	const struct bar *a = left, *b = right;

	if (a->zone != b->zone)
		return a->zone < b->zone ? -1 : 1;
	return compare_loads(a, b);
}

static int compare_panels(const void *left, const void *right)
{
	const struct panel *a = left, *b = right;

	return compare_loads(&a->zone, &b->zone);
}

/* Return the number of a zone. Those that only the old ring has follow those of the new ring. */
static uint32_t number_zone(const struct load_chart *l, const char *name)
{
	uint32_t zone = zones_find(&l->new->zones, name);

	if (zone != ZONES_NONE || name == NULL)
		return zone;
	return l->new->zones.count + zones_find(&l->old->zones, name);
}

/*
 * Make the bar for a node that is in the old ring, the new ring or both; PAIRS_NONE marks a ring
 * that lacks it. In the chart of a single ring, l->old equals l->new, and no old load is marked.
 */
static struct bar bar_of_node(const struct load_chart *l, const struct node_pair *pair)
{
	const struct ring_node *n = pair->new != PAIRS_NONE
					    ? &l->new->loaded->spec.nodes[pair->new]
					    : &l->old->loaded->spec.nodes[pair->old];
	struct bar bar = { .name = n->address, .zone = l->has_zones ? number_zone(l, n->zone) : 0 };

	if (pair->new != PAIRS_NONE)
		bar.load = l->new->of_node[pair->new];
	if (pair->old != PAIRS_NONE && l->old != l->new)
		bar.old_load = l->old->of_node[pair->old];
	if (pair->new == PAIRS_NONE)
		bar.note = "leaves";
	else if (n->state != RING_STATE_UP)
		bar.note = ring_state_names[n->state];
	else if (pair->old == PAIRS_NONE)
		bar.note = "joins";
	return bar;
}

/*
 * Make the bar that heads a zone's panel. Zones are numbered as in the new ring, and a zone that
 * only the old ring has is numbered new->count plus its old number. In the chart of a single ring,
 * l->old equals l->new, and no old load is marked.
 */
static struct bar bar_of_zone(const struct load_chart *l, uint32_t zone)
{
	const struct zones *old = &l->old->zones, *new = &l->new->zones;
	struct bar bar = { .order = zone };
	uint32_t old_zone;

	if (!l->has_zones || zone == ZONES_NONE)
		return bar;
	bar.name = zone < new->count ? zones_name(new, zone) : zones_name(old, zone - new->count);
	old_zone = zones_find(old, bar.name);
	if (zone < new->count)
		bar.load = l->new->of_zone[zone];
	else
		bar.note = "leaves";
	if (old_zone != ZONES_NONE && l->old != l->new)
		bar.old_load = l->old->of_zone[old_zone];
	return bar;
}

/*
 * Make a bar for each node of either ring, and group the bars into one panel per zone. Both the
 * bars in a panel and the panels are sorted by descending load.
 */
static void make_panels(struct load_chart *l)
{
	struct node_pair *pairs =
		pairs_of(&l->old->loaded->spec, &l->new->loaded->spec, &l->bar_count);

	l->bars = mem_zalloc(l->bar_count, sizeof(l->bars[0]));
	/* Leave room for split_panel, which makes a panel for each column. */
	l->panels = mem_zalloc((size_t)l->bar_count + COLUMNS_MAX, sizeof(l->panels[0]));
	for (uint32_t i = 0; i < l->bar_count; i++) {
		l->bars[i] = bar_of_node(l, &pairs[i]);
		l->bars[i].order = i;
	}
	qsort(l->bars, l->bar_count, sizeof(l->bars[0]), compare_bars);
	/* The bars are now sorted by zone, so start a panel wherever the zone changes. */
	for (uint32_t i = 0; i < l->bar_count; i++) {
		if (i == 0 || l->bars[i].zone != l->bars[i - 1].zone)
			l->panels[l->panel_count++] =
				(struct panel){ .zone = bar_of_zone(l, l->bars[i].zone),
						.bars = &l->bars[i] };
		l->panels[l->panel_count - 1].count++;
	}
	qsort(l->panels, l->panel_count, sizeof(l->panels[0]), compare_panels);
	mem_free(pairs);
}

/* Reduce a panel to rows rows by replacing its middle bars with one row. */
static void shorten_panel(struct panel *p, uint32_t rows)
{
	uint32_t head = rows / 2, omitted = p->count - rows + 1;

	if (p->count <= rows)
		return;
	p->bars[head] = (struct bar){ .omitted = omitted };
	for (uint32_t i = head + 1; i < rows; i++)
		p->bars[i] = p->bars[i + omitted - 1];
	p->count = rows;
}

/* Divide the only panel into one for each column. */
static void split_panel(struct load_chart *l)
{
	struct panel all = l->panels[0];
	uint32_t rows = (all.count + l->columns - 1) / l->columns;

	l->panel_count = 0;
	for (uint32_t at = 0; at < all.count; at += rows)
		l->panels[l->panel_count++] =
			(struct panel){ .bars = all.bars + at,
					.count = all.count - at < rows ? all.count - at : rows };
}

/*
 * Choose the width of the labels, the number of columns and the scale of the bars, so that the
 * longest label and the highest load fit into a column.
 */
static void choose_sizes(struct load_chart *chart)
{
	size_t label_bytes = chart->canvas->name_bytes;
	double fixed_width, highest_load = SHARES_BUSY_LOAD;
	double width = CANVAS_RIGHT - CANVAS_LEFT + COLUMN_GAP;
	uint32_t rows = chart->bar_count + (chart->has_zones ? chart->panel_count : 0);
	bool has_notes = false;

	for (const struct panel *panel = chart->panels; panel < chart->panels + chart->panel_count;
	     panel++) {
		size_t zone_bytes = panel->zone.name == NULL ? 0 : span_str(panel->zone.name).len;

		/* A zone's name is bold, which is an eighth wider. */
		zone_bytes = (zone_bytes < ZONE_BYTES ? zone_bytes : ZONE_BYTES) * 9 / 8;
		label_bytes = zone_bytes > label_bytes ? zone_bytes : label_bytes;
		highest_load = fmax(highest_load, fmax(panel->zone.load, panel->zone.old_load));
		for (const struct bar *bar = panel->bars; bar < panel->bars + panel->count; bar++) {
			highest_load = fmax(highest_load, fmax(bar->load, bar->old_load));
			has_notes = has_notes || bar->note != NULL;
		}
	}
	chart->label_width =
		fmax((double)label_bytes, LABEL_BYTES_MIN) * CANVAS_CHAR_WIDTH + VALUE_WIDTH;
	/* A column needs this much besides its bars. */
	fixed_width = chart->label_width + (has_notes ? NOTE_WIDTH : 4) + COLUMN_GAP;
	/*
	 * Use several columns for a long chart, but only as many as leave room for the bars and,
	 * with zones, as there are panels.
	 */
	chart->columns = rows > ONE_COLUMN_ROWS ? COLUMNS_MAX : 1;
	while (chart->columns > 1 && (width / chart->columns < fixed_width + BAR_WIDTH_MIN ||
				      (chart->has_zones && chart->columns > chart->panel_count)))
		chart->columns--;
	if (chart->has_zones && chart->columns == 3 && chart->panel_count == 4)
		chart->columns = 2; /* two full rows of panels instead of 3 + 1 */
	chart->column_width = width / chart->columns;
	chart->scale = (chart->column_width - fixed_width) / highest_load;
}

/* --- Drawing */

/* Mark an earlier load with a circle, joined to the bar if it lies beyond its end. */
static void draw_before(struct canvas *c, double bar_end, double x, double y)
{
	buf_addf(&c->svg,
		 "<g stroke=\"" COLOR_MUTED "\"><path d=\"M%.1f %.1fH%.1f\"/>"
		 "<circle cx=\"%.1f\" cy=\"%.1f\" r=\"2.8\" fill=\"#ffffff\"/></g>\n",
		 fmin(bar_end, x), y, x, x, y);
}

/*
 * Draw everything in a row but the name: the load as a number and as a bar, a mark at the old load,
 * and a note such as "joins" or "down". x and y are the row's top left corner.
 */
static void draw_bar(struct load_chart *l, const struct bar *bar, double x, double y,
		     const char *color)
{
	struct canvas *c = l->canvas;
	struct canvas_box box = { x + l->label_width, y + 3, bar->load * l->scale, BAR_HEIGHT };
	/* The note goes to the right of the bar, the old load's mark and the line at load 1. */
	double farthest = fmax(1, fmax(bar->load, bar->old_load));

	canvas_text_begin(c, box.x - 6, y + 13,
			  bar->load > SHARES_BUSY_LOAD ? TEXT_END TEXT_PROBLEM TEXT_BOLD
						       : TEXT_END);
	/* Omit a load of 0 if the note explains it. */
	if (bar->load > 0 || bar->note == NULL)
		buf_addf(&c->svg, "%.*f", bar->load < 10 ? 2 : 0, bar->load);
	canvas_text_end(c);
	canvas_rect(c, &box, color);
	if (bar->old_load > 0)
		draw_before(c, box.x + box.width, box.x + bar->old_load * l->scale,
			    box.y + box.height / 2);
	if (bar->note != NULL)
		canvas_text(c, box.x + farthest * l->scale + 7, y + 13, TEXT_BOLD, bar->note);
}

static void draw_zone(struct load_chart *l, const struct bar *zone, double x, double y)
{
	struct canvas *c = l->canvas;

	if (zone->name == NULL) {
		canvas_text(c, x, y + 13, TEXT_BOLD TEXT_MUTED, "no zone");
		return;
	}
	canvas_text_begin(c, x, y + 13, TEXT_BOLD);
	canvas_add_zone(c, zone->name, ZONE_BYTES);
	canvas_text_end(c);
	draw_bar(l, zone, x, y, zone->load > SHARES_BUSY_LOAD ? COLOR_PROBLEM : COLOR_DATA);
}

static void draw_node(struct load_chart *l, const struct bar *node, double x, double y)
{
	struct canvas *c = l->canvas;

	canvas_text_begin(c, x, y + 13, node->load > 0 ? "" : TEXT_MUTED);
	if (node->omitted > 0)
		buf_addf(&c->svg, "(%u more)", node->omitted);
	else
		canvas_add_node(c, node->name);
	canvas_text_end(c);
	if (node->omitted == 0)
		draw_bar(l, node, x, y,
			 node->load > SHARES_BUSY_LOAD ? COLOR_BUSY_NODE : COLOR_NODE);
}

/* Draw a panel at the top of the unused area, and return its bottom. */
static double draw_panel(struct load_chart *l, const struct panel *p, double x)
{
	struct canvas *c = l->canvas;
	double y = c->y;

	if (l->has_zones) {
		draw_zone(l, &p->zone, x, y);
		y += ROW_HEIGHT + 2;
	}
	for (uint32_t i = 0; i < p->count; i++, y += ROW_HEIGHT)
		draw_node(l, &p->bars[i], x, y);
	/* Draw a dashed vertical line at load 1. */
	buf_addf(&c->svg,
		 "<path d=\"M%.1f %.1fV%.1f\" stroke=\"" COLOR_DARK
		 "\" stroke-dasharray=\"3 2\"/>\n",
		 x + l->label_width + l->scale, c->y, y);
	return y;
}

static void draw_panels(struct load_chart *l)
{
	struct canvas *c = l->canvas;
	double bottom = c->y;

	for (uint32_t i = 0; i < l->panel_count; i++) {
		uint32_t column = i % l->columns;

		if (column == 0 && i > 0)
			c->y = bottom + 12;
		bottom = fmax(bottom,
			      draw_panel(l, &l->panels[i], CANVAS_LEFT + column * l->column_width));
	}
	c->y = bottom;
}

#define LEGEND "The dashed line is load 1, the fair share by weight. Loads above 1.25 are orange."

/* Continue the heading's explanation, for a chart that compares two rings. */
static void explain_change(struct canvas *c)
{
	canvas_text(c, CANVAS_LEFT, c->y + 2, TEXT_MUTED,
		    "Fair shares shrink when weight is added elsewhere, so a bar can grow although "
		    "its node or zone receives no data.");
	c->y += 16;
}

void load_chart_draw(struct canvas *c, const struct ring_loads *old, const struct ring_loads *new)
{
	struct load_chart chart = { .canvas = c,
				    .old = old != NULL ? old : new,
				    .new = new,
				    .has_zones = new->zones.count > 1 };
	uint32_t zone_count;

	make_panels(&chart);
	zone_count = chart.panel_count;
	/* For a very large ring, keep only the busiest zones, and shorten each zone's panel. */
	chart.panel_count = zone_count < LIMIT_DRAWN_ZONES ? zone_count : LIMIT_DRAWN_ZONES;
	for (uint32_t i = 0; i < chart.panel_count && chart.bar_count > LIMIT_DRAWN_NODES; i++)
		shorten_panel(&chart.panels[i], LIMIT_DRAWN_NODES / chart.panel_count);
	choose_sizes(&chart);
	if (!chart.has_zones)
		split_panel(&chart); /* into one panel for each column */
	if (old != NULL)
		canvas_heading(c,
			       chart.has_zones ? "Load of each zone and node afterwards"
					       : "Load of each node afterwards",
			       LEGEND " A circle marks the load before.");
	else
		canvas_heading(c,
			       chart.has_zones ? "Load of each zone and node" : "Load of each node",
			       LEGEND);
	if (old != NULL)
		explain_change(c);
	draw_panels(&chart);
	if (zone_count > LIMIT_DRAWN_ZONES) {
		c->y += 2 * ROW_HEIGHT;
		canvas_text_begin(c, CANVAS_LEFT, c->y - 4, TEXT_MUTED);
		buf_addf(&c->svg, "Only the %d busiest of %u zones are shown.", LIMIT_DRAWN_ZONES,
			 zone_count);
		canvas_text_end(c);
	}
	mem_free(chart.bars);
	mem_free(chart.panels);
}
