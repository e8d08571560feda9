/*
 * Detects the exit of a process that need not be a child, for the option --pid.
 */
#ifndef PROCESS_PROCESS_EXIT_H
#define PROCESS_PROCESS_EXIT_H

#include <sys/types.h>

#include "base/err.h"

/*
 * Return a descriptor that is readable once the process has exited, even if it is still a zombie.
 * Otherwise, return -ESRCH if there is no such process, -ENOSYS if the kernel does not offer such
 * descriptors, or another negative errno.
 */
[[nodiscard]] int process_exit_open(pid_t pid, struct err *err);

/* Return whether the process of such a descriptor has exited. */
bool process_exit_has_happened(int fd);

#endif
