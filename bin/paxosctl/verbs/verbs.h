/*
 * The verbs of paxosctl. Each verb's module defines its options, config and implementation.
 */
#ifndef PAXOSCTL_VERBS_VERBS_H
#define PAXOSCTL_VERBS_VERBS_H

#include "cli/opt.h"

extern const struct opt_verb get_verb, put_verb, del_verb, txn_verb, watch_verb, lease_verb;
extern const struct opt_verb compact_verb, member_verb, status_verb, health_verb, alarm_verb;
extern const struct opt_verb snapshot_verb, bench_verb, check_history_verb, restore_verb, copy_verb,
	verify_verb, dump_verb, decide_verb, move_leader_verb, elect_verb, user_verb, role_verb,
	auth_verb;
extern const struct opt_verb schema_verb, failover_wait_verb, end_recovery_verb, accept_loss_verb;

#endif
