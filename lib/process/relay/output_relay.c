/*
 * Forwards and captures a command's standard output and standard error without blocking.
 *
 * The relay reads from a command's pipe only after all earlier data has been written to that
 * stream's destination, so a slow reader slows down the command. There is one exception: before the
 * tool inserts a message of its own, the relay reads the output that must appear before that
 * message.
 */
#include "process/relay/output_relay.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/printable.h"
#include "os/fd.h"
#include "os/fs/spill_file.h"
#include "os/log.h"
#include "os/terminal.h"
#include "process/supervisor/shelter.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 1 << 16, /* the default capacity of a pipe */
	READ_AHEAD_BYTES = 1 << 20 /* pending bytes beyond which inserted lines overtake output */
};

/* --- Sinks. */

static void open_sink(struct output_sink *sink, int fd, bool escapes)
{
	*sink = (struct output_sink){ .writer = shared_writer_of(fd),
				      .pending = BUF_INIT(SIZE_MAX / 2),
				      .escapes = escapes && isatty(fd) };
}

static int close_sink(struct output_sink *sink)
{
	shared_writer_release(&sink->writer);
	buf_release(&sink->pending);
	return sink->error == -EPIPE ? 0 : sink->error; /* as after head(1) */
}

/* Write what the destination accepts now, and return the rest. After an error, discard that. */
static struct span write_some(struct output_sink *sink, struct span bytes)
{
	if (bytes.len > 0 && sink->error == 0)
		sink->error = spill_file_prepare(sink->writer.fd, bytes.len); /* for held output */
	while (bytes.len > 0 && sink->error == 0) {
		const int64_t n = shared_writer_write(&sink->writer, bytes);

		if (n == 0)
			return bytes;
		if (n < 0)
			sink->error = (int)n;
		else
			bytes = span_from(bytes, (size_t)n);
	}
	return SPAN_LITERAL("");
}

/* Write bytes after the pending ones, and keep what the destination does not accept now. */
static void forward(struct output_sink *sink, struct span bytes)
{
	if (sink->writer.fd < 0 || sink->error != 0 || bytes.len == 0)
		return;
	sink->is_line_open = bytes.data[bytes.len - 1] != '\n';
	if (!sink->escapes) {
		buf_add(&sink->pending, sink->pending.size == 0 ? write_some(sink, bytes) : bytes);
		return;
	}
	while (bytes.len > 0)
		buf_commit(&sink->pending, printable_copy(buf_room(&sink->pending, PIECE_BYTES),
							  PIECE_BYTES, &bytes,
							  /* keeps_lines */ true));
}

static void flush(struct output_sink *sink)
{
	const struct span rest =
		write_some(sink, span_from(buf_span(&sink->pending), sink->written));

	if (rest.len == 0)
		buf_reset(&sink->pending);
	sink->written = sink->pending.size - rest.len;
}

bool output_relay_is_same_file(int a, int b)
{
	struct stat p, q;

	return fd_stat(a, &p) == 0 && fd_stat(b, &q) == 0 && p.st_dev == q.st_dev &&
	       p.st_ino == q.st_ino && fcntl(a, F_GETFL) == fcntl(b, F_GETFL);
}

static struct output_sink *sink_of(struct output_relay *r, int stream)
{
	return stream == STDOUT_FILENO && !r->is_shared ? &r->out : &r->err;
}

/* --- Pipes. */

void output_capture_reset(struct output_capture *c)
{
	buf_reset(&c->kept);
	c->total = 0;
}

void output_capture_add(struct output_capture *c, struct span piece)
{
	struct buf *kept = &c->kept;
	size_t excess = piece.len > buf_left(kept) ? piece.len - buf_left(kept) : 0;

	c->total += piece.len;
	if (!c->keeps_end) {
		piece.len -= excess;
	} else if (excess >= kept->size) {
		/* None of the old bytes can stay, and perhaps not even the start of the piece. */
		piece = span_from(piece, excess - kept->size);
		buf_reset(kept);
	} else if (excess > 0) {
		/* Drop just enough of the oldest bytes. */
		kept->size -= excess;
		memmove(kept->data, kept->data + excess, kept->size);
	}
	buf_add(kept, piece);
}

