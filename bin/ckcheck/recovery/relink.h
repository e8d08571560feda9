/*
 * Restores the hard links of a repaired file. A repair renames a new file over only one name of the
 * damaged file, so its other names would otherwise keep the corrupt contents.
 */
#ifndef CKCHECK_RECOVERY_RELINK_H
#define CKCHECK_RECOVERY_RELINK_H

#include <sys/stat.h>

#include "bin/ckcheck/scan/subtree.h"

/*
 * If `path` is a hard link to the file `old`, atomically make it a link to the open file `fd`
 * instead, and return true. Return false if it is not, or cannot be replaced.
 */
bool relink(const struct subtree *tree, const char *path, const struct stat *old, int fd);

#endif
