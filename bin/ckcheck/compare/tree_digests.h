/*
 * Reads a directory tree so that `ckcheck diff` can compare it with another. Reports the digest of
 * each regular file and the target of each symbolic link.
 */
#ifndef CKCHECK_COMPARE_TREE_DIGESTS_H
#define CKCHECK_COMPARE_TREE_DIGESTS_H

#include "bin/ckcheck/check/verify.h"

/*
 * Called for each file and link, with a name relative to the directory. An entry with neither a
 * digest nor a target could not be read. The entry is valid only during the call.
 */
typedef void tree_digests_fn(void *context, const struct manifest_entry *entry);

/*
 * Pass the entries below `directory` to fn, in the order of walk.h. No link below it is followed.
 * The patterns of `limits` are relative to the directory.
 * Log each file or directory that cannot be read, and return whether there was none.
 */
bool tree_digests_read(const char *directory, struct walk_limits limits, struct out *out,
		       tree_digests_fn *fn, void *context);

/* Return whether `directory` certainly has no regular file or link with this relative name. */
bool tree_digests_lacks(const char *directory, const char *name);

#endif
