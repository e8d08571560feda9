/*
 * Divides the files of an archive into groups, each of which gets one PAR2 recovery set. This
 * module performs no I/O.
 *
 * A group has at most about GROUP_FILES files and GROUP_BYTES bytes, and a larger file forms a
 * group of its own. A directory with enough files or bytes forms its own groups, so that a change
 * or a rename affects few sets. The files of a smaller directory are grouped with those of its
 * parent.
 *
 * File names are as in the manifest, without a leading "./". A PAR2 set stores names relative to a
 * base directory, and they cannot be absolute or contain "..". A prefix such as "/" or "../" must
 * therefore be part of the base directory, and files that differ in such a prefix never share a
 * group.
 */
#ifndef CKCHECK_RECOVERY_GROUPING_H
#define CKCHECK_RECOVERY_GROUPING_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

enum {
	GROUP_FILES = 500,
	GROUP_BYTES = 512 << 20,
	/* A group below both of these is small, and is merged with a neighbor if there is one. */
	GROUP_FILES_MIN = 100,
	GROUP_BYTES_MIN = 64 << 20
};

#define GROUP_NONE UINT32_MAX

/* A file that needs a set, or an existing set that may be merged with such files. */
struct group_item {
	const char *name; /* of the file, or of the set's first member */
	uint64_t bytes;
	uint32_t files; /* 1 for a file */
	uint32_t id; /* for the caller */
	uint32_t group; /* result: a number that the items of a group share, or GROUP_NONE */
	/* The length of the prefix of `name` that is the file's directory, or the set's base. */
	uint32_t directory_size;
	uint32_t anchor_size; /* private */
	bool is_set;
};

/*
 * Assign every file to a group, and sort the items by group and then by name. A set gets GROUP_NONE
 * if it is to be kept, and comes last. Otherwise the caller replaces the set with its files, and
 * calls this function again, because a set cannot be divided.
 */
void grouping_assign(struct group_item *items, size_t count);

/*
 * Return the base directory for a group, as a prefix of `first`. `first` and `last` are the first
 * and last of its sorted names.
 */
struct span grouping_base(const char *first, const char *last);

#endif
