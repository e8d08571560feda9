/*
 * Tests of the syntax of configuration files, especially input that a lax parser would alter.
 */
#include "codec/ini_syntax.h"

#include <errno.h>

#include "base/buf.h"
#include "unit/unit.h"

static int record(void *arg, const struct ini_entry *e, struct err *err)
{
	if (e->key == NULL)
		buf_addf(arg, "%zu[%s]", e->line, e->section);
	else if (strcmp(e->key, "refused") == 0)
		return err_set(err, -EPERM, "no");
	else
		buf_addf(arg, "%zu<%s|%s|%s>", e->line, e->section, e->key, e->value);
	return 0;
}

/* Expect this result, and either these entries or this message. */
static void expect(struct span text, int result, const char *wanted)
{
	struct buf entries = BUF_INIT(1 << 20);
	struct err err = { .text = "" };

	assert_int_equal(
		ini_syntax_parse(&(struct ini_source){ "f", text, 0 }, record, &entries, &err),
		result);
	assert_span(result == 0 ? buf_span(&entries) : span_str(err.text), wanted);
	buf_release(&entries);
}

static void test_ini_syntax__entries_have_their_section_and_line(void **state)
{
	(void)state;
	expect(SPAN_LITERAL(""), 0, "");
	expect(SPAN_LITERAL("\xef\xbb\xbf# one\r\na=1\r\n\n ; two\n"
			    "[job x]\n\tb = \n[empty]\n[s]\nc = 3"),
	       0, "2<|a|1>5[job x]6<job x|b|>7[empty]8[s]9<s|c|3>");
}

static void test_ini_syntax__a_command_is_taken_literally(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("hook = a ; b # \"c\" x=y:z [1] \\;\nother = ;x\n"), 0,
	       "1<|hook|a ; b # \"c\" x=y:z [1] \\;>2<|other|;x>");
}

static void test_ini_syntax__lines_are_never_joined(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("a = 1\n  b = 2\n"), 0, "1<|a|1>2<|b|2>");
	expect(SPAN_LITERAL("a = 1\n  more\n"), -EINVAL,
	       "f:2: expected KEY = VALUE, [SECTION] or a comment");
	expect(SPAN_LITERAL("a = env \\\n  b=2\n"), -EINVAL,
	       "f:1: a value cannot continue on the next line");
}

static void test_ini_syntax__malformed_lines_are_errors(void **state)
{
	static const char *const assignments[] = { "a: 1", "listen host:1=2", "= 1", "flag" };
	static const char *const headers[] = { "[s", "[]", "[s] a = 1", "[s] # x", "[", "[a]b]" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(assignments); i++)
		expect(span_str(assignments[i]), -EINVAL,
		       "f:1: expected KEY = VALUE, [SECTION] or a comment");
	for (size_t i = 0; i < ARRAY_COUNT(headers); i++)
		expect(span_str(headers[i]), -EINVAL,
		       "f:1: expected [SECTION] on a line of its own");
}

static void test_ini_syntax__control_characters_are_errors(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("\na = rm -r /srv/\0old\n"), -EINVAL, "f: line 2 contains a NUL byte");
	expect(SPAN_LITERAL("# comment\ra = 1\n"), -EINVAL,
	       "f:1: the line contains the control character 0x0d");
}

static void test_ini_syntax__a_long_line_is_complete_or_an_error(void **state)
{
	struct buf text = BUF_INIT(1 << 20), wanted = BUF_INIT(1 << 20);

	(void)state;
	buf_addf(&text, "a=%0*d\nb=2\n", INI_SYNTAX_LINE_BYTES - 2, 7);
	buf_addf(&wanted, "1<|a|%0*d>2<|b|2>", INI_SYNTAX_LINE_BYTES - 2, 7);
	expect(buf_span(&text), 0, wanted.data);
	buf_addf(&text, "#%0*d\n", INI_SYNTAX_LINE_BYTES, 7);
	expect(buf_span(&text), -EINVAL, "f:3: the line is longer than 16384 bytes");
	buf_release(&text);
	buf_release(&wanted);
}

static void test_ini_syntax__a_long_section_name_is_complete_or_an_error(void **state)
{
	char text[200], wanted[400];

	(void)state;
	(void)snprintf(text, sizeof(text), "[%0128d]\na=1", 7);
	(void)snprintf(wanted, sizeof(wanted), "1[%0128d]2<%0128d|a|1>", 7, 7);
	expect(span_str(text), 0, wanted);
	(void)snprintf(text, sizeof(text), "[%0129d]\na=1", 7);
	expect(span_str(text), -EINVAL, "f:1: the section name is longer than 128 bytes");
}

static void test_ini_syntax__parsing_stops_at_the_first_error(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("a = 1\nrefused = 2\nb = 3\n[\n"), -EPERM, "f:2: no");
}

static void test_ini_syntax__a_file_from_windows_is_decoded(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("\xff\xfek\0=\0\xe9\0\r\0\n\0"), 0, "1<|k|\xc3\xa9>");
	expect(SPAN_LITERAL("k\0=\0v\0"), -EINVAL, "f: line 1 contains a NUL byte");
}

static void test_ini_syntax__an_invisible_character_may_be_only_in_a_value_or_comment(void **state)
{
	static const char *const lines[] = { "\xc2\xa0k = v", "k\xc2\xa0= v", "k =\xc2\xa0v",
					     "[s\xc2\xa0x]", "\xc2\xa0" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(lines); i++)
		expect(span_str(lines[i]), -EINVAL, "f:1: the line contains a non-breaking space");
	expect(SPAN_LITERAL("#\xc2\xa0x\nk = Oui\xc2\xa0!"), 0, "2<|k|Oui\xc2\xa0!>");
}

static void test_ini_syntax__a_path_has_no_comment_and_no_invisible_end(void **state)
{
	static const char *const wrong[] = { "/a # b",      "/a #b",  "/a\t#b/c",
					     "/a # see /b", "/a ; b", "/a\xc2\xa0" };
	static const char *const good[] = { "", "/a#b", "/disk #1/a", "/a\xc2\xa0x/b", "/a b" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(wrong); i++)
		assert_int_equal(
			ini_syntax_check_path(&(struct ini_entry){ .key = "k", .value = wrong[i] },
					      NULL),
			-EINVAL);
	for (size_t i = 0; i < ARRAY_COUNT(good); i++)
		assert_int_equal(ini_syntax_check_path(
					 &(struct ini_entry){ .key = "k", .value = good[i] }, NULL),
				 0);
}
