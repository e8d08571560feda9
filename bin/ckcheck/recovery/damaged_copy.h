/*
 * Saves a copy of a damaged file before a repair replaces it. The file NAME is saved as
 * DIRECTORY/NAME, in a directory that the caller chooses.
 *
 * The copy has mode 0600 and belongs to the user who runs ckcheck, except that root may give it to
 * the file's owner (repair/restore_access.h). No symbolic link below DIRECTORY is followed, and
 * nothing is overwritten: a name that is taken gets a suffix such as ".2".
 */
#ifndef CKCHECK_RECOVERY_DAMAGED_COPY_H
#define CKCHECK_RECOVERY_DAMAGED_COPY_H

#include <limits.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/err.h"
#include "bin/ckcheck/scan/subtree.h"

struct damaged_copy {
	struct buf path; /* of the copy; empty if there is none */
	int dir_fd; /* private */
};

#define DAMAGED_COPY_INIT { .path = BUF_INIT(2 * PATH_MAX), .dir_fd = -1 }

/*
 * Copy the file `name`, which must still be the one that `seen` describes, and make the copy
 * durable. Unreadable sectors become zeros. Return 0, or a negative errno after removing the copy.
 * `directory` must contain a slash, and is created if it is missing.
 */
[[nodiscard]] int damaged_copy_save(struct damaged_copy *c, const char *directory,
				    const struct subtree *tree, const char *name,
				    const struct stat *seen, struct err *err);

/*
 * Write the first `size` bytes of `from` to `to`, with zeros for unreadable sectors. Return 0,
 * -EAGAIN if the file is shorter, or another negative errno.
 */
[[nodiscard]] int damaged_copy_write(int from, int to, uint64_t size);

/* Remove the copy, if there is one, because the file was not replaced after all. */
void damaged_copy_remove(struct damaged_copy *c);

/* Free the resources of `c`. The copy stays. */
void damaged_copy_release(struct damaged_copy *c);

#endif
