/*
 * Verifies a downloaded snapshot before it replaces an earlier backup.
 */
#ifndef PAXOSCTL_CLUSTER_BACKUP_CHECK_H
#define PAXOSCTL_CLUSTER_BACKUP_CHECK_H

#include <stdint.h>

#include "base/err.h"

/*
 * Read back the `size` bytes of a snapshot of paxosd or etcd from the start of fd. Return 0,
 * -EBADMSG if the snapshot is damaged, or the errno of a failed read.
 */
[[nodiscard]] int backup_check(int fd, uint64_t size, struct err *err);

#endif
