# Backups and restores of a cluster that has lost members, and the advice that its members log.

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/members

setup()
{
	setup_directory
}

teardown()
{
	stop_members
}

@test "recovery: a restored member takes its protocol from its first start, and keeps it" {
	local protocol

	choose_net
	export HOLDFAST_STORE=http://$net.1:2379
	launch old 1 --new --protocol raft
	paxosctl put -t 1m color red
	paxosctl snapshot -t 1m saved
	stop_member old
	for protocol in raft ''; do
		paxosctl restore --cluster "$(list_of a)" saved "new$protocol"
		launch a 1 -d "new$protocol/a" ${protocol:+--protocol "$protocol"}
		reads "$HOLDFAST_STORE" color red
		stop_member a
		run -64 timeout 60 paxosd -n a -l "$net.1:2379" -d "new$protocol/a" --protocol zab
		assert_output_has "created for protocol ${protocol:-paxos}, not zab"
	done
}
