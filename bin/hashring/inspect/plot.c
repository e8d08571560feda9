/*
 * hashring plot draws a ring as SVG, next to a bar chart of the node loads.
 *
 * With two rings, the inner circle is the old one, the outer circle is the new one, and the arcs
 * that move are marked between them. Each node has one color throughout. Its name labels its bar
 * and is the tooltip of its arcs.
 */
#include <math.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "codec/svg.h"
#include "codec/xml.h"
#include "core/ring/ring.h"
#include "os/log.h"
#include "bin/hashring/pairs.h"
#include "bin/hashring/ring_load.h"
#include "bin/hashring/shares.h"
#include "bin/hashring/verbs.h"

#include "base/banned.h"

enum {
	LIMIT_DRAWN_NODES = 100, /* with more nodes, draw the loads farthest from 1 */
	LIMIT_DRAWN_NAME_BYTES = 24,
	SLICES = 2880, /* per circle, so a slice is 1/8 degree */
	MIDDLE_X = 240,
	MIDDLE_Y = 300,
	NAMES = 650, /* right edge of the node names */
	BARS = 660,
	BARS_WIDTH = 180,
	VALUES = 852,
	WIDTH = 1000,
	TOP = 80,
	ROW = 26,
	HEIGHT_MIN = 540
};

struct plot_config {
	struct ring_choice ring;
};

struct bar {
	uint32_t pair;
	double load[2], share[2]; /* before, after */
};

struct plot {
	const struct loaded_ring *rings[2]; /* old and new, or the same ring twice */
	struct node_pair *pairs;
	uint32_t pair_count;
	struct bar *bars;
	uint32_t *slices[2]; /* index in pairs of each slice's owner */
	bool has_two;
	struct buf svg;
};

static uint32_t node_index_in(const struct node_pair *p, int side)
{
	return side == 0 ? p->old : p->new;
}

static const char *name_of(const struct plot *p, uint32_t pair)
{
	const struct node_pair *n = &p->pairs[pair];

	return n->new != PAIRS_NONE ? p->rings[1]->spec.nodes[n->new].address
				    : p->rings[0]->spec.nodes[n->old].address;
}

/*
 * Format a node's color as "#rrggbb". Consecutive nodes get distant hues and cycle through three
 * lightness levels.
 */
static const char *colour_of(uint32_t pair, char text[static 8])
{
	static const double lightness[] = { 0.48, 0.64, 0.36 };
	double hue = fmod(pair * 0.381966, 1) * 12, light = lightness[pair % 3];
	double depth = 0.62 * fmin(light, 1 - light);
	unsigned parts[3];

	for (unsigned i = 0; i < 3; i++) {
		double k = fmod((i == 0 ? 0 : i == 1 ? 8 : 4) + hue, 12);

		parts[i] =
			(unsigned)(255 * (light - depth * fmax(-1, fmin(fmin(k - 3, 9 - k), 1))));
	}
	(void)snprintf(text, 8, "#%02x%02x%02x", parts[0] & 255, parts[1] & 255, parts[2] & 255);
	return text;
}

/* --- Circles */

static void cut_slices(struct plot *p, int side)
{
	const struct loaded_ring *l = p->rings[side];
	size_t count = ring_arc_count(l->ring), arc = 0;
	double size = (double)(UINT64_MAX >> (64 - key_hash_bits(l->spec.hash))) + 1;
	uint32_t *pair_at = mem_zalloc(l->spec.node_count, sizeof(*pair_at));

	for (uint32_t i = 0; i < p->pair_count; i++)
		if (node_index_in(&p->pairs[i], side) != PAIRS_NONE)
			pair_at[node_index_in(&p->pairs[i], side)] = i;
	p->slices[side] = mem_zalloc(SLICES, sizeof(p->slices[side][0]));
	for (unsigned i = 0; i < SLICES; i++) {
		double middle = (i + 0.5) / SLICES * size;
		uint32_t node;

		while (arc < count && (double)ring_arc_end(l->ring, arc, &node) < middle)
			arc++;
		(void)ring_arc_end(l->ring, arc < count ? arc : 0, &node);
		p->slices[side][i] = pair_at[node];
	}
	mem_free(pair_at);
}

