/*
 * Does the part of `tpc-coord recover` that follows a restore of the store: it writes the committed
 * names of this host's logs back, and names the prepared branches that the store has forgotten.
 */
#ifndef TPC_COORD_VERBS_RECOVERY_LOSS_REPAIR_H
#define TPC_COORD_VERBS_RECOVERY_LOSS_REPAIR_H

#include "bin/tpc-coord/verbs/recovery/recover_pass.h"

/*
 * Repair the store of a finished pass, or else the configured one, if it has a pending loss. This
 * blocks, and logs its findings. Return EXIT_YES, EXIT_UNKNOWN if a branch needs an operator,
 * EXIT_RETRY if the store or a database has failed, or the status of an unreadable log. A store
 * that the pass has not used causes only a warning if it is down, because the logs do not need it.
 */
enum exit_code loss_repair_run(const struct recover_pass *pass);

#endif
