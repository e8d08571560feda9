/*
 * Refuses a `once step` whose usage or redirections would go wrong when the script is resumed, and
 * suggests a corrected command line. For example, the shell would truncate the target of `>file`
 * even when the step is skipped.
 *
 * No hint suggests `>>file` instead, because that would append the output of a second attempt to
 * that of the first.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/once/verbs/refusal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/num.h"
#include "base/shell_quote.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/shell.h"
#include "bin/once/verbs/hint.h"

#include "base/banned.h"

enum stream_kind {
	STREAM_OWN, /* the run's stream, a terminal or /dev/null */
	STREAM_APPENDED, /* a file that is open for appending */
	STREAM_FILE,
	STREAM_PIPE /* also a socket, and an unlinked file such as a here-document */
};

/* Return whether a pipe is the script's own standard error, as after exec > >(tee log) 2>&1. */
static bool is_script_log(const struct run_address *a, const struct stat *pipe)
{
	char path[sizeof("/proc//fd/2") + NUM_TEXT_BYTES];
	struct stat st;

	(void)snprintf(path, sizeof(path), "/proc/%" PRIu64 "/fd/2", a->pid);
	return a->streams[STDERR_FILENO] != 0 && S_ISFIFO(pipe->st_mode) && stat(path, &st) == 0 &&
	       st.st_dev == pipe->st_dev && st.st_ino == pipe->st_ino;
}

/* Classify the file that the script has connected to the step's standard stream fd. */
static enum stream_kind kind_of(const struct step_line *line, int fd)
{
	const uint64_t *own = line->link->address.streams;
	uint64_t stream = run_address_stream(fd);
	bool is_output = fd != STDIN_FILENO;
	struct stat st;

	if (fd_stat(fd, &st) < 0 || S_ISCHR(st.st_mode))
		return STREAM_OWN; /* it is closed, or a device such as a terminal or /dev/null */
	if (stream == own[fd])
		return STREAM_OWN; /* the script has not redirected it */
	if (is_output && (stream == own[STDOUT_FILENO] || stream == own[STDERR_FILENO]))
		return STREAM_OWN; /* it goes to the run's other output, as with >&2 */
	if (S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode) || st.st_nlink == 0) {
		if (is_output && is_script_log(&line->link->address, &st))
			return STREAM_OWN;
		return STREAM_PIPE;
	}
	return (fcntl(fd, F_GETFL) & O_APPEND) != 0 ? STREAM_APPENDED : STREAM_FILE;
}

static bool has_one_output(void)
{
	return run_address_stream(STDOUT_FILENO) == run_address_stream(STDERR_FILENO);
}

/* --- Corrected lines. */

/* Append "once step NAME" and the step's original options, except -c, --may-fail and --value. */
static void add_options(const struct step_line *line, struct buf *out)
{
	const char *text = line->config->text;

	buf_add_str(out, "once");
	for (char **word = once_command_line + 1; *word != NULL && *word != line->args[0]; word++) {
		/*
		 * Recognize the words of -c by address, because `text` points into the command
		 * line. For "-c", the next word is the text. "-cTEXT" and "TEXT" end where the text
		 * ends.
		 */
		bool is_part_of_c = text != NULL &&
				    (word[1] == text || strchr(*word, '\0') == strchr(text, '\0'));

		if (is_part_of_c || strcmp(*word, "--") == 0 || strcmp(*word, "--may-fail") == 0 ||
		    strcmp(*word, "--value") == 0)
			continue;
		buf_add_char(out, ' ');
		shell_quote(out, span_str(*word));
	}
}

/*
 * Log a problem with the step's redirections, and return false. The hint is `advice`, followed by a
 * corrected line in which -c runs the text "BEFORE COMMAND AFTER".
 */
