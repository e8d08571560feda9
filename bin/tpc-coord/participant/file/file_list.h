/*
 * Reads and writes the file that lists the changes which a transaction has prepared in a directory,
 * so that they can be committed or rolled back later, even after a crash.
 *
 * For each change, the list has the kind (such as put or delete), the file name, the requested user
 * ID, and a number by which the file can be recognized after a rename. The list does not say where
 * the new contents came from.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_LIST_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_LIST_H

#include "base/arena.h"
#include "base/err.h"
#include "core/txn/file_changes.h"

/* Write a list to fd, without syncing it. Return 0 or a negative errno. */
[[nodiscard]] int file_list_write(int fd, const struct file_changes *changes);

/*
 * Read the list `name` in the directory dir_fd; the changes are allocated in the arena. Return 0,
 * -ENOENT if there is no such list, -EBADMSG if it is corrupt, or another negative errno.
 */
[[nodiscard]] int file_list_read(int dir_fd, const char *name, struct arena *a,
				 struct file_changes *out, struct err *err);

#endif
