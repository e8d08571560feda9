/*
 * Checks the syntax and the program of a configured shell command without running it.
 *
 * The shell itself parses the command and looks up its first word, so built-in commands and
 * reserved words need no list here.
 */
#include "engine/hbmon/action/command_check.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/clock.h"
#include "os/log.h"
#include "os/trust.h"
#include "process/child.h"

#include "base/banned.h"

enum {
	TIMEOUT_MS = 5000,
	MESSAGE_BYTES = 200
};

/* Succeed if $1 can be run. In some shells, command -v accepts any existing path. */
static const char lookup_script[] = "case $1 in */*) test -f \"$1\" && test -x \"$1\";; "
				    "*) command -v -- \"$1\";; esac";

/*
 * Run a shell, and store the first line of its standard error. Return whether it reported a
 * failure. A shell that cannot start, times out or is killed says nothing about the command.
 */
static bool shell_fails(const char *const *words, char message[static MESSAGE_BYTES])
{
	const struct child_config config = {
		.argv = (char *const *)(uintptr_t)words,
		.streams = { CHILD_DEV_NULL, CHILD_DEV_NULL, CHILD_PIPE },
		.timeout_ms = TIMEOUT_MS,
	};
	struct child child;
	bool has_failed;
	int64_t n;

	if (child_start(&child, &config) < 0)
		return false;
	while (!child.is_over) {
		clock_pause(1);
		(void)child_poll(&child); /* the pause is shorter than any that it asks for */
	}
	n = child_pipes_read(&child.pipes, STDERR_FILENO, message, MESSAGE_BYTES - 1);
	message[n > 0 ? n : 0] = '\0';
	message[strcspn(message, "\n")] = '\0';
	has_failed = child.result.code != 0 && child.result.killed_by == 0 && !child.result.is_late;
	child_release(&child);
	return has_failed;
}

int command_check(const char *option, const char *owner, struct span command, struct err *err)
{
	char *text = mem_copy(command.data, command.len), message[MESSAGE_BYTES];
	struct span word = trust_first_word(text);
	char *program = mem_copy(word.data, word.len);
	const char *const parse[] = { "/bin/sh", "-n", "-c", text, "sh", NULL };
	const char *const look_up[] = { "/bin/sh", "-c", lookup_script, "sh", program, NULL };
	int r = 0;

	if (shell_fails(parse, message))
		r = err_set(err, -EINVAL, "%s is not a valid shell command: %s", option, message);
	else if (trust_check_command(text, NULL, err) < 0)
		r = err_wrap(err, -EACCES, "%s", option);
	else if (word.len > 0 && shell_fails(look_up, message))
		log_warning("%s: cannot find the program %s, or it is not executable", owner,
			    program);
	mem_free(program);
	mem_free(text);
	return r;
}
