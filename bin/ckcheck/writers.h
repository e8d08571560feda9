/*
 * Whether other programs write a file, by leases (fcntl(2)). The kernel says so to the owner of a
 * file and to root, on a local file system; where it does not, nobody is taken to write.
 */
#ifndef CKCHECK_WRITERS_H
#define CKCHECK_WRITERS_H

#include <stdbool.h>

#include "base/err.h"

/* -EBUSY where a program has it open for writing, or mapped so; else 0. */
int writers_refuse(const char *path, struct err *err) __attribute__((warn_unused_result));

/*
 * Has all who open this file wait until fd is closed, at most for /proc/sys/fs/lease-break-time.
 * False where that cannot be done, as while somebody else has it open.
 */
bool writers_hold_off(int fd);

/* After that has been done: -EBUSY where somebody has come to write since; else 0. */
int writers_refuse_waiting(int fd, struct err *err) __attribute__((warn_unused_result));

#endif
