/*
 * Keeps hard links together across a repair. A repair replaces one name of a file, which leaves the
 * corrupt contents under its other names.
 */
#ifndef INTEGRITY_RECOVERY_RELINK_H
#define INTEGRITY_RECOVERY_RELINK_H

#include <stdbool.h>
#include <sys/stat.h>

#include "integrity/scan/subtree.h"

/*
 * If `path` is a hard link to the file `old`, atomically make it a link to the open file `fd`
 * instead, and return true. Return false if it is not, or cannot be replaced.
 */
bool relink(const struct subtree *tree, const char *path, const struct stat *old, int fd);

#endif
