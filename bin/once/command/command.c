/*
 * Runs the user's command for `once KEY`, `once step` and `once try`: it prepares the command's
 * input, runs each attempt, and pauses between retries.
 *
 * Every attempt gets the same input, through process/relay/input_relay.
 */
#include "bin/once/command/command.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/num.h"
#include "cli/stdin_wait.h"
#include "cli/trace.h"
#include "codec/hash/xxh.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "os/random.h"
#include "process/shell.h"
#include "bin/once/record/run.h"

#include "base/banned.h"

constexpr size_t INPUT_BYTES = 64 << 20;
constexpr size_t SEARCHED_BYTES = 64 << 10; /* of each stream, for --retry-if-output */

enum exit_code command_report_errno(const char *name, const char *what, int error)
{
	struct err err;

	err_set_errno(&err, error);
	log_error_cause(&err, "%s: %s", name, what);
	return EXIT_IO;
}

/* --- Before the first attempt. */

/* Replace standard input with a file that has the bytes of input or, if that is NULL, its own. */
static int replace_input(const struct buf *input)
{
	int fd = memfd_create("once-input", MFD_CLOEXEC), r;

	if (fd < 0)
		return -errno;
	r = input == NULL ? stdin_wait_copy(fd, INPUT_BYTES) : fd_write_at(fd, buf_span(input), 0);
	if (r == 0 && dup2(fd, STDIN_FILENO) < 0)
		r = -errno;
	fd_release(fd);
	return r;
}

static enum exit_code report_input(int error)
{
	if (error == 0)
		return EXIT_YES;
	if (error != -EMSGSIZE)
		return command_report_errno("--stdin", "cannot read input", error);
	log_error_hint("the input of --stdin exceeds 64M",
		       "redirect the input from a file, without --stdin");
	return EXIT_MALFORMED;
}

enum exit_code command_save_input(const struct command_options *o)
{
	return o->reads_input ? report_input(replace_input(NULL)) : EXIT_YES;
}

enum exit_code command_read_input(const struct command_options *o, bool is_quiet, struct buf *input)
{
	int r;

	buf_init(input, INPUT_BYTES);
	if (!o->reads_input)
		return EXIT_YES;
	if (is_quiet && !isatty(STDERR_FILENO))
		r = file_read_fd(STDIN_FILENO, input, NULL);
	else
		r = stdin_wait_read(input, NULL); /* reports a long wait */
	return report_input(r == 0 ? replace_input(input) : r);
}

bool command_input_has_piped_data(void)
{
	struct stat st;
	int size;

	if (fd_stat(STDIN_FILENO, &st) < 0 || !(S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode)))
		return false;
	return ioctl(STDIN_FILENO, FIONREAD, &size) == 0 && size > 0;
}

uint64_t command_fingerprint(char *const *argv, const char *match, struct span input)
{
	uint64_t print = xxh3(input, 0);

	print = xxh3(span_str(match == NULL ? "" : match), print);
	for (size_t i = 0; argv[i] != NULL; i++)
		print = xxh3(span_str(argv[i]), print);
	return print == 0 ? 1 : print;
}

uint64_t command_fingerprint_of_key(const char *text, char *const *args, const char *match,
				    struct span input)
{
	const uint64_t print = command_fingerprint(args, match, input);

	return text == NULL ? print : xxh3(span_str(text), print);
}

static const char *probe_text(const struct command_options *o)
{
	return command_options_have_probe(o) ? o->on_crash + strlen("ask:") : NULL;
}

int command_check_text(const struct command_options *o, const char *text, char *const *args,
		       struct err *err)
{
	if (shell_check(SHELL_POSIX, probe_text(o), err) < 0)
		return err_wrap(err, -EINVAL, "--on-crash");
	if (shell_check(SHELL_STRICT, text, err) < 0)
		return err_wrap(err, -EINVAL, "-c");
	if (text == NULL || args[0] == NULL || strchr(text, '$') != NULL)
		return 0; /* -c has no arguments, or its text may refer to them */
	return err_set_hinted(err, -EINVAL, "the text of -c would ignore the words after it",
			      "put the whole command in the text, or use \"$@\" there");
}

