/*
 * Tests of the JSON pull parser: values, member names, escapes, skipping and syntax errors.
 */
#include "codec/json/json_pull.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "base/limit.h"

#include "unit/unit.h"

static void test_json_pull__values_are_returned_in_order(void **state)
{
	struct arena arena = ARENA_INIT;
	struct json_pull p;
	struct span raw, name;

	(void)state;
	json_pull_init(&p, SPAN_LITERAL(" {\"a\" : [1, -2.5e+3,true,null], \"\\u0062\":\"x\"}{} "));
	assert_int_equal(json_pull_value(&p, &raw), JSON_PULL_OBJECT);
	assert_true(json_pull_member(&p, &arena, &name));
	assert_true(unit_same(name, SPAN_LITERAL("a")));
	assert_int_equal(json_pull_value(&p, &raw), JSON_PULL_ARRAY);
	assert_true(json_pull_item(&p));
	assert_int_equal(json_pull_value(&p, &raw), JSON_PULL_NUMBER);
	assert_true(json_pull_item(&p));
	assert_int_equal(json_pull_value(&p, &raw), JSON_PULL_NUMBER);
	assert_true(unit_same(raw, SPAN_LITERAL("-2.5e+3")));
	assert_true(json_pull_item(&p));
	assert_int_equal(json_pull_value(&p, &raw), JSON_PULL_BOOL);
	assert_true(json_pull_item(&p));
	assert_int_equal(json_pull_value(&p, &raw), JSON_PULL_NULL);
	assert_false(json_pull_item(&p));
	assert_true(json_pull_member(&p, &arena, &name));
	assert_true(unit_same(name, SPAN_LITERAL("b")));
	assert_int_equal(json_pull_value(&p, &raw), JSON_PULL_STRING);
	assert_true(unit_same(raw, SPAN_LITERAL("x")));
	assert_false(json_pull_member(&p, &arena, &name));
	assert_false(json_pull_is_end(&p));
	json_pull_skip(&p);
	assert_true(json_pull_is_end(&p));
	assert_int_equal(p.error, 0);
	arena_release(&arena);
}

static void test_json_pull__skip_consumes_a_whole_nested_value(void **state)
{
	static const char *texts[] = { "1",
				       "\"]\"",
				       "[]",
				       "{}",
				       "[[],{\"a\":[{}]},\"\\\"\"]",
				       "{\"a\":{\"b\":[1,2]},\"c\":null}" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
		struct buf text = BUF_INIT(1000);
		struct json_pull p;
		struct span raw;

		buf_addf(&text, "[%s,7]", texts[i]);
		json_pull_init(&p, buf_span(&text));
		assert_int_equal(json_pull_value(&p, &raw), JSON_PULL_ARRAY);
		assert_true(json_pull_item(&p));
		json_pull_skip(&p);
		assert_true(json_pull_item(&p));
		assert_int_equal(json_pull_value(&p, &raw), JSON_PULL_NUMBER);
		assert_true(unit_same(raw, SPAN_LITERAL("7")));
		assert_false(json_pull_item(&p));
		assert_true(json_pull_is_end(&p));
		buf_release(&text);
	}
}

static void test_json_pull__escapes_are_decoded(void **state)
{
	struct arena arena = ARENA_INIT;

	(void)state;
	assert_true(
		unit_same(json_pull_text(SPAN_LITERAL("plain"), &arena), SPAN_LITERAL("plain")));
	assert_true(unit_same(
		json_pull_text(SPAN_LITERAL("\\\"\\\\\\/\\b\\f\\n\\r\\t\\u0041\\u00E9\\u20ac"),
			       &arena),
		SPAN_LITERAL("\"\\/\b\f\n\r\tA\xc3\xa9\xe2\x82\xac")));
	assert_true(unit_same(json_pull_text(SPAN_LITERAL("\\ud83d\\ude00\\ud83dx\\ude00"), &arena),
			      SPAN_LITERAL("\xf0\x9f\x98\x80\xef\xbf\xbdx\xef\xbf\xbd")));
	arena_release(&arena);
}

