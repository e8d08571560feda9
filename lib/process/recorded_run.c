/*
 * A single poll(2) covers the signals, the supervisor and the three streams.
 *
 * The reader of our output, such as a pager, may stall for hours. Output is written only when that
 * will not block, so on_wait keeps being called.
 */
#include "process/recorded_run.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/exit.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/supervisor.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 1 << 16 /* the default capacity of a pipe */
};

/* Copies one output pipe of the command to a descriptor of this process. */
struct stream_copy {
	int stream; /* STDOUT_FILENO or STDERR_FILENO */
	int fd; /* the destination */
	int terminal_fd; /* owned: the same terminal, opened for non-blocking writes; or negative */
	struct buf *kept; /* the capture buffer */
	bool is_cut;
	int error; /* write error, after which nothing more is forwarded */
	char piece[PIECE_BYTES];
	struct span left; /* the part of `piece` that is not written yet */
};

struct run_context {
	const struct recorded_run *run;
	struct supervisor *supervisor; /* NULL unless the command is running */
	int streams[3];
	struct child_pipes pipes;
	struct stream_copy copies[2];
	int signals; /* a signalfd */
	int end_signal;
};

/* --- Streams. */

/*
 * A terminal is writable if it has room for one byte, so a longer write may block. O_NONBLOCK would
 * affect the shell too, unless the terminal is opened again. That fails if another user owns it.
 */
static void set_destination(struct stream_copy *copy, int fd)
{
	char path[sizeof("/proc/self/fd/") + NUM_TEXT_BYTES];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd); /* always fits */
	copy->terminal_fd = isatty(fd) ? fd_open(path, O_WRONLY | O_NONBLOCK | O_NOCTTY, 0) : -1;
	copy->fd = copy->terminal_fd >= 0 ? copy->terminal_fd : fd;
}

/* Keep the start of standard output, and the end of standard error, which explains a failure. */
static void capture(struct stream_copy *copy, struct span piece)
{
	struct buf *kept = copy->kept;
	size_t excess = piece.len > buf_left(kept) ? piece.len - buf_left(kept) : 0;

	copy->is_cut = copy->is_cut || excess > 0;
	if (copy->stream == STDOUT_FILENO) {
		piece.len -= excess;
	} else if (excess >= kept->size) {
		piece = span_from(piece, excess - kept->size);
		buf_reset(kept);
	} else if (excess > 0) {
		kept->size -= excess;
		memmove(kept->data, kept->data + excess, kept->size);
	}
	buf_add(kept, piece);
}

/* Read and capture one piece. Return false if none is available. */
static bool read_piece(struct child_pipes *pipes, struct stream_copy *copy)
{
	int64_t n = child_pipes_read(pipes, copy->stream, copy->piece, PIECE_BYTES);

	if (n == 0)
		child_pipes_close(pipes, copy->stream);
	if (n <= 0)
		return false;
	capture(copy, span_of(copy->piece, (size_t)n));
	copy->left = span_of(copy->piece, copy->error == 0 ? (size_t)n : 0);
	return true;
}

/* Return the event that this copy is waiting for. */
static struct pollfd next_event(const struct child_pipes *pipes, const struct stream_copy *copy)
{
	if (copy->left.len > 0)
		return (struct pollfd){ .fd = copy->fd, .events = POLLOUT };
	return (struct pollfd){ .fd = pipes->fds[copy->stream], .events = POLLIN };
}

/* Write in units of PIPE_BUF, which a writable pipe accepts without blocking. */
static void advance_copy(struct child_pipes *pipes, struct stream_copy *copy)
{
	struct pollfd to = { .fd = copy->fd, .events = POLLOUT };

	if (copy->left.len == 0)
		(void)read_piece(pipes, copy);
	while (copy->left.len > 0 && poll(&to, 1, 0) > 0) {
		size_t size = copy->left.len < PIPE_BUF ? copy->left.len : PIPE_BUF;
		int64_t n = fd_write_some(copy->fd, span_of(copy->left.data, size));

		if (n == 0)
			break;
		copy->error = n < 0 ? (int)n : 0;
		copy->left = span_from(copy->left, n < 0 ? copy->left.len : (size_t)n);
	}
}

