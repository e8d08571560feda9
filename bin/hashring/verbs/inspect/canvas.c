/*
 * Draws the rectangles, text and node labels that the SVG charts of hashring plot share.
 *
 * Long node names usually differ only in a short part, such as the number in
 * cache-12.eu-west.example.com:11211. If the names are long, a label therefore omits the suffix
 * that all names share, and then, if necessary, their common prefix. If the rest is still too long,
 * it is cut so that the first byte that distinguishes it from the other names stays visible.
 */
#include "bin/hashring/verbs/inspect/canvas.h"

#include <string.h>

#include "base/limit.h"
#include "codec/xml.h"

#include "base/banned.h"

#define ELLIPSIS "&#8230;"

enum {
	HEAD_BYTES = 10, /* kept from the start of a name that is cut in the middle */
	CONTEXT_BYTES = 4, /* kept from the first distinguishing byte on */
	FOOTNOTE_BYTES = 90,
	SHORT_NAME_BYTES = 22 /* fits an IPv4 address and a port, which are drawn in full */
};

static bool is_separator(char c)
{
	return c == '.' || c == ':' || c == '-' || c == '_' || c == '/';
}

/* The properties of a set of names. */
struct name_survey {
	struct span first;
	size_t prefix, suffix; /* bytes that all names share */
	size_t shortest, longest;
};

/*
 * Add the addresses of spec to the survey: shrink the prefix and suffix that all names share with
 * s->first, and update the shortest and the longest length.
 */
static void survey_names(struct name_survey *s, const struct ring_spec *spec)
{
	for (uint32_t i = 0; i < spec->node_count; i++) {
		struct span name = span_str(spec->nodes[i].address);
		size_t prefix = 0, suffix = 0;

		while (prefix < s->prefix && prefix < name.len &&
		       name.data[prefix] == s->first.data[prefix])
			prefix++;
		while (suffix < s->suffix && suffix < name.len &&
		       name.data[name.len - 1 - suffix] == s->first.data[s->first.len - 1 - suffix])
			suffix++;
		s->prefix = prefix;
		s->suffix = suffix;
		s->shortest = name.len < s->shortest ? name.len : s->shortest;
		s->longest = name.len > s->longest ? name.len : s->longest;
	}
}

void canvas_init(struct canvas *c, const struct ring_spec *old, const struct ring_spec *new)
{
	struct span first = span_str(new->nodes[0].address);
	struct name_survey names = {
		.first = first, .prefix = first.len, .suffix = first.len, .shortest = first.len
	};
	size_t longest_rest;

	*c = (struct canvas){ .svg = BUF_INIT(LIMIT_CONFIG_BYTES), .specs = { old, new } };
	/*
	 * Find the lengths of the prefix and the suffix that all names share. c->prefix and
	 * c->suffix will be the numbers of bytes that each label omits.
	 */
	survey_names(&names, old);
	survey_names(&names, new);
	/*
	 * If the names are long, omit the longest shared suffix that starts with a separator. Part
	 * of every name must remain.
	 */
	for (size_t len = 1;
	     names.longest > SHORT_NAME_BYTES && len <= names.suffix && len < names.shortest; len++)
		if (is_separator(first.data[first.len - len]))
			c->suffix = len;
	longest_rest = names.longest - c->suffix;
	/*
	 * If they are still too long, omit a shared prefix that ends with a separator, but only as
	 * many components as it takes to make them short.
	 */
	for (size_t len = 1; longest_rest > CANVAS_NAME_BYTES && len <= names.prefix &&
			     len + c->suffix < names.shortest;
	     len++)
		if (is_separator(first.data[len - 1]) &&
		    longest_rest - c->prefix > SHORT_NAME_BYTES)
			c->prefix = len;
	c->name_bytes = longest_rest - c->prefix;
	c->name_bytes = c->name_bytes < CANVAS_NAME_BYTES ? c->name_bytes : CANVAS_NAME_BYTES;
}

void canvas_release(struct canvas *c)
{
	buf_release(&c->svg);
}

void canvas_rect(struct canvas *c, const struct canvas_box *box, const char *color)
{
	buf_addf(&c->svg,
		 "<rect x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\" fill=\"%s\"/>\n",
		 box->x, box->y, box->width, box->height, color);
}

void canvas_text_begin(struct canvas *c, double x, double y, const char *attributes)
{
	buf_addf(&c->svg, "<text x=\"%.1f\" y=\"%.1f\"%s>", x, y, attributes);
}

void canvas_text_end(struct canvas *c)
{
	buf_add_str(&c->svg, "</text>\n");
}

void canvas_text(struct canvas *c, double x, double y, const char *attributes, const char *text)
{
	canvas_text_begin(c, x, y, attributes);
	buf_add_str(&c->svg, text);
	canvas_text_end(c);
}