static bool has_lost_reader(struct output_relay *r, int stream)
{
	/* With no events requested, only an error or a hangup is reported. */
	if (stream == STDOUT_FILENO && r->config.holds_out)
		return poll(&(struct pollfd){ .fd = STDOUT_FILENO }, 1, 0) > 0;
	return sink_of(r, stream)->error == -EPIPE;
}

static void relay_piece(struct output_relay *r, int stream, struct span piece)
{
	output_capture_add(stream == STDOUT_FILENO ? r->config.out : r->config.err, piece);
	if (r->config.ends != NULL)
		output_capture_add(&r->config.ends[stream - STDOUT_FILENO], piece);
	if (r->config.on_output != NULL)
		piece = r->config.on_output(r->config.arg, stream, piece);
	forward(sink_of(r, stream), piece);
	if (r->config.passes_broken_pipe && has_lost_reader(r, stream)) {
		r->is_broken = true;
		child_pipes_close(&r->pipes, stream);
	}
}

/* Read, capture and forward one piece. Return false if none is available. */
static bool read_piece(struct output_relay *r, int stream)
{
	char *piece = mem_alloc(PIECE_BYTES); /* on the stack, each page would be probed */
	const int64_t n = child_pipes_read(&r->pipes, stream, piece, PIECE_BYTES);

	if (n == 0 && !r->pipes.is_held) /* a held pipe is left to output_relay_close */
		child_pipes_close(&r->pipes, stream);
	if (n > 0)
		relay_piece(r, stream, span_of(piece, (size_t)n));
	mem_free(piece);
	return n > 0;
}

int output_relay_open(struct output_relay *r, struct output_relay_config config)
{
	const int streams[] = { CHILD_INHERIT, config.inherits_out ? CHILD_INHERIT : CHILD_PIPE,
				config.merges || config.inherits_err ? CHILD_INHERIT : CHILD_PIPE };
	const int err_fd = config.err_fd == 0 ? STDERR_FILENO : config.err_fd;

	r->config = config;
	r->is_broken = false;
	r->is_shared = output_relay_is_same_file(config.out_fd, err_fd);
	open_sink(&r->out, config.out_fd, config.escapes);
	open_sink(&r->err, err_fd, config.escapes);
	output_capture_reset(config.out);
	output_capture_reset(config.err);
	for (size_t i = 0; config.ends != NULL && i < 2; i++)
		output_capture_reset(&config.ends[i]);
	return child_pipes_open(&r->pipes, streams);
}

int output_relay_close(struct output_relay *r, bool shelters)
{
	int out_error = close_sink(&r->out), err_error = close_sink(&r->err);
	pid_t shelter = shelters && r->pipes.is_held ? fork() : -1;

	if (shelter == 0) {
		shelter_enter();
		child_pipes_release(&r->pipes);
		shelter_stay();
	}
	if (shelter > 0)
		r->pipes.is_held = false;
	child_pipes_release(&r->pipes);
	return out_error != 0 ? out_error : err_error;
}

/*
 * In a detached process, write a sink's pending bytes, and then forward a pipe, unless that is -1,
 * until its last writer closes it. All signals are blocked, because a writer that is being
 * terminated may have a last message.
 */
