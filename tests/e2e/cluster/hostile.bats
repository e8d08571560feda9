#!/usr/bin/env bats
# Strangers without a password do what they can, while others work.
#
#	make hostile MINUTES=5     longer, and at random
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

# Microseconds in which 99 of 100 writes are answered.
wait_of_others()
{
	paxosctl bench put --clients 4 --duration "$1" --no-progress | sed -n 's/^p99_us\t//p'
}

# The kinds of attack one after the other, or at random.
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

# endures ATTACK QUIET: others wait at most five times as long as without it.
endures()
{
	local waited

	attack "$1"
	waited=$(wait_of_others 1s)
	end_attack
	echo "$1: $waited us, quiet $2 us" >>waits
	((waited <= 5 * $2))
}

# The most memory that a member has had, in MB.
memory_max()
{
	local name

	for name in n1 n2 n3; do
		awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$(member_pid "$name")/status"
	done | sort -n | tail -n 1
}

@test "hostile: strangers stop nobody's work, and nothing acknowledged is lost" {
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
		# A busy machine makes some wait longer, but not each time.
		wait_until 60 endures "$name" "$quiet" || fail "$(cat waits)"
	done
	echo "# $i attacks; the largest member had $(memory_max) MB" >&3
	(($(memory_max) < 1000))
	stop_load
	stop_cluster
	assert_sound
	assert_linearizable
}
