/*
 * Takes the stamps of real files (core/archive/stamp.h), and compares them by the real clock.
 */
#ifndef CKCHECK_STATE_STAMP_H
#define CKCHECK_STATE_STAMP_H

#include <sys/stat.h>

#include "core/archive/change.h"
#include "bin/ckcheck/scan/file_access.h"
#include "bin/ckcheck/scan/subtree.h"

/* Return the stamp for the result of stat(2). Its access and birth are unknown. */
struct stamp stamp_of(const struct stat *st);

/*
 * Return whether the file system of a file is known to have a real ctime and stable inode numbers.
 * On others, such as FAT, SMB and FUSE, a write may leave a stamp unchanged.
 */
bool stamp_is_dependable(const struct subtree *tree, const char *path);

/* Call stamp_age_at with the current time. */
enum stamp_age stamp_age(const struct stamp *now, const struct stamp *then);

/* Call change_judge for the file at `path`, without any evidence of a copy. */
enum change_kind stamp_judge(const struct subtree *tree, const char *path, const struct stamp *now,
			     const struct stamp *then);

#endif
