/*
 * `hashring plot` draws an SVG picture of the node loads of a ring, or of the data that a ring
 * change moves.
 *
 * The most important figure is at the top. The picture of a change shows the share of the data that
 * moves, then the flows between nodes, and then the resulting loads. The picture of a single ring
 * shows the highest load, and then all loads.
 */
#include <math.h>
#include <stddef.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/num.h"
#include "codec/svg.h"
#include "core/ring/ring.h"
#include "os/log.h"
#include "bin/hashring/movement/diff.h"
#include "bin/hashring/placement/shares.h"
#include "bin/hashring/placement/zones.h"
#include "bin/hashring/verbs/inspect/canvas.h"
#include "bin/hashring/verbs/inspect/flow_chart.h"
#include "bin/hashring/verbs/inspect/load_chart.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

#define TEXT_HEADLINE TEXT_BOLD " font-size=\"28\""
#define TEXT_SUMMARY " font-size=\"14\""

enum {
	HEADLINE_Y = 48,
	SETTINGS_Y = 70,
	LINE_HEIGHT = 21,
	GAUGE_HEIGHT = 20
};

struct plot_config {
	struct ring_choice ring;
	struct replica_choice replicas;
};

/* Open a text element for the next line of the summary. */
static void begin_line(struct canvas *c, const char *attributes)
{
	c->y += LINE_HEIGHT;
	canvas_text_begin(c, CANVAS_LEFT, c->y, attributes);
}

static uint32_t count_active(const struct loaded_ring *l)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < l->spec.node_count; i++)
		count += loaded_ring_is_active(l, i);
	return count;
}

/*
 * Draw the line below the headline, which states what the figures are based on. It shows a changed
 * value as "OLD -> NEW", where &#8594; is the arrow.
 */
static void draw_settings(struct canvas *c, const struct loaded_ring *old,
			  const struct loaded_ring *new, bool is_estimate)
{
	uint32_t before = count_active(old), after = count_active(new);

	canvas_text_begin(c, CANVAS_LEFT, SETTINGS_Y, TEXT_MUTED);
	if (before != after)
		buf_addf(&c->svg, "%u &#8594; ", before);
	buf_addf(&c->svg, "%u active node%s, layout ", after, num_plural(after));
	if (old->spec.layout != new->spec.layout)
		buf_addf(&c->svg, "%s &#8594; ", ring_layout_names[old->spec.layout]);
	buf_add_str(&c->svg, ring_layout_names[new->spec.layout]);
	if (ring_replicas(new->ring) > 1)
		buf_addf(&c->svg, ", %u replicas%s", ring_replicas(new->ring),
			 ring_is_spread(new->ring) ? " spread across zones" : "");
	else
		buf_add_str(&c->svg, ", 1 replica");
	if (is_estimate)
		buf_add_str(&c->svg, "; estimated from random keys");
	canvas_text_end(c);
	c->y = SETTINGS_Y + 6;
}

static const char *style_of(double load)
{
	return load > SHARES_BUSY_LOAD ? TEXT_SUMMARY TEXT_PROBLEM TEXT_BOLD : TEXT_SUMMARY;
}

/* Name the busiest node and zone of new, and compare with old unless it is NULL. */
static void draw_busiest(struct canvas *c, const struct ring_loads *old,
			 const struct ring_loads *new)
{
	double load = new->of_node[new->busiest_node];

	begin_line(c, style_of(load));
	buf_add_str(&c->svg, old != NULL ? "Busiest node afterwards: " : "Busiest node: ");
	canvas_add_node(c, new->loaded->spec.nodes[new->busiest_node].address);
	buf_addf(&c->svg, ", with load %.2f", load);
	if (old != NULL)
		buf_addf(&c->svg, " (highest before: %.2f)", old->of_node[old->busiest_node]);
	canvas_text_end(c);
	if (new->zones.count < 2)
		return;
	load = new->of_zone[new->busiest_zone];
	begin_line(c, style_of(load));
	buf_add_str(&c->svg, old != NULL ? "Busiest zone afterwards: " : "Busiest zone: ");
	canvas_add_zone(c, zones_name(&new->zones, new->busiest_zone), CANVAS_NAME_BYTES);
	buf_addf(&c->svg, ", with load %.2f", load);
	if (old != NULL && old->zones.count > 1)
		buf_addf(&c->svg, " (highest before: %.2f)", old->of_zone[old->busiest_zone]);
	canvas_text_end(c);
}

