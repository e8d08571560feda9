#!/usr/bin/env bats
# Adds and removes members under load while the other members are killed, paused and partitioned.
#
#	SOAK_SECONDS=600     run longer
# Takes long: starts first.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/network
load ../../lib/chaos

teardown()
{
	stop_cluster
}

# soak PROTOCOL SECONDS
soak()
{
	local all

	start_network --protocol "$1"
	wait_until 60 paxosctl put --store-timeout 5s ready yes
	guests >guests.log 2>&1 3>&- 4>&- &
	all=$!
	survive 1000 1 "$2"
	# Without faults, one join and leave completes even on a very busy machine.
	wait_until 240 test -s guests || fail "$(tail -n 20 guests.log)"
	kill "$all" || fail "$(tail -n 20 guests.log)"
	wait "$all" || true # it was killed
	stop_cluster
	assert_sound
	assert_linearizable
	echo "# $1: $(count invoke) operations, $(leader_changes) changes of leaders," \
		"$(grep -c . guests) guests" >&3
}

@test "soak: the cluster stays linearizable through membership changes and faults" {
	local protocol all

	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	all=$(protocols)
	for protocol in $all; do
		rm -rf log history guests ./*.paxosd network.port
		soak "$protocol" $((${SOAK_SECONDS:-12} / $(wc -w <<<"$all")))
	done
}