/* Forward what does not block. Return whether that was all. Without may_wait, drop the rest. */
static bool drain(struct child_pipes *pipes, struct stream_copy *copy, bool may_wait)
{
	while (copy->left.len > 0 || read_piece(pipes, copy)) {
		if (copy->left.len > 0)
			advance_copy(pipes, copy);
		if (copy->left.len > 0 && may_wait)
			return false;
		if (copy->left.len > 0)
			copy->error = -EINTR;
		copy->left.len = 0;
	}
	return true;
}

/* --- Waiting. */

static void pass_signals(struct run_context *r)
{
	struct signalfd_siginfo info;

	while (fd_read(r->signals, &info, sizeof(info)) == sizeof(info)) {
		if (r->end_signal == 0)
			r->end_signal = (int)info.ssi_signo;
		if (r->supervisor != NULL)
			supervisor_signal(r->supervisor, (int)info.ssi_signo,
					  info.ssi_code == SI_KERNEL);
	}
}

/* Wait at most limit_ms for events, and handle them. */
static void handle_events(struct run_context *r, uint64_t limit_ms)
{
	struct input_replay *input = r->run->input;
	const struct pollfd unused = { .fd = -1 };
	struct pollfd fds[] = {
		next_event(&r->pipes, &r->copies[0]),
		next_event(&r->pipes, &r->copies[1]),
		input == NULL ? unused : input_replay_event(input),
		{ .fd = r->signals, .events = POLLIN },
		{ .fd = r->supervisor == NULL ? -1 : supervisor_fd(r->supervisor),
		  .events = POLLIN },
	};
	uint64_t wait_ms = r->run->on_wait(r->run->arg);

	wait_ms = wait_ms < limit_ms ? wait_ms : limit_ms;
	(void)poll(fds, sizeof(fds) / sizeof(fds[0]), wait_ms > INT_MAX ? INT_MAX : (int)wait_ms);
	for (size_t i = 0; i < 2; i++)
		if (fds[i].revents != 0)
			advance_copy(&r->pipes, &r->copies[i]);
	if (input != NULL && fds[2].revents != 0)
		input_replay_advance(input);
	if (fds[3].revents != 0)
		pass_signals(r);
}

/* Forward the remaining output. A signal or a timeout ends the wait for a slow reader. */
static void finish_output(struct run_context *r, enum recorded_end end)
{
	uint64_t linger_until_ms = clock_now_ms() + CHILD_LINGER_MS;

	child_pipes_end(&r->pipes, true);
	while (child_pipes_linger(&r->pipes, clock_now_ms() < linger_until_ms))
		handle_events(r, CHILD_LINGER_POLL_MS);
	for (size_t i = 0; i < 2; i++)
		while (!drain(&r->pipes, &r->copies[i],
			      end != RECORDED_TIMED_OUT && r->end_signal == 0))
			handle_events(r, UINT64_MAX);
}

/* --- The command. */

static int before_exec(void *arg)
{
	const struct run_context *r = arg;
	int error = child_pipes_connect(&r->pipes, r->streams);

	return error < 0 || r->run->before_exec == NULL ? error : r->run->before_exec(r->run->arg);
}

static int start(struct run_context *r, struct err *err)
{
	const struct recorded_run *run = r->run;
	struct supervisor_config config = { .argv = run->argv,
					    .leftovers = SUPERVISOR_LEAVE_AFTER_SUCCESS,
					    .grace_ms = run->grace_ms,
					    .liveness_fd = run->liveness_fd,
					    .before_exec = before_exec,
					    .arg = r };
	sigset_t signals = child_termination_signals();
	int error = child_pipes_open(&r->pipes, r->streams);

	if (error == 0 && run->input != NULL)
		error = r->streams[STDIN_FILENO] = input_replay_begin(run->input);
	r->signals = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
	if (error < 0 || r->signals < 0)
		return err_set_errno(err, error < 0 ? error : -errno);
	sigemptyset(&config.mask);
	(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_DFL }, NULL);
	error = supervisor_open(&r->supervisor, &config, err);
	(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	if (error < 0)
		return error;
	if (run->deadline_ms != UINT64_MAX)
		supervisor_extend(r->supervisor, run->deadline_ms,
				  run->deadline_ms + run->grace_ms);
	supervisor_run(r->supervisor, run->variables);
	return 0;
}

