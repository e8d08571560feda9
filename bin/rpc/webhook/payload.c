/*
 * Extracts fields by path from the JSON or form-encoded body of a webhook delivery.
 *
 * A lookup narrows the text to the value of one path component at a time. An object is always read
 * to its end, to detect a second member with the same name.
 */
#include "bin/rpc/webhook/payload.h"

#include <errno.h>

#include "base/num.h"
#include "base/url.h"
#include "base/utf8.h"
#include "codec/json/json_pull.h"

#include "base/banned.h"

enum {
	ESCAPE_BYTES_MAX = 6 /* JSON text for one byte of a string, as in \u0041 */
};

bool payload_is_path(struct span path)
{
	struct span component;

	if (path.len == 0)
		return false;
	while (span_cut(&path, '.', &component))
		if (component.len == 0)
			return false;
	return true;
}

/* Decode the value of a form's only field (application/x-www-form-urlencoded). */
static int decode_form(struct payload *payload, struct span text, struct err *err)
{
	struct buf json = BUF_INIT(text.len);
	bool is_valid;

	if (span_find(text, '&') < text.len)
		return err_set(err, -EBADMSG, "the form has other fields than payload");
	is_valid = url_decode_form(text, &json);
	payload->json = span_of(arena_copy(&payload->arena, buf_span(&json)), json.size);
	buf_release(&json);
	return is_valid ? 0 : err_set(err, -EBADMSG, "the form has an invalid %% escape");
}

static int check_syntax(struct span json, struct err *err)
{
	struct json_pull p;

	json_pull_init(&p, json);
	json_pull_skip(&p);
	if (p.error != 0)
		return err_set(err, -EBADMSG, "the body is not JSON: %s", p.reason.text);
	if (!json_pull_is_end(&p))
		return err_set(err, -EBADMSG, "the body is not JSON: text follows the value");
	return 0;
}

int payload_open(struct payload *payload, struct span body, struct err *err)
{
	const struct span prefix = SPAN_LITERAL("payload=");
	int r = 0;

	*payload = (struct payload){ .json = body, .arena = ARENA_INIT };
	if (span_starts(body, prefix))
		r = decode_form(payload, span_from(body, prefix.len), err);
	if (r == 0)
		r = check_syntax(payload->json, err);
	if (r < 0)
		payload_release(payload);
	return r;
}

/*
 * Set *at to the value of the named member of the object that p has opened. Return 0, -ENOENT, or
 * -EBADMSG if the name occurs twice.
 */
static int find_member(struct json_pull *p, struct span wanted, struct span *at)
{
	struct arena names = ARENA_INIT;
	struct span name;
	size_t matches = 0;

	for (; json_pull_member(p, &names, &name); json_pull_skip(p)) {
		if (span_equal(name, wanted)) {
			*at = p->rest;
			matches++;
		}
	}
	arena_release(&names);
	if (matches == 0)
		return -ENOENT;
	return matches == 1 ? 0 : -EBADMSG;
}

/*
 * Advance *at, which starts with a valid JSON value, to the start of a member or item of that
 * value. Return 0, -ENOENT, or -EBADMSG for a duplicate name.
 */
static int descend(struct span *at, struct span component)
{
	struct json_pull p;
	struct span raw;
	enum json_pull_kind kind;
	uint64_t index;

	json_pull_init(&p, *at);
	kind = json_pull_value(&p, &raw);
	if (kind == JSON_PULL_ARRAY && num_parse(component, 0, UINT64_MAX, &index) == 0) {
		for (; json_pull_item(&p); json_pull_skip(&p)) {
			if (index-- == 0) { /* all earlier items have been skipped */
				*at = p.rest;
				return 0;
			}
		}
	}
	return kind == JSON_PULL_OBJECT ? find_member(&p, component, at) : -ENOENT;
}

/*
 * Copy the string, number or boolean at the start of `at`. An error message, such as "is null", is
 * meant to follow the name of the field.
 */
static int read_scalar(struct payload *payload, struct span at, struct span *value_out,
		       struct err *err)
{
	struct arena scratch = ARENA_INIT;
	struct json_pull p;
	struct span text;
	enum json_pull_kind kind;
	int r = 0;

	json_pull_init(&p, at);
	kind = json_pull_value(&p, &text);
	if (kind == JSON_PULL_NULL)
		return err_set(err, -ENOENT, "is null");
	if (kind == JSON_PULL_OBJECT || kind == JSON_PULL_ARRAY)
		return err_set(err, -EINVAL, "is an %s, not a string, number or boolean",
			       kind == JSON_PULL_OBJECT ? "object" : "array");
	/* Decode the escapes, unless even the decoded text would certainly be too long. */
	if (text.len / ESCAPE_BYTES_MAX <= PAYLOAD_FIELD_BYTES_MAX)
		text = json_pull_text(text, &scratch);
	if (text.len > PAYLOAD_FIELD_BYTES_MAX)
		r = err_set(err, -EMSGSIZE, "is longer than %d bytes", PAYLOAD_FIELD_BYTES_MAX);
	else if (span_find(text, '\0') < text.len)
		r = err_set(err, -EINVAL, "contains a NUL character");
	else if (!utf8_is_valid(text))
		r = err_set(err, -EINVAL, "is not valid UTF-8");
	else
		*value_out = span_of(arena_copy(&payload->arena, text), text.len);
	arena_release(&scratch);
	return r;
}

int payload_field(struct payload *payload, struct span path, struct span *value_out,
		  struct err *err)
{
	struct span at = payload->json, rest = path, component;
	struct err reason;
	int r = 0;

	while (r == 0 && span_cut(&rest, '.', &component))
		r = descend(&at, component);
	if (r == -ENOENT)
		(void)err_set(&reason, r, "is missing");
	else if (r < 0)
		(void)err_set(&reason, r, "is ambiguous because of a duplicate key");
	else
		r = read_scalar(payload, at, value_out, &reason);
	if (r < 0)
		return err_set(err, r, "the field %.*s %s", (int)path.len, path.data, reason.text);
	return 0;
}

void payload_release(struct payload *payload)
{
	arena_release(&payload->arena);
	payload->json = SPAN_LITERAL("");
}
