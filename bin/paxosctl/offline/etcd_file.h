/*
 * Loads a store from an etcd snapshot, or from the database file of a stopped etcd member.
 */
#ifndef PAXOSCTL_OFFLINE_ETCD_FILE_H
#define PAXOSCTL_OFFLINE_ETCD_FILE_H

#include "base/err.h"
#include "core/kv/kv.h"

/* Return whether path is a regular file in etcd's format, or an etcd data directory. */
bool etcd_file_is_at(const char *path);

/*
 * Load the store, which the caller owns, and print a warning for everything that is not carried
 * over. Return 0, -EBUSY if etcd is using the file, -EBADMSG if the file is corrupt or has data
 * that paxosd cannot hold, or another negative errno. The text in err does not include the path.
 * A file without a checksum counts as corrupt, unless may_lack_hash is set or path is a directory.
 */
[[nodiscard]] int etcd_file_load(const char *path, bool may_lack_hash, struct kv **out,
				 struct err *err);

#endif
