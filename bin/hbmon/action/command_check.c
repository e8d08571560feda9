/*
 * Checks a shell command from the monitor's configuration without running it: its syntax must be
 * valid, and the program that it starts is looked up.
 *
 * The shell itself parses the command and looks up its first word, so this file needs no list of
 * built-in commands and reserved words.
 */
#include "bin/hbmon/action/command_check.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "os/clock.h"
#include "os/fs/trust.h"
#include "os/log.h"
#include "process/child.h"
#include "process/shell.h"

#include "base/banned.h"

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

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
static bool shell_fails(struct shell_command command, char message[static MESSAGE_BYTES])
{
	struct arena words = ARENA_INIT;
	const struct child_config config = {
		.argv = shell_argv(&words, command),
		.streams = { CHILD_DEV_NULL, CHILD_DEV_NULL, CHILD_PIPE },
		.timeout_ms = TIMEOUT_MS,
	};
	struct child child;
	bool has_failed;
	int64_t n;
	int r = child_start(&child, &config);

	arena_release(&words);
	if (r < 0)
		return false;
	while (!child.is_over) {
		clock_pause(1); /* milliseconds */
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
	const struct shell_command check_syntax = { SHELL_SYNTAX, text, "sh", NULL };
	const struct shell_command find_program = { SHELL_POSIX, lookup_script, "sh",
						    (char *[]){ program, NULL } };
	/*
	 * Refuse a command that could succeed without doing its work, has invalid syntax, or starts
	 * an untrusted program. A missing program only causes a warning.
	 */
	int r = shell_check(SHELL_POSIX, text, err);

	if (r < 0)
		r = err_wrap(err, r, "%s", option);
	else if (shell_fails(check_syntax, message))
		r = err_set(err, -EINVAL, "%s is not a valid shell command: %s", option, message);
	else if (trust_check_command(text, NULL, err) < 0)
		r = err_wrap(err, -EACCES, "%s", option);
	else if (word.len > 0 && shell_fails(find_program, message))
		log_warning("%s: cannot find the program %s, or it is not executable", owner,
			    program);
	mem_free(program);
	mem_free(text);
	return r;
}

/*
 * Return the first word of a command if the shell expands in it only a tilde and plain variables,
 * as in ~/check or "$CHECK". Otherwise, return an empty span.
 */
static struct span first_expansion(const char *command)
{
	const char *start = command + strspn(command, " \t"), *end = start;
	bool is_quoted = false;

	for (; *end != '\0'; end++) {
		const bool is_variable = end[0] == '$' && end[1] == '{';
		const size_t name_size = is_variable ? strspn(end + 2, NAME_CHARACTERS) : 0;

		if (is_variable && end[2 + name_size] == '}')
			end += 2 + name_size;
		else if (*end == '"')
			is_quoted = !is_quoted;
		else if (strchr(NAME_CHARACTERS "./-~$", *end) == NULL &&
			 !(is_quoted && *end == ' '))
			break;
	}
	if (is_quoted || strchr(" \t\n;|&<>", *end) == NULL || start + strcspn(start, "$~") >= end)
		end = start;
	return span_of(start, (size_t)(end - start));
}

/*
 * Makes [[ end a shell that lacks it. That shell would look for a program, and take the failure for
 * a false condition. An alias applies only from the next line on.
 */
static constexpr char BRACKETS_GUARD[] =
	"command -v '[[' >/dev/null || { alias '[[=hbmon_brackets'; "
	"hbmon_brackets() { echo '[[: command not found' >&2; exit 127; }; }\n";

char *command_check_guard_negation(const char *text)
{
	const char *start = text + strspn(text, " \t\n");
	const bool is_negated = start[0] == '!' && (start[1] == ' ' || start[1] == '\t');
	const struct span literal = is_negated ? trust_first_word(start + 1) : span_of(NULL, 0);
	const struct span word =
		is_negated && literal.len == 0 ? first_expansion(start + 1) : literal;
	const char *quote = literal.len > 0 ? "'" : "";
	struct buf out = BUF_INIT(SIZE_MAX / 2);

	if (strstr(text, "[[") != NULL)
		buf_add_str(&out, BRACKETS_GUARD);
	/*
	 * A literal word contains no quotation mark. A variable, such as $SUDO, may expand to no
	 * word. The guard shares the text's first line, so that the line numbers in the shell's
	 * messages stay the same.
	 */
	if (word.len > 0)
		buf_addf(&out,
			 "set -- %s%.*s%s; [ $# = 0 ] || %s >/dev/null || "
			 "{ printf '%%s: command not found\\n' \"$1\" >&2; exit 127; }; set --; ",
			 quote, (int)word.len, word.data, quote, lookup_script);
	buf_add_str(&out, text);
	return buf_detach(&out, NULL);
}
