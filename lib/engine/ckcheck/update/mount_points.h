/*
 * Decides whether missing files suggest a disk that is not mounted, for both update and scrub.
 *
 * A directory is suspect if a disk was mounted on it, none is now, and more files have vanished
 * from it than have moved. It is also suspect if most of its listed files have vanished, and it is
 * one of these:
 *
 * - a recorded mount point on which nothing is mounted now, whether or not it still exists;
 * - a symbolic link that is dangling or not followed;
 * - a directory that the user named, and that is missing; or
 * - an empty directory that the user named, or from which at least MOUNT_POINTS_VANISHED_MIN files
 *   vanished, unless it is known not to be a mount point, now or at the last update.
 *
 * Names are relative to the working directory.
 */
#ifndef ENGINE_CKCHECK_UPDATE_MOUNT_POINTS_H
#define ENGINE_CKCHECK_UPDATE_MOUNT_POINTS_H

#include "engine/ckcheck/manifest/manifest_edit.h"
#include "engine/ckcheck/scan/failure_sample.h"

enum {
	MOUNT_POINTS_VANISHED_MIN = 10
};

enum file_presence {
	PRESENCE_FOUND,
	PRESENCE_MOVED,
	PRESENCE_VANISHED,
	PRESENCE_IGNORED,
	PRESENCE_COUNT
};

/* Return what has become of the file whose first line has this index. */
typedef enum file_presence file_presence_fn(const void *context, size_t index);

struct mount_points_query {
	const struct manifest_edit *lines; /* only the loaded lines are considered */
	file_presence_fn *presence;
	const void *context;
	struct opt_operands directories; /* the operands; if none, those of earlier updates apply */
};

/* Set mount_level in the lines of existing files, and is_cache_changed if any line changes. */
void mount_points_record(struct manifest_edit *l);

/* Add the suspect directories to `names`. */
void mount_points_find_unmounted(const struct mount_points_query *q, struct failure_sample *names);

#endif
