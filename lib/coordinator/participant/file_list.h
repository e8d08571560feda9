/*
 * The list of the changes that a branch has prepared in a folder, as a file. It has their kinds and
 * names, but not their sources.
 */
#ifndef COORDINATOR_PARTICIPANT_FILE_LIST_H
#define COORDINATOR_PARTICIPANT_FILE_LIST_H

#include "base/arena.h"
#include "base/err.h"
#include "core/txn/file_changes.h"

/* The caller syncs the file. */
int file_list_write(int fd, const struct file_changes *changes) __attribute__((warn_unused_result));

/*
 * Read the list `name` in the directory dir_fd; the changes are allocated in the arena. Return
 * -ENOENT if there is no such list, -EBADMSG if it is corrupt, or another negative errno.
 */
int file_list_read(int dir_fd, const char *name, struct arena *a, struct file_changes *out,
		   struct err *err) __attribute__((warn_unused_result));

#endif