/* Draw all data as a bar, with the part that moves and a mark at the ideal. */
static void draw_gauge(struct canvas *c, const struct diff_totals *t)
{
	struct canvas_box box = { CANVAS_LEFT, c->y + 8, CANVAS_RIGHT - CANVAS_LEFT, GAUGE_HEIGHT };
	double width = box.width, ideal_x = CANVAS_LEFT + t->ideal * width;

	canvas_rect(c, &box, COLOR_TRACK);
	box.width = t->moved * width;
	canvas_rect(c, &box, COLOR_DATA);
	/* Color the end of the moving part, for the data that moves between unchanged nodes. */
	box.x += (t->moved - t->needless) * width;
	box.width = t->needless * width;
	canvas_rect(c, &box, COLOR_PROBLEM);
	canvas_rect(c, &(struct canvas_box){ ideal_x - 0.5, box.y - 3, 1.5, GAUGE_HEIGHT + 18 },
		    COLOR_DARK);
	c->y = box.y + GAUGE_HEIGHT + 15;
	/* Put the mark's label on the side that has more room. */
	if (t->ideal < 0.5)
		canvas_text_begin(c, ideal_x + 6, c->y, "");
	else
		canvas_text_begin(c, ideal_x - 6, c->y, TEXT_END);
	buf_add_str(&c->svg, "ideal for this change: ");
	canvas_add_percent(c, t->ideal);
	canvas_text_end(c);
	/* Label the bar's right end only if the mark is far from it. */
	if (t->ideal < 0.5)
		canvas_text(c, CANVAS_RIGHT, c->y, TEXT_END TEXT_MUTED, "all data");
	c->y += 6;
}

/* Draw a line that starts with a percentage, unless that is 0. */
static void draw_share(struct canvas *c, double share, const char *attributes, const char *text)
{
	if (share <= 0)
		return;
	begin_line(c, attributes);
	canvas_add_percent(c, share);
	buf_add_str(&c->svg, text);
	canvas_text_end(c);
}

/*
 * Draw the picture of a ring change: the headline, the summary, the flows between nodes, and the
 * resulting loads.
 */
static void draw_change(struct canvas *c, const struct ring_loads *old,
			const struct ring_loads *new)
{
	const struct diff_totals *t;
	struct ring_diff diff;

	diff_init(&diff, old->loaded, new->loaded);
	diff_add_all(&diff);
	diff_finish(&diff);
	t = &diff.totals;
	diff_warn_if_unreliable(t);
	canvas_text_begin(c, CANVAS_LEFT, HEADLINE_Y, TEXT_HEADLINE);
	if (t->moved > 0)
		canvas_add_percent(c, t->moved);
	buf_add_str(&c->svg, t->moved > 0 ? " of the data moves" : "No data moves");
	canvas_text_end(c);
	draw_settings(c, old->loaded, new->loaded, t->is_estimate);
	if (t->moved > 0)
		draw_gauge(c, t);
	draw_share(c, t->needless, TEXT_SUMMARY TEXT_PROBLEM TEXT_BOLD,
		   " of the data moves between unchanged nodes (orange)");
	if (diff.replicas > 1) {
		draw_share(c, t->stranded, TEXT_SUMMARY TEXT_PROBLEM TEXT_BOLD,
			   " of the keys have all their replicas on nodes that are down");
		draw_share(c, t->copied, TEXT_SUMMARY, " of the keys have a replica that moves");
	}
	draw_busiest(c, old, new);
	if (t->moved > 0)
		flow_chart_draw(c, &diff);
	load_chart_draw(c, old, new);
	diff_release(&diff);
}

