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

/* Return the listed name with this index, or NULL if there is none. */
typedef const char *aliases_name_fn(const void *list, size_t index);

/*
 * Search `count` names, which are relative to the directory `base` in tree. The work is linear in
 * the number of names and of entries in their directories. The names must outlive the result, which
 * the caller frees.
 */
struct aliases *aliases_find(const struct subtree *tree, const char *base, aliases_name_fn *name_at,
			     const void *list, size_t count);
void aliases_free(struct aliases *a);

/*
 * Return 0 if the existing file of this name may be replaced, and otherwise -ENOTUNIQ. That
 * includes a file that was missing during the search, because this run may have created it under
 * another name. Threads may call this concurrently.
 */
int aliases_check(const struct aliases *a, size_t index, struct err *err)
	__attribute__((warn_unused_result));

#endif
