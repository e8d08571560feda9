/*
 * Both axes are logarithmic. A hollow point is a setting with no false suspicion, plotted as if
 * there had been one in the whole run. Each curve has its own color and a label at its end.
 */
#include "curves.h"

#include <math.h>
#include <stdio.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/limit.h"
#include "base/num.h"
#include "codec/svg.h"
#include "os/fd.h"
#include "os/file.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	WIDTH = 860,
	HEIGHT = 520,
	LEFT = 70,
	RIGHT = 740, /* edges of the plot area; labels go to its right */
	TOP = 40,
	BOTTOM = 460,
	LINE = 15,
	NAME_WIDTH = 70
};

static const double least = 0.001; /* lower bound, to keep logarithms finite */

struct range {
	double low, high;
};

struct point {
	double x, y;
};

struct drawing {
	struct buf *svg;
	struct range detect, every; /* in seconds */
	struct point names[CURVES_MAX];
	size_t name_count;
};

const char *curves_name(const struct candidate_rule *rule, char text[static CURVES_NAME_BYTES])
{
	char time[NUM_TEXT_BYTES];

	if (candidate_has_time(rule->kind))
		(void)snprintf(text, CURVES_NAME_BYTES, "%s:%s", candidate_name(rule->kind),
			       num_duration_text((uint64_t)lround(rule->setting * 1000), time));
	else
		(void)snprintf(text, CURVES_NAME_BYTES, "%s:%g", candidate_name(rule->kind),
			       (double)lround(rule->setting * 1000) / 1000);
	return text;
}

/* Return the time between false suspicions, or the length of the run if there were none. */
static double every_of(const struct quality_result *r)
{
	return r->mistakes == 0 ? r->time : r->every.value;
}

static void widen(struct range *r, double value)
{
	r->low = fmin(r->low, fmax(value, least));
	r->high = fmax(r->high, fmax(value, 2 * least));
}

static double part_of(const struct range *r, double value)
{
	return log(fmax(value, least) / r->low) / log(r->high / r->low);
}

static double x_of(const struct drawing *d, double detect)
{
	return LEFT + (RIGHT - LEFT) * part_of(&d->detect, detect);
}

static double y_of(const struct drawing *d, double every)
{
	return BOTTOM - (BOTTOM - TOP) * part_of(&d->every, every);
}

static void draw_axes(const struct drawing *d)
{
	static const uint64_t marks_ms[] = { 10,         50,          100,      200,
					     500,        1000,        2000,     5000,
					     10000,      30000,       60000,    600000,
					     3600000,    6 * 3600000, 86400000, 604800000,
					     2592000000, 31536000000 };
	char text[NUM_TEXT_BYTES];

	buf_addf(d->svg,
		 "<text x=\"%d\" y=\"24\" font-size=\"15\">Time between mistakes, against the "
		 "longest time from a failure to its detection</text>\n",
		 LEFT);
	for (size_t i = 0; i < sizeof(marks_ms) / sizeof(marks_ms[0]); i++) {
		double value = (double)marks_ms[i] / 1000;

		(void)num_duration_text(marks_ms[i], text);
		if (value >= d->detect.low && value <= d->detect.high)
			buf_addf(d->svg,
				 "<path d=\"M%.1f %dV%d\" stroke=\"#e0e0e0\"/><text x=\"%.1f\" "
				 "y=\"%d\" text-anchor=\"middle\">%s</text>\n",
				 x_of(d, value), TOP, BOTTOM, x_of(d, value), BOTTOM + 20, text);
		if (value >= d->every.low && value <= d->every.high)
			buf_addf(d->svg,
				 "<path d=\"M%d %.1fH%d\" stroke=\"#e0e0e0\"/><text x=\"%d\" "
				 "y=\"%.1f\" text-anchor=\"end\">%s</text>\n",
				 LEFT, y_of(d, value), RIGHT, LEFT - 8, y_of(d, value) + 4, text);
	}
}

