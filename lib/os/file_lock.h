/*
 * Exclusive locks on files and directories, which only the users who can write them can hold.
 *
 * Any process that can open a file can lock it with flock(2), even for reading, and so block the
 * rightful users. A lock file is therefore readable only by its writers, and neither a directory
 * nor a file that others need to read is ever locked itself.
 *
 * Each function returns a descriptor, which holds the lock until it is closed, or a negative errno.
 * flags are those of open(2). With O_NONBLOCK, a lock that is held gives -EBUSY instead of a wait.
 * If the file is removed or replaced during the wait, the new one is locked, so the holder may
 * unlink it.
 */
#ifndef OS_FILE_LOCK_H
#define OS_FILE_LOCK_H

/* Lock a file that only its owner uses. A symbolic link is refused. */
int file_lock_at(int dir_fd, const char *name, int flags) __attribute__((warn_unused_result));

/*
 * Lock a file that the user has named, following links as safe_path_open does. mode and the umask
 * decide who can write a new file. If the file is empty, all other users lose the right to read it.
 */
int file_lock_path(const char *path, int flags, unsigned mode) __attribute__((warn_unused_result));

/* Lock a directory, by means of its file FILE_LOCK_NAME, without waiting. */
int file_lock_directory(const char *path, int flags) __attribute__((warn_unused_result));

#define FILE_LOCK_NAME "lock"

#endif
