/*
 * Decides whether the missing files of an archive were deleted, or are on a disk that is not
 * mounted. This module makes no system calls.
 *
 * Files are grouped by the mount point that the last update recorded for them. Files without one
 * are grouped under the working directory. A "witness" proves that a group's disk is present: it is
 * a regular file of the group that still exists and has not been replaced since that update. A disk
 * is suspected to be absent if its group has no witness, and more of the group's files have
 * vanished than moved.
 *
 * The files below each of these directories also form a group, and get the same test:
 *
 * - a directory that was given as an operand and is missing;
 * - a symbolic link that is dangling or is not followed;
 * - for a vanished file whose mount point is unknown, the nearest directory above it that exists.
 */
#ifndef CKCHECK_STATE_WITNESS_H
#define CKCHECK_STATE_WITNESS_H

#include <stddef.h>

#include "base/span.h"
#include "bin/ckcheck/scan/failure_sample.h"

enum {
	MOUNT_LEVEL_UNKNOWN,
	MOUNT_LEVEL_NONE, /* plus N: the mount point is N components above the file */
	MOUNT_LEVEL_MAX = 127
};

enum file_presence {
	PRESENCE_FOUND,
	PRESENCE_MOVED,
	PRESENCE_VANISHED,
	PRESENCE_IGNORED
};

enum directory_presence {
	DIRECTORY_FOUND,
	DIRECTORY_MISSING,
	DIRECTORY_DANGLING
};

struct witness_file {
	const char *name; /* NULL: skip this index */
	struct span operand; /* the prefix of the name that was an operand; may be empty */
	unsigned mount_level;
	enum file_presence presence;
};

/* The facts about an archive. The last two callbacks are used only if a file has vanished. */
struct witness_facts {
	size_t count;
	const void *context;
	struct witness_file (*file)(const void *context, size_t index);
	/* Return whether a regular file exists, and has not been replaced since the last update. */
	bool (*is_original)(const void *context, size_t index);
	enum directory_presence (*directory)(const void *context, const char *path);
};

/* Add the directories of the suspect groups to `names`. */
void witness_find_suspects(const struct witness_facts *facts, struct failure_sample *names);

#endif
