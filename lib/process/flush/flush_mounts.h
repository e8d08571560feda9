/*
 * Flushes the mounted file systems to disk, but skips those that do not respond, such as a dead
 * network mount. process/flush/flush calls this in a child process.
 */
#ifndef PROCESS_FLUSH_FLUSH_MOUNTS_H
#define PROCESS_FLUSH_FLUSH_MOUNTS_H

#include "base/buf.h"
#include "process/flush/flush_baseline.h"

/*
 * Flush the file systems, and name those that have failed or had to be skipped in `report`, which
 * must be empty. Return false if the outcome is unknown, because a write may have been lost since
 * the baseline, or because another process has killed a helper.
 *
 * The calling process must have one thread and no children, and must block SIGCHLD.
 */
[[nodiscard]] bool flush_mounts(const struct flush_baseline *baseline, struct buf *report);

/* Likewise, but flush only the disks that are recorded as dead, so as to update that record. */
void flush_mounts_retry_dead(void);

#endif
