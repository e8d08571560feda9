/*
 * Reads whole files and replaces them atomically.
 *
 * During a replacement, and after a power failure, readers see either the old or the new contents
 * in full. The new file is synced before the rename, and the directory after it.
 *
 *	r = file_replace_open(&f, "SUMS", &err);
 *	...fd_write(f.fd, ...)...
 *	r = file_replace_commit(&f, &err);
 *	file_replace_release(&f);      // discards the new file unless it was committed
 */
#ifndef OS_FS_FILE_H
#define OS_FS_FILE_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

/*
 * Return whether the negative errno of a lookup shows that there is no such file. Only -ENOENT and
 * -ENOTDIR do; after any other error, the file may exist.
 */
bool file_is_absent(int error);

/*
 * Return whether the caller may not search the directory of path, as under ProtectHome=yes or with
 * another user's HOME. Such a directory has no configuration file for this user.
 */
bool file_is_hidden(const char *path);

/*
 * Return 1 if path exists, 0 if it is absent, or a negative errno if that is unknown. Symbolic
 * links are followed. The text in err includes the path.
 */
[[nodiscard]] int file_exists(const char *path, struct err *err);

/*
 * Append the contents of path ("-" is standard input) to b. Return 0, -EMSGSIZE if they exceed the
 * limit of b, or another negative errno. The text in err does not include the path.
 */
[[nodiscard]] int file_read(const char *path, struct buf *b, struct err *err);

/* Like file_read, but read the rest of fd, which stays open. */
[[nodiscard]] int file_read_fd(int fd, struct buf *b, struct err *err);

/*
 * Return -ESPIPE if path is a named pipe, because opening one blocks until a writer appears. Return
 * 0 otherwise, including for the anonymous pipe of a shell's <(...).
 */
[[nodiscard]] int file_refuse_named_pipe(const char *path, struct err *err);

/*
 * Create a file without a name in $TMPDIR or /tmp, open for reading and writing. If that fails,
 * create it in memory. Return its descriptor, or the negative errno for the directory.
 */
[[nodiscard]] int file_open_temporary(void);

struct file_replace {
	int fd; /* the new file, open for reading and writing */
	char *name; /* name of the target in dir_fd, after following symbolic links */
	char *dir; /* private: path of dir_fd, for removing temp after a signal */
	char *temp; /* private: path of the new file, or NULL while it has no name */
	int dir_fd; /* the target's directory; do not close it */
	struct err *lost_access; /* from permissions_check_access, or NULL; the rename logs it */
};

/* Initializer that makes file_replace_release safe. A zeroed struct would refer to stdin. */
#define FILE_REPLACE_INIT { .fd = -1, .dir_fd = -1 }

/*
 * Start a replacement in the target's directory. Where the file system supports O_TMPFILE, the new
 * file has no name until it is committed, so even kill -9 leaves nothing behind.
 *
 * Symbolic links are followed as os/fs/safe_path.h describes. An existing target keeps its owner,
 * mode and ACL as os/fs/permissions.h describes; for a new file, see file_set_default_mode. Return
 * 0, -EINVAL for standard output, "-" or a target that is not a regular file, -ENOENT for a
 * dangling link, -EACCES for an untrusted link or a planted file, or another negative errno. Call
 * file_replace_release after a failure too.
 */
[[nodiscard]] int file_replace_open(struct file_replace *f, const char *path, struct err *err);

/*
 * Like file_replace_open, for confidential contents. In a directory that other users can write, the
 * permissions of an existing target are ignored, because one of those users may have chosen them.
 * The file then gets mode 0666 less the umask, as a new file does, so set the umask to keep it
 * private.
 */
[[nodiscard]] int file_replace_open_secret(struct file_replace *f, const char *path,
					   struct err *err);

/* Like file_replace_open, but the new file always belongs to the caller and has mode 0600. */
[[nodiscard]] int file_replace_open_private(struct file_replace *f, const char *path,
					    struct err *err);

/*
 * Like file_replace_open_private, for a caller that has opened the directory of `path` itself. The
 * entry is replaced whatever it is, and no link is followed. dir_fd stays the caller's.
 */
[[nodiscard]] int file_replace_open_at(struct file_replace *f, int dir_fd, const char *path,
				       struct err *err);

/*
 * Give the new file the mode 0666, less the umask and less what the default ACL of its directory
 * denies. Return 0 or a negative errno.
 */
[[nodiscard]] int file_set_default_mode(const struct file_replace *f, struct err *err);

/*
 * Sync the new file, rename it over the target, and sync the directory. Return 0 or a negative
 * errno.
 *
 * After an error the target is unchanged, unless the error occurred after the rename. In that case
 * the target is the complete new file, but a power failure may still revert it.
 */
[[nodiscard]] int file_replace_commit(struct file_replace *f, struct err *err);

/*
 * The last two steps of file_replace_commit, for a caller that has synced f->fd itself and then
 * checked the target. Unless may_overwrite is set, the rename returns -EEXIST if the target exists
 * (see file_rename_new). file_replace_finish syncs the directory, and closes the new file.
 */
[[nodiscard]] int file_replace_rename(struct file_replace *f, bool may_overwrite, struct err *err);
[[nodiscard]] int file_replace_finish(struct file_replace *f, struct err *err);

/* Close the descriptors, and remove the new file unless it was committed. */
void file_replace_release(struct file_replace *f);

/* Replace path with contents in one call. The rules and errors are those of the steps above. */
[[nodiscard]] int file_write(const char *path, struct span contents, struct err *err);

/* Sync the file or directory at path. Return 0 or a negative errno. */
[[nodiscard]] int file_sync_path(const char *path);

/* Like file_sync_path, for the directory that contains path. This makes a new name durable. */
[[nodiscard]] int file_sync_parent(const char *path);

/* Like file_sync_path, for an open directory. Unlike fd_sync, this accepts an O_PATH descriptor. */
[[nodiscard]] int file_sync_directory(int dir_fd);

enum {
	/* Limits a walk to the top, because some file systems have no stable inode numbers. */
	FILE_ANCESTORS_MAX = 64
};

/*
 * Make the name of a directory durable, by syncing its parent. dir_fd must be open for reading.
 * Return 0 or a negative errno. *parent_fd receives the parent, which the caller closes, or -1
 * after an error or if there is no further ancestor to sync.
 */
[[nodiscard]] int file_sync_directory_name(int dir_fd, int *parent_fd);

/*
 * Make a directory and its path durable, by syncing it and its ancestors on the same file system.
 * dir_fd may have O_PATH. Return 0 or a negative errno.
 *
 * That a directory exists does not show that it is durable: its creator may have been killed, or
 * its sync may have failed. So do not call this only after a mkdir. Call it whenever the record of
 * the directory's first use is missing, and create that record only afterwards.
 */
[[nodiscard]] int file_sync_ancestors(int dir_fd);

/* Like file_sync_ancestors, for the directory at path. */
[[nodiscard]] int file_sync_ancestors_of(const char *path);

#endif
