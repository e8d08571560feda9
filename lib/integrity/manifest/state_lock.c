/*
 * The holder removes the file before it releases the lock. A process that then acquires the lock of
 * the removed file notices this, and starts again.
 */
#include "integrity/manifest/state_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	WAIT_HOURS = 12, /* less than a day, so that nightly jobs do not accumulate */
	POLL_MS = 100
};

/* Return a descriptor, -ENOENT if the file cannot be created, or another negative errno. */
static int open_lock_file(const char *path)
{
	const int flags = O_NOFOLLOW | O_NONBLOCK | O_NOCTTY;
	int fd = fd_open(path, O_RDWR | O_CREAT | flags, 0666); /* NFS needs write access */

	if (fd < 0)
		fd = fd_open(path, O_RDONLY | flags, 0);
	return fd < 0 && faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) < 0 ? -ENOENT : fd;
}

/* Return false if another process still holds the lock at the deadline. */
static bool wait_for_lock(int fd, const char *path, uint64_t deadline_ms)
{
	while (flock(fd, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK) {
		if (clock_now_ms() >= deadline_ms)
			return false;
		if (isatty(STDERR_FILENO))
			log_progress("waiting for another update or scrub to release %s", path);
		clock_pause(POLL_MS);
	}
	return true;
}

enum exit_code state_lock_acquire(struct state_lock *lock, char *path)
{
	uint64_t deadline_ms = clock_now_ms() + (uint64_t)WAIT_HOURS * 3600 * 1000;
	enum exit_code code = EXIT_YES;
	struct err err;
	int fd = -1;

	while (code == EXIT_YES && (fd = open_lock_file(path)) >= 0) {
		bool is_locked = wait_for_lock(fd, path, deadline_ms);

		log_progress_end();
		if (is_locked && fd_is_at(fd, path)) {
			*lock = (struct state_lock){ .path = path, .fd = fd };
			return EXIT_YES;
		}
		(void)fd_close(fd); /* nothing was written */
		if (clock_now_ms() >= deadline_ms)
			code = EXIT_RETRY;
	}
	if (code == EXIT_RETRY) {
		log_error("cannot lock %s: another update or scrub has held it for %d hours; hint: "
			  "find that process with: fuser -v %s",
			  path, WAIT_HOURS, path);
	} else if (fd != -ENOENT) {
		(void)err_set_errno(&err, fd);
		log_error("cannot lock %s: %s; hint: remove it if no update or scrub is running",
			  path, err.text);
		code = exit_from_errno(fd);
	}
	mem_free(path);
	return code;
}

bool state_lock_is_held(const char *path)
{
	int fd = fd_open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0);
	bool is_held = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0 && errno == EWOULDBLOCK;

	(void)fd_close(fd); /* read-only descriptor */
	return is_held;
}

void state_lock_release(struct state_lock *lock)
{
	if (lock->path == NULL)
		return;
	(void)unlink(lock->path); /* a file that remains is harmless */
	(void)fd_close(lock->fd); /* nothing was written */
	mem_free(lock->path);
	lock->path = NULL;
}
