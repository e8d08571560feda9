/*
 * Which format a line has. A guess is made once, at the first line that says something, and errs
 * towards a format that will name what is wrong: only free text is taken for a Jepsen log, in which
 * lines that say nothing are passed over.
 */
#include "core/history/event.h"

#include <errno.h>
#include <stddef.h>

#include "base/utf8.h"

#include "base/banned.h"

enum {
	TSV_FIELDS_MIN = 4
};

const char *const event_format_names[] = {
	[EVENT_AUTO] = "auto",
	[EVENT_TSV] = "tsv",
	[EVENT_JSON] = "json",
	[EVENT_JEPSEN] = "jepsen",
	NULL,
};

void event_reader_release(struct event_reader *r)
{
	buf_release(&r->text);
	json_split_release(&r->objects);
	arena_release(&r->arena);
}

bool event_type_of(struct span name, enum event_type *out)
{
	static const char *const names[] = {
		[EVENT_INVOKE] = "invoke",
		[EVENT_OK] = "ok",
		[EVENT_FAIL] = "fail",
		[EVENT_INFO] = "info",
	};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (span_equal(name, span_str(names[i]))) {
			*out = (enum event_type)i;
			return true;
		}
	return false;
}

static enum event_format guess(struct span line)
{
	struct span rest = line, field;
	enum event_type type;
	size_t count = 0;

	if (line.data[0] == '{')
		return span_starts(span_trim(span_from(line, 1)), SPAN_LITERAL(":")) ? EVENT_JEPSEN
										     : EVENT_JSON;
	if (span_word(&rest, &field) && span_word(&rest, &field) && event_type_of(field, &type))
		return EVENT_TSV;
	rest = line;
	while (span_cut(&rest, '\t', &field)) {
		field = span_trim(field);
		if (count++ == 1 && event_type_of(field, &type))
			return EVENT_TSV;
		if (field.len > 0 && field.data[0] == ':' &&
		    event_type_of(span_from(field, 1), &type))
			return EVENT_JEPSEN;
	}
	return count >= TSV_FIELDS_MIN ? EVENT_TSV : EVENT_JEPSEN;
}

enum event_outcome event_read(struct event_reader *r, struct span line, struct event *out,
			      struct err *why)
{
	if (line.len > 0 && line.data[line.len - 1] == '\r')
		line.len--;
	if (span_trim(line).len == 0 || line.data[0] == '#')
		return EVENT_NOTHING;
	if (r->format == EVENT_AUTO)
		r->format = guess(line);
	*out = (struct event){ .key.is_nil = true, .value.is_nil = true, .second.is_nil = true };
	switch (r->format) {
	case EVENT_TSV:
		return event_read_tsv(r, line, out, why);
	case EVENT_JSON:
		return event_read_json(r, line, out, why);
	case EVENT_JEPSEN:
	case EVENT_AUTO:
		break;
	}
	return event_read_jepsen(r, line, out, why);
}

/* The first line that says something tells whether objects come, or an event a line. */
static bool begins_objects(const struct event_reader *r, struct span line)
{
	struct span inside = span_trim(span_from(line, 1));

	if (r->format == EVENT_TSV)
		return false;
	if (line.data[0] == '[' || line.data[0] == '(') /* a log may have its date in brackets */
		return inside.len == 0 || inside.data[0] == '{' || inside.data[0] == '#' ||
		       inside.data[0] == ']';
	return line.data[0] == '{' || line.data[0] == '#';
}

/* EVENT_READ or EVENT_MALFORMED for the next object, EVENT_NOTHING when the line is used up. */
static enum event_outcome next_object(struct event_reader *r, struct span *line, struct event *out,
				      struct err *why)
{
	enum event_outcome outcome = EVENT_NOTHING;
	struct span object;

	while (outcome == EVENT_NOTHING) {
		switch (json_split_next(&r->objects, line, &object)) {
		case JSON_SPLIT_NONE:
			return EVENT_NOTHING;
		case JSON_SPLIT_OBJECT:
			outcome = event_read(r, object, out, why);
			break;
		case JSON_SPLIT_MALFORMED:
			if (line->len == 0)
				(void)err_set(why, -EBADMSG, "an object longer than %d bytes",
					      LIMIT_RECORD_BYTES);
			else
				(void)err_set(why, -EBADMSG, "not an object {...}: %.*s",
					      (int)(line->len > 40 ? 40 : line->len), line->data);
			return EVENT_MALFORMED;
		}
	}
	return outcome;
}

enum event_outcome event_next(struct event_reader *r, struct span *line, struct event *out,
			      struct err *why)
{
	struct span whole = r->has_begun ? *line : utf8_without_mark(*line);
	struct span all = span_trim(whole);
	bool is_comment =
		span_starts(all, SPAN_LITERAL("#")) && !span_starts(all, SPAN_LITERAL("#jepsen."));

	if (!json_split_is_complete(&r->objects) || (r->has_objects && !is_comment))
		return next_object(r, line, out, why);
	if (all.len == 0 || is_comment) {
		*line = span_from(*line, line->len);
		return EVENT_NOTHING;
	}
	if (!r->has_begun && utf8_is_utf16(all)) {
		(void)err_set(why, -EBADMSG, "UTF-16, not UTF-8");
		return EVENT_MALFORMED;
	}
	r->has_objects = !r->has_begun && begins_objects(r, all);
	r->has_begun = true;
	if (r->has_objects) {
		*line = all;
		return next_object(r, line, out, why);
	}
	*line = span_from(*line, line->len);
	return event_read(r, whole, out, why);
}

int event_end(const struct event_reader *r, struct err *why)
{
	if (json_split_is_complete(&r->objects))
		return 0;
	return err_set(why, -EBADMSG, "cut off: an object or array has no end");
}
