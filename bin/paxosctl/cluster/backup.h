/*
 * Saves the whole store of a running cluster to a file.
 */
#ifndef PAXOSCTL_CLUSTER_BACKUP_H
#define PAXOSCTL_CLUSTER_BACKUP_H

#include <stdint.h>

#include "base/exit.h"
#include "client/etcd/endpoints.h"

/*
 * Save a snapshot that has every acknowledged write, which requires a quorum. The file gets its
 * final name only when all data is verified and on disk. Failures are logged.
 */
enum exit_code backup_save(struct endpoints *cluster, const char *path, uint64_t *size_out);

#endif