static bool refuse(const struct step_line *line, const char *problem, const char *advice,
		   const char *before, const char *after)
{
	struct buf text = BUF_INIT(LIMIT_RECORD_BYTES), hint = BUF_INIT(LIMIT_RECORD_BYTES);
	const char *old_text = line->config->text;

	buf_add_str(&text, before);
	if (old_text == NULL)
		shell_quote_all(&text, line->args);
	else
		buf_addf(&text, "( %s )", old_text);
	buf_add_str(&text, after);
	add_options(line, &hint);
	if (line->config->wants_value && kind_of(line, STDOUT_FILENO) == STREAM_PIPE)
		buf_add_str(&hint, " --value"); /* the script reads it with $(...) */
	buf_add_str(&hint, " -c ");
	shell_quote(&hint, buf_span(&text));
	if (old_text != NULL && line->args[0] != NULL) { /* keep the arguments of the old text */
		buf_add_str(&hint, " -- ");
		shell_quote_all(&hint, line->args);
	}
	/* If a message would truncate or escape the line, show only its pattern. */
	if (hint_fits(&hint))
		log_error_hint(LOG_TEXT("step %s: %s", line->name, problem), "%s%s", advice,
			       hint.data);
	else
		log_error_hint(LOG_TEXT("step %s: %s", line->name, problem),
			       "%sonce step NAME -c %s", advice,
			       HINT_WORD(LOG_TEXT("%sCOMMAND%s", before, after)));
	if (line->config->may_fail)
		log_error("-c takes no --may-fail, so handle the failure inside the text");
	log_error("in that line, keep the script's variables and patterns, not their values; if a "
		  "whole block is redirected, make it one step");
	buf_release(&text);
	buf_release(&hint);
	return false;
}

/*
 * Refuse a step whose output fd is redirected to a file, and suggest moving the redirection into
 * the step. Return false.
 */
static bool refuse_file(const struct step_line *line, int fd)
{
	struct buf redirection = BUF_INIT(LIMIT_RECORD_BYTES);
	char path[PATH_MAX], directory[PATH_MAX];
	ssize_t size = readlink(fd == STDOUT_FILENO ? "/proc/self/fd/1" : "/proc/self/fd/2", path,
				sizeof(path));
	struct span file = size > 0 ? span_of(path, (size_t)size) : SPAN_LITERAL("FILE");

	/* Show a file below the working directory by its relative path. */
	if (getcwd(directory, sizeof(directory)) != NULL &&
	    span_starts(file, span_str(directory)) &&
	    span_starts(span_from(file, strlen(directory)), SPAN_LITERAL("/")))
		file = span_from(file, strlen(directory) + 1);
	buf_add_str(&redirection, fd == STDOUT_FILENO ? " >" : " 2>");
	shell_quote(&redirection, file);
	/* Both streams may go to the same file. */
	buf_add_str(&redirection, has_one_output() ? " 2>&1" : "");
	refuse(line, "its output goes to a file that a resumption would empty", "", "",
	       redirection.data);
	if (fd == STDOUT_FILENO && !has_one_output())
		log_error("to replace the file only after a success, write: "
			  "once step NAME -- once try -o FILE -- COMMAND");
	buf_release(&redirection);
	return false;
}

/* --- The rules. */

/* Return whether the step has no command, or an empty text of -c. */
static bool lacks_command(const struct step_line *line, const struct step_config *c)
{
	if (c->text != NULL)
		return c->text[0] == '\0';
	return line->args[0] == NULL;
}

/* Check the step's name and the combination of its options. Return 0 or -EINVAL. */
static int check_usage(const struct step_line *line, struct err *err)
{
	const struct step_config *c = line->config;

	if (!step_name_is_valid(span_str(line->name)))
		return err_set(
			err, -EINVAL,
			"invalid step name: it must not be empty, or contain a slash or a control "
			"character");
	if (c->is_manual && line->args[0] != NULL)
		return err_set(err, -EINVAL, "a --manual step has no command");
	if (!c->is_manual && lacks_command(line, c))
		return err_set_hinted(err, -EINVAL, "missing command",
				      "add -- COMMAND, -c TEXT or --manual");
	if (c->wants_value && c->command.output_max == 0)
		return err_set_hinted(err, -EINVAL,
				      "a value must be stored, which --max-out 0 forbids",
				      "read a secret "
				      "outside the steps, or in the step that uses it");
	if (c->group != NULL && c->group[0] == '\0')
		return err_set_hinted(err, -EINVAL, "--parallel is empty",
				      "give the steps that overlap a common name");
	if (c->may_fail && c->text != NULL)
		return err_set_hinted(err, -EINVAL,
				      "--may-fail cannot be combined with -c, because an error "
				      "of the shell would "
				      "count as the answer",
				      "put the test after --; for a pipeline, store "
				      "its input with --value, and test that");
	return command_check_text(&c->command, c->text, line->args, err);
}

bool refusal_merges_errors(const struct step_line *line)
{
	return line->config->wants_value && has_one_output() &&
	       kind_of(line, STDOUT_FILENO) == STREAM_PIPE;
}

