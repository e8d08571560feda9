/*
 * Implements the file locks by which the processes of one host show that they are alive. Each such
 * process holds a write lock on one byte of a shared file, and other processes test that lock or
 * wait for its release.
 *
 * The locks are open file description locks (F_OFD_SETLK). They are tested with the traditional
 * F_GETLK, which reports such a lock whichever descriptor holds it, even a descriptor of this
 * process.
 *
 * poll cannot wait for a lock, so a helper thread does the waiting. To wait until a byte is free,
 * the thread requests a read lock on it. Many waiters can share a read lock, and a waiter is never
 * mistaken for a live holder, because a holder always has a write lock.
 */
#include "storage/liveness_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/fd.h"

#include "base/banned.h"

enum {
	POLL_MS = 1000 /* longest wait if no thread can be started */
};

static struct flock byte_of(uint64_t number, short type)
{
	return (struct flock){
		.l_type = type, .l_whence = SEEK_SET, .l_start = (off_t)number, .l_len = 1
	};
}

void liveness_lock_init(struct liveness_lock *l, int fd)
{
	struct stat info;

	l->fd = fd;
	l->file = fd >= 0 && fstat(fd, &info) == 0 ? (uint64_t)info.st_ino : 0;
}

void liveness_lock_release(struct liveness_lock *l)
{
	fd_release(l->fd);
	liveness_lock_init(l, -1);
}

int liveness_lock_hold(const struct liveness_lock *l, uint64_t number)
{
	struct flock byte = byte_of(number, F_WRLCK);

	return fcntl(l->fd, F_OFD_SETLK, &byte) < 0 ? -errno : 0;
}

void liveness_lock_drop(const struct liveness_lock *l, uint64_t number)
{
	struct flock byte = byte_of(number, F_UNLCK);

	(void)fcntl(l->fd, F_OFD_SETLK, &byte); /* the byte may not be locked */
}

bool liveness_lock_is_free(const struct liveness_lock *l, uint64_t file, uint64_t number)
{
	struct flock byte = byte_of(number, F_RDLCK);

	return l->fd >= 0 && l->file == file && fcntl(l->fd, F_GETLK, &byte) == 0 &&
	       byte.l_type == F_UNLCK;
}

bool liveness_lock_is_any_held(const struct liveness_lock *l, uint64_t first)
{
	struct flock bytes = byte_of(first, F_RDLCK);

	bytes.l_len = 0; /* up to the highest offset */
	return l->fd >= 0 && fcntl(l->fd, F_GETLK, &bytes) == 0 && bytes.l_type != F_UNLCK;
}

/* --- Waiting. */

struct lock_waiter {
	int fd, done; /* done is an eventfd that the thread signals */
	struct flock byte;
	bool is_taken;
};

static void *wait_for_byte(void *arg)
{
	const uint64_t one = 1;
	struct lock_waiter *w = arg;

	w->is_taken = fcntl(w->fd, F_OFD_SETLKW, &w->byte) == 0;
	/* The result is unused. */
	return fd_write(w->done, span_of(&one, sizeof(one))) < 0 ? w : NULL;
}

static void interrupt(int number)
{
	(void)number;
}

/*
 * Start the waiting thread with all signals blocked except SIGURG, which interrupts its wait and is
 * otherwise unused.
 */
static bool start_thread(pthread_t *out, struct lock_waiter *w)
{
	const struct sigaction action = { .sa_handler = interrupt };
	sigset_t most, before;
	int r;

	sigfillset(&most);
	sigdelset(&most, SIGURG);
	(void)sigaction(SIGURG, &action, NULL); /* cannot fail with valid arguments */
	(void)pthread_sigmask(SIG_SETMASK, &most, &before);
	r = pthread_create(out, NULL, wait_for_byte, w);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	return r == 0;
}

/*
 * Stop the thread. The signal is repeated because it may arrive before the thread blocks.
 * pthread_cancel is avoided because it loads a shared library.
 */
static void end_thread(pthread_t thread, struct pollfd *done)
{
	while (poll(done, 1, 0) == 0) {
		(void)pthread_kill(thread, SIGURG);
		(void)poll(done, 1, 1);
	}
	(void)pthread_join(thread, NULL);
}

/*
 * Wait on a helper thread for the lock, until the timeout, or until wake_fd is readable.
 * w->is_taken then has the result. Return true if wake_fd is readable.
 */
static bool wait_for(struct lock_waiter *w, uint64_t timeout_ms, int wake_fd)
{
	struct pollfd fds[] = { { .events = POLLIN }, { .fd = wake_fd, .events = POLLIN } };
	pthread_t thread;
	bool has_thread, is_woken;

	w->done = fds[0].fd = eventfd(0, EFD_CLOEXEC);
	has_thread = w->done >= 0 && start_thread(&thread, w);
	/* Without a thread, nothing reports that the lock is free, so sleep only briefly. */
	if (!has_thread && timeout_ms > POLL_MS)
		timeout_ms = POLL_MS;
	(void)poll(fds, 2, timeout_ms < INT32_MAX ? (int)timeout_ms : INT32_MAX);
	is_woken = fds[1].revents != 0;
	if (has_thread)
		end_thread(thread, &fds[0]);
	fd_release(w->done);
	return is_woken;
}

bool liveness_lock_wait(const struct liveness_lock *l, uint64_t number, uint64_t timeout_ms,
			int wake_fd)
{
	struct lock_waiter w = { .fd = l->fd, .byte = byte_of(number, F_RDLCK) };
	bool is_woken = wait_for(&w, timeout_ms, wake_fd);

	liveness_lock_drop(l, number);
	return is_woken;
}

static int lock_within(int fd, struct flock byte, uint64_t timeout_ms)
{
	struct lock_waiter w = { .fd = fd, .byte = byte };
	int r = fcntl(fd, F_OFD_SETLK, &byte) < 0 ? -errno : 0;

	if (r != -EAGAIN && r != -EACCES)
		return r;
	(void)wait_for(&w, timeout_ms, -1); /* there is no wake_fd to report */
	return w.is_taken ? 0 : -EBUSY;
}

int liveness_lock_hold_within(const struct liveness_lock *l, uint64_t number, uint64_t timeout_ms)
{
	return lock_within(l->fd, byte_of(number, F_WRLCK), timeout_ms);
}

int liveness_lock_share_within(const struct liveness_lock *l, uint64_t number, uint64_t timeout_ms)
{
	return lock_within(l->fd, byte_of(number, F_RDLCK), timeout_ms);
}
