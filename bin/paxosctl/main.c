/*
 * paxosctl: a client for every kind of store, and the administration tool of paxosd.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

/* clang-format off */
static const struct opt_verb *const verbs[] = {
	&get_verb, &put_verb, &del_verb, &watch_verb, &txn_verb,
	&decide_verb, &elect_verb, &lease_verb,
	&health_verb, &copy_verb, &failover_wait_verb, &end_recovery_verb, &accept_loss_verb,
	&schema_verb,
	&status_verb, &member_verb, &move_leader_verb, &alarm_verb, &compact_verb,
	&snapshot_verb, &restore_verb,
	&user_verb, &role_verb, &auth_verb,
	&verify_verb, &dump_verb, &bench_verb, &check_history_verb,
	NULL,
};
/* clang-format on */

static const struct opt_group groups[] = {
	{ "Keys", "get" },           { "Coordination", "decide" },
	{ "Stores", "health" },      { "Cluster", "status" },
	{ "Backup", "snapshot" },    { "Access control", "user" },
	{ "Diagnostics", "verify" }, { NULL, NULL },
};

static const struct opt_tool tool = {
	.name = "paxosctl",
	.summary = "Read, write and watch the keys of a store, and manage it.",
	.verbs = verbs,
	.lazy_verbs = "get put del watch txn decide elect lease health status",
	.groups = groups,
	.examples = "paxosctl put color red\n"
		    "paxosctl watch --now --prefix web/\n"
		    "paxosctl health -s http://db1:2379,http://db2:2379,http://db3:2379\n",
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
