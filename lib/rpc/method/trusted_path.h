/*
 * Checks that only trusted users can change what a path refers to. A server that runs as root would
 * otherwise give its privileges to any user who can replace a command.
 */
#ifndef RPC_METHOD_TRUSTED_PATH_H
#define RPC_METHOD_TRUSTED_PATH_H

#include <stdint.h>

#include "base/err.h"

/*
 * Check the file or directory, every directory above it, and the targets of all symbolic links on
 * the way. Each must belong to root or to uid, and must not be writable by its group or by others.
 * A directory above may be writable if it is sticky, as /tmp is. The owner of "/" counts as root.
 *
 * Return 0, -EACCES with a message that names the offending file, or an error of lstat(2).
 */
int trusted_path_check(const char *path, uint32_t uid, struct err *err)
	__attribute__((warn_unused_result));

#endif
