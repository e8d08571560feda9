/*
 * Acquires and releases the lock file that serializes changes to an archive.
 *
 * The holder deletes the lock file before it releases the lock. A waiting process may then acquire
 * the lock on the deleted file. That process notices the deletion, and starts again with a new
 * file.
 */
#include "bin/ckcheck/state/state_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/shell_quote.h"
#include "cli/wait_notice.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/file_lock.h"
#include "os/fs/mount_point.h"
#include "os/log.h"
#include "bin/ckcheck/repair/restore_access.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

enum {
	WAIT_HOURS = 12, /* less than a day, so that nightly jobs do not accumulate */
	POLL_MS = 100,
	LOCK_LIST_BYTES = 16 << 20
};

/* Return whether an error shows that a directory accepts no new file from this process. */
static bool is_unwritable(int error)
{
	return !subtree_is_unknown(error) || error == -EROFS || error == -EACCES ||
	       error == -EPERM || error == -ENOSPC || error == -EDQUOT || error == -ENOSYS ||
	       error == -ENOTSUP;
}

/*
 * Create the lock file, or open the existing one. Return a descriptor, -ENOENT if the caller must
 * continue without a lock because the file cannot be created, or another negative errno.
 */
static int open_lock_file(const char *path)
{
	const int flags = O_NOFOLLOW | O_NONBLOCK | O_NOCTTY;
	const int dir_fd = subtree_open_parent(&subtree_own, path);
	const char *name = path_name(path);
	unsigned retries = 0;
	int fd = -ENOENT;
	bool exists = true;

	if (dir_fd < 0)
		return is_unwritable(dir_fd) ? -ENOENT : dir_fd;
	/*
	 * Create the file, or else open the existing one. The initial values start the first round.
	 * Repeat if the holder has removed the file between the two opens (-ENOENT), or another
	 * host has (a stale handle).
	 */
	while ((exists && fd == -ENOENT) || file_lock_retry_stale(fd, dir_fd, name, &retries)) {
		fd = fd_open_at(dir_fd, name, O_RDWR | O_CREAT | O_EXCL | flags, 0600);
		exists = fd == -EEXIST;
		if (fd >= 0)
			restore_access_hand_over(fd, dir_fd, NULL, 0); /* if root created it */
		if (exists) /* on NFS, locking needs write access */
			fd = fd_open_at(dir_fd, name, O_RDWR | flags, 0);
	}
	fd_release(dir_fd);
	if (fd >= 0 || !is_unwritable(fd))
		return fd; /* success, or an error other than a lack of permission or space */
	if (exists && fd != -EROFS)
		return fd; /* another process may hold the lock on the existing file */
	return -ENOENT;
}

/*
 * Return -EBUSY if another process still holds the lock at the deadline, -ESTALE if another host
 * has removed the file, and otherwise 0, also on a file system without locks.
 */
static int wait_for_lock(int fd, const char *path, uint64_t deadline_ms, struct wait_notice *notice)
{
	while (flock(fd, LOCK_EX | LOCK_NB) < 0) {
		if (!file_lock_is_busy(errno))
			return errno == ESTALE ? -ESTALE : 0;
		if (clock_now_ms() >= deadline_ms)
			return -EBUSY;
		if (wait_notice_is_due(notice, clock_now_ms()))
			log_warning("waiting for another update or scrub to release %s", path);
		clock_pause(POLL_MS);
	}
	return 0;
}

enum exit_code state_lock_acquire(struct state_lock *lock, char *path)
{
	uint64_t deadline_ms = clock_now_ms() + (uint64_t)WAIT_HOURS * 3600 * 1000;
	enum exit_code code = EXIT_YES;
	struct err err;
	unsigned retries = 0;
	struct wait_notice notice;
	int fd = -1; /* after the loop: the error, unless the wait has timed out */

	wait_notice_init(&notice, clock_now_ms());
	while (code == EXIT_YES && (fd = open_lock_file(path)) >= 0) {
		int r = wait_for_lock(fd, path, deadline_ms, &notice);

		if (r == 0)
			r = file_lock_confirm(fd, AT_FDCWD, path);
		if (r == 0) {
			*lock = (struct state_lock){ .path = path, .fd = fd };
			return EXIT_YES;
		}
		fd_release(fd);
		/*
		 * Start again if the file was removed meanwhile, on this host (-EAGAIN) or on
		 * another one (-ESTALE). -EBUSY is the timeout, which is handled below.
		 */
		if (r != -EAGAIN && r != -EBUSY &&
		    !file_lock_retry_stale(r, AT_FDCWD, path, &retries)) {
			fd = r; /* any other error is final, and is reported below */
			break;
		}
		if (clock_now_ms() >= deadline_ms)
			code = EXIT_RETRY;
	}
	if (code == EXIT_RETRY) {
		log_error_hint(
			LOG_TEXT("cannot lock %s: another update or scrub has held it for %d hours",
				 path, WAIT_HOURS),
			"find that process with: fuser -v %s", HINT_PATH(path));
	} else if (fd != -ENOENT) { /* -ENOENT: no lock file can be created, so go on without */
		(void)err_set_errno(&err, fd);
		log_error_hint(LOG_TEXT("cannot lock %s: %s", path, err.text),
			       "remove it if no update or scrub is running");
		code = exit_from_errno(fd);
	}
	mem_free(path);
	return code;
}

bool state_lock_is_held(const char *path)
{
	struct buf locks = BUF_INIT(LOCK_LIST_BYTES);
	char inode[32];
	struct stat st;
	int fd = subtree_open(&subtree_own, path, O_RDONLY | O_NONBLOCK | O_NOCTTY);
	bool is_held = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0 && file_lock_is_busy(errno);

	fd_release(fd);
	if (fd != -EACCES || subtree_lstat(&subtree_own, path, &st) < 0)
		return is_held;
	/*
	 * A monitoring user cannot open the file, so look for its inode in the kernel's list of
	 * locks, where the line for a flock ends with "DEVICE:INODE 0 EOF".
	 */
	(void)snprintf(inode, sizeof(inode), ":%llu 0 EOF",
		       (unsigned long long)st.st_ino); /* always fits */
	is_held = file_read("/proc/locks", &locks, NULL) == 0 && locks.size > 0 &&
		  strstr(locks.data, inode) != NULL;
	buf_release(&locks);
	return is_held;
}

void state_lock_release(struct state_lock *lock)
{
	if (lock->path == NULL)
		return;
	/* On SMB, nobody could open the name again until every waiter had closed the file. */
	if (!mount_point_is_smb(lock->fd))
		(void)subtree_remove(&subtree_own, lock->path); /* a leftover is harmless */
	fd_release(lock->fd);
	mem_free(lock->path);
	lock->path = NULL;
}
