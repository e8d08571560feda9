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
		split->pending_discards++;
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
 * such as #jepsen.history.Op. EDN's mark "#_", which discards the next object, is counted in
 * pending_discards. Return false at the end of the line or at any other character.
 */
static bool find_start(struct json_split *split, struct span *line)
{
	for (; line->len > 0; *line = span_from(*line, 1)) {
		switch (line->data[0]) {
		case '{':
			return true;
		case '[':
		case '(':
			if (split->pending_discards > 0)
				return false; /* only an object can be discarded */
			split->open_lists++;
			break;
		case ']':
		case ')':
			if (split->pending_discards > 0)
				return false; /* a "#_" has no object */
			if (split->open_lists-- == 0)
				return false; /* no list was open */
			break;
		case '#': /* a tag or "#_" */
			if (!skip_tag(split, line))
				return false;
			break;
		case ';': /* a comment, up to the end of the line */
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

/*
 * Return the number of bytes of the line that belong to the current object, by counting the braces
 * outside strings. The state in `split` carries over to the next line.
 */
static size_t object_length(struct json_split *split, struct span line)
{
	size_t at = 0;

	do {
		char c = line.data[at];

		if (split->is_escaped)
			split->is_escaped = false; /* c follows a backslash, so it means nothing */
		else if (split->is_quoted && c == '\\')
			split->is_escaped = true;
		else if (c == '"')
			split->is_quoted = !split->is_quoted;
		else if (!split->is_quoted && c == '{')
			split->depth += 1;
		else if (!split->is_quoted && c == '}')
			split->depth -= 1;
		at++;
	} while (at < line.len && split->depth > 0);
	return at;
}

enum json_split_result json_split_next(struct json_split *split, struct span *line,
				       struct span *object)
{
	bool began_on_earlier_line = split->depth > 0; /* depth counts the open braces */
	size_t size;

	if (!began_on_earlier_line) {
		buf_reset(&split->text);
		if (!find_start(split, line))
			return line->len == 0 ? JSON_SPLIT_NONE : JSON_SPLIT_MALFORMED;
	}
	size = line->len == 0 ? 0 : object_length(split, *line);
	*object = span_of(line->data, size);
	*line = span_from(*line, size);
	/* Collect an object that spans several lines in split->text. */
	if (began_on_earlier_line || split->depth > 0) {
		buf_add(&split->text, *object);
		if (split->depth > 0)
			buf_add_char(&split->text, '\n');
		*object = buf_span(&split->text);
	}
	if (buf_error(&split->text) < 0)
		return JSON_SPLIT_MALFORMED; /* too large */
	if (split->depth > 0)
		return JSON_SPLIT_NONE; /* the object continues on the next line */
	if (split->pending_discards == 0)
		return JSON_SPLIT_OBJECT;
	split->pending_discards--; /* EDN's "#_" has commented this object out */
	return JSON_SPLIT_DISCARDED;
}

bool json_split_is_complete(const struct json_split *split)
{
	return split->depth == 0 && split->open_lists == 0 && split->pending_discards == 0;
}

void json_split_release(struct json_split *split)
{
	buf_release(&split->text);
}
