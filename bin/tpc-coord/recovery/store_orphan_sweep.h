/*
 * Resolves prepared transactions that reappear in a database, after a failover or a restore,
 * although the store (--store) records them as ended. orphan_sweep.h does the same for transactions
 * whose decisions are in a local log.
 */
#ifndef TPC_COORD_RECOVERY_STORE_ORPHAN_SWEEP_H
#define TPC_COORD_RECOVERY_STORE_ORPHAN_SWEEP_H

#include <stdint.h>

#include "base/exit.h"
#include "net/tls/tls_options.h"

/*
 * Commit or roll back such branches on behalf of all hosts, using the store at `url`. Only shared
 * participants are swept (see participant_is_shared). Blocks, and must not be called while an event
 * loop is running. timeout_ms limits each call to a participant. Return EXIT_YES, EXIT_RETRY if the
 * store could not be read, a participant is not on the allow list or a branch could not be
 * resolved, or EXIT_MALFORMED if a branch needs an operator. Reasons are logged. An unreachable
 * participant causes only a warning.
 */
enum exit_code store_orphan_sweep(const char *url, struct tls_options tls, uint64_t timeout_ms);

#endif
