#!/usr/bin/env bats
# Unauthenticated clients attack a cluster while legitimate clients use it.
#
#	make hostile MINUTES=5     run longer, with attacks in random order
# Takes long: starts first.
# shellcheck disable=SC2154 # set by the files that are loaded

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

# wait_of_others DURATION: print the 99th percentile of the write latency, in microseconds.
wait_of_others()
{
	paxosctl bench put --clients 4 --duration "$1" --no-progress | sed -n 's/^p99_us\t//p'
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

# endures ATTACK BASELINE: succeed if the latency under ATTACK is at most five times BASELINE.
endures()
{
	local waited

	attack "$1"
	waited=$(wait_of_others 1s)
	end_attack
	echo "$1: $waited us, quiet $2 us" >>waits
	((waited <= 5 * $2))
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
	local i=0 end quiet name kinds

	[ "$HOLDFAST_MODE" = release ] || skip 'nothing here is new to a sanitizer'
	# shellcheck disable=SC2046 # a list of words
	start_network --protocol "$(shuf -n 1 -e $(protocols))"
	wait_until 60 paxosctl put -t 5s ready yes
	head -c 1000000 /dev/zero | tr '\0' x >large
	for i in 1 2 3 4 5 6 7 8; do
		paxosctl put -t 30s "large/$i" <large
	done
	start_load --rate 100
	quiet=$(wait_of_others 2s)
	kinds=$(attacks | wc -l)
	end=$((SECONDS + ${HOSTILE_SECONDS:-0}))
	for ((i = 0; i < kinds || SECONDS < end; i++)); do
		name=$(next_attack "$i")
		# A busy machine can raise the latency occasionally, so retry.
		wait_until 60 endures "$name" "$quiet" || fail "$(cat waits)"
	done
	echo "# $i attacks; the largest member had $(memory_max) MB" >&3
	(($(memory_max) < 1000))
	stop_load
	stop_cluster
	assert_sound
	assert_linearizable
}