int command_check_repeatable(const struct command_options *o, const char *text, char *const *args,
			     struct err *err)
{
	if (o->retries == 0 || !shell_names_input_pipe(text, args))
		return 0;
	return err_set_hinted(err, -EINVAL,
			      "--retries cannot repeat input from a process substitution",
			      "move it inside, as in: -c 'COMMAND <(PRODUCER)'");
}

char **command_for_text(struct arena *arena, const char *text, const char *name, char *const *args)
{
	return shell_argv(arena, (struct shell_command){ SHELL_STRICT, text, name, args });
}

/* SIGXFSZ is blocked too, so that a limit on the size of files is an ordinary write error. */
void command_block_signals(sigset_t *before)
{
	sigset_t set = child_forwarded_signals();

	sigaddset(&set, SIGXFSZ);
	(void)sigprocmask(SIG_BLOCK, &set, before); /* cannot fail with these arguments */
}

/* --- Attempts. */

/* Return the offset of an inherited descriptor that is a read-only file, and otherwise -1. */
static int64_t input_file_offset(int fd)
{
	bool is_input = fcntl(fd, F_GETFD) == 0 && (fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDONLY;

	return is_input ? lseek(fd, 0, SEEK_CUR) : -1;
}

void command_init_without_input(struct once_command *c, const struct command_options *options,
				const char *name)
{
	*c = (struct once_command){
		.options = options,
		.name = name,
		.output = { .out_fd = STDOUT_FILENO, .out = &c->out, .err = &c->err },
		.out = { .kept = BUF_INIT(options->output_max) },
		.err = { .kept = BUF_INIT(options->output_max), .keeps_end = true },
	};
	c->ends[0] = c->ends[1] =
		(struct output_capture){ .kept = BUF_INIT(SEARCHED_BYTES), .keeps_end = true };
	if (options->retry_texts.count > 0)
		c->output.ends = c->ends;
}

void command_init(struct once_command *c, const struct command_options *options, const char *name)
{
	command_init_without_input(c, options, name);
	if (options->retries > 0)
		input_relay_init(&c->input);
	for (int fd = STDERR_FILENO + 1; fd < COMMAND_INPUT_FDS && options->retries > 0; fd++)
		c->input_offsets[fd] = input_file_offset(fd);
}

void command_release(struct once_command *c)
{
	input_relay_release(&c->input);
	buf_release(&c->out.kept);
	buf_release(&c->err.kept);
	buf_release(&c->ends[0].kept);
	buf_release(&c->ends[1].kept);
}

void command_crash_if_requested(const struct once_command *c, enum crash_point point)
{
	if (c->options->crash_at == (int)point)
		(void)kill(getpid(), SIGKILL); /* does not return */
}

static uint64_t deadline_of(const struct command_options *o)
{
	return o->limit_ms == 0 ? UINT64_MAX : clock_now_ms() + o->limit_ms;
}

/*
 * Format the variable ONCE_RUN, which tells inner steps the run's socket and the command's standard
 * streams. Output that is only captured (out_fd < 0) is a value, to which inner steps must not add
 * their logs, so its stream is given as 0.
 */
static void format_address(const struct once_command *c, char text[static RUN_VARIABLE_BYTES])
{
	struct run_address a = c->address;

	memset(a.streams, 0, sizeof(a.streams));
	a.streams[STDIN_FILENO] = run_address_stream(c->input.child_fd);
	for (int i = STDOUT_FILENO; i <= STDERR_FILENO; i++)
		if (c->output.out_fd >= 0 || (i == STDERR_FILENO && !c->output.merges))
			a.streams[i] = run_address_stream(output_relay_child_fd(&c->relay, i));
	run_address_format(&a, text);
}

/*
 * Run the command with the variables ONCE_KEY, ONCE_ID, ONCE_ATTEMPT and ONCE_RUN, or with an
 * unchanged environment if there is no key. Return 0, or a negative errno if it cannot start.
 */
static int run_with_variables(struct once_command *c, struct err *err)
{
	char key[ONCE_NAME_BYTES], id[sizeof("ONCE_ID=") + REQUEST_ID_BYTES];
	char attempt[sizeof("ONCE_ATTEMPT=") + NUM_TEXT_BYTES], address[RUN_VARIABLE_BYTES];
	char output[OUTPUT_PIPE_VARIABLE_BYTES];
	/* There is room for three more entries. A name without a value removes that variable. */
	const char *variables[] = { key, id, attempt, NULL, NULL, NULL, NULL };
	size_t count = 3;
	struct recorded_run run = c->run;

	run.deadline_ms = deadline_of(c->options);
	run.relay = &c->relay;
	run.input = &c->input;
	run.variables = (const char *const[]){ NULL };
	if (c->key == NULL)
		return recorded_run(&run, &c->result, err);
	(void)snprintf(key, sizeof(key), "ONCE_KEY=%s", c->key);
	(void)snprintf(id, sizeof(id), "ONCE_ID=%s", c->id);
	(void)snprintf(attempt, sizeof(attempt), "ONCE_ATTEMPT=%" PRIu64, c->attempt);
	if (c->hides_user)
		variables[count++] = STORE_USER_VARIABLE;
	if (c->address.socket == 0)
		variables[count++] = RUN_VARIABLE; /* there is no socket for steps to connect to */
	else
		run.pid_variable = address; /* ONCE_RUN ends with the command's process ID */
	if (c->address.socket != 0 && c->output.out_fd >= 0 &&
	    output_describe_pipe(output_relay_child_fd(&c->relay, STDOUT_FILENO),
				 /* is_step */ c->address.token != 0, output))
		variables[count++] = output;
	format_address(c, address);
	run.variables = variables;
	return recorded_run(&run, &c->result, err);
}

/* Run the command with its output relayed. If it cannot be started, log why and return false. */
static bool run_with_output(struct once_command *c)
{
	int error = output_relay_open(&c->relay, c->output);
	struct err err;

	c->is_running = true;
	if (error < 0)
		error = err_set_errno(&err, error);
	else
		error = run_with_variables(c, &err);
	c->is_running = false;
	if (c->relay.pipes.is_held) /* a background process still has the output open */
		log_warning_hint(CHILD_HELD_WARNING, CHILD_HELD_HINT);
	c->output_error = output_relay_close(&c->relay, c->run.shelters);
	c->has_retry_text = command_options_match_output(c->options, buf_span(&c->ends[0].kept)) ||
			    command_options_match_output(c->options, buf_span(&c->ends[1].kept));
	if (error == 0)
		return true;
	log_error_cause(&err, "cannot run %s", shell_redact_program(c->run.argv[0]).text);
	/* -ENOSYS means that this system cannot supervise a command. */
	c->result = (struct recorded_result){ .code = error == -ENOSYS ? EXIT_UNAVAILABLE
								       : exit_not_run(error) };
	return false;
}

bool command_attempt(struct once_command *c)
{
	int signal_number = cancel_signal(), open_error, close_error;
	bool is_started;

	/* A signal may have arrived while it was blocked, as during a request to the store. */
	if (signal_number != 0) {
		log_error("%s: interrupted before its start", c->name);
		c->result = (struct recorded_result){ .end = RECORDED_EXITED,
						      .code = 128U + (unsigned)signal_number,
						      .end_signal = signal_number };
		return false;
	}
	open_error = input_relay_open(&c->input);
	is_started = open_error == 0 && run_with_output(c);
	close_error = input_relay_close(&c->input);
	c->input_error = open_error < 0 ? open_error : close_error;
	if (c->input_error < 0) {
		c->result.code = command_report_errno(c->name, "cannot read input", c->input_error);
		/* The command may have worked on a part of its input. */
		c->result.end = is_started ? RECORDED_KILLED : RECORDED_EXITED;
	}
	return is_started;
}

void command_suggest_export(const struct once_command *c, const char *usage)
{
	if (c->result.code == EXIT_NOT_FOUND && strpbrk(c->run.argv[0], "/=") == NULL)
		log_error_hint(LOG_TEXT("%s: only a program can follow --", c->name),
			       "for a shell function, use export -f FUNCTION, and then: "
			       "%s -c FUNCTION",
			       usage);
}

char **command_probe_words(const struct command_options *o, struct arena *arena,
			   bool discards_output)
{
	/* The probe must not consume the input, which is meant for the command. */
	const char *start = discards_output ? "exec </dev/null >/dev/null; " : "exec </dev/null; ";
	const char *text = arena_join(arena, start, probe_text(o), "");

	return shell_argv(arena, (struct shell_command){ .kind = SHELL_POSIX, .text = text });
}

enum exit_code command_probe_answer(const struct recorded_result *r, bool has_written_errors)
{
	if (r->end != RECORDED_EXITED || r->end_signal != 0 || r->code > EXIT_NO)
		return EXIT_UNKNOWN;
	/* Most programs exit with status 1 after an error too, but then they print a message. */
	return r->code == EXIT_NO && has_written_errors ? EXIT_UNKNOWN : (enum exit_code)r->code;
}

void command_report_inconclusive(const char *name, const struct recorded_result *r)
{
	const bool has_said_no = r->end == RECORDED_EXITED && r->code == EXIT_NO;

	log_error("%s: the previous attempt crashed, and the --on-crash probe was inconclusive%s",
		  name,
		  has_said_no ? ": it exited with status 1, but wrote to standard error" : "");
}

enum exit_code command_probe(struct once_command *c)
{
	/* All its output goes to standard error. If that is part of a step's value, discard it. */
	const bool discards_output = c->output.merges;
	struct arena words = ARENA_INIT;
	enum exit_code answer = EXIT_UNKNOWN;
	struct once_command probe;

	command_init(&probe, c->options, c->name);
	probe.run = c->run;
	probe.run.argv = command_probe_words(c->options, &words, discards_output);
	probe.output.out_fd = discards_output ? -1 : STDERR_FILENO;
	if (discards_output) { /* capture its standard error without forwarding it */
		probe.output.merges = true;
		probe.output.out = &probe.err;
	}
	probe.key = c->key;
	probe.id = c->id;
	probe.attempt = c->attempt;
	probe.hides_user = c->hides_user;
	if (command_attempt(&probe))
		answer = command_probe_answer(&probe.result, probe.err.total > 0);
	if (answer == EXIT_UNKNOWN)
		command_report_inconclusive(c->name, &probe.result);
	command_release(&probe);
	arena_release(&words);
	return answer;
}

/* Say so if only the lack of a text of --retry-if-output keeps an attempt from being retried. */
static void report_mismatch(struct once_command *c, struct attempt_facts attempt)
{
	const struct opt_texts *texts = &c->options->retry_texts;
	const unsigned code = attempt.result.code;
	enum recorded_end end;

	if (code == EXIT_NOT_FOUND || code == EXIT_NOT_RUNNABLE)
		return; /* a command that cannot be started is never retried */
	attempt.has_retry_text = true;
	if (c->has_reported_mismatch || attempt_judge(c->options, &attempt, &end) != ATTEMPT_RETRY)
		return;
	c->has_reported_mismatch = true;
	log_error("%s: not retried after status %u: its output has no text of --retry-if-output",
		  c->name, code);
	for (size_t i = 0; i < texts->count; i++) {
		if (strpbrk(texts->items[i], "|*[\\^$") == NULL)
			continue;
		log_hint("that text is not a pattern; for A or B, write: --retry-if-output A "
			 "--retry-if-output B");
		return;
	}
}

enum attempt_verdict command_judge(struct once_command *c, enum attempt_kind kind)
{
	const struct attempt_facts attempt = { .kind = kind,
					       .result = c->result,
					       .retry = c->retry,
					       .has_retry_text = c->has_retry_text };
	const enum attempt_verdict verdict = attempt_judge(c->options, &attempt, &c->result.end);

	if (verdict == ATTEMPT_LAST)
		report_mismatch(c, attempt);
	return verdict;
}

bool command_has_same_input(const struct once_command *c)
{
	if (c->input_error < 0)
		return false; /* the error has been logged */
	if (c->input.is_lost) {
		log_error_hint(
			LOG_TEXT("%s: not retried: it exited with status %u after reading "
				 "more input than can be repeated",
				 c->name, c->result.code),
			"if the command needs that input, add --stdin; otherwise, add </dev/null");
		return false;
	}
	for (int fd = STDERR_FILENO + 1; fd < COMMAND_INPUT_FDS; fd++) {
		if (c->input_offsets[fd] < 0 || input_file_offset(fd) == c->input_offsets[fd])
			continue; /* it is not an input file, or its offset is unchanged */
		log_error_hint(LOG_TEXT("%s: not retried: it exited with status %u, and the file "
					"on descriptor %d has been read",
					c->name, c->result.code, fd),
			       "if the command needs that input, open it inside the text of -c; "
			       "otherwise, add %d<&-",
			       fd);
		return false;
	}
	return true;
}

uint64_t command_announce_retry(struct once_command *c)
{
	uint64_t random_bits, pause_ms;
	char text[NUM_TEXT_BYTES];

	random_fill(&random_bits, sizeof(random_bits));
	pause_ms = attempt_pause_ms(c->options, c->retry++, random_bits);
	TRACE("retry of=command status=%u pause-ms=%" PRIu64, c->result.code, pause_ms);
	/* Show a pause of ten seconds or more in whole seconds. */
	log_warning("%s: exited with status %u; retry %" PRIu64 " of %" PRIu64 " in %s", c->name,
		    c->result.code, c->retry, c->options->retries,
		    num_duration_text(pause_ms < 10000 ? pause_ms : pause_ms / 1000 * 1000, text));
	return pause_ms;
}

bool command_pause(struct once_command *c)
{
	c->result.end_signal = child_pause(command_announce_retry(c), c->run.on_wait, c->run.arg);
	cancel_note(c->result.end_signal);
	if (c->result.end_signal != 0)
		c->result.code = 128U + (unsigned)c->result.end_signal;
	return c->result.end_signal == 0;
}

/* --- Held output. */

int command_hold_output(const struct once_command *c, struct held_output *held)
{
	struct stat st;

	if (held->fd >= 0 && fd_stat(held->fd, &st) == 0 && st.st_size > 0)
		log_warning_hint(LOG_TEXT("%s: discarded %" PRIu64
					  " bytes that the failed attempt printed",
					  c->name, (uint64_t)st.st_size),
				 "to see the output of every attempt, add >&2");
	held_output_release(held);
	return c->retry < c->options->retries && !output_is_log() ? held_output_open(held) : 0;
}

enum exit_code command_deliver_output(struct once_command *c, struct held_output *held,
				      enum exit_code code)
{
	if (held->fd >= 0 && c->output_error == 0)
		c->output_error = held_output_deliver(held, STDOUT_FILENO, cancel_signal());
	if (c->result.end != RECORDED_EXITED)
		return code; /* the command was cut short, so its output is incomplete anyway */
	if (c->output_error != 0)
		(void)command_report_errno(
			c->name, held->fd >= 0 ? HELD_OUTPUT_FAILURE : "cannot write output",
			c->output_error);
	else if (c->relay.pipes.is_cut)
		log_error("%s: the command ran, but its output is truncated", c->name);
	else
		return code; /* all output was delivered */
	return code == EXIT_YES ? EXIT_IO : code;
}
