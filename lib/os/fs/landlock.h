/*
 * Uses landlock(7) to keep a process from writing outside the directories that it specifies.
 *
 * The caller's own checks of paths must already keep it inside those directories. Landlock is only
 * a second line of defense, so it is not an error if the kernel or a sandbox does not offer it.
 */
#ifndef OS_FS_LANDLOCK_H
#define OS_FS_LANDLOCK_H

#include <stddef.h>

/*
 * Forbid the calling thread, and the threads that it starts later, to write, create, rename or
 * remove files anywhere but beneath the directories `dir_fds`. Negative descriptors are skipped.
 * Reading, and writing to files that are already open, stay possible. This cannot be undone.
 *
 * Do nothing before Linux 5.19, whose Landlock forbids all hard links between directories.
 */
void landlock_restrict_writes(const int *dir_fds, size_t count);

#endif