/* Place a label at (x, y), moving it down until it overlaps no other label. */
static struct point find_room(struct drawing *d, double x, double y)
{
	for (size_t i = 0; i < d->name_count; i++)
		if (fabs(d->names[i].x - x) < NAME_WIDTH && fabs(d->names[i].y - y) < LINE) {
			y = d->names[i].y + LINE;
			i = (size_t)-1; /* recheck all labels */
		}
	d->names[d->name_count++] = (struct point){ x, y };
	return (struct point){ x, y };
}

static void draw_curve(struct drawing *d, const struct trial *trials, size_t size)
{
	static const char *const colours[CANDIDATE_KINDS] = {
		[CANDIDATE_NFDE] = "#1b5e20",      [CANDIDATE_FIXED] = "#616161",
		[CANDIDATE_PHI] = "#b3261e",       [CANDIDATE_AKKA] = "#e08a00",
		[CANDIDATE_CASSANDRA] = "#1565c0", [CANDIDATE_BERTIER] = "#8e24aa",
	};
	enum candidate_kind kind = trials[0].rule.kind;
	const char *colour = colours[kind];
	const struct quality_result *last = &trials[size - 1].result;
	struct point name =
		find_room(d, x_of(d, last->detect_max) + 10, y_of(d, every_of(last)) + 4);

	buf_addf(d->svg, "<path fill=\"none\" stroke=\"%s\" stroke-width=\"2\" d=\"", colour);
	for (size_t i = 0; i < size; i++)
		buf_addf(d->svg, "%c%.1f %.1f", i == 0 ? 'M' : 'L',
			 x_of(d, trials[i].result.detect_max),
			 y_of(d, every_of(&trials[i].result)));
	buf_add_str(d->svg, "\"/>\n");
	for (size_t i = 0; i < size; i++)
		buf_addf(d->svg,
			 "<circle cx=\"%.1f\" cy=\"%.1f\" r=\"3.5\" fill=\"%s\" stroke=\"%s\"/>\n",
			 x_of(d, trials[i].result.detect_max), y_of(d, every_of(&trials[i].result)),
			 trials[i].result.mistakes == 0 ? "#ffffff" : colour, colour);
	buf_addf(d->svg, "<text x=\"%.1f\" y=\"%.1f\" fill=\"%s\">%s</text>\n", name.x, name.y,
		 colour, candidate_name(kind));
}

static enum exit_code write_file(const char *path, const struct buf *svg)
{
	struct file_replace file = FILE_REPLACE_INIT;
	struct err err;
	int r = buf_error(svg);

	r = r < 0 ? err_set_errno(&err, r) : file_replace_open(&file, path, &err);
	if (r == 0) {
		r = fd_write(file.fd, buf_span(svg));
		r = r < 0 ? err_set_errno(&err, r) : file_replace_commit(&file, &err);
	}
	if (r < 0)
		log_error("--svg %s: %s", path, err.text);
	file_replace_release(&file);
	return r < 0 ? exit_not_written(r) : EXIT_YES;
}

enum exit_code curves_draw(const char *path, const struct trial *trials, size_t count, size_t size)
{
	struct buf svg = BUF_INIT(LIMIT_CONFIG_BYTES);
	struct drawing d = { .svg = &svg, .detect = { HUGE_VAL, 0 }, .every = { HUGE_VAL, 0 } };
	enum exit_code code;

	for (size_t i = 0; i < count * size; i++) {
		widen(&d.detect, trials[i].result.detect_max);
		widen(&d.every, every_of(&trials[i].result));
	}
	widen(&d.detect, 2 * d.detect.low); /* avoid an empty range for a single point */
	widen(&d.every, 2 * d.every.low);
	svg_document_begin(&svg, WIDTH, HEIGHT, "sans-serif", 12);
	draw_axes(&d);
	for (size_t i = 0; i < count; i++)
		draw_curve(&d, trials + i * size, size);
	svg_text(&svg, LEFT, HEIGHT - 12, "fill=\"#444444\"",
		 "Up and left is better. Hollow: no mistake in the whole time.");
	svg_document_end(&svg);
	code = write_file(path, &svg);
	buf_release(&svg);
	return code;
}
