/*
 * Fields of webhook bodies.
 */
#include "bin/rpc/webhook/payload.h"

#include <errno.h>

#include "base/buf.h"
#include "unit/unit.h"

static void expect_field(const char *body, const char *path, const char *wanted)
{
	struct payload payload;
	struct span value;

	assert_int_equal(payload_open(&payload, span_str(body), NULL), 0);
	assert_int_equal(payload_field(&payload, span_str(path), &value, NULL), 0);
	assert_span(value, wanted);
	assert_int_equal(value.data[value.len], '\0');
	payload_release(&payload);
}

static void expect_error(const char *body, const char *path, int error)
{
	struct payload payload;
	struct span value;
	struct err err;

	assert_int_equal(payload_open(&payload, span_str(body), NULL), 0);
	assert_int_equal(payload_field(&payload, span_str(path), &value, &err), error);
	assert_non_null(strstr(err.text, path));
	payload_release(&payload);
}

static void test_payload__a_path_selects_members_and_items(void **state)
{
	const char *body = "{\"x\": {\"id\": 0}, \"id\": true, \"7\": \"seven\", "
			   "\"commits\": [{\"id\": \"a\"}, [], {\"id\": \"c\"}]}";

	(void)state;
	expect_field(body, "id", "true");
	expect_field(body, "7", "seven");
	expect_field(body, "commits.0.id", "a");
	expect_field(body, "commits.2.id", "c");
	expect_field("[[1, 2]]", "0.1", "2");
	expect_error(body, "commits.3.id", -ENOENT);
	expect_error(body, "commits.1.0", -ENOENT);
	expect_error(body, "commits.id", -ENOENT);
	expect_error(body, "commits.18446744073709551616", -ENOENT);
	expect_error(body, "id.id", -ENOENT);
	expect_error(body, "i", -ENOENT);
}

static void test_payload__numbers_keep_their_text(void **state)
{
	(void)state;
	expect_field("{\"n\":1.10}", "n", "1.10");
	expect_field("{\"n\": 18446744073709551617 }", "n", "18446744073709551617");
	expect_field("{\"n\":-0E+999}", "n", "-0E+999");
}

static void test_payload__names_and_strings_are_unescaped(void **state)
{
	(void)state;
	expect_field("{\"\\u0061\":\"\\/\\n\\ud83d\\ude00\"}", "a", "/\n\xf0\x9f\x98\x80");
	expect_field("{\"a\":\"\"}", "a", "");
	expect_error("{\"a\\u0000b\":1}", "a", -ENOENT);
}

static void test_payload__a_value_that_cannot_be_an_argument_is_refused(void **state)
{
	(void)state;
	expect_error("{\"ref\":null}", "ref", -ENOENT);
	expect_error("{\"ref\":{}}", "ref", -EINVAL);
	expect_error("{\"ref\":[\"main\"]}", "ref", -EINVAL);
	expect_error("{\"ref\":\"main\\u0000x\"}", "ref", -EINVAL);
	expect_error("{\"ref\":\"\xc0\x80\"}", "ref", -EINVAL);
}

static void test_payload__a_duplicate_key_on_the_path_is_refused(void **state)
{
	(void)state;
	expect_error("{\"ref\":1,\"ref\":2}", "ref", -EBADMSG);
	expect_error("{\"ref\":1,\"r\\u0065f\":2}", "ref", -EBADMSG);
	expect_error("{\"a\":{\"ref\":1},\"a\":{}}", "a.ref", -EBADMSG);
	expect_field("{\"a\":1,\"a\":2,\"ref\":3}", "ref", "3");
}

static void test_payload__the_limit_applies_to_the_unescaped_field(void **state)
{
	struct buf body = BUF_INIT(1 << 20), text = BUF_INIT(1 << 20);

	(void)state;
	buf_add_str(&body, "[\"");
	for (int i = 0; i < PAYLOAD_FIELD_BYTES_MAX; i++) {
		buf_add_str(&body, "\\u0041");
		buf_add_char(&text, 'A');
	}
	buf_addf(&body, "\", \"%sA\"]", text.data);
	expect_field(body.data, "0", text.data);
	expect_error(body.data, "1", -EMSGSIZE);
	buf_release(&body);
	buf_release(&text);
}

static void test_payload__a_form_is_decoded(void **state)
{
	struct payload payload;

	(void)state;
	expect_field("payload=%7B%22a%22%3a%22b+c%2B%26%22%7D", "a", "b c+&");
	expect_field("{\"a\":\"b+c%2B\"}", "a", "b+c%2B");
	assert_int_equal(payload_open(&payload, SPAN_LITERAL("payload=%5B1%5D"), NULL), 0);
	assert_span(payload.json, "[1]");
	payload_release(&payload);
}

static void test_payload__a_malformed_body_is_refused(void **state)
{
	static const char *const bodies[] = { "",
					      "{\"a\":1",
					      "{\"a\":1}{\"a\":2}",
					      "{\"a\":1,}",
					      "a=1",
					      "payload=",
					      "payload=1%2",
					      "payload=1%zz",
					      "payload=1%00",
					      "payload=\"&payload=\"" };
	char deep[2 * (LIMIT_JSON_DEPTH + 1)];
	struct payload payload;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(bodies); i++)
		assert_int_equal(payload_open(&payload, span_str(bodies[i]), NULL), -EBADMSG);
	memset(deep, ']', sizeof(deep));
	memset(deep, '[', sizeof(deep) / 2);
	assert_int_equal(payload_open(&payload, span_of(deep, sizeof(deep)), NULL), -EBADMSG);
}

static void test_payload__a_path_has_no_empty_component(void **state)
{
	(void)state;
	assert_true(payload_is_path(SPAN_LITERAL("commits.0.id")));
	assert_false(payload_is_path(SPAN_LITERAL("")));
	assert_false(payload_is_path(SPAN_LITERAL("a..b")));
	assert_false(payload_is_path(SPAN_LITERAL("a.")));
}
