#!/usr/bin/env bats
# Unauthenticated clients attack a cluster while legitimate clients use it. The effect on their
# latency is measured by `make bench SUITE=hostile`.
#
#	HOSTILE_SECONDS=300     run longer, with attacks in random order
# Takes long: starts first.
# shellcheck disable=SC2154 # set by the files that are loaded
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/network
load ../../lib/chaos
load ../../lib/hostile

teardown()
{
	stop_cluster
}

# next_attack N: print the Nth kind of attack, or a random one if HOSTILE_SECONDS is set.
next_attack()
{
	local all

	mapfile -t all < <(attacks)
	if [ -n "${HOSTILE_SECONDS:-}" ]; then
		echo "${all[RANDOM % ${#all[@]}]}"
	else
		echo "${all[$1 % ${#all[@]}]}"
	fi
}

# endure ATTACK: assert that every member serves new clients during ATTACK.
endure()
{
	local name

	echo "attack: $1"
	attack "$1"
	# These writes take at least a second, in which the attack builds up.
	paxosctl bench put --store-timeout 1m --clients 4 --count 200 --rate 200 --no-progress \
		>/dev/null
	for name in n1 n2 n3; do
		paxosctl put --store-timeout 1m -s "$(url_of "$name")" served "$1 $name"
		assert_equal "$(paxosctl get --store-timeout 1m -s "$(url_of "$name")" served)" \
			"$1 $name"
	done
	end_attack
}

# Print the highest peak memory usage of any member, in MiB.
memory_max()
{
	local name

	for name in n1 n2 n3; do
		awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$(member_pid "$name")/status"
	done | sort -n | tail -n 1
}

@test "hostile: attackers cannot block other clients, and no acknowledged write is lost" {
	local i end kinds

	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	# shellcheck disable=SC2046 # a list of words
	start_network --protocol "$(shuf -n 1 -e $(protocols))"
	store_large_values
	start_load --rate 100
	kinds=$(attacks | wc -l)
	end=$((SECONDS + ${HOSTILE_SECONDS:-0}))
	for ((i = 0; i < kinds || SECONDS < end; i++)); do
		endure "$(next_attack "$i")"
	done
	echo "# $i attacks; the largest member had $(memory_max) MB" >&3
	(($(memory_max) < 1000))
	stop_load
	stop_cluster
	assert_sound
	assert_linearizable
}
