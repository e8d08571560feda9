/*
 * The data folder of a member: whose it is, which members there were when it was made, and the
 * incarnations of their folders.
 */
#ifndef PAXOSD_DATA_SETUP_H
#define PAXOSD_DATA_SETUP_H

#include "core/cluster/newcomer.h"
#include "daemon/log.h"
#include "storage/data_directory.h"
#include "incarnations.h"
#include "settings.h"

struct data_setup {
	struct data_directory directory; /* lock_fd is -1 before it is opened */
	struct cluster_members first; /* when it was made */
	struct incarnations incarnations;
	struct newcomer newcomer; /* before it the member says nothing to others */
};

/*
 * Makes it where there is none, which may ask a running cluster who this member is. -ENOMEDIUM
 * where it is empty and nothing says that it should be. One that is in use is waited for, for some
 * seconds: a process that was killed has it until its memory is given back.
 */
int data_setup_open(struct data_setup *h, const struct settings *settings,
		    const struct daemon_log *log, struct err *err)
	__attribute__((warn_unused_result));
void data_setup_close(struct data_setup *h);

/*
 * Whether the member may take part at once; otherwise its introduction begins. `commit` is what its
 * log has: nobody has committed anything without others, and a restored folder has something too.
 */
bool data_setup_is_known(struct data_setup *h, uint64_t commit);

#endif
