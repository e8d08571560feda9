#!/usr/bin/env bats
# dlock --also: several locks in one call.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run, in the same shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/both_stores
load ../../lib/lock

# states_are LOCK STATES: the queue of LOCK consists of entries in these states.
states_are()
{
	assert_equal "$(dlock list "$1" | cut -f 2 | paste -s -d ' ')" "$2"
}

ends_with()
{
	local code=0

	wait "$2" || code=$?
	[ "$code" = "$1" ] || fail "status $code instead of $1"
}

# bats test_tags=ci
@test "several: random overlapping sets of locks neither deadlock nor overlap" {
	on_each_store contend_for_random_sets
}

waits_for_all()
{
	local both later token

	hold
	dlock -T 60s "$k-b" --also "$k" -- sh -c 'echo "$DLOCK_NAME $DLOCK_TOKEN" >>order' &
	both=$!
	wait_until 60 states_are "$k" 'holds waits'
	token=$(dlock who "$k-b" | cut -f 3)
	assert_equal "$(dlock list "$k" | tail -n 1 | cut -f 3)" "$token"
	dlock -T 60s "$k-b" -- sh -c 'echo later >>order' &
	later=$!
	wait_until 60 states_are "$k-b" 'holds waits'
	echo first >>order
	let_go
	wait "$both"
	wait "$later"
	assert_equal "$(cat order)" "first"$'\n'"$k-b $token"$'\n'later
}

@test "several: a call waits for all its locks with one token, and is not overtaken" {
	on_each_store waits_for_all
}

all_or_none()
{
	hold
	run -75 dlock -n "$k-b" --also "$k" -- touch ran
	run -75 dlock -n --shared "$k-b" --also "$k" -- touch ran
	run -75 dlock -w 0.1 "$k-b" --also "$k" -- touch ran
	run -75 dlock acquire -n "$k-b" --also "$k"
	states_are "$k-b" ''
	states_are "$k" holds
	[ ! -e ran ]
	let_go
	dlock -n --shared "$k" --also "$k-b" -- dlock -n --shared "$k-b" --also "$k" -- true
	run -75 dlock -n --shared "$k" --also "$k-b" -- dlock -n "$k-b" -- true
}

# bats test_tags=ci
@test "several: -n and -w take all locks or none, and --shared applies to all" {
	on_each_store all_or_none
}

# interrupted COMMAND...: the command is applied to the second lock of a running holder.
interrupted()
{
	local holder

	dlock -T 60s --grace 0s "$k" --also "$k-b" -- stubborn log 600000 2>printed &
	holder=$!
	wait_until 60 test -s log
	"$@"
	ends_with 121 "$holder"
	states_are "$k" ''
}

# bats test_tags=ci
@test "several: breaking any lock terminates the command and releases the others" {
	on_each_store interrupted dlock break "$k-b"
}

# bats test_tags=ci
@test "several: losing any lock terminates the command and releases the others" {
	! is_kubernetes || skip 'paxosctl cannot open the store kubernetes:'
	on_each_store interrupted paxosctl del --prefix "holdfast/lock/$k-b"
}

@test "several: break ends a call that holds one lock and waits for another" {
	use_one_store
	hold
	dlock -T 60s "$k" --also "$k-b" -- touch ran 2>printed &
	waiter=$!
	wait_until 60 states_are "$k-b" holds
	dlock break "$k-b"
	ends_with 121 "$waiter"
	states_are "$k" holds
	let_go
	[ ! -e ran ]
}

detached()
{
	local token

	token=$(dlock acquire "$k" --also "$k-b")
	dlock check "$k" "$token"
	dlock check "$k-b" "$token"
	dlock renew "$k-b" "$token"
	dlock release "$k-b" "$token"
	run -1 dlock who "$k"
	dlock acquire -n -T 60s "$k" --also "$k-b"
	run -75 dlock -n "$k" -- true
	run -75 dlock -n "$k-b" -- true
	dlock break "$k-b"
	dlock -n "$k" --also "$k-b" -- true
}

@test "several: acquire keeps all locks, and any name releases them" {
	on_each_store detached
}

@test "several: --reentrant accepts any subset of the enclosing locks, but no superset" {
	use_one_store
	dlock a --also b --also c -- dlock -n --reentrant b -- true
	dlock a --also b --also c -- dlock -n --reentrant c --also a -- true
	dlock a -- dlock -n --reentrant b --also c -- dlock who c
	run -64 --separate-stderr dlock a -- dlock --reentrant a --also b -- touch ran
	[[ $stderr = *'hint: add --also b to the enclosing call' ]]
	[ ! -e ran ]
}

many_names()
{
	local names=() i

	run -0 dlock "$k" --also "$k" --also "$k-b" --also "$k-b" -- dlock list "$k-b"
	[ "${#lines[@]}" = 1 ]
	for i in $(seq 31); do
		names+=(--also "$k-$(printf '%0240d' "$i")")
	done
	dlock -n "$k" "${names[@]}" -- dlock who "${names[-1]}"
	run -64 --separate-stderr dlock "$k" "${names[@]}" --also more -- true
	[[ $stderr = *'at most 31 times'* ]]
}

@test "several: a repeated name counts once, and 32 locks are the limit" {
	on_each_store many_names
}

@test "several: --slots and invalid names are usage errors" {
	export HOLDFAST_STORE=local:$PWD/store.db
	run -64 dlock --slots 2 a --also b -- true
	run -64 dlock a --also '' -- true
	run -64 dlock acquire a --also $'b\tc'
}
