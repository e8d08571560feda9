/*
 * The relay copies input without consuming it, with tee(2) or MSG_PEEK, and consumes it only once
 * the command has. The command's pipe has a single buffer, so it is writable exactly when it is
 * empty. This process keeps its read end open, so that writing to it cannot fail.
 */
#include "process/input_replay.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/fd.h"

#include "base/banned.h"

enum {
	READ_END,
	WRITE_END
};

void input_replay_init(struct input_replay *r)
{
	struct stat st;

	*r = (struct input_replay){ .offset = -1,
				    .kept = BUF_INIT(INPUT_REPLAY_BYTES),
				    .ends = { -1, -1 } };
	if (fd_stat(STDIN_FILENO, &st) < 0)
		return;
	r->is_socket = S_ISSOCK(st.st_mode);
	r->is_relayed = r->is_socket || S_ISFIFO(st.st_mode);
	if (S_ISREG(st.st_mode) || S_ISBLK(st.st_mode))
		r->offset = lseek(STDIN_FILENO, 0, SEEK_CUR);
}

void input_replay_release(struct input_replay *r)
{
	buf_release(&r->kept);
}

int input_replay_begin(struct input_replay *r)
{
	if (r->offset >= 0 && lseek(STDIN_FILENO, r->offset, SEEK_SET) < 0)
		return -errno;
	if (!r->is_relayed)
		return STDIN_FILENO;
	r->replayed = 0;
	r->awaits_input = false;
	if (pipe2(r->ends, O_CLOEXEC) < 0 || fcntl(r->ends[WRITE_END], F_SETPIPE_SZ, PIPE_BUF) < 0)
		return -errno;
	return r->ends[READ_END];
}

struct pollfd input_replay_event(const struct input_replay *r)
{
	if (r->awaits_input && r->ends[WRITE_END] >= 0)
		return (struct pollfd){ .fd = STDIN_FILENO, .events = POLLIN };
	return (struct pollfd){ .fd = r->ends[WRITE_END], .events = POLLOUT };
}

static void close_end(struct input_replay *r, int end)
{
	(void)fd_close(r->ends[end]); /* closing a pipe loses no data */
	r->ends[end] = -1;
}

/* Move what the command has read from standard input to r->kept, unless another reader took it. */
static void consume(struct input_replay *r, size_t size)
{
	struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };
	char piece[PIPE_BUF];
	int64_t n;

	r->lent = 0;
	if (size == 0 || poll(&input, 1, 0) <= 0)
		return;
	n = fd_read(STDIN_FILENO, piece, size);
	if (n > 0)
		buf_add(&r->kept, span_of(piece, (size_t)n));
	r->replayed = r->kept.size;
}

/* Copy the next input to the command. Return its size, 0 at the end, or a negative errno. */
static int64_t lend(const struct input_replay *r)
{
	char piece[PIPE_BUF];
	ssize_t n = r->is_socket
			    ? recv(STDIN_FILENO, piece, sizeof(piece), MSG_PEEK | MSG_DONTWAIT)
			    : tee(STDIN_FILENO, r->ends[WRITE_END], PIPE_BUF, SPLICE_F_NONBLOCK);
	int error = n < 0 ? -errno : 0;

	if (n > 0 && r->is_socket)
		error = fd_write(r->ends[WRITE_END], span_of(piece, (size_t)n));
	return error < 0 ? error : n;
}

void input_replay_advance(struct input_replay *r)
{
	size_t left;
	int64_t n;

	consume(r, r->lent);
	left = r->kept.size - r->replayed;
	if (left > 0) {
		struct span piece =
			span_of(r->kept.data + r->replayed, left < PIPE_BUF ? left : PIPE_BUF);

		r->replayed += piece.len;
		r->error = fd_write(r->ends[WRITE_END], piece);
		if (r->error < 0)
			close_end(r, WRITE_END);
		return;
	}
	n = lend(r);
	r->awaits_input = n == -EAGAIN || n == -EINTR;
	r->lent = n > 0 ? (size_t)n : 0;
	if (n <= 0 && !r->awaits_input) {
		r->error = (int)n;
		close_end(r, WRITE_END);
	}
}

int input_replay_end(struct input_replay *r)
{
	int unread;

	if (r->lent > 0 && ioctl(r->ends[READ_END], FIONREAD, &unread) == 0)
		consume(r, r->lent - (size_t)unread);
	close_end(r, READ_END);
	close_end(r, WRITE_END);
	return r->error;
}

bool input_replay_can_repeat(const struct input_replay *r)
{
	return buf_error(&r->kept) == 0 && r->error == 0;
}