[[noreturn]] static void forward_rest(const struct output_sink *sink, int pipe_fd)
{
	const int fd = sink->writer.fd;
	char piece[PIECE_BYTES];
	sigset_t all;
	int64_t n;
	int r;

	sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, NULL); /* cannot fail */
	(void)setsid(); /* cannot fail in a new process */
	for (int standard = STDIN_FILENO; standard <= STDERR_FILENO; standard++)
		if (standard != fd)
			fd_release(standard);
	fd_close_others((int[]){ pipe_fd, fd }, 2);
	(void)!chdir("/"); /* do not keep a file system busy */
	(void)fcntl(pipe_fd, F_SETFL, 0); /* make reads block */
	r = fd_write(fd, span_from(buf_span(&sink->pending), sink->written));
	while (r != -EPIPE && (n = fd_read(pipe_fd, piece, sizeof(piece))) > 0)
		r = (sink->escapes ? terminal_write : fd_write)(fd, span_of(piece, (size_t)n));
	_exit(0);
}

static void detach_stream(struct output_relay *r, int stream)
{
	struct output_sink *sink = sink_of(r, stream);
	struct err err;
	pid_t pid;

	if (r->pipes.fds[stream] < 0 && sink->pending.size == 0)
		return;
	pid = fork();
	if (pid == 0)
		forward_rest(sink, r->pipes.fds[stream]);
	if (pid < 0) {
		(void)err_set_errno(&err, -errno);
		log_warning_cause(&err, "cannot forward the rest of the output");
	}
	buf_reset(&sink->pending);
	sink->written = 0;
}

int output_relay_detach(struct output_relay *r)
{
	int error;

	(void)child_pipes_linger(&r->pipes, /* may_wait */ false);
	(void)output_relay_drain(r, /* may_wait */ true);
	error = r->out.error != 0 ? r->out.error : r->err.error;
	detach_stream(r, STDOUT_FILENO);
	detach_stream(r, STDERR_FILENO);
	r->pipes.is_held = false; /* the pipes have their readers */
	(void)output_relay_close(r, /* shelters */ false);
	return error;
}

int output_relay_child_fd(const struct output_relay *r, int stream)
{
	if (stream == STDOUT_FILENO ? r->config.inherits_out : r->config.inherits_err)
		return stream;
	return r->pipes.child_fds[r->config.merges ? STDOUT_FILENO : stream];
}

struct pollfd output_relay_event(struct output_relay *r, int stream)
{
	const struct output_sink *sink = sink_of(r, stream);

	if (sink->pending.size > 0)
		return (struct pollfd){ .fd = sink->writer.fd, .events = POLLOUT };
	return (struct pollfd){ .fd = r->pipes.is_held ? -1 : r->pipes.fds[stream],
				.events = POLLIN };
}

void output_relay_advance(struct output_relay *r, int stream)
{
	if (sink_of(r, stream)->pending.size == 0)
		(void)read_piece(r, stream);
	else
		flush(sink_of(r, stream));
}

bool output_relay_drain(struct output_relay *r, bool may_wait)
{
	for (int stream = STDOUT_FILENO; stream <= STDERR_FILENO; stream++) {
		struct output_sink *sink = sink_of(r, stream);

		do {
			flush(sink);
			if (sink->pending.size > 0 && may_wait)
				return false;
			if (sink->pending.size > 0)
				sink->error = -EINTR;
		} while (read_piece(r, stream));
	}
	return true;
}

void output_relay_insert(struct output_relay *r, struct span text)
{
	for (int stream = STDOUT_FILENO; stream <= STDERR_FILENO; stream++)
		if (sink_of(r, stream)->pending.size < READ_AHEAD_BYTES)
			(void)read_piece(r, stream);
	if (r->err.is_line_open)
		forward(&r->err, SPAN_LITERAL("\n"));
	forward(&r->err, text);
	flush(&r->out);
	flush(&r->err);
}

void output_relay_redirect(struct output_relay *r, int fd, struct span earlier)
{
	int error = close_sink(&r->out);

	open_sink(&r->out, fd, r->config.escapes);
	r->out.error = error;
	r->is_shared = output_relay_is_same_file(fd, STDERR_FILENO);
	forward(sink_of(r, STDOUT_FILENO), earlier);
}
