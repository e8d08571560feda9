/*
 * Reads the table of mounts for a flush (process/flush/flush.h), and tells local file systems from
 * others.
 */
#ifndef PROCESS_FLUSH_FLUSH_TABLE_H
#define PROCESS_FLUSH_FLUSH_TABLE_H

#include "codec/mountinfo.h"

struct flush_table {
	struct buf text;
	/* Without virtual file systems. Sorted by device, and then by the length of the path. */
	struct mountinfo *mounts;
	size_t count;
};

/* Read /proc/self/mountinfo. Return 0 or a negative errno. Release *t in either case. */
[[nodiscard]] int flush_table_read(struct flush_table *t);
void flush_table_release(struct flush_table *t);

/* Return a number that identifies the file system of a mount. */
uint64_t flush_table_device(const struct mountinfo *m);

/* Return whether a mount is on a block device or a local pool, or is the root ("/"). */
bool flush_table_is_local(const struct mountinfo *m);

/* Return whether the path of a mount point leads only through local and virtual file systems. */
bool flush_table_has_local_path(const struct flush_table *t, const struct mountinfo *m);

#endif
