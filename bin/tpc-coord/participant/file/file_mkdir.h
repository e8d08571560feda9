/*
 * Stages a directory that a transaction creates, together with its contents, so that a single
 * rename commits the whole tree.
 *
 * The new directory is built inside a "holder": a staging directory with mode 700 that has no other
 * entry. Other users therefore cannot read or change the new tree before the commit, whatever the
 * tree's own owner and mode are.
 *
 * Inside the holder, the new directory has a reserved name, and a rollback deletes only the tree
 * with that name. A user who renames some other directory to the holder's name therefore cannot
 * make a rollback delete the contents of that directory.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_MKDIR_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_MKDIR_H

#include "base/err.h"
#include "core/txn/file_changes.h"
#include "bin/tpc-coord/participant/file/file_copy.h"

#define FILE_MKDIR_ENTRY ".tpc-new"

/*
 * Return 1 if `name` is a directory that matches the options of the change, 0 if it does not exist,
 * and otherwise a negative errno.
 */
[[nodiscard]] int file_mkdir_exists(int dir_fd, const char *name, const struct file_change *change,
				    struct err *err);

/*
 * Stage the mkdir in top->change, and each change in `all` that is below it. Everything is synced
 * except top->dir_fd. Return 0 or a negative errno; after a failure, call file_mkdir_discard.
 */
[[nodiscard]] int file_mkdir_stage(const struct file_copy *top, const struct file_changes *all,
				   struct err *err);

/*
 * Open a holder. Return a descriptor or a negative errno, which is -ENOENT if `staged` is missing
 * or is not a private directory of this user.
 */
[[nodiscard]] int file_mkdir_open_holder(int dir_fd, const char *staged);

/*
 * Rename the new directory to `target`, and sync the holder, but not dir_fd. Return 0, -ENOENT if
 * the new directory is gone, or a negative errno.
 */
[[nodiscard]] int file_mkdir_install(int dir_fd, const char *staged, const char *target);

/* Remove a holder and the new directory, if that is still in it. Return 0 or a negative errno. */
int file_mkdir_discard(int dir_fd, const char *staged);

#endif
