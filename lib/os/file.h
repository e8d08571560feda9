/*
 * Whole files: read under a cap, and replaced so that a reader sees the old or the new contents,
 * never a part, and after a power cut too: the new bytes are synced before the rename, the folder
 * after it.
 *
 *	r = file_replace_open(&f, "SUMS", &err);
 *	...fd_write(f.fd, ...)...
 *	r = file_replace_commit(&f, &err);
 *	file_replace_release(&f);      // takes back what was not committed
 */
#ifndef OS_FILE_H
#define OS_FILE_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

/* Appends the contents of path ("-" is stdin) to b; -EMSGSIZE past b's cap. err names no path. */
int file_read(const char *path, struct buf *b, struct err *err) __attribute__((warn_unused_result));

/*
 * -ESPIPE where path is a named pipe: to open one waits until somebody writes, maybe for ever.
 * Those of a shell's <(...) have no name, and are fine.
 */
int file_refuse_named_pipe(const char *path, struct err *err) __attribute__((warn_unused_result));

struct file_replace {
	int fd; /* write here; what was written can be read again */
	char *name; /* private: of the target in dir_fd, symbolic links followed */
	char *dir; /* private: path of dir_fd, for removing temp after a signal */
	char *temp; /* private: path of the new file, or NULL while it has no name */
	int dir_fd; /* private: the target's directory */
};

/* An all-zero fd would be stdin, so a struct that was never opened starts like this. */
#define FILE_REPLACE_INIT \
	{ \
		.fd = -1, .dir_fd = -1 \
	}

/*
 * Start a replacement in the target's directory. Where the file system supports O_TMPFILE, the new
 * file has no name until it is committed, so even kill -9 leaves nothing behind.
 *
 * Symbolic links are followed as os/safe_path.h describes. An existing target keeps its owner,
 * mode and ACL as os/permissions.h describes; a new file gets mode 0666 less the umask.
 * Return -EINVAL for standard output, "-" or a target that is not a regular file, -EACCES for an
 * untrusted link or a planted file, or another negative errno.
 */
int file_replace_open(struct file_replace *f, const char *path, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Like file_replace_open, for confidential contents. In a directory that other users can write, the
 * permissions of an existing target are ignored, because one of those users may have chosen them.
 */
int file_replace_open_secret(struct file_replace *f, const char *path, struct err *err)
	__attribute__((warn_unused_result));

/*
 * fsync, rename over the target, fsync of the folder. After an error the target is as it was; only
 * where the last step fails it is the new file, whole, which a power cut may still take back.
 */
int file_replace_commit(struct file_replace *f, struct err *err)
	__attribute__((warn_unused_result));

/* Closes, and removes what was not committed. */
void file_replace_release(struct file_replace *f);

#endif
