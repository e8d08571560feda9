/*
 * Whether other programs write a file. Where the kernel does not say, nobody is taken to write.
 */
#ifndef INTEGRITY_REPAIR_WRITERS_H
#define INTEGRITY_REPAIR_WRITERS_H

#include <stdbool.h>

#include "base/err.h"

/*
 * -EBUSY where a program has it open for writing, or mapped so; else 0. That is known to the owner
 * of the file and to root, on a local file system.
 */
int writers_check_none(const char *path, struct err *err) __attribute__((warn_unused_result));

/* Begins to note who closes the file after writing. A descriptor for fd_close, or -1. */
int writers_watch(const char *path);

/* Whether anybody on this host, the caller too, has done so since the start or the last call. */
bool writers_have_closed(int watch);

#endif
