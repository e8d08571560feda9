/*
 * Checking and building a request share one walk over its path and fields. A check does not read
 * outputs, and accepts a reference to any step unless it is given their names.
 */
#include "core/txn/http_step.h"

#include <errno.h>
#include <string.h>

#include "base/arena.h"
#include "base/num.h"
#include "base/utf8.h"
#include "codec/json/json_pull.h"
#include "codec/json/json_string.h"

#include "base/banned.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define SHOWN(text) (int)((text).len < 80 ? (text).len : 80), (text).data

struct builder {
	const struct http_step_values *values;
	bool is_check;
	struct arena arena;
	struct err *err;
};

struct value {
	struct span bytes;
	bool is_json; /* bytes is JSON text, from an output or a quoted string */
};

static bool is_one_of(char c, const char *set)
{
	return c != '\0' && strchr(set, c) != NULL;
}

/* Return the length of the longest prefix whose bytes all are, or all are not, in the set. */
static size_t count_while(struct span text, const char *set, bool is_member)
{
	size_t i = 0;

	while (i < text.len && is_one_of(text.data[i], set) == is_member)
		i++;
	return i;
}

/* --- References. */

/* Advance to the member or item `name` of the next value. Return false if there is none. */
static bool descend(struct builder *b, struct json_pull *p, struct span name)
{
	struct span raw;
	enum json_pull_kind kind = json_pull_value(p, &raw);
	uint64_t index;

	if (kind == JSON_PULL_OBJECT) {
		for (; json_pull_member(p, &raw); json_pull_skip(p))
			if (span_equal(json_pull_text(raw, &b->arena), name))
				return true;
	} else if (kind == JSON_PULL_ARRAY && num_parse(name, 0, UINT32_MAX, &index) == 0) {
		for (; json_pull_item(p); json_pull_skip(p))
			if (index-- == 0)
				return true;
	}
	return false;
}

/* Find a field by its dotted path. The result is its source text, so a number loses no digits. */
static bool find_field(struct builder *b, struct span json, struct span path, struct span *out)
{
	struct json_pull p;
	struct span name;

	json_pull_init(&p, json);
	while (span_cut(&path, '.', &name))
		if (!descend(b, &p, name))
			return false;
	*out = span_from(p.rest, count_while(p.rest, " \t\r\n", true));
	json_pull_skip(&p);
	out->len = (size_t)(p.rest.data - out->data);
	return p.error == 0;
}

static int resolve(struct builder *b, struct span name, struct value *out)
{
	const struct txn_parameter *found = txn_parameters_find(b->values->parameters, name);
	struct span step = span_of(name.data, span_find(name, '.'));

	if (found != NULL) {
		*out = (struct value){ .bytes = found->value };
		return 0;
	}
	if (step.len == name.len)
		return err_set(b->err, -EBADMSG,
			       ":%.*s is not a parameter; hint: give it with -v, or write "
			       ":STEP.FIELD for the output of a step",
			       SHOWN(name));
	for (size_t i = step.len; i < name.len; i++)
		if (name.data[i] == '.' && (i + 1 == name.len || name.data[i + 1] == '.'))
			return err_set(b->err, -EBADMSG, ":%.*s: the name of a field is empty",
				       SHOWN(name));
	*out = (struct value){ .bytes = SPAN_LITERAL("0"), .is_json = true };
	found = txn_parameters_find(b->values->outputs, step);
	if (b->is_check && (found != NULL || b->values->outputs.items == NULL))
		return 0;
	if (found == NULL)
		return err_set(b->err, -ENOENT,
			       ":%.*s: there is no output of an earlier step named %.*s",
			       SHOWN(name), SHOWN(step));
	if (!json_pull_is_valid(found->value))
		return err_set(b->err, -EBADMSG, ":%.*s: the output of %.*s is not JSON",
			       SHOWN(name), SHOWN(step));
	if (!find_field(b, found->value, span_from(name, step.len + 1), &out->bytes))
		return err_set(b->err, -EBADMSG, ":%.*s: the output of %.*s has no such field",
			       SHOWN(name), SHOWN(step));
	return 0;
}

