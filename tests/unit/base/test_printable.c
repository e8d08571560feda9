/*
 * Tests of escaping text for safe output to a terminal.
 */
#include "base/printable.h"
#include "os/terminal.h"

#include <errno.h>
#include <sys/mman.h>

#include "os/fd.h"

#include "unit/unit.h"

static void expect(struct span text, bool keeps_lines, const char *wanted)
{
	char shown[128];
	size_t size = printable_copy(shown, sizeof(shown), &text, keeps_lines);

	assert_int_equal(text.len, 0);
	shown[size] = '\0';
	assert_string_equal(shown, wanted);
}

static void test_printable__valid_utf8_text_is_unchanged(void **state)
{
	static const char text[] = "a~ \xc3\xa9 \xe2\x82\xac \xf0\x9f\x98\x80 \\x1b";

	(void)state;
	expect(span_str(text), false, text);
}

static void test_printable__terminal_control_characters_are_escaped(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("\033]0;x\007"), true, "\\x1b]0;x\\x07");
	expect(SPAN_LITERAL("\0\x7f\r"), true, "\\x00\\x7f\\r");
	expect(SPAN_LITERAL("\xc2\x9b"
			    "2J"),
	       true, "\\xc2\\x9b2J"); /* CSI in UTF-8 */
	expect(SPAN_LITERAL("\x9b"
			    "2J \xc3"),
	       true, "\\x9b2J \\xc3"); /* CSI as a raw byte */
	expect(SPAN_LITERAL("\xe2\x80\xae"
			    "gpj"),
	       true, "\\xe2\\x80\\xaegpj");
	expect(SPAN_LITERAL("\xe2\x81\xa6"), true, "\\xe2\\x81\\xa6");
}

static void test_printable__newlines_and_tabs_are_kept_only_on_request(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("a\tb\n"), true, "a\tb\n");
	expect(SPAN_LITERAL("a\tb\n"), false, "a\\tb\\n");
}

static void test_printable__a_partial_copy_resumes_where_it_stopped(void **state)
{
	struct span text = SPAN_LITERAL("\033\033ab");
	char shown[7];

	(void)state;
	assert_int_equal(printable_copy(shown, sizeof(shown), &text, false), 4);
	assert_int_equal(text.len, 3);
	assert_int_equal(printable_copy(shown, 3, &text, false), 0);
	assert_int_equal(printable_copy(shown, sizeof(shown), &text, false), 6);
	assert_int_equal(text.len, 0);
}

static void test_printable__a_long_text_is_written_completely(void **state)
{
	char text[10000], shown[3 * sizeof(text)];
	int fd = memfd_create("test_printable", 0);

	(void)state;
	memset(text, '\r', sizeof(text));
	assert_int_equal(terminal_write(fd, span_of(text, sizeof(text))), 0);
	assert_int_equal(fd_read_at(fd, shown, sizeof(shown), 0), 2 * sizeof(text));
	fd_release(fd);
	assert_int_equal(terminal_write(-1, SPAN_LITERAL("x")), -EBADF);
}
