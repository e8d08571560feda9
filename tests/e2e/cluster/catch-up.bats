#!/usr/bin/env bats
# A member that was down catches up from entries that the leader holds only on disk.
# shellcheck disable=SC2154 # net is set elsewhere
# bats file_tags=slow,ci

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

# The log of a ends with more bytes than one load returns (REPLICA_BATCH_BYTES). It then misses
# more entries than the leader keeps in memory (REPLICA_WINDOW).
catches_up()
{
	launch_three --protocol "$1"
	wait_until 120 paxosctl put color red
	paxosctl bench put --store-timeout 1m --clients 1 --count 70 --value-size 8192
	reads "http://$net.1:2379" color red
	stop_member a
	export HOLDFAST_STORE=http://$net.3:2379,http://$net.2:2379
	wait_until 120 paxosctl put color blue
	paxosctl bench put --store-timeout 1m --clients 1 --count 4200
	launch a 1
	reads "http://$net.1:2379" color blue
}

@test "catch-up: a paxos member whose log ends with large entries" {
	catches_up paxos
}

@test "catch-up: a raft member whose log ends with large entries" {
	catches_up raft
}

@test "catch-up: a zab member whose log ends with large entries" {
	catches_up zab
}
