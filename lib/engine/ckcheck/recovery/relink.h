/*
 * Keeps hard links together across a repair. A repair replaces one name of a file, which leaves the
 * corrupt contents under its other names.
 */
#ifndef ENGINE_CKCHECK_RECOVERY_RELINK_H
#define ENGINE_CKCHECK_RECOVERY_RELINK_H

#include <stdbool.h>
#include <sys/stat.h>

#include "engine/ckcheck/scan/subtree.h"

/*
 * If `path` is a hard link to the file `old`, atomically make it a link to the open file `fd`
 * instead, and return true. Return false if it is not, or cannot be replaced.
 */
bool relink(const struct subtree *tree, const char *path, const struct stat *old, int fd);

#endif
