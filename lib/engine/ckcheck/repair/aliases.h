/*
 * Keeps a repair from replacing a file that the disk may take for another listed name.
 *
 * A disk such as exFAT or an SMB share treats several names as one, for example IMG.JPG and
 * img.jpg, or names that differ in a trailing dot. Repairing one of these aliases would destroy the
 * other. This module does not guess how a disk folds names, and cannot use inode numbers, because
 * FUSE may number each spelling. Instead, it uses two facts: aliases have the same size and mtime,
 * and their directory can list only one of the spellings.
 *
 * The search must precede the first change, because a cache may describe the old file afterwards.
 * It does not notice aliases in a directory that cannot be listed.
 */
#ifndef ENGINE_CKCHECK_REPAIR_ALIASES_H
#define ENGINE_CKCHECK_REPAIR_ALIASES_H

#include "engine/ckcheck/scan/subtree.h"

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
int aliases_check(const struct aliases *a, const char *name, struct err *err)
	__attribute__((warn_unused_result));

#endif
