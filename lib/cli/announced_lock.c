/*
 * Locks a file, and prints a message if the wait for the lock is long.
 *
 * flock(2) has no timeout, and polling would slow down a contended lock. The caller therefore
 * blocks, and a second thread prints the message. That thread exists only during the wait.
 */
#include "cli/announced_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>

#include "base/shell_quote.h"
#include "cli/wait_notice.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file_lock.h"
#include "os/log.h"
#include "os/thread.h"

#include "base/banned.h"

struct announcer {
	const char *path;
	int end_fd; /* readable when the wait is over */
};

static void *announce(void *arg)
{
	const struct announcer *a = arg;
	struct pollfd end = { .fd = a->end_fd, .events = POLLIN };
	struct wait_notice notice;

	wait_notice_init(&notice, clock_now_ms());
	while (!wait_notice_is_due(&notice, clock_now_ms()))
		if (poll(&end, 1, (int)wait_notice_left_ms(&notice, clock_now_ms())) > 0)
			return NULL;
	log_warning_hint(LOG_TEXT("waiting for another process to release %s", a->path),
			 "find that process with: fuser -v %s", HINT_PATH(a->path));
	return NULL;
}

int announced_lock_path(const char *path, int flags, unsigned mode)
{
	struct announcer a = { .path = path };
	int fd = file_lock_path(path, flags | O_NONBLOCK, mode);
	pthread_t thread;
	bool has_thread;

	/* -EBUSY: another process has the lock. -EAGAIN: a file server has a lease on the file. */
	if (fd != -EBUSY && fd != -EAGAIN)
		return fd;
	if ((flags & O_NONBLOCK) != 0)
		return fd; /* the caller does not want to wait */
	/* Try again and block. The thread prints the message, unless end_fd stops it first. */
	a.end_fd = eventfd(0, EFD_CLOEXEC);
	has_thread = a.end_fd >= 0 && thread_start(&thread, NULL, announce, &a) == 0;
	fd = file_lock_path(path, flags, mode);
	if (has_thread) {
		(void)eventfd_write(a.end_fd, 1); /* the counter cannot overflow */
		(void)pthread_join(thread, NULL); /* it is joinable */
	}
	fd_release(a.end_fd);
	return fd;
}
