/*
 * The only module that uses jansson. Its nesting limit of 2048 allows untrusted input to cause too
 * much recursion, so the depth is checked before parsing.
 */
#include "codec/json/json_read.h"

#include <errno.h>

#include <jansson.h>

#include "base/limit.h"

#include "base/banned.h"

/* Return the maximum depth of brackets outside strings. The text need not be valid JSON. */
static size_t max_depth(struct span text)
{
	size_t depth = 0, deepest = 0;
	bool is_string = false;

	for (size_t i = 0; i < text.len; i++) {
		char c = text.data[i];

		if (is_string && c == '\\')
			i++;
		else if (c == '"')
			is_string = !is_string;
		else if (!is_string && (c == '[' || c == '{'))
			deepest = ++depth > deepest ? depth : deepest;
		else if (!is_string && (c == ']' || c == '}') && depth > 0)
			depth--;
	}
	return deepest;
}

static const json_t *tree(const struct json_value *value)
{
	return (const json_t *)value;
}

int json_read_open(struct json_value **root_out, struct span text, struct err *err)
{
	json_error_t why;
	json_t *root;

	if (max_depth(text) > LIMIT_JSON_DEPTH)
		return err_set(err, -EBADMSG, "JSON nested deeper than %d", LIMIT_JSON_DEPTH);
	root = json_loadb(text.data, text.len, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &why);
	if (root == NULL)
		return err_set(err, -EBADMSG, "not JSON: %s (byte %d)", why.text, why.position);
	*root_out = (struct json_value *)root;
	return 0;
}

void json_read_free(struct json_value *root)
{
	json_decref((json_t *)root);
}

enum json_read_kind json_read_kind(const struct json_value *value)
{
	if (value == NULL)
		return JSON_READ_NONE;
	switch (json_typeof(tree(value))) {
	case JSON_OBJECT:
		return JSON_READ_OBJECT;
	case JSON_ARRAY:
		return JSON_READ_ARRAY;
	case JSON_STRING:
		return JSON_READ_TEXT;
	case JSON_INTEGER:
		return JSON_READ_INTEGER;
	case JSON_REAL:
		return JSON_READ_OTHER;
	case JSON_TRUE:
	case JSON_FALSE:
		return JSON_READ_BOOL;
	case JSON_NULL:
		return JSON_READ_NULL;
	}
	return JSON_READ_OTHER;
}

const struct json_value *json_read_member(const struct json_value *value, const char *name)
{
	return (const struct json_value *)json_object_get(tree(value), name);
}

const struct json_value *json_read_item(const struct json_value *value, size_t index)
{
	return (const struct json_value *)json_array_get(tree(value), index);
}

size_t json_read_count(const struct json_value *value)
{
	return json_is_object(tree(value)) ? json_object_size(tree(value))
					   : json_array_size(tree(value));
}

const char *json_read_next_name(const struct json_value *value, const char *name)
{
	json_t *object = (json_t *)(uintptr_t)value;
	void *at = name == NULL ? json_object_iter(object)
				: json_object_iter_next(object, json_object_iter_at(object, name));

	return at == NULL ? NULL : json_object_iter_key(at);
}

static int add_piece(const char *bytes, size_t size, void *out)
{
	buf_add(out, span_of(bytes, size));
	return 0;
}

void json_read_copy(const struct json_value *value, struct buf *out)
{
	/* The buffer records an overflow itself. */
	(void)json_dump_callback(tree(value), add_piece, out, JSON_COMPACT | JSON_ENCODE_ANY);
}

struct span json_read_text(const struct json_value *value)
{
	const char *text = json_string_value(tree(value));

	return text == NULL ? SPAN_LITERAL("") : span_of(text, json_string_length(tree(value)));
}
