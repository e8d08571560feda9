/*
 * The list of the changes that a branch has prepared in a folder, as a file. It has their kinds and
 * names, but not their sources.
 */
#ifndef TPC_COORD_FILE_LIST_H
#define TPC_COORD_FILE_LIST_H

#include "base/arena.h"
#include "base/err.h"
#include "core/txn/file_changes.h"

/* The caller syncs the file. */
int file_list_write(int fd, const struct file_changes *changes) __attribute__((warn_unused_result));

/* The changes are in the arena. -ENOENT: there is no such list; -EBADMSG: it is damaged. */
int file_list_read(const char *path, struct arena *a, struct file_changes *out, struct err *err)
	__attribute__((warn_unused_result));

#endif
