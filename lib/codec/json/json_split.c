/*
 * Extracts the top-level {...} objects from lines of JSON or of EDN, Clojure's data notation.
 *
 * Finds the end of an object by counting the braces outside strings. The caller must validate the
 * object's contents.
 */
#include "codec/json/json_split.h"

#include <string.h>

#include "base/banned.h"

/*
 * Advance from a '#' to the last character of the EDN tag or the "#_" that it begins. Return false
 * if it begins neither.
 */
static bool skip_tag(struct json_split *split, struct span *line)
{
	size_t size = 1;

	if (span_starts(*line, SPAN_LITERAL("#_"))) {
		split->discards++;
		*line = span_from(*line, 1);
		return true;
	}
	while (size < line->len && strchr("{[(# \t", line->data[size]) == NULL)
		size++;
	*line = span_from(*line, size - 1);
	return size > 1;
}

/*
 * Advance to the next '{', skipping whitespace, commas, array brackets, EDN comments and EDN tags
 * such as #jepsen.history.Op. Return false at the end of the line or at any other character.
 */
static bool find_start(struct json_split *split, struct span *line)
{
	for (; line->len > 0; *line = span_from(*line, 1)) {
		switch (line->data[0]) {
		case '{':
			return true;
		case '[':
		case '(':
			if (split->discards > 0)
				return false; /* only an object can be discarded */
			split->lists++;
			break;
		case ']':
		case ')':
			if (split->discards > 0 || split->lists-- == 0)
				return false;
			break;
		case '#':
			if (!skip_tag(split, line))
				return false;
			break;
		case ';':
			*line = span_from(*line, line->len);
			return false;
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
static size_t object_length(struct json_split *split, struct span line)
{
	size_t at = 0;

	do {
		char c = line.data[at];

		if (split->is_escaped)
			split->is_escaped = false;
		else if (split->is_quoted && c == '\\')
			split->is_escaped = true;
		else if (c == '"')
			split->is_quoted = !split->is_quoted;
		else if (!split->is_quoted && (c == '{' || c == '}'))
			split->depth = c == '{' ? split->depth + 1 : split->depth - 1;
		at++;
	} while (at < line.len && split->depth > 0);
	return at;
}

enum json_split_result json_split_next(struct json_split *split, struct span *line,
				       struct span *object)
{
	bool is_begun = split->depth > 0;
	size_t size;

	if (!is_begun) {
		buf_reset(&split->text);
		if (!find_start(split, line))
			return line->len == 0 ? JSON_SPLIT_NONE : JSON_SPLIT_MALFORMED;
	}
	size = line->len == 0 ? 0 : object_length(split, *line);
	*object = span_of(line->data, size);
	*line = span_from(*line, size);
	if (is_begun || split->depth > 0) {
		buf_add(&split->text, *object);
		if (split->depth > 0)
			buf_add_char(&split->text, '\n');
		*object = buf_span(&split->text);
	}
	if (buf_error(&split->text) < 0)
		return JSON_SPLIT_MALFORMED;
	if (split->depth > 0)
		return JSON_SPLIT_NONE;
	if (split->discards == 0)
		return JSON_SPLIT_OBJECT;
	split->discards--;
	return JSON_SPLIT_DISCARDED;
}

bool json_split_is_complete(const struct json_split *split)
{
	return split->depth == 0 && split->lists == 0 && split->discards == 0;
}

void json_split_release(struct json_split *split)
{
	buf_release(&split->text);
}