/* Return the start of the UTF-8 character that contains byte `at`, which may be the end. */
static size_t character_start(struct span text, size_t at)
{
	while (at > 0 && at < text.len && ((unsigned char)text.data[at] & 0xc0) == 0x80)
		at--;
	return at;
}

static void add_range(struct canvas *c, struct span text, size_t start, size_t end)
{
	start = character_start(text, start);
	xml_add_text(&c->svg, span_of(text.data + start, character_start(text, end) - start));
}

/*
 * Append text, shortened to about bytes_max characters with ellipses. The byte just before the
 * offset needed_end distinguishes the text from others, and stays visible. The result is the whole
 * text, or "START...", or "START...NEEDED...".
 */
static void add_shortened(struct canvas *c, struct span text, size_t bytes_max, size_t needed_end)
{
	size_t end = needed_end < text.len ? needed_end : text.len;

	if (text.len <= bytes_max) {
		end = text.len;
		xml_add_text(&c->svg, text);
	} else if (end < bytes_max) {
		/* The needed part is near the start, so cut only the end. */
		end = bytes_max - 1;
		add_range(c, text, 0, end);
	} else {
		/* Keep the start and the needed part, with room for two ellipses. */
		add_range(c, text, 0, HEAD_BYTES);
		buf_add_str(&c->svg, ELLIPSIS);
		add_range(c, text, end - (bytes_max - HEAD_BYTES - 2), end);
	}
	if (end < text.len)
		buf_add_str(&c->svg, ELLIPSIS);
}

/*
 * Return the length of the longest prefix that address shares with another node's address. The
 * result is at least c->prefix, which all nodes of both rings share.
 */
static size_t count_shared_bytes(const struct canvas *c, const char *address)
{
	size_t most = c->prefix;

	for (unsigned side = 0; side < 2; side++)
		for (uint32_t i = 0; i < c->specs[side]->node_count; i++) {
			const char *other = c->specs[side]->nodes[i].address;
			size_t n = 0;

			while (address[n] != '\0' && address[n] == other[n])
				n++;
			/* Equal bytes mean that both have ended, so this is the same node. */
			if (address[n] != other[n] && n > most)
				most = n;
		}
	return most;
}

static void add_tooltip(struct canvas *c, struct span text)
{
	buf_add_str(&c->svg, "<title>");
	xml_add_label(&c->svg, text, 8 * CANVAS_NAME_BYTES);
	buf_add_str(&c->svg, "</title>");
}

void canvas_add_node(struct canvas *c, const char *address)
{
	struct span name = span_str(address);
	struct span part = span_of(address + c->prefix, name.len - c->prefix - c->suffix);

	if (part.len < name.len || part.len > CANVAS_NAME_BYTES)
		add_tooltip(c, name);
	add_shortened(c, part, CANVAS_NAME_BYTES,
		      count_shared_bytes(c, address) - c->prefix + CONTEXT_BYTES);
}

size_t canvas_node_length(const struct canvas *c, const char *address)
{
	size_t length = strlen(address) - c->prefix - c->suffix;

	return length < CANVAS_NAME_BYTES ? length : CANVAS_NAME_BYTES;
}

void canvas_add_zone(struct canvas *c, const char *name, size_t bytes_max)
{
	if (strlen(name) > bytes_max)
		add_tooltip(c, span_str(name));
	add_shortened(c, span_str(name), bytes_max, strlen(name));
}

void canvas_add_percent(struct canvas *c, double fraction)
{
	double percent = fraction * 100;

	if (percent > 0 && percent < 0.01)
		buf_add_str(&c->svg, "&lt;0.01 %");
	else
		buf_addf(&c->svg, "%.*f %%", percent > 0 && percent < 1 ? 2 : 1, percent);
}

void canvas_heading(struct canvas *c, const char *title, const char *explanation)
{
	canvas_rect(c,
		    &(struct canvas_box){ CANVAS_LEFT, c->y + 14, CANVAS_RIGHT - CANVAS_LEFT, 1 },
		    COLOR_TRACK);
	canvas_text(c, CANVAS_LEFT, c->y + 42, TEXT_BOLD " font-size=\"16\"", title);
	canvas_text(c, CANVAS_LEFT, c->y + 60, TEXT_MUTED, explanation);
	c->y += 74;
}

void canvas_explain_names(struct canvas *c)
{
	struct span name = span_str(c->specs[0]->nodes[0].address);

	if (c->prefix + c->suffix == 0)
		return;
	c->y += 26;
	canvas_text_begin(c, CANVAS_LEFT, c->y, TEXT_MUTED);
	buf_add_str(&c->svg, "Full node names: ");
	xml_add_label(&c->svg, span_of(name.data, c->prefix), FOOTNOTE_BYTES);
	buf_add_str(&c->svg, "<tspan" TEXT_BOLD ">NAME</tspan>");
	xml_add_label(&c->svg, span_from(name, name.len - c->suffix), FOOTNOTE_BYTES);
	canvas_text_end(c);
}
