/*
 * Checks, while a file: participant prepares, for the conditions under which rename(2) or unlink(2)
 * would fail during the commit. The participant can then vote no instead of failing after the
 * decision. No file is changed.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_CHECK_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_CHECK_H

#include <stdint.h>

#include "base/err.h"
#include "core/txn/file_changes.h"

/*
 * Check that a directory is not immutable, append-only or on a read-only file system. Call this
 * before creating a file in it, which could not be removed from an append-only directory. Return 0
 * or a negative errno.
 */
[[nodiscard]] int file_check_directory(int dir_fd, struct err *err);

/*
 * Check that the entry `name` can be replaced or deleted: it is not a directory, a mount point,
 * immutable, append-only, or protected by a sticky directory. Return 0, -ENOENT if it does not
 * exist, or another negative errno.
 */
[[nodiscard]] int file_check_target(int dir_fd, const char *name, struct err *err);

/* Check a delete whose file does not exist. Return 0 if it has missing=ok, or else -ENOENT. */
[[nodiscard]] int file_check_missing(const struct file_change *c, struct err *err);

/*
 * Compute a number that identifies the entry `name` of dir_fd, and that survives a rename and a
 * reboot. Return 0 or a negative errno.
 */
[[nodiscard]] int file_check_identity(int dir_fd, const char *name, uint64_t *identity_out);

#endif
