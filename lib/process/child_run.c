/*
 * A single poll(2) covers both output pipes and a signalfd.
 *
 * The reader of our output, such as a pager, may stall for hours. Output is written only when that
 * will not block, so on_wait keeps being called.
 */
#include "process/child_run.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/clock.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 1 << 16 /* the default capacity of a pipe */
};

/* Copies one output pipe of the command to the same stream of this process. */
struct stream_copy {
	int stream; /* STDOUT_FILENO or STDERR_FILENO */
	struct buf *kept; /* the capture buffer; NULL: no pipe */
	bool is_cut;
	int error; /* write error, after which nothing more is forwarded */
	char *piece; /* PIECE_BYTES */
	struct span left; /* the part of `piece` that is not written yet */
};

struct run_context {
	const struct child_run *run;
	struct child child;
	int signals;
	int end_signal;
	struct stream_copy copies[2];
};

/* --- Streams. */

/* Read and capture one piece. Return false if none is available. */
static bool read_piece(struct child *c, struct stream_copy *copy)
{
	int64_t n = child_read(c, copy->stream, copy->piece, PIECE_BYTES);
	size_t size = n > 0 ? (size_t)n : 0, left;

	if (n == 0)
		child_close(c, copy->stream);
	if (n <= 0)
		return false;
	left = buf_left(copy->kept);
	buf_add(copy->kept, span_of(copy->piece, size < left ? size : left));
	copy->is_cut = copy->is_cut || size > left;
	copy->left = span_of(copy->piece, copy->error == 0 ? size : 0);
	return true;
}

/* Return the event that this copy is waiting for. */
static struct pollfd next_event(const struct child *c, const struct stream_copy *copy)
{
	if (copy->left.len > 0)
		return (struct pollfd){ .fd = copy->stream, .events = POLLOUT };
	return (struct pollfd){ .fd = c->pipes[copy->stream], .events = POLLIN };
}

/* Write in units of PIPE_BUF, which a writable pipe accepts without blocking. */
static void advance_copy(struct child *c, struct stream_copy *copy)
{
	struct pollfd to = { .fd = copy->stream, .events = POLLOUT };

	if (copy->left.len == 0)
		(void)read_piece(c, copy);
	while (copy->left.len > 0 && poll(&to, 1, 0) > 0) {
		size_t size = copy->left.len < PIPE_BUF ? copy->left.len : PIPE_BUF;

		copy->error = fd_write(copy->stream, span_of(copy->left.data, size));
		copy->left = span_from(copy->left, copy->error == 0 ? size : copy->left.len);
	}
}

static bool is_empty(struct child *c, struct stream_copy *copy)
{
	while (copy->left.len == 0 && read_piece(c, copy))
		; /* after a write error, output is still captured */
	return copy->left.len == 0;
}

/* --- Signals. */

/* Return the termination signals, except those that are ignored, as under nohup(1). */
static sigset_t termination_signals(void)
{
	static const int numbers[] = { SIGTERM, SIGINT, SIGHUP, SIGQUIT };
	struct sigaction now;
	sigset_t set;

	sigemptyset(&set);
	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
		if (sigaction(numbers[i], NULL, &now) == 0 && now.sa_handler != SIG_IGN)
			sigaddset(&set, numbers[i]);
	return set;
}

void child_block_signals(void)
{
	sigset_t set = termination_signals();

	(void)sigprocmask(SIG_BLOCK, &set, NULL); /* cannot fail */
}

static void pass_signals(struct run_context *r)
{
	struct signalfd_siginfo info;

	while (fd_read(r->signals, &info, sizeof(info)) == sizeof(info)) {
		/* A signal from the terminal has reached the command already. */
		bool has_it = info.ssi_code == SI_KERNEL && !r->run->command.has_group;

		if (info.ssi_signo == SIGCHLD)
			continue;
		r->end_signal = (int)info.ssi_signo;
		if (!has_it)
			child_signal(&r->child, r->end_signal);
	}
}

