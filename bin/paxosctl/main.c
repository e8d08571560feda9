/*
 * paxosctl: the client of paxosd, and of every server of the etcd v3 API.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "verbs.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&get_verb,    &put_verb,      &del_verb,    &txn_verb,           &watch_verb,
	&lease_verb,  &compact_verb,  &member_verb, &status_verb,        &health_verb,
	&alarm_verb,  &snapshot_verb, &bench_verb,  &check_history_verb, &restore_verb,
	&verify_verb, &dump_verb,     &decide_verb, &move_leader_verb,   &replay_verb,
	&elect_verb,  &user_verb,     &role_verb,   &auth_verb,          NULL,
};

static const struct opt_tool tool = {
	.name = "paxosctl",
	.summary = "Reads, changes and watches the keys of a replicated store.",
	.verbs = verbs,
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
