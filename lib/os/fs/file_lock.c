/*
 * Takes exclusive locks on files and directories with flock(2). Any user who can open a lock file
 * could hold the lock, so only the users who can write the file may read it.
 *
 * A new lock file is created without read permission for other users. Removing that permission
 * later would not be enough, because a descriptor that was opened before a change of mode keeps
 * working.
 */
#include "os/fs/file_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/mount_point.h"
#include "os/fs/safe_path.h"

#include "base/banned.h"

enum {
	STALE_RETRIES_MAX = 1000 /* each earlier holder may remove the file */
};

/*
 * Let the group and others read a lock file exactly if they can write it. A file with contents
 * keeps its mode: it may be an unrelated file that was named by mistake.
 */
static void let_only_writers_read(int fd, const struct stat *st)
{
	mode_t mode = (st->st_mode & 07733) | (st->st_mode & 0022) << 1;

	if (S_ISREG(st->st_mode) && st->st_size == 0 && mode != (st->st_mode & 07777))
		(void)fchmod(fd, mode); /* another user's file has the mode that its owner chose */
}

/*
 * Make NFS ask the server whether the directory of name has changed; until then, it answers lookups
 * from its cache. Return false if the server did not answer.
 */
static bool refresh_parent(int dir_fd, const char *name)
{
	char *parent = path_dir(name);
	struct statx st;
	int r = statx(dir_fd, parent, AT_STATX_FORCE_SYNC, STATX_CTIME | STATX_MTIME, &st);

	/* A sandbox may forbid statx. Opening has the same effect, except on a nocto mount. */
	if (r < 0) {
		r = fd_open_at(dir_fd, parent, O_RDONLY | O_DIRECTORY, 0);
		fd_release(r);
	}
	mem_free(parent);
	return r != -EIO && r != -ETIMEDOUT;
}

bool file_lock_is_busy(int error)
{
	return error == EWOULDBLOCK || error == EACCES;
}

int file_lock_confirm(int fd, int dir_fd, const char *name)
{
	struct stat opened, named;
	int r = refresh_parent(dir_fd, name) ? fd_stat(fd, &opened) : -EIO;

	if (r == 0 && fstatat(dir_fd, name, &named, 0) < 0)
		r = -errno;
	if (r != 0)
		return file_is_absent(r) ? -EAGAIN : r;
	return named.st_dev == opened.st_dev && named.st_ino == opened.st_ino ? 0 : -EAGAIN;
}

bool file_lock_retry_stale(int result, int dir_fd, const char *name, unsigned *retries)
{
	return result == -ESTALE && (*retries)++ < STALE_RETRIES_MAX &&
	       refresh_parent(dir_fd, name);
}

/* Translate an errno of flock(2). Return 0 if the call should be repeated. */
static int flock_error(int error)
{
	if (error == EINTR)
		return 0;
	return file_lock_is_busy(error) ? -EBUSY : -error;
}

/*
 * Lock fd, which was opened as name, and return it. On failure, close it and return a negative
 * errno: -EBUSY for another holder under O_NONBLOCK, or -EAGAIN if name is no longer this file.
 */
static int acquire(int fd, int dir_fd, const char *name, int flags, bool keeps_mode)
{
	const int kind = (flags & O_ACCMODE) == O_RDONLY ? LOCK_SH : LOCK_EX;
	struct stat opened;
	int r = fd_stat(fd, &opened);

	if (r == 0 && !keeps_mode)
		let_only_writers_read(fd, &opened);
	while (r == 0 && flock(fd, (flags & O_NONBLOCK) != 0 ? kind | LOCK_NB : kind) < 0)
		r = flock_error(errno);
	if (r == 0)
		r = file_lock_confirm(fd, dir_fd, name);
	if (r == 0)
		return fd;
	fd_release(fd);
	return r;
}

static int lock_at(int dir_fd, const char *name, int flags, bool keeps_mode)
{
	for (unsigned retries = 0;;) {
		int fd = fd_open_at(dir_fd, name, flags | O_NOFOLLOW, 0600);

		if (fd >= 0) {
			fd = acquire(fd, dir_fd, name, flags, keeps_mode);
			if (fd == -EAGAIN)
				continue; /* the file was removed or replaced meanwhile */
		}
		if (!file_lock_retry_stale(fd, dir_fd, name, &retries))
			return fd;
	}
}

int file_lock_at(int dir_fd, const char *name, int flags)
{
	return lock_at(dir_fd, name, flags, /* keeps_mode */ false);
}

int file_lock_keeping_mode(int dir_fd, const char *name, int flags)
{
	return lock_at(dir_fd, name, flags, /* keeps_mode */ true);
}

/* Return fd, or close it and return -EREMOTE. On SMB, one process can release another's lock. */
static int refuse_smb(int fd)
{
	if (fd < 0 || !mount_point_is_smb(fd))
		return fd;
	fd_release(fd);
	return -EREMOTE;
}

int file_lock_path(const char *path, int flags, unsigned mode)
{
	for (unsigned retries = 0;;) {
		int fd = refuse_smb(safe_path_open(path, flags, mode & 0622, NULL));

		if (fd >= 0) {
			fd = acquire(fd, AT_FDCWD, path, flags, /* keeps_mode */ false);
			if (fd == -EAGAIN)
				continue; /* the file was removed or replaced meanwhile */
		}
		if (!file_lock_retry_stale(fd, AT_FDCWD, path, &retries))
			return fd;
	}
}

int file_lock_directory(const char *path, int flags)
{
	int dir_fd = refuse_smb(fd_open(path, O_PATH | O_DIRECTORY, 0));
	int fd = dir_fd < 0 ? dir_fd : file_lock_at(dir_fd, FILE_LOCK_NAME, flags | O_NONBLOCK);

	fd_release(dir_fd);
	return fd;
}
