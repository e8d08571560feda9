/*
 * Keeps a monitor's name in the file "name" of its state directory.
 *
 * A monitor's entries in the shared state belong to its name. The host name is only the first
 * default, because a container gets a new host name whenever it is recreated.
 */
#ifndef HBMON_CLUSTER_STORED_NAME_H
#define HBMON_CLUSTER_STORED_NAME_H

#include "bin/hbmon/keys/key_files.h"

/*
 * Store the monitor's name in out: `given` (--name), or else the name in `directory` (--state), or
 * else the host name. given and directory may be NULL. A file that is unreadable or corrupt is
 * ignored. Return 0, or -EINVAL if the name is invalid.
 */
[[nodiscard]] int stored_name_choose(const char *given, const char *directory,
				     char out[static HEARTBEAT_NAME_BYTES + 1], struct err *err);

/*
 * Write name durably to the directory, unless it is there already. The caller must have locked the
 * directory. A failure is only logged, because a monitor must start even if its disk is full.
 */
void stored_name_save(const char *directory, const char *name);

#endif
