/*
 * The store out of the folder of a stopped member, as it would be if all entries of its log had
 * been decided. For the one that is left of a cluster: what is decided it would have heard from
 * others.
 */
#ifndef PAXOSCTL_OFFLINE_SALVAGE_H
#define PAXOSCTL_OFFLINE_SALVAGE_H

#include "base/err.h"
#include "core/kv/snapshot.h"

/*
 * Hands the store to a restore as the bytes of a snapshot. Where the log is damaged it has what
 * comes before, and a warning says so.
 */
int salvage(const char *dir, struct kv_restore *to, struct err *err)
	__attribute__((warn_unused_result));

#endif