/*
 * Decide how the command has ended. A signal at the deadline counts as the timeout, because an
 * enclosing supervisor with the same deadline sends one.
 */
static enum recorded_end end_of(const struct run_context *r, const struct supervisor_result *ended)
{
	bool is_cut = ended->end == SUPERVISOR_EXPIRED || r->end_signal != 0;
	bool is_unknown =
		ended->was_killed || ended->code == EXIT_UNKNOWN || ended->code == EXIT_LOST;
	/* A command that has merely failed lasts as long as the processes that it has left. */
	uint64_t ended_ms = ended->ended_ms != 0 && (is_unknown || r->end_signal != 0)
				    ? ended->ended_ms
				    : clock_now_ms();

	if (ended->had_survivors) /* they may have finished the work */
		return RECORDED_KILLED;
	if (is_cut && ended_ms >= r->run->deadline_ms)
		return RECORDED_TIMED_OUT;
	if (r->end_signal == SIGINT || (!is_cut && ended->code == 128 + SIGINT))
		return RECORDED_INTERRUPTED;
	return is_cut || is_unknown ? RECORDED_KILLED : RECORDED_EXITED;
}

/* Wait until the command and the processes that must not outlive it are gone. */
static int await_command(struct run_context *r, struct recorded_result *out, struct err *err)
{
	struct supervisor_result ended;

	while (!supervisor_has_ended(r->supervisor, &ended)) {
		const char *names = supervisor_awaited_names(r->supervisor);

		if (names != NULL)
			log_warning(
				"waiting for processes that the failed command left running: %s; "
				"hint: start daemons with setsid",
				names);
		handle_events(r, supervisor_left_ms(r->supervisor));
	}
	pass_signals(r); /* a signal to the whole process group may have ended the command */
	out->end = end_of(r, &ended);
	out->code = ended.code;
	if (out->end == RECORDED_TIMED_OUT)
		out->code = EXIT_DEADLINE;
	else if (ended.had_survivors)
		out->code = EXIT_UNKNOWN;
	else if (out->end != RECORDED_EXITED)
		out->code = child_cut_short_code(ended.code,
						 r->end_signal != 0 ? r->end_signal : SIGTERM);
	supervisor_free(r->supervisor);
	r->supervisor = NULL;
	return ended.end == SUPERVISOR_NOT_RUN ? err_set_errno(err, ended.error) : 0;
}

int recorded_run(const struct recorded_run *run, struct recorded_result *out, struct err *err)
{
	struct run_context *r = mem_zalloc(1, sizeof(*r));
	struct buf *kept[] = { run->out, run->err };
	int error;

	r->run = run;
	r->streams[STDOUT_FILENO] = r->streams[STDERR_FILENO] = CHILD_PIPE;
	for (int i = 0; i < 2; i++) {
		r->copies[i].stream = STDOUT_FILENO + i;
		set_destination(&r->copies[i], i == 0 ? run->out_fd : STDERR_FILENO);
		r->copies[i].kept = kept[i];
	}
	*out = (struct recorded_result){ .code = 0 };
	error = start(r, err);
	if (error == 0)
		error = await_command(r, out, err);
	if (run->input != NULL)
		out->input_error = input_replay_end(run->input);
	if (out->input_error != 0 && out->code == 0)
		*out = (struct recorded_result){ .end = RECORDED_KILLED,
						 .code = EXIT_IO,
						 .input_error = out->input_error };
	if (error == 0)
		finish_output(r, out->end);
	out->end_signal = r->end_signal;
	out->is_out_cut = r->copies[0].is_cut;
	out->is_err_cut = r->copies[1].is_cut;
	out->is_output_held = r->pipes.is_held;
	for (size_t i = 0; i < 2; i++) {
		if (r->copies[i].error != 0 && r->copies[i].error != -EPIPE) /* as after head(1) */
			out->output_error = r->copies[i].error;
		(void)fd_close(r->copies[i].terminal_fd); /* its writes have reported any error */
	}
	child_pipes_release(&r->pipes);
	(void)fd_close(r->signals); /* it holds no data */
	mem_free(r);
	return error;
}