static void test_json_pull__syntax_errors_are_described(void **state)
{
	static const char *faults[][2] = {
		{ "", "unexpected EOF" },
		{ "x", "invalid character 'x' looking for beginning of value" },
		{ "[1,]", "invalid character ']' looking for beginning of value" },
		{ "[1 2]", "invalid character '2' after array element" },
		{ "{\"a\":1,}",
		  "invalid character '}' looking for beginning of object key string" },
		{ "{\"a\" 1}", "invalid character '1' after object key" },
		{ "{\"a\":1 \"b\"}", "invalid character '\"' after object key:value pair" },
		{ "{\"a\":", "unexpected EOF" },
		{ "\"a", "unexpected EOF" },
		{ "\"\n\"", "invalid character '\\x0a' in string literal" },
		{ "\"\\x\"", "invalid character 'x' in string escape code" },
		{ "\"\\u00g0\"", "invalid character 'g' in \\u hexadecimal character escape" },
		{ "-a", "invalid character 'a' in numeric literal" },
		{ "1.a", "invalid character 'a' after decimal point in numeric literal" },
		{ "1ex", "invalid character 'x' in exponent of numeric literal" },
		{ "trux", "invalid character 'x' in a literal" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(faults); i++) {
		struct arena arena = ARENA_INIT;
		struct json_pull p;
		struct span name;

		json_pull_init(&p, span_str(faults[i][0]));
		json_pull_skip(&p);
		assert_int_equal(p.error, -EBADMSG);
		assert_true(unit_same(span_str(p.reason.text), span_str(faults[i][1])));
		assert_false(json_pull_item(&p));
		assert_false(json_pull_member(&p, &arena, &name));
		assert_int_equal(json_pull_value(&p, &name), JSON_PULL_NONE);
	}
}

static void test_json_pull__a_truncated_string_is_an_error(void **state)
{
	struct json_pull p;
	struct span raw;

	(void)state;
	json_pull_init(&p, SPAN_LITERAL("\"a\\"));
	assert_int_equal(json_pull_value(&p, &raw), JSON_PULL_NONE);
	assert_int_equal(raw.len, 0);
	assert_int_equal(p.error, -EBADMSG);
}

static void test_json_pull__nesting_depth_is_limited(void **state)
{
	char text[LIMIT_JSON_DEPTH * 2 + 2];
	struct json_pull p;

	(void)state;
	for (size_t depth = LIMIT_JSON_DEPTH; depth <= LIMIT_JSON_DEPTH + 1; depth++) {
		memset(text, '[', depth);
		memset(text + depth, ']', depth);
		json_pull_init(&p, span_of(text, depth * 2));
		json_pull_skip(&p);
		assert_int_equal(p.error, depth > LIMIT_JSON_DEPTH ? -EBADMSG : 0);
	}
}

static void test_json_pull__the_end_of_a_string_is_found_at_every_offset(void **state)
{
	static const char ends[] = { '"', '\\', '\0', '\n', 0x1f };
	static const char plain[] = { ' ',    '!',    '#',    '[',    ']',
				      '\x7f', '\x80', '\xa2', '\xdc', '\xff' };

	(void)state;
	for (size_t at = 0; at < 24; at++) {
		for (size_t i = 0; i < sizeof(ends) * sizeof(plain); i++) {
			char end = ends[i % sizeof(ends)], text[30];
			struct json_pull p;
			struct span raw;

			memset(text, plain[i / sizeof(ends)], sizeof(text));
			text[0] = '"';
			text[1 + at] = end;
			text[2 + at] = '"'; /* escaped if end is a backslash */
			text[sizeof(text) - 1] = '"';
			json_pull_init(&p, span_of(text, sizeof(text)));
			assert_int_equal(json_pull_value(&p, &raw), end == '"' || end == '\\'
									    ? JSON_PULL_STRING
									    : JSON_PULL_NONE);
			if (end == '"')
				assert_int_equal(raw.len, at);
			if (end == '\\')
				assert_int_equal(raw.len, sizeof(text) - 2);
		}
	}
}
