/*
 * Restricts where a process may change the file system, with landlock(7).
 *
 * This is a second barrier for code that already confines itself, so a kernel or a sandbox without
 * Landlock is not an error.
 */
#ifndef OS_LANDLOCK_H
#define OS_LANDLOCK_H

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