/* Return the sine of a slice's angle. Add SLICES / 4 to get the cosine. */
static double sine_of(unsigned slice)
{
	return sin(2 * M_PI * slice / SLICES);
}

static void add_coordinates(struct buf *b, unsigned slice, int radius)
{
	buf_addf(b, "%.1f %.1f", MIDDLE_X + radius * sine_of(slice),
		 MIDDLE_Y - radius * sine_of(slice + SLICES / 4));
}

/*
 * Append an arc between two slices, which count clockwise from the top. It must not exceed half the
 * circle.
 */
static void add_arc(struct buf *b, unsigned from, unsigned to, int radius)
{
	buf_add_char(b, 'M');
	add_coordinates(b, from, radius);
	buf_addf(b, "A%d %d 0 0 1 ", radius, radius);
	add_coordinates(b, to, radius);
}

static void begin_path(struct buf *b, const char *colour, int width)
{
	buf_addf(b, "<path fill=\"none\" stroke=\"%s\" stroke-width=\"%d\" d=\"", colour, width);
}

/*
 * Return the end of the run of slices with one owner that starts at from, limited to half the
 * circle.
 */
static unsigned end_of_run(const uint32_t *slices, unsigned from)
{
	unsigned to = from + 1;

	while (to < SLICES && slices[to] == slices[from] && to - from < SLICES / 2)
		to++;
	return to;
}

static void draw_circle(struct plot *p, int side, int radius, int width)
{
	const uint32_t *slices = p->slices[side];
	char colour[8];

	for (uint32_t pair = 0; pair < p->pair_count; pair++) {
		bool is_begun = false;

		for (unsigned from = 0, to; from < SLICES; from = to) {
			to = end_of_run(slices, from);
			if (slices[from] != pair)
				continue;
			if (!is_begun)
				begin_path(&p->svg, colour_of(pair, colour), width);
			is_begun = true;
			add_arc(&p->svg, from, to, radius);
		}
		if (!is_begun)
			continue;
		buf_add_str(&p->svg, "\"><title>");
		xml_add_text(&p->svg, span_str(name_of(p, pair)));
		buf_add_str(&p->svg, "</title></path>\n");
	}
}

/* Mark the slices whose owner changes. */
static void draw_moves(struct plot *p, int radius, int width)
{
	begin_path(&p->svg, "#111111", width);
	buf_add_str(&p->svg, "M0 0"); /* an empty path is invalid */
	for (unsigned from = 0, to; from < SLICES; from = to) {
		bool moves = p->slices[0][from] != p->slices[1][from];

		for (to = from + 1; to < SLICES && to - from < SLICES / 2 &&
				    (p->slices[0][to] != p->slices[1][to]) == moves;)
			to++;
		if (moves)
			add_arc(&p->svg, from, to, radius);
	}
	buf_add_str(&p->svg, "\"><title>moves</title></path>\n");
}

static void draw_ring(struct plot *p)
{
	const char *middle = "text-anchor=\"middle\" fill=\"#555555\"";

	if (ring_arc_count(p->rings[0]->ring) == 0 || ring_arc_count(p->rings[1]->ring) == 0) {
		svg_text(&p->svg, MIDDLE_X, MIDDLE_Y, middle, "this layout has no circle");
		return;
	}
	cut_slices(p, 1);
	if (!p->has_two) {
		draw_circle(p, 1, 180, 50);
		return;
	}
	cut_slices(p, 0);
	draw_circle(p, 0, 130, 40);
	draw_circle(p, 1, 190, 40);
	svg_text(&p->svg, MIDDLE_X, MIDDLE_Y - 14, middle, "inside: before");
	svg_text(&p->svg, MIDDLE_X, MIDDLE_Y + 6, middle, "outside: after");
	if (!ring_hash_alike(p->rings[0]->ring, p->rings[1]->ring))
		return; /* positions on the two circles are not comparable */
	draw_moves(p, 160, 8);
	svg_text(&p->svg, MIDDLE_X, MIDDLE_Y + 26, middle, "black: moves");
}

