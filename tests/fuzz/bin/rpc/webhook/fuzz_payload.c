/*
 * Fuzzes the fields of webhook bodies. The input is a path, a newline and a body. If jansson
 * accepts the same JSON, it must find the same string.
 */
#include "bin/rpc/webhook/payload.h"

#include <string.h>

#include <jansson.h>

#include "base/num.h"
#include "base/utf8.h"
#include "fuzz/fuzz.h"

static const json_t *follow(const json_t *value, struct span path)
{
	struct arena names = ARENA_INIT;
	struct span name;
	uint64_t index;

	while (span_cut(&path, '.', &name)) {
		if (json_is_array(value) && num_parse(name, 0, SIZE_MAX, &index) == 0)
			value = json_array_get(value, (size_t)index);
		else
			value = json_object_get(value, arena_copy(&names, name));
	}
	arena_release(&names);
	return value;
}

static void compare(struct span json, struct span path, const struct span *found)
{
	json_t *root;
	const json_t *value;
	struct span text;

	if (span_find(path, '\0') < path.len)
		return;
	root = json_loadb(json.data, json.len, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, NULL);
	if (root == NULL)
		return;
	value = follow(root, path);
	text = span_of(json_string_value(value), json_string_length(value));
	if (value == NULL)
		fuzz_require(found == NULL);
	if (json_is_string(value) && text.len <= PAYLOAD_FIELD_BYTES_MAX &&
	    span_find(text, '\0') == text.len)
		fuzz_require(found != NULL && span_equal(*found, text));
	json_decref(root);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct span input = span_of(data, size);
	const struct span path = span_of(data, span_find(input, '\n'));
	struct payload payload;
	struct span value;
	struct err err;

	if (!payload_is_path(path) ||
	    payload_open(&payload, span_from(input, path.len + 1), &err) < 0)
		return 0;
	if (payload_field(&payload, path, &value, &err) == 0) {
		fuzz_require(strlen(value.data) == value.len);
		fuzz_require(utf8_is_valid(value));
		compare(payload.json, path, &value);
	} else {
		compare(payload.json, path, NULL);
	}
	payload_release(&payload);
	return 0;
}
