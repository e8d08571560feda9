/*
 * Tests for parsing HTTP saga steps and building their requests.
 */
#include "core/txn/http_step.h"

#include <errno.h>

#include "unit/unit.h"

#define TEXT(literal) { .data = (literal), .len = sizeof(literal) - 1 }

static const struct txn_parameter parameters[] = {
	{ .name = TEXT("text"), .value = TEXT("a\"\0/") },
	{ .name = TEXT("number"), .value = TEXT("1.10") },
	{ .name = TEXT("empty"), .value = TEXT("") },
	{ .name = TEXT("dots"), .value = TEXT("..") },
	{ .name = TEXT("binary"), .value = TEXT("\xff") },
};

static const struct txn_parameter outputs[] = {
	{ .name = TEXT("a"),
	  .value = TEXT("{\"x\": {\"id\": 0}, \"id\": 12345678901234567890123, \"none\": null,"
			"\"list\": [1, {\"n\\u0061me\": \"\\u0041/\"}]}") },
	{ .name = TEXT("plain"), .value = TEXT("OK") },
};

static const struct http_step_values values = {
	.parameters = { parameters, sizeof(parameters) / sizeof(parameters[0]) },
	.outputs = { outputs, sizeof(outputs) / sizeof(outputs[0]) }
};

/* Build "run POST LINE". Set *out to the path, a space and the body, and return the result. */
static int build(const char *line, struct buf *out)
{
	struct buf work = BUF_INIT(1000), body = BUF_INIT(1000);
	struct http_step step;
	uint64_t number;
	int r;

	buf_addf(&work, "run POST %s\nundo none\n", line);
	r = http_step_read(&step, buf_span(&work), values.parameters, &number, NULL);
	if (r == 0)
		r = http_step_build(&step.run, &values, out, &body, NULL);
	buf_add_char(out, ' ');
	buf_add(out, buf_span(&body));
	buf_release(&work);
	buf_release(&body);
	return r;
}

static void test_http_step__values_are_encoded_for_their_place(void **state)
{
	static const char *const cases[][2] = {
		{ "/:text?q=:number&x=a:b", "/a%22%00%2F?q=1.10&x=a:b " },
		{ "/:a.id/:a.list.1.name", "/12345678901234567890123/A%2F " },
		{ "/ t=:text s=:number n:=:number",
		  "/ {\"t\":\"a\\\"\\u0000/\",\"s\":\"1.10\",\"n\":1.10}" },
		{ "/ id:=:a.id x:=:a.x e=:empty",
		  "/ {\"id\":12345678901234567890123,\"x\":{\"id\": 0},\"e\":\"\"}" },
		{ "/ q=\":text \\\" b\" l:=[1,2] w=word",
		  "/ {\"q\":\":text \\\" b\",\"l\":[1,2],\"w\":\"word\"}" },
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct buf out = BUF_INIT(1000);

		assert_int_equal(build(cases[i][0], &out), 0);
		assert_string_equal(out.data, cases[i][1]);
		buf_release(&out);
	}
}

static void test_http_step__unsuitable_values_are_rejected(void **state)
{
	static const char *const cases[] = {
		"/:empty",     "/:dots",      "/:a.none",  "/:a.list",   "/:a.list.2",
		"/:a.missing", "/:plain.x",   "/:unknown", "relative",   "/a#b",
		"/ x=:binary", "/ x:=:text",  "/ x:=1,2",  "/ x=\"open", "/ =nameless",
		"/ no-value",  "/ x:=:empty",
	};
	struct buf out = BUF_INIT(1000);

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		buf_reset(&out);
		assert_int_equal(build(cases[i], &out), -EBADMSG);
	}
	assert_int_equal(build("/:later.id", &out), -ENOENT);
	buf_release(&out);
}

static void test_http_step__an_error_names_its_line(void **state)
{
	static const char *const lines[] = {
		"run POST /again",       "header IDEMPOTENCY-KEY 1", "header Name", "header A:B c",
		"header Name @relative", "header Name :text",        "get /",       "undo",
	};
	struct http_step step;
	uint64_t line;

	(void)state;
	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
		struct buf work = BUF_INIT(1000);

		buf_addf(&work, "run POST /\n# comment\n%s\n", lines[i]);
		assert_int_equal(
			http_step_read(&step, buf_span(&work), values.parameters, &line, NULL),
			-EBADMSG);
		assert_int_equal(line, 3);
		buf_release(&work);
	}
}
