/*
 * Changes the time for which a PostgreSQL or Redis store grants no locks after a failover, for
 * `paxosctl failover-wait`.
 */
#ifndef PAXOSCTL_STORE_FAILOVER_WAIT_H
#define PAXOSCTL_STORE_FAILOVER_WAIT_H

#include <stdint.h>

#include "base/exit.h"
#include "client/open/options.h"

/*
 * Set the wait, and warn if a failover may undo the change because the replicas have not
 * confirmed it within o->timeout_ms. Failures are logged.
 */
enum exit_code failover_wait_change(const struct store_options *o, struct store *s,
				    uint64_t wait_s);

/*
 * Let the current recovery period end in at most left_s, and warn of the risk. Return EXIT_NO if
 * the store refuses; see store_end_recovery.
 */
enum exit_code failover_wait_end_recovery(struct store *s, uint64_t left_s);

#endif