/* --- Bars */

static void measure(struct plot *p, int side)
{
	const struct ring_spec *spec = &p->rings[side]->spec;
	double *wanted = shares_wanted(spec),
	       *shares = mem_zalloc(spec->node_count, sizeof(*shares));

	(void)shares_measure(p->rings[side]->ring, spec->node_count, shares);
	for (uint32_t i = 0; i < p->pair_count; i++) {
		uint32_t place = node_index_in(&p->pairs[i], side);

		p->bars[i].pair = i;
		if (place == PAIRS_NONE || wanted[place] <= 0)
			continue;
		p->bars[i].share[side] = shares[place];
		p->bars[i].load[side] = shares[place] / wanted[place];
	}
	mem_free(wanted);
	mem_free(shares);
}

static int by_distance(const void *left, const void *right)
{
	const struct bar *a = left, *b = right;
	double far_a = fabs(a->load[1] - 1), far_b = fabs(b->load[1] - 1);

	return far_a != far_b ? (far_a > far_b ? -1 : 1) : a->pair < b->pair ? -1 : 1;
}

static void draw_bar(struct plot *p, const struct bar *bar, int y, double scale)
{
	const struct node_pair *pair = &p->pairs[bar->pair];
	char colour[8];

	buf_addf(&p->svg, "<text x=\"%d\" y=\"%d\" text-anchor=\"end\">", NAMES, y + 13);
	xml_add_label(&p->svg, span_str(name_of(p, bar->pair)), LIMIT_DRAWN_NAME_BYTES);
	buf_addf(&p->svg,
		 "</text>\n<rect x=\"%d\" y=\"%d\" width=\"%.1f\" height=\"%d\" fill=\"%s\"/>\n",
		 BARS, y, bar->load[1] * scale, p->has_two ? 12 : 18, colour_of(bar->pair, colour));
	if (p->has_two)
		buf_addf(&p->svg,
			 "<rect x=\"%d\" y=\"%d\" width=\"%.1f\" height=\"6\" fill=\"%s\"/>\n",
			 BARS, y + 13, bar->load[0] * scale,
			 pair->new == PAIRS_NONE ? colour : "#b5b5b5");
	buf_addf(&p->svg, "<text x=\"%d\" y=\"%d\" fill=\"#555555\">", VALUES, y + 13);
	if (pair->old == PAIRS_NONE)
		buf_add_str(&p->svg, "joins: ");
	if (pair->new == PAIRS_NONE)
		buf_add_str(&p->svg, "leaves");
	else
		buf_addf(&p->svg, "%.2f (%.1f %%)", bar->load[1], bar->share[1] * 100);
	buf_add_str(&p->svg, "</text>\n");
}

static void draw_bars(struct plot *p, uint32_t count)
{
	double most = 1.2, scale;

	if (count < p->pair_count)
		qsort(p->bars, p->pair_count, sizeof(p->bars[0]), by_distance);
	for (uint32_t i = 0; i < count; i++)
		most = fmax(most, fmax(p->bars[i].load[0], p->bars[i].load[1]));
	scale = BARS_WIDTH / most;
	for (uint32_t i = 0; i < count; i++)
		draw_bar(p, &p->bars[i], TOP + ROW * (int)i, scale);
	buf_addf(&p->svg, "<path d=\"M%.1f %dV%d\" stroke=\"#111111\" stroke-dasharray=\"3 3\"/>\n",
		 BARS + scale, TOP - 8, TOP + ROW * (int)count);
	buf_addf(&p->svg, "<text x=\"%.1f\" y=\"%d\" text-anchor=\"middle\">1</text>\n",
		 BARS + scale, TOP - 12);
}

