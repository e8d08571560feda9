/*
 * Finds names that differ only in ASCII case, and decides whether the disk takes them for one file.
 *
 * Inode numbers do not show that, because FUSE may number each spelling. Neither do the contents:
 * after a replacement, an SMB client still has the old ones in its cache for the other spelling.
 * But a directory that ignores case lists only one spelling.
 */
#ifndef ENGINE_CKCHECK_SCAN_CASE_INDEX_H
#define ENGINE_CKCHECK_SCAN_CASE_INDEX_H

#include "engine/ckcheck/scan/subtree.h"

/* All fields are private. */
struct case_index {
	struct map names; /* a name in lower case -> its value */
	struct map directories; /* a path -> whether it ignores case */
	struct buf scratch;
};

void case_index_init(struct case_index *c);
void case_index_release(struct case_index *c);

/* Add a name, unless the index already has one that differs at most in case. */
void case_index_add(struct case_index *c, const char *name, uint64_t value);

/* Return the value of the name that differs at most in case, or NULL. Adding invalidates it. */
const uint64_t *case_index_find(struct case_index *c, const char *name);

/*
 * Return whether two paths are one file. They must differ only in case, and both must seem to
 * exist. Each directory is listed at most once; one that cannot be listed gives false.
 */
bool case_index_is_one_file(struct case_index *c, const struct subtree *tree, const char *a,
			    const char *b);

#endif
