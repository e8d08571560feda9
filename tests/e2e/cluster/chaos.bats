#!/usr/bin/env bats
# Members of paxosd are killed, frozen and cut off at any time while clients read, write and swap.
# What the clients saw must fit one store, and the same run with reads of whatever a member has must
# not: else it would have proven nothing.
#
#	make chaos PROTOCOL=raft SECONDS=600     one protocol, longer
# Takes long: starts first.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/network
load ../../lib/chaos

setup()
{
	setup_folder
	[ "$HOLDFAST_MODE" = release ] || skip 'a sanitizer leaves no time for so much work'
}

teardown()
{
	stop_cluster
}

# judge PROTOCOL OPERATIONS: the history of a run, by revisions and by search.
judge()
{
	local ok called

	assert_sound
	called=$(count invoke)
	ok=$(count ok)
	echo "# $1: $called operations, $ok ok, $(leader_changes) changes of leaders," \
		"$(grep -c 'member died' log) deaths" >&3
	assert_linearizable
	# Fewer: the machine was so busy that time ran out.
	((called < $2 || ok * 100 >= called * 80)) || fail "of $called operations only $ok are ok"
}

# hold PROTOCOL OPERATIONS CHANGES: a run and its verdict. One that was asked for does all.
hold()
{
	local operations=$2 changes=$3

	if [ -n "${CHAOS_PROTOCOL:-}" ]; then
		[ "$CHAOS_PROTOCOL" = "$1" ] || skip "this run is for $CHAOS_PROTOCOL"
		operations=20000 changes=3
	fi
	start_network --protocol "$1"
	survive "$operations" "$changes" "${CHAOS_SECONDS:-0}"
	stop_cluster
	judge "$1" "$operations"
}

@test "chaos: paxos is one store to its clients" {
	hold paxos 20000 3
}

@test "chaos: raft is one store to its clients" {
	hold raft 3000 1
}

@test "chaos: zab is one store to its clients" {
	hold zab 3000 1
}

@test "chaos: reads of whatever a member has are found out, so the verdicts above mean something" {
	local operations

	start_network --protocol "${CHAOS_PROTOCOL:-paxos}"
	# The first run does, unless the members were never apart.
	for operations in 2000 20000 20000; do
		survive "$operations" 0 0 --stale
		run_tool lincheck --model kv --timeout 60s history
		[ "$status" = 1 ] && break
	done
	assert_status 1
	assert_output_has 'not linearizable'
	run_tool paxosctl check-history history
	assert_status 1
}