static void draw(struct plot *p)
{
	uint32_t count = p->pair_count < LIMIT_DRAWN_NODES ? p->pair_count : LIMIT_DRAWN_NODES;
	int height = TOP + ROW * (int)count + 20;

	height = height < HEIGHT_MIN ? HEIGHT_MIN : height;
	svg_document_begin(&p->svg, WIDTH, height, "sans-serif", 13);
	buf_addf(&p->svg, "<text x=\"20\" y=\"30\" font-size=\"17\">Layout %s, %u node%s</text>\n",
		 ring_layout_names[p->rings[1]->spec.layout], p->rings[1]->spec.node_count,
		 p->rings[1]->spec.node_count == 1 ? "" : "s");
	svg_text(&p->svg, NAMES, 30, "text-anchor=\"end\"", "Load");
	svg_text(&p->svg, BARS, 30, "fill=\"#555555\"",
		 p->has_two ? "1 is the fair share; grey: before" : "1 is the fair share");
	if (count < p->pair_count)
		buf_addf(&p->svg,
			 "<text x=\"%d\" y=\"48\" fill=\"#555555\">the %u of %u nodes that "
			 "are farthest from it</text>\n",
			 BARS, count, p->pair_count);
	draw_ring(p);
	draw_bars(p, count);
	svg_document_end(&p->svg);
}

static void plot(const struct loaded_ring *old, const struct loaded_ring *new, struct out *out)
{
	struct plot p = { .rings = { old, new },
			  .has_two = old != new,
			  .svg = BUF_INIT(LIMIT_CONFIG_BYTES) };

	p.pairs = pairs_of(&old->spec, &new->spec, &p.pair_count);
	p.bars = mem_zalloc(p.pair_count, sizeof(p.bars[0]));
	measure(&p, 0);
	measure(&p, 1);
	draw(&p);
	out_add(out, buf_span(&p.svg));
	buf_release(&p.svg);
	mem_free(p.pairs);
	mem_free(p.bars);
	mem_free(p.slices[0]);
	mem_free(p.slices[1]);
}

static enum exit_code plot_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct plot_config *c = config;
	struct ring_choice choice = c->ring;
	bool has_ring_option = choice.path != NULL || choice.nodes != NULL;
	size_t ring_count = operands.count + has_ring_option;
	struct loaded_ring old, new;
	enum exit_code code;

	if (ring_count > 2) {
		log_error("cannot plot more than two rings (see hashring plot --help)");
		return EXIT_USAGE;
	}
	if (!has_ring_option && operands.count > 0)
		choice.path = operands.items[0];
	code = loaded_ring_open(&old, &choice, false, 1);
	if (code != EXIT_YES)
		return code;
	if (ring_count == 1) {
		plot(&old, &old, out);
	} else {
		choice = (struct ring_choice){ .path = operands.items[operands.count - 1],
					       .layout = c->ring.layout };
		code = loaded_ring_open(&new, &choice, false, 1);
		if (code == EXIT_YES) {
			plot(&old, &new, out);
			loaded_ring_release(&new);
		}
	}
	loaded_ring_release(&old);
	return code;
}

static struct plot_config plot_config = { .ring = { .layout = -1 } };

/* clang-format off */
static const struct opt plot_options[] = {
	RING_OPTIONS(plot_config),
	{ .name = NULL },
};
/* clang-format on */

const struct opt_verb plot_verb = {
	.name = "plot",
	.summary = "Draw the ring and its node loads as SVG, or compare two rings.",
	.operands = "[OLD [NEW]]",
	.hint = OPT_HINT_FILE,
	.operands_max = 2,
	.options = plot_options,
	.config = &plot_config,
	.run = plot_run,
};
