/*
 * Tests of quoting, against a real shell.
 */
#include "base/shell_quote.h"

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
