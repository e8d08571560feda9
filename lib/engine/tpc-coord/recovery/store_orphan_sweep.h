/*
 * Resolves prepared branches that reappear, after a failover or a restore, when their transaction
 * has already ended in a store. It is the counterpart of orphan_sweep.h for decisions in a store.
 */
#ifndef ENGINE_TPC_COORD_RECOVERY_STORE_ORPHAN_SWEEP_H
#define ENGINE_TPC_COORD_RECOVERY_STORE_ORPHAN_SWEEP_H

#include <stdint.h>

#include "base/exit.h"
#include "net/tls/tls_options.h"

/*
 * Commit or roll back such branches on behalf of all hosts, using the store at `url`. Only shared
 * participants are swept (see participant_is_shared). Blocks, and must not be called while an event
 * loop is running. timeout_ms limits each call to a participant. Return EXIT_YES, EXIT_RETRY if the
 * store could not be read or a branch could not be resolved, or EXIT_MALFORMED if a branch needs an
 * operator. Reasons are logged. A participant that cannot be listed causes only a warning.
 */
enum exit_code store_orphan_sweep(const char *url, struct tls_options tls, uint64_t timeout_ms);

#endif
