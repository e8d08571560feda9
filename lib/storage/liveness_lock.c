/*
 * The old kind of lock, which belongs to a process, is never set here, only tested: a lock of any
 * descriptor, our own too, would refuse it.
 *
 * poll cannot wait for a lock, so a thread does. It waits for a read lock, which many can hold at
 * once and which is no sign of life: a process that shows it is alive holds a write lock.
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
	POLL_MS = 1000 /* without a thread */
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
	(void)fd_close(l->fd); /* it holds no data */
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

	(void)fcntl(l->fd, F_OFD_SETLK, &byte); /* of an open file; there may be none */
}

bool liveness_lock_is_free(const struct liveness_lock *l, uint64_t file, uint64_t number)
{
	struct flock byte = byte_of(number, F_RDLCK);

	return l->fd >= 0 && l->file == file && fcntl(l->fd, F_GETLK, &byte) == 0 &&
	       byte.l_type == F_UNLCK;
}

/* --- Waiting. */

struct lock_waiter {
	int fd, done; /* done: an eventfd */
	struct flock byte;
	bool is_taken;
};

static void *wait_for_byte(void *arg)
{
	const uint64_t one = 1;
	struct lock_waiter *w = arg;

	w->is_taken = fcntl(w->fd, F_OFD_SETLKW, &w->byte) == 0;
	return fd_write(w->done, span_of(&one, sizeof(one))) < 0 ? w : NULL; /* nobody asks */
}

static void interrupt(int number)
{
	(void)number;
}

/* SIGURG ends its wait; it is ignored elsewhere, and all other signals are for others. */
static bool start_thread(pthread_t *out, struct lock_waiter *w)
{
	const struct sigaction action = { .sa_handler = interrupt };
	sigset_t most, before;
	int r;

	sigfillset(&most);
	sigdelset(&most, SIGURG);
	(void)sigaction(SIGURG, &action, NULL); /* the number is a good one, and so is the set */
	(void)pthread_sigmask(SIG_SETMASK, &most, &before);
	r = pthread_create(out, NULL, wait_for_byte, w);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	return r == 0;
}

/* The first signal may come before it waits. To cancel a thread takes a library that is loaded. */
static void end_thread(pthread_t thread, struct pollfd *done)
{
	while (poll(done, 1, 0) == 0) {
		(void)pthread_kill(thread, SIGURG);
		(void)poll(done, 1, 1);
	}
	(void)pthread_join(thread, NULL);
}

/* Waits for a lock, and has it or not when it returns. True: wake_fd can be read. */
static bool wait_for(struct lock_waiter *w, uint64_t timeout_ms, int wake_fd)
{
	struct pollfd fds[] = { { .events = POLLIN }, { .fd = wake_fd, .events = POLLIN } };
	pthread_t thread;
	bool has_thread, is_woken;

	w->done = fds[0].fd = eventfd(0, EFD_CLOEXEC);
	has_thread = w->done >= 0 && start_thread(&thread, w);
	if (!has_thread && timeout_ms > POLL_MS)
		timeout_ms = POLL_MS;
	(void)poll(fds, 2, timeout_ms < INT32_MAX ? (int)timeout_ms : INT32_MAX);
	is_woken = fds[1].revents != 0;
	if (has_thread)
		end_thread(thread, &fds[0]);
	(void)fd_close(w->done); /* it holds no data */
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

int liveness_lock_hold_within(const struct liveness_lock *l, uint64_t number, uint64_t timeout_ms)
{
	struct lock_waiter w = { .fd = l->fd, .byte = byte_of(number, F_WRLCK) };
	int r = liveness_lock_hold(l, number);

	if (r != -EAGAIN && r != -EACCES)
		return r;
	(void)wait_for(&w, timeout_ms, -1); /* there is nobody else to wake us */
	return w.is_taken ? 0 : -EBUSY;
}