/* Refuse a literal word that contains a reference, which would be sent as it is written. */
static int check_literal(const struct builder *b, struct span word)
{
	for (size_t i = 1; i < word.len; i++) {
		struct span name = span_from(word, i + 1);

		if (word.data[i] != ':')
			continue;
		name.len = count_while(name, ALPHANUMERIC "_", true);
		if (txn_parameters_find(b->values->parameters, name) != NULL ||
		    (span_starts(span_from(word, i + 1 + name.len), SPAN_LITERAL(".")) &&
		     txn_parameters_find(b->values->outputs, name) != NULL))
			return err_set(
				b->err, -EBADMSG,
				"%.*s: a reference must be a whole segment or value; hint: "
				"for a literal colon, write %%3A in a URL, or quote the value",
				SHOWN(word));
	}
	return 0;
}

/* Convert a value to plain text. JSON objects, arrays and null have none. */
static int text_of(struct builder *b, struct span word, struct value v, struct span *out)
{
	struct json_pull p;
	enum json_pull_kind kind;

	*out = v.bytes;
	if (!v.is_json)
		return 0;
	json_pull_init(&p, v.bytes);
	kind = json_pull_value(&p, out);
	if (kind == JSON_PULL_STRING)
		*out = json_pull_text(*out, &b->arena);
	else if (kind == JSON_PULL_NUMBER || kind == JSON_PULL_BOOL)
		*out = v.bytes;
	else
		return err_set(b->err, -EBADMSG, "%.*s is not a string, a number or a boolean",
			       SHOWN(word));
	return 0;
}

/* --- Paths. */

static int add_component(struct builder *b, struct span word, struct buf *path)
{
	struct span text;
	struct value v;
	int r = resolve(b, span_from(word, 1), &v);

	if (r == 0)
		r = text_of(b, word, v, &text);
	if (r < 0)
		return r;
	/* These would select another resource, such as the whole collection. */
	if (text.len <= 2 && count_while(text, ".", true) == text.len)
		return err_set(b->err, -EBADMSG,
			       "%.*s is empty, '.' or '..', so it cannot be in a URL", SHOWN(word));
	for (size_t i = 0; i < text.len; i++)
		if (is_one_of(text.data[i], ALPHANUMERIC "-._~"))
			buf_add_char(path, text.data[i]);
		else
			buf_addf(path, "%%%02X", (unsigned char)text.data[i]);
	return 0;
}

static int build_path(struct builder *b, struct span rest, struct buf *path)
{
	int r = 0;

	if (!span_starts(rest, SPAN_LITERAL("/")) ||
	    count_while(rest, ALPHANUMERIC "-._~%!$&'()*+,;=:@/?", true) < rest.len)
		return err_set(b->err, -EBADMSG, "expected a URL path that begins with '/'");
	while (r == 0 && rest.len > 0) {
		size_t size = count_while(rest, "/?&=", false);
		struct span word = span_of(rest.data, size == 0 ? 1 : size);

		if (word.data[0] == ':')
			r = add_component(b, word, path);
		else if ((r = check_literal(b, word)) == 0)
			buf_add(path, word);
		rest = span_from(rest, word.len);
	}
	return r == 0 && buf_error(path) < 0 ? err_set(b->err, -EBADMSG, "the URL is too long") : r;
}

/* --- Bodies. */

/* Take the next word of a list of fields. Spaces inside double quotes do not end it. */
static bool next_field(struct span *rest, struct span *field)
{
	bool is_quoted = false;
	size_t i = 0;

	*rest = span_trim(*rest);
	for (; i < rest->len && (is_quoted || !is_one_of(rest->data[i], " \t")); i++) {
		if (rest->data[i] == '"')
			is_quoted = !is_quoted;
		else if (is_quoted && rest->data[i] == '\\' && i + 1 < rest->len)
			i++;
	}
	*field = span_of(rest->data, i);
	*rest = span_from(*rest, i);
	return i > 0;
}

