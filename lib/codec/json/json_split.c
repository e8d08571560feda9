/*
 * Extracts the top-level {...} objects from lines of JSON or of EDN, Clojure's data notation.
 *
 * Finds the end of an object by counting the braces outside strings. The caller must validate the
 * object's contents.
 */
#include "codec/json/json_split.h"

#include "base/banned.h"

/*
 * Advance to the next '{', skipping whitespace, commas, array brackets and EDN tags such as
 * #jepsen.history.Op. Return false at the end of the line or at any other character.
 */
static bool find_start(struct json_split *o, struct span *line)
{
	for (; line->len > 0; *line = span_from(*line, 1)) {
		switch (line->data[0]) {
		case '{':
			return true;
		case '[':
		case '(':
			o->lists++;
			break;
		case ']':
		case ')':
			if (o->lists-- == 0)
				return false;
			break;
		case '#':
			while (line->len > 1 && line->data[1] != '{' && line->data[1] != ' ')
				*line = span_from(*line, 1);
			break;
		case ' ':
		case '\t':
		case '\r':
		case ',':
			break;
		default:
			return false;
		}
	}
	return false;
}

/* Return the number of bytes of the line that belong to the current object. */
static size_t object_length(struct json_split *o, struct span line)
{
	size_t at = 0;

	do {
		char c = line.data[at];

		if (o->is_escaped)
			o->is_escaped = false;
		else if (o->is_quoted && c == '\\')
			o->is_escaped = true;
		else if (c == '"')
			o->is_quoted = !o->is_quoted;
		else if (!o->is_quoted && (c == '{' || c == '}'))
			o->depth = c == '{' ? o->depth + 1 : o->depth - 1;
		at++;
	} while (at < line.len && o->depth > 0);
	return at;
}

enum json_split_result json_split_next(struct json_split *o, struct span *line, struct span *object)
{
	bool is_begun = o->depth > 0;
	size_t size;

	if (!is_begun) {
		buf_reset(&o->text);
		if (!find_start(o, line))
			return line->len == 0 ? JSON_SPLIT_NONE : JSON_SPLIT_MALFORMED;
	}
	size = line->len == 0 ? 0 : object_length(o, *line);
	*object = span_of(line->data, size);
	*line = span_from(*line, size);
	if (is_begun || o->depth > 0) {
		buf_add(&o->text, *object);
		if (o->depth > 0)
			buf_add_char(&o->text, '\n');
		*object = buf_span(&o->text);
	}
	if (buf_error(&o->text) < 0)
		return JSON_SPLIT_MALFORMED;
	return o->depth > 0 ? JSON_SPLIT_NONE : JSON_SPLIT_OBJECT;
}

bool json_split_is_complete(const struct json_split *o)
{
	return o->depth == 0 && o->lists == 0;
}

void json_split_release(struct json_split *o)
{
	buf_release(&o->text);
}
