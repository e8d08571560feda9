/*
 * Tests of quoting, against a real shell.
 */
#include "base/shell_quote.h"

#include "base/err.h"

#include "unit/unit.h"

static void run_shell(void *command)
{
	(void)execl("/bin/sh", "sh", "-c", command, (char *)NULL);
}

static void test_shell_quote__the_shell_reads_every_byte_back(void **state)
{
	struct buf command = BUF_INIT(8192), expected = BUF_INIT(8192);
	struct unit_child shell;

	(void)state;
	buf_add_str(&command, "printf >&2 '<%s>'");
	for (int byte = 0; byte < 256; byte++) {
		const char word[] = { (char)byte, '\0' };

		buf_add_char(&command, ' ');
		shell_quote(&command, span_str(word));
		buf_addf(&expected, "<%s>", word);
	}
	unit_fork(&shell, run_shell, command.data);
	assert_span(span_of(shell.said, shell.size), expected.data);
	buf_release(&command);
	buf_release(&expected);
}

static void run_bash(void *command)
{
	(void)execlp("bash", "bash", "-c", command, (char *)NULL);
}

static void test_shell_quote__a_hint_preserves_every_byte(void **state)
{
	struct buf command = BUF_INIT(8192), expected = BUF_INIT(8192);
	struct unit_child shell;
	struct err err;

	(void)state;
	buf_add_str(&command, "printf >&2 '<%s>'");
	for (int byte = 0; byte < 256; byte++) {
		const char word[] = { (char)byte, '\'', '7', '\0' };

		err_hint(&err, 0, " %s", HINT_WORD(word));
		buf_add_str(&command, err.hint);
		buf_addf(&expected, "<%s>", word);
	}
	unit_fork(&shell, run_bash, command.data);
	assert_span(span_of(shell.said, shell.size), expected.data);
	buf_release(&command);
	buf_release(&expected);
}

static void test_shell_quote__hiding_a_password_removes_no_quote(void **state)
{
	struct err err;

	(void)state;
	err_hint(&err, 0, "cp %s %s", HINT_WORD("a?password=it's"), HINT_WORD("$(id)"));
	assert_string_equal(err.hint, "cp 'a?password=***' '$(id)'");
	err_hint(&err, 0, "cp %s %s", HINT_WORD("a://b:c"), HINT_WORD("@$(id)"));
	assert_string_equal(err.hint, "cp " HINT_OMITTED);
}

static void test_shell_quote__a_word_is_complete_or_omitted(void **state)
{
	char name[HINT_WORD_BYTES + 2] = "";
	struct err err;

	(void)state;
	for (size_t size = 1; size < sizeof(name); size++) {
		name[size - 1] = ' ';
		err_hint(&err, 0, "rm %s", HINT_PATH(name));
		if (size + strlen("rm ''") < sizeof(err.hint))
			assert_int_equal(strlen(err.hint), size + strlen("rm ''"));
		else
			assert_string_equal(err.hint, "rm " HINT_OMITTED);
	}
}
