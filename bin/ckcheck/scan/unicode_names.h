/*
 * Finds a file whose name on disk differs from its name in a manifest or set only in Unicode
 * normalization. macOS often writes an accented letter as a letter and a combining accent (NFD),
 * while Linux programs write one character (NFC), and some ways of copying files convert between
 * the two.
 *
 * Each component of a path is matched separately, and an exact match always wins. One file is never
 * matched to two listed names, so the caller must add all listed names before it looks up any.
 *
 * ASCII names cost no system calls and no memory.
 */
#ifndef CKCHECK_SCAN_UNICODE_NAMES_H
#define CKCHECK_SCAN_UNICODE_NAMES_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"
#include "collections/map.h"
#include "bin/ckcheck/scan/subtree.h"

/* All fields are private. */
struct unicode_names {
	const struct subtree *tree;
	const char *base;
	uint64_t *listed; /* hashes of the listed names and of their directories */
	size_t listed_count, listed_cap;
	bool is_sorted;
	bool folds;
	struct map directories; /* those that have been read */
	struct buf lost; /* the last directory that exists in no spelling, with a final slash */
	struct map variants; /* directory and normalized entry -> index into spellings */
	struct map spellings; /* the directory entries that are not ASCII */
	struct map claims; /* matched path -> hash of the listed name that it stands for */
};

/*
 * Start an empty list of names in `tree`. Relative names are resolved in the directory `base`, or
 * in the current directory if that is NULL. Both must outlive `u`.
 */
void unicode_names_init(struct unicode_names *u, const struct subtree *tree, const char *base);
void unicode_names_release(struct unicode_names *u);

/*
 * Like unicode_names_init, but match every spelling that name_fold.h describes. Each name then
 * takes memory, and each lookup system calls, so look up only the files that are known to be
 * missing.
 */
void unicode_names_init_folding(struct unicode_names *u, const struct subtree *tree);

/* Add a name to the list. */
void unicode_names_add(struct unicode_names *u, struct span name);

/*
 * Return whether a component of `name` exists only in another spelling. The list may still be
 * incomplete, so unicode_names_match may yet reject that spelling.
 */
bool unicode_names_has_variant(struct unicode_names *u, struct span name);

/*
 * Return the spelling under which a listed file exists, or NULL to use `name` as it is. If the file
 * is missing, the result is where it belongs among the existing directories. The caller frees it
 * with mem_free.
 */
char *unicode_names_match(struct unicode_names *u, struct span name);

/* Replace *name, which must be freeable with mem_free, by the result of unicode_names_match. */
void unicode_names_replace(struct unicode_names *u, char **name);

/*
 * Replace the contents of `to` with a form of `name` that all its equivalent spellings share, and
 * return them. A component that cannot be normalized is copied. No file is accessed.
 */
struct span unicode_names_normalize(struct span name, struct buf *to);

/* Return whether a name is ASCII, and therefore needs no normalization. */
bool unicode_names_is_ascii(struct span text);

#endif