static int add_value(struct builder *b, struct span word, bool wants_json, struct buf *body)
{
	struct value v = { .bytes = word, .is_json = span_starts(word, SPAN_LITERAL("\"")) };
	struct span text;
	int r = 0;

	if (span_starts(word, SPAN_LITERAL(":")))
		r = resolve(b, span_from(word, 1), &v);
	else if (!v.is_json && !wants_json)
		r = check_literal(b, word);
	if (r < 0)
		return r;
	if ((wants_json || v.is_json) && !json_pull_is_valid(v.bytes))
		return err_set(b->err, -EBADMSG, "the value of %.*s is not valid JSON",
			       SHOWN(word));
	if (wants_json) {
		buf_add(body, v.bytes);
		return 0;
	}
	r = text_of(b, word, v, &text);
	if (r == 0 && !utf8_is_valid(text))
		r = err_set(b->err, -EBADMSG, "the value of %.*s is not UTF-8, which JSON requires",
			    SHOWN(word));
	if (r == 0)
		json_string_write_bytes(body, text);
	return r;
}

static int build_body(struct builder *b, struct span fields, struct buf *body)
{
	struct span field;
	int r = 0;

	while (r == 0 && next_field(&fields, &field)) {
		struct span name = span_of(field.data, count_while(field, ALPHANUMERIC "-_", true));
		struct span rest = span_from(field, name.len);
		bool wants_json = span_starts(rest, SPAN_LITERAL(":="));

		if (name.len == 0 || !(wants_json || span_starts(rest, SPAN_LITERAL("="))))
			return err_set(b->err, -EBADMSG, "%.*s: expected NAME=TEXT or NAME:=JSON",
				       SHOWN(field));
		buf_addf(body, "%c\"%.*s\":", body->size == 0 ? '{' : ',', (int)name.len,
			 name.data);
		r = add_value(b, span_from(rest, wants_json ? 2 : 1), wants_json, body);
	}
	if (body->size > 0)
		buf_add_char(body, '}');
	if (r == 0 && (buf_error(body) < 0 || body->size > HTTP_STEP_BODY_BYTES))
		return err_set(b->err, -EBADMSG, "the body is too large");
	return r;
}

static int build(struct builder *b, const struct http_step_request *request, struct buf *path,
		 struct buf *body)
{
	int r = build_path(b, request->path, path);

	if (r == 0)
		r = build_body(b, request->fields, body);
	arena_release(&b->arena);
	return r;
}

int http_step_build(const struct http_step_request *request, const struct http_step_values *values,
		    struct buf *path, struct buf *body, struct err *err)
{
	struct builder b = { .values = values, .err = err };

	return build(&b, request, path, body);
}

void http_step_write_default_undo(struct span input, struct span output, struct buf *body)
{
	buf_add_str(body, "{\"input\":");
	buf_add(body, input.len > 0 ? input : SPAN_LITERAL("null"));
	buf_add_str(body, ",\"output\":");
	if (output.len == 0)
		buf_add_str(body, "null");
	else if (json_pull_is_valid(output))
		buf_add(body, output);
	else
		json_string_write(body, output);
	buf_add_char(body, '}');
}

/* --- Parsing. */

bool http_step_is_header_value(struct span text)
{
	for (size_t i = 0; i < text.len; i++)
		if ((unsigned char)text.data[i] < ' ' || text.data[i] == 0x7f)
			return false;
	return text.len > 0;
}

static bool is_reserved_header(struct span name)
{
	static const char *const reserved[] = {
		"connection", "content-length",  "content-type",
		"host",       "idempotency-key", "transfer-encoding"
	};

	for (size_t i = 0; i < sizeof(reserved) / sizeof(reserved[0]); i++)
		if (span_case_equal(name, span_str(reserved[i])))
			return true;
	return false;
}

