/*
 * Lists, reads and removes the PAR2 files in an archive's recovery directory. Files whose names are
 * not those of a recovery set are never removed, except for the temporary files of a killed
 * process.
 */
#ifndef CKCHECK_RECOVERY_SET_FILES_H
#define CKCHECK_RECOVERY_SET_FILES_H

#include <stdint.h>

#include "base/buf.h"
#include "bin/ckcheck/recovery/recovery.h"

/* Append a set with this name and the path of its index file, and with no members. */
struct recovery_set *set_files_add(struct recovery *r, struct span name);

/* Append the sets in r->directory, sorted by name. Return 0 or a negative errno. */
[[nodiscard]] int set_files_list(struct recovery *r);

/*
 * Replace the contents of `body` with those of the member packet at the start of a file. Store the
 * size of the file in *size_out, also on failure, or 0 if it is unknown. Return 0, -EBADMSG if the
 * packet is damaged, or another negative errno.
 */
[[nodiscard]] int set_files_read_members(const char *path, struct buf *body, uint64_t *size_out);

/* Delete the files of a set, and set is_removed. Return EXIT_YES, or log the error. */
enum exit_code set_files_remove(struct recovery_set *set);

/*
 * Atomically replace the file `name` in the directory, unless it already has these contents. Return
 * EXIT_YES, or log the error.
 */
enum exit_code set_files_refresh(const char *directory, const char *name, struct span contents);

/* Delete the temporary files that killed processes have left in the directory. */
void set_files_remove_temporary(const char *directory);

/* Append a regular file of the recovery directory to `contents`. Return 0 or a negative errno. */
[[nodiscard]] int set_files_read(const char *path, struct buf *contents);

#endif
