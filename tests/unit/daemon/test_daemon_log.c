/*
 * Tests of daemon log lines. A key=value field stays a single field whatever its value contains.
 */
#include "daemon/log.h"

#include "base/limit.h"
#include "unit/unit.h"

static void say_text(void *arg)
{
	struct daemon_log j = { .is_json = false };

	DAEMON_LOG(&j, WARNING, "disk", "slow", "file", arg, "ms", "12");
}

static void say_json(void *arg)
{
	struct daemon_log j = { .is_json = true };

	DAEMON_LOG(&j, INFO, "disk", "slow", "file", arg);
}

/* Run body and compare its log line, after the leading timestamp, with wanted. */
static void expect_line(void (*body)(void *arg), const char *value, size_t time_end,
			const char *wanted)
{
	struct unit_child child;
	char copy[2 * LIMIT_LOG_LINE_BYTES];

	(void)snprintf(copy, sizeof(copy), "%s", value);
	unit_fork(&child, body, copy);
	assert_true(child.size > time_end);
	assert_int_equal(child.said[time_end - 1], 'Z');
	assert_span(span_from(span_of(child.said, child.size), time_end), wanted);
}

static void test_daemon_log__a_line_has_time_level_area_text_and_pairs(void **state)
{
	(void)state;
	expect_line(say_text, "a/b", 24, " warning disk: slow file=a/b ms=12\n");
}

static void test_daemon_log__a_value_cannot_forge_a_pair_or_a_line(void **state)
{
	(void)state;
	expect_line(say_text, "a b=\"1\"\n", 24,
		    " warning disk: slow file=\"a b=\\\"1\\\"\\u000a\" ms=12\n");
	expect_line(say_text, "", 24, " warning disk: slow file=\"\" ms=12\n");
}

static void test_daemon_log__json_output_has_the_same_fields_in_one_object(void **state)
{
	(void)state;
	expect_line(say_json, "a\\b", 33,
		    "\",\"level\":\"info\",\"area\":\"disk\",\"text\":\"slow\","
		    "\"file\":\"a\\\\b\"}\n");
}

static void test_daemon_log__an_oversized_value_is_omitted(void **state)
{
	char text[LIMIT_LOG_LINE_BYTES];

	(void)state;
	memset(text, 'x', sizeof(text) - 1);
	text[sizeof(text) - 1] = '\0';
	expect_line(say_text, text, 24, " warning disk: slow ms=12\n");
}
