/*
 * Finds a way to write large pieces to a shared descriptor without blocking.
 *
 * A pipe or a terminal is opened again, which gives it flags of its own. That fails if another user
 * owns it, and for a socket. If the kernel does not support RWF_NOWAIT there either, each write
 * follows a poll(2), and has at most PIPE_BUF bytes, which a writable pipe is certain to accept.
 */
#include "process/relay/shared_writer.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/num.h"
#include "os/fd.h"

#include "base/banned.h"

struct shared_writer shared_writer_of(int fd)
{
	return (struct shared_writer){ .fd = fd, .own_fd = -1 };
}

void shared_writer_release(struct shared_writer *w)
{
	fd_release(w->own_fd); /* its writes have reported any error */
	*w = shared_writer_of(w->fd);
}

/* Opening /dev/ptmx again creates a new terminal, and /dev/tty may stand for another one by now. */
static bool are_different_terminals(int fd, int other_fd)
{
	unsigned device, other_device;

	return ioctl(fd, TIOCGDEV, &device) == 0 &&
	       (ioctl(other_fd, TIOCGDEV, &other_device) < 0 || device != other_device);
}

/* This waits for the first write, so that no process that was forked before holds the pipe open. */
static void examine(struct shared_writer *w)
{
	char path[sizeof("/proc/self/fd/") + NUM_TEXT_BYTES];
	struct stat st;

	w->is_examined = true;
	if (fd_stat(w->fd, &st) < 0 || S_ISSOCK(st.st_mode))
		return;
	w->is_file = !S_ISFIFO(st.st_mode) && !isatty(w->fd);
	if (w->is_file || (fcntl(w->fd, F_GETFL) & O_ACCMODE) == O_RDONLY)
		return;
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", w->fd); /* always fits */
	w->own_fd = fd_open(path, O_WRONLY | O_NONBLOCK | O_NOCTTY, 0);
	if (w->own_fd >= 0 && are_different_terminals(w->fd, w->own_fd)) {
		fd_release(w->own_fd); /* nothing was written */
		w->own_fd = -1;
	}
}

int64_t shared_writer_write(struct shared_writer *w, struct span bytes)
{
	struct pollfd to = { .fd = w->fd, .events = POLLOUT };
	int64_t n;

	if (!w->is_examined)
		examine(w);
	if (w->is_file || w->own_fd >= 0) {
		n = fd_write_some(w->is_file ? w->fd : w->own_fd, bytes);
	} else {
		n = (int64_t)fd_write_nowait(w->fd, bytes);
		if (n == 0 && poll(&to, 1, 0) > 0)
			n = fd_write_some(w->fd, span_of(bytes.data, num_min(bytes.len, PIPE_BUF)));
	}
	if (n == -EIO && poll(&to, 1, 0) > 0 && (to.revents & POLLHUP) != 0)
		return -EPIPE; /* a terminal that has closed has no reader either */
	return n;
}