/* --- The command. */

static int wait_ms(const struct run_context *r, uint64_t due_ms)
{
	uint64_t next_ms = r->run->on_wait == NULL ? UINT64_MAX : r->run->on_wait(r->run->arg);
	uint64_t now_ms = clock_now_ms(), left_ms = due_ms > now_ms ? due_ms - now_ms : 0;

	left_ms = next_ms < left_ms ? next_ms : left_ms;
	return left_ms > INT32_MAX ? INT32_MAX : (int)left_ms;
}

static void wait_for_child(struct run_context *r)
{
	struct stream_copy *out = &r->copies[0], *err = &r->copies[1];
	struct child *c = &r->child;
	uint64_t due_ms = child_poll(c);

	while (!c->is_over || (!c->result.is_late && (!is_empty(c, out) || !is_empty(c, err)))) {
		struct pollfd fds[] = { { .fd = r->signals, .events = POLLIN },
					next_event(c, out),
					next_event(c, err) };

		(void)poll(fds, 3, wait_ms(r, due_ms));
		if (fds[1].revents != 0)
			advance_copy(c, out);
		if (fds[2].revents != 0)
			advance_copy(c, err);
		pass_signals(r);
		due_ms = child_poll(c);
	}
	advance_copy(c, out); /* after a timeout, forward only what does not block */
	advance_copy(c, err);
}

static void result_of(const struct run_context *r, struct child_result *out)
{
	*out = r->child.result;
	out->end_signal = r->end_signal;
	for (size_t i = 0; i < 2; i++) {
		out->is_cut = out->is_cut || r->copies[i].is_cut;
		if (r->copies[i].error != -EPIPE && r->copies[i].error != 0)
			out->error = r->copies[i].error; /* EPIPE is not an error here */
	}
}

int child_run(const struct child_run *run, struct child_result *out)
{
	struct run_context r = { .run = run,
				 .copies = { { .stream = STDOUT_FILENO, .kept = run->out },
					     { .stream = STDERR_FILENO, .kept = run->err } } };
	struct child_config command = run->command;
	sigset_t watched = termination_signals(), before;
	int error;

	sigaddset(&watched, SIGCHLD);
	if (run->out != NULL) {
		command.streams[1] = command.streams[2] = CHILD_PIPE;
		for (size_t i = 0; i < 2; i++)
			r.copies[i].piece = mem_alloc(PIECE_BYTES);
		(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	}
	(void)sigprocmask(SIG_BLOCK, &watched, &before); /* cannot fail */
	r.signals = signalfd(-1, &watched, SFD_CLOEXEC | SFD_NONBLOCK);
	error = r.signals < 0 ? -errno : child_start(&r.child, &command);
	if (error == 0) {
		wait_for_child(&r);
		result_of(&r, out);
		child_release(&r.child);
	}
	for (size_t i = 0; i < 2; i++)
		mem_free(r.copies[i].piece);
	(void)fd_close(r.signals); /* it holds no data */
	(void)sigprocmask(SIG_SETMASK, &before, NULL); /* cannot fail */
	return error;
}

int child_pause(uint64_t pause_ms, child_wait_fn *on_wait, void *arg)
{
	uint64_t now_ms = clock_now_ms(), end_ms = now_ms + pause_ms;
	sigset_t set = termination_signals();

	for (; now_ms < end_ms; now_ms = clock_now_ms()) {
		uint64_t next_ms = on_wait(arg), left_ms = end_ms - now_ms;
		uint64_t wait = next_ms < left_ms ? next_ms : left_ms;
		struct timespec time = { .tv_sec = (time_t)(wait / 1000),
					 .tv_nsec = (long)(wait % 1000) * 1000000 };
		int number = sigtimedwait(&set, NULL, &time);

		if (number > 0)
			return number;
	}
	return 0;
}