static void draw_ring(struct canvas *c, const struct ring_loads *l)
{
	shares_warn_if_unreliable(l->loaded->ring);
	canvas_text_begin(c, CANVAS_LEFT, HEADLINE_Y, TEXT_HEADLINE);
	buf_addf(&c->svg, "The busiest node has %.2f times its fair share",
		 l->of_node[l->busiest_node]);
	canvas_text_end(c);
	draw_settings(c, l->loaded, l->loaded, l->is_estimate);
	draw_busiest(c, NULL, l);
	load_chart_draw(c, NULL, l);
}

/* Draw the change from old to new, or only new if old is NULL. */
static void plot(const struct loaded_ring *old, const struct loaded_ring *new, struct out *out)
{
	struct buf svg = BUF_INIT(LIMIT_CONFIG_BYTES);
	struct ring_loads before, after;
	struct canvas c;

	canvas_init(&c, old != NULL ? &old->spec : &new->spec, &new->spec);
	ring_loads_init(&after, new);
	if (old != NULL) {
		ring_loads_init(&before, old);
		draw_change(&c, &before, &after);
		ring_loads_release(&before);
	} else {
		draw_ring(&c, &after);
	}
	canvas_explain_names(&c);
	svg_document_begin(&svg, CANVAS_WIDTH, (int)ceil(c.y) + CANVAS_LEFT, "sans-serif",
			   CANVAS_FONT_SIZE);
	buf_add(&svg, buf_span(&c.svg));
	svg_document_end(&svg);
	out_add(out, buf_span(&svg));
	buf_release(&svg);
	ring_loads_release(&after);
	canvas_release(&c);
}

/*
 * Run `hashring plot` for one ring, or for the change between two. The first ring comes from
 * --ring, -N or the first operand, and the second from the last operand.
 */
static enum exit_code plot_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct plot_config *c = config;
	struct ring_choice choice = c->ring;
	bool has_ring_option = choice.path != NULL || choice.nodes != NULL;
	size_t ring_count = operands.count + (has_ring_option ? 1 : 0);
	const bool reads_keys = false;
	struct loaded_ring old, new;
	enum exit_code code;

	if (ring_count > 2) {
		log_error("cannot plot more than two rings (see hashring plot --help)");
		return EXIT_USAGE;
	}
	if (!has_ring_option && operands.count > 0)
		choice.path = operands.items[0];
	code = loaded_ring_open_replicated(&old, &choice, reads_keys, &c->replicas);
	if (code != EXIT_YES)
		return code;
	if (ring_count < 2) {
		plot(NULL, &old, out);
	} else {
		choice.path = operands.items[operands.count - 1];
		choice.nodes = NULL;
		code = loaded_ring_open_next(&new, &old, &choice, reads_keys, &c->replicas);
		if (code == EXIT_YES) {
			plot(&old, &new, out);
			loaded_ring_release(&new);
		}
	}
	loaded_ring_release(&old);
	return code;
}

static struct plot_config plot_config = { .ring = { .layout = -1 }, .replicas = REPLICA_DEFAULTS };

static const struct opt plot_options[] = {
	RING_OPTIONS(plot_config),
	REPLICA_OPTIONS(plot_config),
	{ .name = NULL },
};

const struct opt_verb plot_verb = {
	.name = "plot",
	.summary = "Draw the loads of a ring, or the data that a change moves, as SVG.",
	.operands = "[OLD [NEW]]",
	.hint = OPT_HINT_FILE,
	.operands_max = 2,
	.options = plot_options,
	.config = &plot_config,
	.run = plot_run,
	.example = "hashring plot --nodes a,b,c >ring.svg\n",
};
