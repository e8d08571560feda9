/*
 * Takes exclusive locks on files and directories with flock(2), in such a way that only users with
 * write permission can hold a lock.
 *
 * flock(2) lets any process lock a file that it can open, even if only for reading, so a mere
 * reader could block the rightful users. A lock file is therefore readable only by the users who
 * can write it. A directory, or a file that other users need to read, is never locked directly, but
 * through a separate lock file. The exception is bin/once/command/try.c, which locks a directory,
 * and continues without the lock if it cannot get it.
 *
 * The locking functions return a descriptor, which holds the lock until it is closed, or a negative
 * errno. Their `flags` are those of open(2):
 *
 * - With O_NONBLOCK, they return -EBUSY instead of waiting for another holder.
 * - With O_RDONLY, they take a shared lock, because NFS 4 allows no exclusive lock on a file that
 *   is open only for reading.
 *
 * The holder may unlink or rename the lock file. If the file is removed or replaced while a process
 * waits for it, even by another host, that process locks the new file instead.
 *
 * On a mount with the option nolock, hosts do not exclude each other. An SMB share can lose a lock,
 * so file_lock_path and file_lock_directory return -EREMOTE there.
 */
#ifndef OS_FS_FILE_LOCK_H
#define OS_FS_FILE_LOCK_H

/* Lock a file that only its owner uses. A symbolic link is refused. */
[[nodiscard]] int file_lock_at(int dir_fd, const char *name, int flags);

/*
 * Like file_lock_at, but do not make an empty file private. Use it if the mode must still show
 * whether another user may have opened the file.
 */
[[nodiscard]] int file_lock_keeping_mode(int dir_fd, const char *name, int flags);

/*
 * Lock a file that the user has named, following links as safe_path_open does. mode and the umask
 * decide who can write a new file. If the file is empty, all other users lose the right to read it.
 */
[[nodiscard]] int file_lock_path(const char *path, int flags, unsigned mode);

/* Lock a directory, by means of its file FILE_LOCK_NAME, without waiting. */
[[nodiscard]] int file_lock_directory(const char *path, int flags);

#define FILE_LOCK_NAME "lock"

/*
 * Return 0 if the locked file fd still has this name, -EAGAIN if not, or another negative errno.
 * This bypasses the cache of a network file system. After -EAGAIN, a caller that uses flock(2)
 * itself must close the file and start again.
 */
[[nodiscard]] int file_lock_confirm(int fd, int dir_fd, const char *name);

/*
 * Return whether to start again after opening or locking name gave this result. That is so for
 * -ESTALE, which means that another host has removed the file. *retries starts at 0, and limits the
 * attempts.
 */
bool file_lock_retry_stale(int result, int dir_fd, const char *name, unsigned *retries);

/* Return whether an errno of flock(2) means that another process holds it. SMB says EACCES. */
bool file_lock_is_busy(int error);

#endif
