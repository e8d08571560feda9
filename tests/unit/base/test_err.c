/*
 * Tests of error messages: wrapping in context, escaping to a single line, and truncation.
 */
#include "base/err.h"

#include <errno.h>

#include "unit/unit.h"

static void test_err__set_returns_the_error_code(void **state)
{
	struct err err;

	(void)state;
	assert_int_equal(err_set(&err, -EBADMSG, "line %d", 7), -EBADMSG);
	assert_string_equal(err.text, "line 7");
}

static void test_err__wrap_prepends_the_context(void **state)
{
	struct err err;

	(void)state;
	err_set(&err, -ENOENT, "no such file");
	assert_int_equal(err_wrap(&err, -ENOENT, "cannot read %s", "x.conf"), -ENOENT);
	assert_string_equal(err.text, "cannot read x.conf: no such file");
}

static void test_err__a_null_err_is_allowed(void **state)
{
	(void)state;
	assert_int_equal(err_set(NULL, -EIO, "x"), -EIO);
	assert_int_equal(err_set_errno(NULL, -EIO), -EIO);
	assert_int_equal(err_wrap(NULL, -EIO, "x"), -EIO);
}

static void test_err__system_errors_are_in_lower_case(void **state)
{
	struct err err;

	(void)state;
	assert_int_equal(err_set_errno(&err, -ENOENT), -ENOENT);
	assert_string_equal(err.text, "no such file or directory");
	err_set_errno(&err, -ENOSPC);
	assert_string_equal(err.text, "no space left on device");
}

static void test_err__a_resource_limit_error_mentions_ulimit(void **state)
{
	struct err err;

	(void)state;
	err_set_errno(&err, -EMFILE);
	assert_string_equal(err.text, "too many open files (a limit of this process: ulimit -n)");
	err_set_errno(&err, -EFBIG);
	assert_string_equal(err.text, "file too large (a limit of this process: ulimit -f)");
}

static void test_err__control_characters_cannot_forge_a_line(void **state)
{
	struct err err;

	(void)state;
	err_set(&err, -EINVAL, "name %s", "a\nb\033[2J\x7f\tc");
	assert_string_equal(err.text, "name a\\nb\\x1b[2J\\x7f\\tc");
}

static void test_err__non_ascii_bytes_are_preserved(void **state)
{
	struct err err;

	(void)state;
	err_set(&err, -EINVAL, "%s", "gr\xc3\xbc\xc3\x9f");
	assert_string_equal(err.text, "gr\xc3\xbc\xc3\x9f");
}

static void test_err__text_is_truncated_at_the_limit(void **state)
{
	char text[2 * LIMIT_ERR_BYTES];
	struct err err;

	(void)state;
	memset(text, 'x', sizeof(text) - 1);
	text[sizeof(text) - 1] = '\0';
	err_set(&err, -EINVAL, "%s", text);
	assert_int_equal(strlen(err.text), LIMIT_ERR_BYTES - 1);
}

static void test_err__wrap_truncates_the_cause_and_keeps_the_context(void **state)
{
	char text[LIMIT_ERR_BYTES];
	struct err err;

	(void)state;
	memset(text, 'x', sizeof(text) - 1);
	text[sizeof(text) - 1] = '\0';
	err_set(&err, -EINVAL, "%s", text);
	err_wrap(&err, -EINVAL, "outer");
	assert_int_equal(strlen(err.text), LIMIT_ERR_BYTES - 1);
	assert_true(span_starts(span_str(err.text), SPAN_LITERAL("outer: xxx")));
}

static void test_err__set_hinted_escapes_the_text_once_and_hides_passwords(void **state)
{
	const char *text = ERR_TEXT("%s at %s", "100%s\n", "redis://user:secret@host");
	struct err err, plain;

	(void)state;
	assert_int_equal(err_set_hinted(NULL, -EIO, text, "wait"), -EIO);
	assert_int_equal(err_set_hinted(&err, -EIO, text, "wait %d s", 5), -EIO);
	err_set(&plain, -EIO, "100%%s\n at redis://user:secret@host");
	assert_string_equal(err.text, plain.text);
	assert_null(strstr(err.text, "secret"));
	assert_string_equal(err.hint, "wait 5 s");
}

static void test_err__a_long_password_is_hidden_before_truncation(void **state)
{
	struct err err;

	(void)state;
	err_set(&err, -EIO, "redis://a:%02000d@h", 0);
	assert_string_equal(err.text, "redis://a:***@h");
	err_wrap(&err, -EIO, "redis://b:%02000d@h", 0);
	assert_string_equal(err.text, "redis://b:***@h: redis://a:***@h");
	err_set_hinted(&err, -EIO, ERR_TEXT("redis://c:%02000d@h", 0), "retry");
	assert_string_equal(err.text, "redis://c:***@h");
	err_set(&err, -EIO, "redis://d:%09000d@h", 0);
	assert_string_equal(err.text, "redis://d:***");
}
