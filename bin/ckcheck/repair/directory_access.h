/*
 * Limits the permissions of a new file, such as a manifest or a recovery set, that reveals other
 * files. Those may be protected only by a directory above them. Such a directory limits the new
 * file too, unless it is also above that file.
 */
#ifndef CKCHECK_REPAIR_DIRECTORY_ACCESS_H
#define CKCHECK_REPAIR_DIRECTORY_ACCESS_H

#include <sys/stat.h>

#include "collections/map.h"

/* All fields are private. */
struct directory_access {
	char *output; /* the absolute path of the new file */
	gid_t group; /* that of the new file */
	mode_t allowed;
	struct map spellings; /* the directories of the files, as the caller spelled them */
	struct map seen; /* the absolute paths of the directories that have been examined */
};

/* Start for the new file that is open as `fd`, and will have the name `path`. */
void directory_access_begin(struct directory_access *access, int fd, const char *path);

/* Apply the directories above the file at `path`. One that cannot be examined counts as private. */
void directory_access_add(struct directory_access *access, const char *path);

/* Remove from the mode of `fd` what the directories deny, and release `access`. Warn on failure. */
void directory_access_end(struct directory_access *access, int fd);

#endif
