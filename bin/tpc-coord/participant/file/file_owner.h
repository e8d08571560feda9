/*
 * Sets the owner and mode of a file or directory that a transaction has staged, as requested by the
 * options owner= and mode= in the plan.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_OWNER_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_OWNER_H

#include <sys/types.h>

#include "base/err.h"
#include "core/txn/file_changes.h"

/*
 * Look up change->owner on this host, and fill in the user and group IDs. A number stands for
 * itself. Return 0, or -EINVAL if the user or the group is unknown.
 */
[[nodiscard]] int file_owner_resolve(struct file_change *change, struct err *err);

/* Give an open file the resolved owner, if the change has one. Return 0 or a negative errno. */
[[nodiscard]] int file_owner_set(int fd, const struct file_change *change, struct err *err);

/* Give an open file exactly this mode, and no access ACL. Return 0 or a negative errno. */
[[nodiscard]] int file_owner_set_mode(int fd, mode_t mode, struct err *err);

#endif
