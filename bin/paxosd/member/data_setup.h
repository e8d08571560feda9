/*
 * Opens or creates the data directory when a paxosd member starts. It loads the IDs of the member
 * and the cluster, the initial member list, and the table by which members detect a lost or
 * rolled-back data directory (core/cluster/incarnations).
 */
#ifndef PAXOSD_MEMBER_DATA_SETUP_H
#define PAXOSD_MEMBER_DATA_SETUP_H

#include "core/cluster/newcomer.h"
#include "daemon/log.h"
#include "storage/data_directory.h"
#include "bin/paxosd/member/incarnation_file.h"
#include "bin/paxosd/member/settings.h"

struct data_setup {
	struct data_directory directory; /* set lock_fd to -1 before opening */
	struct cluster_members first; /* the members when the directory was created */
	struct incarnation_file incarnations;
	struct newcomer newcomer; /* the peers that must confirm that this member is new */
};

/*
 * Open and lock the data directory, creating it if necessary. Unless the start is marked as new, a
 * member with an empty directory asks the running cluster for its identity (join_query). A locked
 * directory is retried for ten seconds, because a killed process keeps its lock while it releases
 * its memory.
 *
 * Return 0 or a negative errno, including:
 * - -ENOMEDIUM: the directory is empty and no option allows creating a store.
 * - -EINVAL: the directory does not match the options.
 * - -EBUSY: the directory is still locked.
 * - -EBADMSG: the directory is damaged.
 */
[[nodiscard]] int data_setup_open(struct data_setup *setup, const struct settings *settings,
				  const struct daemon_log *log, struct err *err);

/* Release the data directory. This is also safe after a failed open. */
void data_setup_close(struct data_setup *setup);

/*
 * Return whether the member may participate immediately. Otherwise, start waiting for other members
 * to confirm that it is new (core/cluster/newcomer.h).
 *
 * commit is the commit index of its log. A nonzero index shows that the member has participated
 * before, or that its directory was restored.
 */
bool data_setup_is_known(struct data_setup *setup, uint64_t commit);

#endif
