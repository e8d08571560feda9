#!/usr/bin/env bats
# Kills, pauses and partitions paxosd members at random while clients read, write and
# compare-and-swap. The history must be linearizable. As a control, the same run with stale reads
# must not be.
#
#	CHAOS_PROTOCOL=raft CHAOS_SECONDS=600     run one protocol for longer
# Takes long: starts first.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/network
load ../../lib/chaos

setup()
{
	setup_directory
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
}

teardown()
{
	stop_cluster
}

# judge PROTOCOL OPERATIONS: check the history of a run, both by revisions and by search.
judge()
{
	local ok called

	assert_sound
	called=$(count invoke)
	ok=$(count ok)
	echo "# $1: $called operations, $ok ok, $(leader_changes) changes of leaders," \
		"$(grep -c 'member died' log) deaths" >&3
	assert_linearizable
	# A run with fewer operations timed out on a busy machine, so its success rate is ignored.
	((called < $2 || ok * 100 >= called * 80)) || fail "of $called operations only $ok are ok"
}

# hold PROTOCOL OPERATIONS CHANGES: run and check one protocol. If CHAOS_PROTOCOL selects it, the
# run has the full size.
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

@test "chaos: paxos is linearizable under faults" {
	hold paxos 20000 3
}

@test "chaos: raft is linearizable under faults" {
	hold raft 3000 1
}

@test "chaos: zab is linearizable under faults" {
	hold zab 3000 1
}

@test "chaos: the checker detects stale reads, so the tests above are not vacuous" {
	local operations

	start_network --protocol "${CHAOS_PROTOCOL:-paxos}"
	# The first run is enough, unless the members never diverged.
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
