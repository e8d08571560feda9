/*
 * Detects whether other processes are writing to a file. Detection is best effort: if the kernel
 * provides no information, the functions report no writer.
 */
#ifndef CKCHECK_SCAN_WRITERS_H
#define CKCHECK_SCAN_WRITERS_H

#include "base/err.h"
#include "bin/ckcheck/scan/subtree.h"

/*
 * Return -EBUSY if a process has the file open or mapped for writing, and otherwise 0. This works
 * only for the file's owner and root, and only on ext2/3/4, XFS, Btrfs, ZFS, F2FS, FAT, tmpfs and
 * overlayfs. In any other case the result is 0.
 */
[[nodiscard]] int writers_check_none(const struct subtree *tree, const char *path, struct err *err);

/* Like writers_check_none, for a file that is open only for reading. */
bool writers_has_any(int fd);

/* Start watching for writers that close the file. Return a descriptor, or -1. */
int writers_watch(int fd);

/*
 * Return whether any local process, including the caller, has closed the file after opening it for
 * writing, since writers_watch or the previous call. Return false if watch is -1.
 */
bool writers_have_closed(int watch);

#endif
