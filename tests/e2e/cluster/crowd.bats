#!/usr/bin/env bats
# Runs many watches and leases while the leader is killed three times. tests/lib/crowd.c checks the
# invariants.
#
#	CROWD="1000 5000 20" bats tests/e2e/cluster/crowd.bats    watches, leases, seconds
# Takes long: starts first.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster

teardown()
{
	stop_cluster
}

# survive_deaths PROTOCOL
survive_deaths()
{
	local crowd name size

	read -ra size <<<"${CROWD:-60 200 4}"
	start_cluster --protocol "$1"
	wait_until 120 paxosctl put --store-timeout 5s ready yes
	"$HOLDFAST_BUILD/tests/lib/crowd" "$HOLDFAST_STORE" "${size[@]}" >seen 2>faults 3>&- 4>&- &
	crowd=$!
	wait_until 200 test -s seen || fail "$(cat faults)" || return 1
	for _ in 1 2 3; do
		name=$(cluster_leader)
		signal_member KILL "$name"
		wait_until 120 paxosctl health --store-timeout 5s
	done
	kill -TERM "$crowd"
	wait "$crowd" || fail "$(cat faults)"
	stop_cluster
	assert_sound
	echo "# $1: $(tail -n 1 seen)" >&3
}

@test "crowd: watches have no gaps and leases expire on time across three leader crashes" {
	local protocol

	for protocol in $(protocols_here); do
		survive_deaths "$protocol"
	done
}
