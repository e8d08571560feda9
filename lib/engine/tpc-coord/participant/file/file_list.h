/*
 * Reads and writes the file that lists the changes which a branch has prepared in a directory. The
 * list has the kind, the name, the requested user ID and the identity of each change, but not its
 * source.
 */
#ifndef ENGINE_TPC_COORD_PARTICIPANT_FILE_FILE_LIST_H
#define ENGINE_TPC_COORD_PARTICIPANT_FILE_FILE_LIST_H

#include "base/arena.h"
#include "base/err.h"
#include "core/txn/file_changes.h"

/* Write a list to fd, without syncing it. Return 0 or a negative errno. */
int file_list_write(int fd, const struct file_changes *changes) __attribute__((warn_unused_result));

/*
 * Read the list `name` in the directory dir_fd; the changes are allocated in the arena. Return 0,
 * -ENOENT if there is no such list, -EBADMSG if it is corrupt, or another negative errno.
 */
int file_list_read(int dir_fd, const char *name, struct arena *a, struct file_changes *out,
		   struct err *err) __attribute__((warn_unused_result));

#endif
