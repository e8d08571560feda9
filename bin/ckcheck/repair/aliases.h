/*
 * Keeps a repair from overwriting the wrong file on a file system that treats different names as
 * the same name.
 *
 * On exFAT or an SMB share, for example, IMG.JPG and img.jpg are one file, and so are names that
 * differ in a trailing dot. If a manifest or set lists two such "aliases" with different contents,
 * repairing one would destroy the other.
 *
 * This module does not guess which names a file system treats as equal. It cannot compare inode
 * numbers either, because FUSE may give each spelling its own. Instead, it uses two facts: aliases
 * have the same size and mtime, and a listing of their directory shows only one of the spellings.
 *
 * Search for aliases before repairing any file, because cached metadata may still describe the old
 * file afterwards. Aliases in a directory that cannot be listed are not detected.
 */
#ifndef CKCHECK_REPAIR_ALIASES_H
#define CKCHECK_REPAIR_ALIASES_H

#include "bin/ckcheck/scan/subtree.h"

struct aliases;

struct aliases *aliases_new(void);
void aliases_free(struct aliases *a); /* accepts NULL */

/*
 * Add a listed name, and any checksum of its contents. Both are copied, and a repeated name is
 * ignored. Names with equal checksums may be aliases, because a repair then serves all of them.
 */
void aliases_add(struct aliases *a, const char *name, struct span checksum);

/*
 * Examine the names, which are relative to the directory `base` in tree. Call this once, after the
 * last aliases_add. The work is linear in the number of names and of entries in their directories.
 */
void aliases_search(struct aliases *a, const struct subtree *tree, const char *base);

/*
 * Return 0 if the existing file of this name may be replaced, and otherwise -ENOTUNIQ. That
 * includes a file that was missing during the search, because this run may have created it under
 * another name. Threads may call this concurrently.
 */
[[nodiscard]] int aliases_check(const struct aliases *a, const char *name, struct err *err);

#endif
