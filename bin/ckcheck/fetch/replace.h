/*
 * Replaces a damaged file with a verified copy for `ckcheck fetch --repair`, after saving the old
 * version.
 */
#ifndef CKCHECK_FETCH_REPLACE_H
#define CKCHECK_FETCH_REPLACE_H

#include "bin/ckcheck/fetch/draft.h"

/* Return a new name for the subdirectory of one run's saved versions. The caller frees it. */
char *replace_directory_name(void);

/* Return whether the caller owns a file, and may therefore replace it. */
bool replace_is_permitted(const struct stat *old);

/* Return 0, -EPERM if the caller does not own the file, or -EBUSY if it is open for writing. */
[[nodiscard]] int replace_check(const struct fetch_place *place, const char *name,
				const struct stat *old, struct err *err);

/*
 * Save the old version, which is open as old_fd, durably in the subdirectory `directory`, and then
 * commit the draft. Return 0 or a negative errno. The name exists at all times. If the file could
 * not be opened, old_fd is that negative errno, and the old version can only be hard-linked.
 */
[[nodiscard]] int replace_commit(struct fetch_draft *d, int old_fd, const char *directory,
				 struct err *err);

#endif
