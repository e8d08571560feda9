/*
 * Decides whether missing files were deleted, or are on a disk that is absent. This module makes no
 * system call.
 *
 * Files are grouped by the mount point that the last update recorded for them, or else by the
 * working directory. A witness is a regular file of a group that has not been replaced since that
 * update. A group is suspect if it has no witness, and more of its files have vanished than moved.
 *
 * These directories also form groups:
 *
 * - an operand that is missing;
 * - a symbolic link that is dangling or not followed; and
 * - for a vanished file without a record, the nearest directory that still exists.
 */
#ifndef ENGINE_CKCHECK_STATE_WITNESS_H
#define ENGINE_CKCHECK_STATE_WITNESS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/span.h"
#include "engine/ckcheck/scan/failure_sample.h"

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