/*
 * Return whether the destination of the step's standard output or error (fd) stays correct when the
 * step is skipped. If not, log why.
 */
static bool check_output(const struct step_line *line, int fd)
{
	/*
	 * Whether this stream is stored as the step's --value. Standard error is if 2>&1 merges it.
	 */
	bool is_value =
		fd == STDOUT_FILENO ? line->config->wants_value : refusal_merges_errors(line);
	enum stream_kind kind = kind_of(line, fd);

	if (kind == STREAM_OWN)
		return true; /* the run's own stream, a terminal or /dev/null */
	if (is_value && kind == STREAM_PIPE)
		return true; /* a skipped step replays its value, as $(...) needs */
	if (!is_value && kind == STREAM_APPENDED)
		return true; /* a log that is opened with >> loses nothing */
	if (line->config->is_manual) {
		log_error_hint(
			LOG_TEXT("step %s: its output is redirected", line->name),
			"to read the --result of its mark, use $(once step NAME --manual --value)");
		return false;
	}
	if (kind == STREAM_APPENDED) { /* and the stream is the value */
		log_error_hint(
			LOG_TEXT("step %s: a resumption would append its value to the file again",
				 line->name),
			"remove --value");
		return false;
	}
	if (kind == STREAM_FILE)
		return refuse_file(line, fd);
	/* What is left is a pipe that does not carry the value. */
	return refuse(
		line, "its output goes to a pipe, which would get nothing when the step is skipped",
		"for $(...), add --value; to log the whole run, redirect the run instead; "
		"for a pipeline: ",
		"", fd == STDERR_FILENO || has_one_output() ? " 2>&1 | CONSUMER" : " | CONSUMER");
}

/* Return whether the step's standard input is safe to use. If not, log why. */
static bool check_input(const struct step_line *line)
{
	const struct command_options *o = &line->config->command;

	if (o->reads_input || line->config->is_manual)
		return true; /* --stdin reads it in advance, and a manual step has no command */
	/* An offset above 0 shows that the script has already read a part of the file. */
	if (kind_of(line, STDIN_FILENO) == STREAM_FILE && lseek(STDIN_FILENO, 0, SEEK_CUR) > 0) {
		log_error_hint(LOG_TEXT("step %s: it could consume the rest of a file that the "
					"script is reading",
					line->name),
			       "add </dev/null to the step");
		return false;
	}
	/*
	 * Always refuse a pipe that the script has made (STREAM_PIPE). The input of the whole run
	 * may be a pipe too, as under ssh, but is usually idle. Refuse that only if it has data
	 * that a retry could not get again.
	 */
	if (kind_of(line, STDIN_FILENO) != STREAM_PIPE) {
		if (o->retries == 0 || !command_input_has_piped_data())
			return true;
	}
	return refuse(line,
		      "its input comes from a pipe, which may be incomplete and cannot be repeated",
		      "for a text, add --stdin; in a loop, add </dev/null; for a pipeline: ",
		      "PRODUCER | ", "");
}

bool refusal_check_text(const struct step_line *line, struct span text)
{
	const char *id = getenv("ONCE_ID");

	if (id == NULL || !request_id_is_valid(span_str(id)) || text.len == 0 ||
	    memmem(text.data, text.len, id, strlen(id)) == NULL)
		return true;
	log_error_hint(
		LOG_TEXT("step %s: the script has expanded $ONCE_ID, so that all steps would share "
			 "one ID",
			 line->name),
		"let the step expand its own, as in: once step NAME -c 'COMMAND \"$ONCE_ID\"'");
	return false;
}

static bool check_words(const struct step_line *line)
{
	for (char **word = once_command_line; *word != NULL; word++) {
		if (!refusal_check_text(line, span_str(*word)))
			return false;
		if (shell_names_pipe(*word)) {
			log_error_hint(
				LOG_TEXT("step %s: its process substitution runs outside the step",
					 line->name),
				"move it inside, as in: once step NAME -c 'COMMAND <(PRODUCER)'");
			return false;
		}
	}
	return true;
}

bool refusal_check(const struct step_line *line)
{
	struct err err;

	if (check_usage(line, &err) < 0) {
		log_error_cause(&err, "step %s", line->name);
		return false;
	}
	return check_words(line) && check_output(line, STDOUT_FILENO) &&
	       check_output(line, STDERR_FILENO) && check_input(line);
}
