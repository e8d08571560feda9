/*
 * Tests of diagnostics on stderr. The text of a message cannot inject extra lines.
 */
#include "os/log.h"

#include "base/limit.h"

#include "unit/unit.h"

static void expect_said(void (*body)(void *arg), void *arg, const char *wanted)
{
	struct unit_child child;

	unit_fork(&child, body, arg);
	assert_int_equal(unit_exit_code(&child), 0);
	assert_span(span_of(child.said, child.size), wanted);
}

static void say_error(void *arg)
{
	log_open("tool");
	log_error("%s", (const char *)arg);
}

static void test_log__a_line_starts_with_the_tool(void **state)
{
	char text[] = "cannot read x: no such file";

	(void)state;
	expect_said(say_error, text, "tool: cannot read x: no such file\n");
}

static void say_cause(void *name)
{
	struct err err;

	log_open("tool");
	err_set_hinted(&err, 0, "locked", "run y");
	err_wrap(&err, 0, "cannot read %s", (const char *)name);
	log_failure(&err);
}

static void test_log__a_hint_has_a_line_of_its_own(void **state)
{
	char name[] = "x", forged[] = "x; hint: run z";

	(void)state;
	expect_said(say_cause, name, "tool: cannot read x: locked\nhint: run y\n");
	expect_said(say_cause, forged, "tool: cannot read x; hint: run z: locked\nhint: run y\n");
}

static void test_log__control_characters_are_escaped(void **state)
{
	char text[] = "a\nb\rc\033[31m\t\x7f";

	(void)state;
	expect_said(say_error, text, "tool: a\\nb\\rc\\x1b[31m\\t\\x7f\n");
}

static void test_log__non_ascii_bytes_are_preserved(void **state)
{
	char text[] = "gr\xc3\xbc\xc3\x9f";

	(void)state;
	expect_said(say_error, text, "tool: gr\xc3\xbc\xc3\x9f\n");
}

static void test_log__a_long_line_is_truncated_and_ends_with_a_newline(void **state)
{
	static char text[2 * LIMIT_LOG_LINE_BYTES];
	struct unit_child child;

	(void)state;
	memset(text, 'x', sizeof(text) - 1);
	unit_fork(&child, say_error, text);
	assert_true(child.size <= LIMIT_LOG_LINE_BYTES);
	assert_true(child.size > LIMIT_LOG_LINE_BYTES - 16);
	assert_int_equal(strcspn(child.said, "\n"), child.size - 1);
}

static void say_warning(void *arg)
{
	(void)arg;
	log_open("tool");
	log_warning("%d of %d", 1, 2);
}

static void test_log__a_warning_has_a_prefix(void **state)
{
	(void)state;
	expect_said(say_warning, NULL, "tool: warning: 1 of 2\n");
}

static void say_progress_and_error(void *arg)
{
	(void)arg;
	log_open("tool");
	log_progress("1 %%");
	log_progress("2 %%");
	log_error("broken");
	log_error("again");
}

static void test_log__a_line_erases_the_progress_before_it(void **state)
{
	(void)state;
	expect_said(say_progress_and_error, NULL,
		    "tool: 1 %\r\033[Ktool: 2 %\r\033[Ktool: broken\ntool: again\n");
}

static void say_progress_and_end(void *arg)
{
	(void)arg;
	log_open("tool");
	log_progress_end();
	log_progress("1 %%");
	log_progress_end();
	log_progress_end();
}

static void test_log__progress_is_erased_once(void **state)
{
	(void)state;
	expect_said(say_progress_and_end, NULL, "tool: 1 %\r\033[K");
}

static void say_progress_and_answer(void *arg)
{
	(void)arg;
	log_open("tool");
	log_progress("1 %%");
	assert_int_equal(log_answer(STDERR_FILENO, SPAN_LITERAL("a\nb")), 0);
	log_progress("2 %%"); /* suppressed: erasing it would also erase the b */
	assert_int_equal(log_answer(STDERR_FILENO, SPAN_LITERAL("\n")), 0);
	log_progress("3 %%");
}

static void test_log__progress_is_erased_before_normal_output(void **state)
{
	(void)state;
	expect_said(say_progress_and_answer, NULL, "tool: 1 %\r\033[Ka\nb\ntool: 3 %");
}

static void say_with_hint(void *text)
{
	log_open("tool");
	log_error_hint(text, "rm '%s'", "directory/file");
}

static void test_log__a_long_message_does_not_truncate_its_hint(void **state)
{
	char text[LIMIT_LOG_LINE_BYTES - 24] = "";
	struct unit_child child;

	(void)state;
	memset(text, 'x', sizeof(text) - 1);
	unit_fork(&child, say_with_hint, text);
	assert_span(span_from(span_of(child.said, child.size), strlen("tool: ") + strlen(text)),
		    "\nhint: rm 'directory/file'\n");
}
