/*
 * The syntax of the whole body is checked first, so that a batch with an error at its end runs
 * nothing, and the later passes cannot fail.
 */
#include "engine/rpc/server/jsonrpc_parse.h"

#include <errno.h>
#include <string.h>

#include "codec/protocol/call.h"

#include "base/banned.h"

/* Read the next value, including everything nested in it, and return its JSON text. */
static struct span read_value(struct json_pull *p)
{
	const char *start;

	(void)json_pull_is_end(p); /* skips whitespace */
	start = p->rest.data;
	json_pull_skip(p);
	return span_of(start, (size_t)(p->rest.data - start));
}

/* Return whether a value is present and its JSON text starts with one of the characters. */
static bool starts_with(struct span value, const char *characters)
{
	return value.len > 0 && strchr(characters, value.data[0]) != NULL;
}

/* Start a parser on the members or items of an object or array. */
static void enter(struct json_pull *p, struct span container)
{
	struct span ignored;

	json_pull_init(p, container);
	(void)json_pull_value(p, &ignored); /* the caller knows the kind */
}

static struct span without_quotes(struct span string)
{
	return span_of(string.data + 1, string.len - 2);
}

/* Return the index of the name that equals the contents of a JSON string, or count. */
static size_t find_name(struct span raw, const char *const *names, size_t count)
{
	struct arena scratch = ARENA_INIT;
	struct span name = json_pull_text(raw, &scratch);
	size_t i = 0;

	while (i < count && !span_equal(name, span_str(names[i])))
		i++;
	arena_release(&scratch);
	return i;
}

/* --- Messages. */

int jsonrpc_body_open(struct jsonrpc_body *body, struct span text)
{
	struct json_pull *p = &body->parser;
	struct span ignored;

	if (!json_pull_is_valid(text))
		return -EBADMSG;
	json_pull_init(p, text);
	body->is_batch = json_pull_value(p, &ignored) == JSON_PULL_ARRAY;
	body->count = body->is_batch ? 0 : 1;
	body->taken = 0;
	for (; body->is_batch && json_pull_item(p); json_pull_skip(p))
		body->count++;
	if (body->is_batch)
		enter(p, text);
	else
		json_pull_init(p, text);
	return 0;
}

static struct jsonrpc_message read_message(struct span object)
{
	enum {
		VERSION,
		METHOD,
		ID,
		PARAMS,
		MEMBERS
	};
	static const char *const names[MEMBERS] = { "jsonrpc", "method", "id", "params" };
	static const char *const version = "2.0";
	struct span values[MEMBERS + 1] = { { .len = 0 } }, name; /* the last: any other member */
	struct json_pull p;
	bool has_duplicate = false;

	enter(&p, object);
	while (json_pull_member(&p, &name)) {
		size_t i = find_name(name, names, MEMBERS);

		has_duplicate = has_duplicate || (i < MEMBERS && values[i].len > 0);
		values[i] = read_value(&p);
	}
	if (has_duplicate || !starts_with(values[VERSION], "\"") ||
	    find_name(without_quotes(values[VERSION]), &version, 1) != 0 ||
	    !starts_with(values[METHOD], "\"") || starts_with(values[ID], "[{tf"))
		return (struct jsonrpc_message){ .has_version = values[VERSION].len > 0 };
	return (struct jsonrpc_message){ .has_version = true,
					 .is_valid = true,
					 .method = without_quotes(values[METHOD]),
					 .id = values[ID],
					 .params = values[PARAMS] };
}

bool jsonrpc_body_next(struct jsonrpc_body *body, struct jsonrpc_message *out)
{
	struct span value;

	if (body->taken == body->count)
		return false;
	body->taken++;
	if (body->is_batch)
		(void)json_pull_item(&body->parser); /* the items were counted */
	value = read_value(&body->parser);
	if (starts_with(value, "{"))
		*out = read_message(value);
	else
		*out = (struct jsonrpc_message){ .is_valid = false };
	return true;
}

/* --- Parameters. */

static int add_argument(struct jsonrpc_arguments *out, struct span value, struct err *err)
{
	struct arena scratch = ARENA_INIT;
	size_t begin = out->text.size;
	struct span added;

	if (starts_with(value, "\""))
		value = json_pull_text(without_quotes(value), &scratch);
	buf_add(&out->text, value);
	buf_add_char(&out->text, '\0');
	arena_release(&scratch);
	if (buf_error(&out->text) < 0 || out->count == CALL_ARGUMENTS_MAX)
		return err_set(err, -EINVAL, "the parameters are too many or too large");
	added = span_from(buf_span(&out->text), begin);
	if (span_find(added, '\0') + 1 < added.len)
		return err_set(err, -EINVAL, "a parameter contains a NUL character");
	out->count++;
	return 0;
}

static int add_items(struct jsonrpc_arguments *out, struct span array, struct err *err)
{
	struct json_pull p;
	int r = 0;

	enter(&p, array);
	while (r == 0 && json_pull_item(&p))
		r = add_argument(out, read_value(&p), err);
	return r;
}

static int fail_unknown(struct conditions declared, struct err *err)
{
	struct buf usage = BUF_INIT(LIMIT_RECORD_BYTES);

	if (declared.count == 0)
		return err_set(err, -EINVAL, "the method accepts no arguments");
	conditions_write_usage(declared, &usage);
	(void)err_set(err, -EINVAL, "a parameter has an unknown name; the method takes: %s",
		      usage.data);
	buf_release(&usage);
	return -EINVAL;
}

/* Store the value of each member at the index of the argument with its name. */
static int sort_members(struct span object, struct conditions declared, struct span *values,
			struct err *err)
{
	const char *names[CONDITIONS_MAX] = { NULL };
	struct json_pull p;
	struct span name;

	for (size_t i = 0; i < declared.count; i++)
		names[i] = declared.items[i].name;
	enter(&p, object);
	while (json_pull_member(&p, &name)) {
		size_t i = find_name(name, names, declared.count);

		if (i == declared.count)
			return fail_unknown(declared, err);
		if (values[i].len > 0)
			return err_set(err, -EINVAL, "the parameter %s is repeated", names[i]);
		values[i] = read_value(&p);
	}
	return 0;
}

static int add_declared(struct jsonrpc_arguments *out, struct span object,
			struct conditions declared, struct err *err)
{
	struct span values[CONDITIONS_MAX] = { { .len = 0 } };
	const char *omitted = NULL;
	int r = sort_members(object, declared, values, err);

	for (size_t i = 0; r == 0 && i < declared.count; i++) {
		const struct condition *c = &declared.items[i];
		bool is_absent = values[i].len == 0 || starts_with(values[i], "n");
		uint32_t before = out->count;

		if (is_absent && !c->is_optional && !c->is_rest)
			return err_set(err, -EINVAL, "the parameter %s is missing", c->name);
		if (is_absent)
			omitted = c->name;
		else if (c->is_rest && starts_with(values[i], "["))
			r = add_items(out, values[i], err);
		else
			r = add_argument(out, values[i], err);
		/* After a gap, a value would take the position of another argument. */
		if (r == 0 && omitted != NULL && out->count > before)
			r = err_set(err, -EINVAL, "the parameter %s also requires %s", c->name,
				    omitted);
	}
	return r;
}

int jsonrpc_add_arguments(struct span params, struct conditions declared,
			  struct jsonrpc_arguments *out, struct err *err)
{
	if (params.len == 0)
		return 0;
	if (starts_with(params, "["))
		return add_items(out, params, err);
	if (!starts_with(params, "{"))
		return err_set(err, -EINVAL, "params must be an array or an object");
	return add_declared(out, params, declared, err);
}
