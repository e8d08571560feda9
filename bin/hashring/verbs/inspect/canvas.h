/*
 * The SVG canvas on which `hashring plot` draws its charts, from top to bottom. Coordinates are in
 * pixels. The drawing functions return no errors; a failure is recorded in the buffer that collects
 * the SVG text.
 */
#ifndef HASHRING_VERBS_INSPECT_CANVAS_H
#define HASHRING_VERBS_INSPECT_CANVAS_H

#include <stddef.h>

#include "base/buf.h"
#include "core/ring/spec.h"

enum {
	CANVAS_WIDTH = 960,
	CANVAS_LEFT = 24, /* margins */
	CANVAS_RIGHT = CANVAS_WIDTH - CANVAS_LEFT,
	CANVAS_FONT_SIZE = 12,
	CANVAS_NAME_BYTES = 32 /* longer names are shortened */
};

#define CANVAS_CHAR_WIDTH 7.4 /* a generous average, because the viewer selects the font */

#define COLOR_DATA "#3b76b8"
#define COLOR_PROBLEM "#d9541e"
#define COLOR_DARK "#22272e"
#define COLOR_MUTED "#5f6873"
#define COLOR_TRACK "#e6e9ed"

/* Attributes for text elements. */
#define TEXT_MUTED " fill=\"" COLOR_MUTED "\""
#define TEXT_PROBLEM " fill=\"" COLOR_PROBLEM "\""
#define TEXT_BOLD " font-weight=\"bold\""
#define TEXT_END " text-anchor=\"end\""

struct canvas {
	struct buf svg; /* the elements drawn so far */
	double y; /* top of the unused area */
	size_t name_bytes; /* length of the longest node name as it is drawn */
	const struct ring_spec *specs[2]; /* private */
	size_t prefix, suffix; /* private: bytes that all node names share, and that are omitted */
};

struct canvas_box {
	double x, y, width, height;
};

/*
 * Start a drawing of the nodes of two rings, which may be the same and must outlive c. Release c
 * with canvas_release.
 */
void canvas_init(struct canvas *c, const struct ring_spec *old, const struct ring_spec *new);
void canvas_release(struct canvas *c);

/* Fill a rectangle. */
void canvas_rect(struct canvas *c, const struct canvas_box *box, const char *color);

/* Open a text element whose baseline is at y. Append its content, and call canvas_text_end. */
void canvas_text_begin(struct canvas *c, double x, double y, const char *attributes);
void canvas_text_end(struct canvas *c);

/* Draw a text element. text is not escaped. */
void canvas_text(struct canvas *c, double x, double y, const char *attributes, const char *text);

/* Append a node's address to the open text element. If it is shortened, it is also the tooltip. */
void canvas_add_node(struct canvas *c, const char *address);

/* Return the most characters that canvas_add_node draws for this address. */
size_t canvas_node_length(const struct canvas *c, const char *address);

/* Append a zone's name to the open text element, shortened to at most bytes_max characters. */
void canvas_add_zone(struct canvas *c, const char *name, size_t bytes_max);

/* Append a fraction as a percentage, with enough digits to tell a small share from 0. */
void canvas_add_percent(struct canvas *c, double fraction);

/* Start a section with a title and a line that explains it. Neither is escaped. */
void canvas_heading(struct canvas *c, const char *title, const char *explanation);

/* Add a footnote with the parts that were omitted from all node names, if there are any. */
void canvas_explain_names(struct canvas *c);

#endif