static int read_header(struct http_step *step, struct span rest, struct err *err)
{
	struct http_step_header h = { .is_file = false };

	if (!span_word(&rest, &h.name) ||
	    count_while(h.name, ALPHANUMERIC "-", true) < h.name.len ||
	    !http_step_is_header_value(span_trim(rest)))
		return err_set(err, -EBADMSG, "expected: header NAME VALUE, or header NAME @FILE");
	if (is_reserved_header(h.name))
		return err_set(err, -EBADMSG, "tpc-coord sets the header %.*s itself",
			       SHOWN(h.name));
	if (step->header_count == HTTP_STEP_HEADERS_MAX)
		return err_set(err, -EBADMSG, "too many headers (at most %d)",
			       HTTP_STEP_HEADERS_MAX);
	h.value = span_trim(rest);
	h.is_file = h.value.data[0] == '@';
	h.value = span_from(h.value, h.is_file);
	if (h.is_file && !span_starts(h.value, SPAN_LITERAL("/")))
		return err_set(
			err, -EBADMSG,
			"the file of a header needs an absolute path, so that recovery finds it");
	if (span_starts(h.value, SPAN_LITERAL(":")))
		return err_set(err, -EBADMSG, "a header cannot have a parameter; hint: use @FILE");
	step->headers[step->header_count++] = h;
	return 0;
}

static int check_request(const struct http_step_request *request, struct http_step_values values,
			 struct err *err)
{
	struct builder b = { .values = &values, .is_check = true, .err = err };
	struct buf path = BUF_INIT(HTTP_STEP_PATH_BYTES), body = BUF_INIT(HTTP_STEP_BODY_BYTES);
	int r = request->method == NULL ? 0 : build(&b, request, &path, &body);

	buf_release(&path);
	buf_release(&body);
	return r < 0 ? -EBADMSG : 0;
}

static int read_request(struct http_step_request *request, struct span rest,
			struct txn_parameters parameters, struct err *err)
{
	static const char *const methods[] = { "POST", "PUT", "PATCH", "DELETE" };
	struct span method = { .data = "" };

	(void)span_word(&rest, &method);
	for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++)
		if (span_equal(method, span_str(methods[i])))
			request->method = methods[i];
	if (request->method == NULL || !span_word(&rest, &request->path))
		return err_set(err, -EBADMSG, "expected POST, PUT, PATCH or DELETE, and a path");
	request->fields = span_trim(rest);
	return check_request(request, (struct http_step_values){ .parameters = parameters }, err);
}

static int read_line(struct http_step *step, struct span rest, uint64_t line,
		     struct txn_parameters parameters, struct err *err)
{
	struct http_step_request *request = &step->undo;
	struct span verb;

	if (!span_word(&rest, &verb) || verb.data[0] == '#')
		return 0;
	if (span_equal(verb, SPAN_LITERAL("header")))
		return read_header(step, rest, err);
	if (span_equal(verb, SPAN_LITERAL("run")))
		request = &step->run;
	else if (!span_equal(verb, SPAN_LITERAL("undo")))
		return err_set(err, -EBADMSG, "%.*s: expected run, undo or header", SHOWN(verb));
	if (request->line != 0)
		return err_set(err, -EBADMSG, "a step has only one %.*s request", SHOWN(verb));
	request->line = line;
	if (request == &step->undo && span_equal(span_trim(rest), SPAN_LITERAL("none")))
		return 0;
	return read_request(request, rest, parameters, err);
}

int http_step_read(struct http_step *step, struct span work, struct txn_parameters parameters,
		   uint64_t *line_out, struct err *err)
{
	struct span line;

	*step = (struct http_step){ .header_count = 0 };
	for (*line_out = 1; span_cut(&work, '\n', &line); ++*line_out)
		if (read_line(step, line, *line_out, parameters, err) < 0)
			return -EBADMSG;
	*line_out = 0;
	if (step->run.line == 0)
		return err_set(err, -EBADMSG, "the step needs a line such as: run POST /orders");
	if (step->undo.line == 0)
		return err_set(err, -EBADMSG,
			       "the step needs an undo line; hint: if it cannot be undone, make "
			       "it the last step and write: undo none");
	return 0;
}

int http_step_check(struct span work, struct http_step_values values, uint64_t *line_out,
		    struct err *err)
{
	struct http_step step;

	if (http_step_read(&step, work, values.parameters, line_out, err) < 0)
		return -EBADMSG;
	*line_out = step.undo.line;
	if (check_request(&step.undo, values, err) < 0)
		return -EBADMSG;
	*line_out = step.run.line;
	values.outputs.count--;
	return check_request(&step.run, values, err);
}
