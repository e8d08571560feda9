/*
 * Helps `ckcheck update`, `scrub`, `status` and `sum` tell an unmounted disk from deleted files. It
 * records the mount point of each file in the manifest, and examines the file system when files are
 * missing. state/witness.h makes the decision from those observations.
 *
 * File names are relative to the working directory.
 */
#ifndef CKCHECK_LINES_MOUNT_POINTS_H
#define CKCHECK_LINES_MOUNT_POINTS_H

#include "bin/ckcheck/lines/manifest_edit.h"
#include "bin/ckcheck/state/witness.h"

/* Return what has become of the file whose first line has this index. */
typedef enum file_presence file_presence_fn(const void *context, size_t index);

struct mount_points_query {
	const struct manifest_edit *lines; /* only the loaded lines are considered */
	file_presence_fn *presence;
	const void *context;
	struct opt_operands directories; /* the operands; if none, those of earlier updates apply */
};

/*
 * Finish an update: set mount_level and clear is_replaced in the lines of existing files. Set
 * is_cache_changed if any line changes. Record the working directory's mount in the history.
 *
 * A failed file keeps is_replaced while files are missing, because it may be one of them.
 */
void mount_points_record(struct manifest_edit *edit);

/*
 * Return for each loaded line whether its disk is absent: nothing is mounted on its recorded mount
 * point, and none of that disk's files is there. The caller frees the array.
 */
bool *mount_points_find_absent(const struct manifest_edit *edit);

/*
 * Add to `names` each directory whose files are missing in a way that suggests an unmounted disk.
 * q->directories are the operands of the command.
 */
void mount_points_find_unmounted(const struct mount_points_query *q, struct failure_sample *names);

#endif
