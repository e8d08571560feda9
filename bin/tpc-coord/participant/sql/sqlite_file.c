/*
 * Opens the database of a sqlite: participant.
 *
 * SQLite normally takes POSIX locks, and a process loses those as soon as it closes any descriptor
 * of the file. The coordinator opens files that a plan names, and copies whole directories for
 * validators, so it could unlock a database in the middle of a transaction. This module makes
 * SQLite take open file description locks instead (see fcntl(2)). They conflict with the POSIX
 * locks of other programs, but belong to the descriptor through which they were taken.
 *
 * SQLite still assumes that all connections in a process share their locks. It may lock through
 * one connection's descriptor and unlock through another's, which would leave the file locked.
 * Therefore only one branch at a time may have the database open. No concurrency is lost, because
 * every branch holds SQLite's write lock anyway.
 */
#include "bin/tpc-coord/participant/sql/sqlite_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>

#include "os/fd.h"
#include "os/fs/safe_path.h"

#include "base/banned.h"

enum {
	/* A branch locks this byte, which follows the 512 bytes that SQLite locks. */
	BRANCH_LOCK_OFFSET = 0x40000000 + 512
};

/* SQLite calls this in place of fcntl(2). Each of its calls has a third argument. */
static int fcntl_with_description_locks(int fd, int command, ...)
{
	struct flock *lock;
	va_list args;
	void *argument;

	va_start(args, command);
	argument = va_arg(args, void *);
	va_end(args);
	if (command == F_GETLK)
		command = F_OFD_GETLK;
	else if (command == F_SETLK)
		command = F_OFD_SETLK;
	else if (command == F_SETLKW)
		command = F_OFD_SETLKW;
	else
		return fcntl(fd, command, argument);
	lock = argument;
	lock->l_pid = 0; /* these commands require it, and SQLite leaves it uninitialized */
	return fcntl(fd, command, lock);
}

/* Return whether SQLite now calls the function above. */
static bool replace_fcntl(sqlite3_vfs *vfs)
{
	const sqlite3_syscall_ptr replacement = (sqlite3_syscall_ptr)fcntl_with_description_locks;

	if (vfs->iVersion < 3 || vfs->xGetSystemCall == NULL || vfs->xSetSystemCall == NULL)
		return false; /* SQLite does not promise this interface */
	if (vfs->xGetSystemCall(vfs, "fcntl") == replacement)
		return true; /* other threads may be reading the pointer, so do not write it */
	return vfs->xSetSystemCall(vfs, "fcntl", replacement) == SQLITE_OK;
}

int sqlite_file_load_library(struct err *err)
{
	int r = sqlite_library_load(err);

	if (r < 0)
		return r;
	if (!replace_fcntl(sqlite->sqlite3_vfs_find(NULL)))
		return err_set(err, -ELIBACC, "cannot change how this SQLite library locks files");
	return 0;
}

/* Return a locked descriptor, -EAGAIN if another branch has the lock, or another negative errno. */
static int open_locked(const struct safe_path *at)
{
	struct flock lock = {
		.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = BRANCH_LOCK_OFFSET, .l_len = 1
	};
	int fd = fd_open_at(at->dir_fd, at->name, O_RDWR | O_NOFOLLOW, 0), r;

	if (fd < 0 || fcntl(fd, F_OFD_SETLK, &lock) == 0)
		return fd;
	r = -errno;
	fd_release(fd);
	return r;
}

int sqlite_file_open(struct sqlite_file *file, const char *path, struct err *err)
{
	const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_NOFOLLOW;
	char resolved[PATH_MAX + NAME_MAX];
	struct safe_path at;
	int fd, code;

	if (safe_path_resolve(&at, path, err) < 0)
		return err_wrap(err, SQLITE_CANTOPEN, "cannot open %s", path);
	fd = open_locked(&at);
	fd_release(at.dir_fd);
	if (fd == -EAGAIN)
		return err_set(err, SQLITE_BUSY, "%s", sqlite->sqlite3_errstr(SQLITE_BUSY));
	if (fd < 0) {
		err_set_errno(err, fd);
		return err_wrap(err, SQLITE_CANTOPEN, "cannot open %s", path);
	}
	(void)snprintf(resolved, sizeof(resolved), "%s%s", at.dir, at.name);
	code = sqlite->sqlite3_open_v2(resolved, &file->db, flags, NULL);
	if (code != SQLITE_OK) {
		err_set(err, code, "%s", sqlite->sqlite3_errmsg(file->db));
		(void)sqlite->sqlite3_close(file->db); /* nothing was written */
		file->db = NULL;
		fd_release(fd);
		return code;
	}
	file->fd = fd;
	return SQLITE_OK;
}

void sqlite_file_close(struct sqlite_file *file)
{
	if (file->db == NULL)
		return;
	(void)sqlite->sqlite3_close(file->db); /* fails only if a statement is not finalized */
	file->db = NULL;
	fd_release(file->fd);
}
