/*
 * Tests of the check of shell text, and of the words that run it.
 */
#include <errno.h>

#include "unit/unit.h"

#include "process/shell.h"

static void test_shell__an_unquoted_bash_redirection_is_refused_for_sh(void **state)
{
	static const char *const texts[] = { "secret &>f", "a&>>f",         "&>f a",
					     "a '\\' &>f", "a \"'\" &>f",   "a \\' &>f",
					     "a \\\\&>f",  "a $# b#c &>f",  "a \\ # &>f",
					     "a ''# &>f",  "# it's\na &>f", "a &&# it's\nb &>f",
					     "$(a &>f)" };
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
		assert_int_equal(shell_check(SHELL_POSIX, texts[i], &err), -EINVAL);
		assert_null(strstr(err.text, "secret"));
		assert_non_null(strstr(err.hint, ">FILE 2>&1"));
		assert_int_equal(shell_check(SHELL_STRICT, texts[i], NULL), 0);
	}
}

static void test_shell__quotes_backslashes_and_comments_are_skipped(void **state)
{
	static const char *const texts[] = { "a >f 2>&1",     "a & >f",
					     "ssh h 'a &>f'", "a \"\\\" &>f\"",
					     "a \\&>f",       "a # &>f",
					     "a \\",          "a '",
					     "a &",           NULL };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
		assert_int_equal(shell_check(SHELL_POSIX, texts[i], NULL), 0);
}

static void test_shell__blank_text_is_refused_for_every_shell(void **state)
{
	(void)state;
	for (enum shell_kind kind = SHELL_POSIX; kind <= SHELL_STRICT; kind++) {
		assert_int_equal(shell_check(kind, "", NULL), -EINVAL);
		assert_int_equal(shell_check(kind, " \t\r\n", NULL), -EINVAL);
	}
}

static void test_shell__strict_words_match_stored_fingerprints(void **state)
{
	static const char *const expected[] = { "bash",     "--norc", "-euo",
						"pipefail", "-O",     "inherit_errexit",
						"-c",       "--",     "text",
						"name",     "arg" };
	struct arena arena = ARENA_INIT;
	char arg[] = "arg", *args[] = { arg, NULL };
	struct shell_command command = { SHELL_STRICT, "text", "name", args };
	char **words = shell_argv(&arena, command);

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(expected); i++)
		assert_string_equal(*words++, expected[i]);
	assert_null(*words);
	arena_release(&arena);
}
