#!/usr/bin/env bats
# dlock --stop-on-failure. stores/rollout.bats tests it with random faults and with failovers.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/both_stores
load ../../lib/lock

teardown()
{
	end_jobs
}

# Take one of $1 slots in the background. The command exits with the status that is written to the
# file wake, and with 0 after SIGTERM or SIGHUP.
hold_slot()
{
	rm -f held wake idle
	mkfifo idle
	dlock -T 60s --slots "$1" --stop-on-failure "$k" -- bash -c 'trap "exit 0" TERM HUP
		exec 5<>idle; echo "$DLOCK_LEASE" >lease; echo "$DLOCK_TOKEN" >held
		until [ -s wake ]; do read -r -t 0.1 <&5; done; exit "$(<wake)"' 2>holder.err 3>&- &
	holder=$!
	wait_until 60 test -s held
}

states_are()
{
	assert_equal "$(dlock list "$k" | cut -f 2 | paste -s -d ' ')" "$1"
}

# halts STATUS COMMAND...: after COMMAND, the holder exits with STATUS, and no waiter runs.
halts()
{
	local waiters=() waiter

	hold_slot 1
	for waiter in 1 2; do
		dlock -T 60s --slots 1 --stop-on-failure "$k" -- touch ran 2>"$waiter.err" 3>&- &
		waiters+=($!)
	done
	wait_until 60 places_are 3
	eval "${*:2}"
	assert_job_status "$holder" "$1"
	for waiter in "${waiters[@]}"; do
		assert_job_status "$waiter" 123
	done
	[ ! -e ran ]
	grep -q "failure of process $holder on $(uname -n)" 1.err
	[ "$1" = 137 ] || grep -q "dlock break --if-token $(cat held) $k" holder.err
	assert_equal "$(dlock who "$k" | cut -f 2,3,5)" "failed"$'\t'"$(cat held)"$'\t'"$holder"
	eval "$(grep -o 'dlock break .*' 1.err)"
	states_are ''
}

revoke_lease()
{
	if is_kubernetes; then
		kubernetes_revoke "$(cat lease)"
	else
		paxosctl lease revoke "$(cat lease)"
	fi
}

# A server would wait for the TTL of a killed holder.
kill_holder()
{
	kill -KILL "$holder"
	[[ $HOLDFAST_STORE = local:* ]] || revoke_lease
}

each_failure()
{
	halts 7 'echo 7 >wake'
	halts 0 'kill -TERM "$holder"'
	halts 0 'kill -HUP "$holder"'
	halts 137 kill_holder
	halts 121 'dlock break "$k"'
	halts 121 revoke_lease
}

# bats test_tags=slow,ci
@test "stop-on-failure: a command that fails, is signaled or loses its lock halts the waiters" {
	on_each_store each_failure
}

fails_with_leftover()
{
	rm -f go
	mkfifo go
	dlock -T 60s --slots 2 --stop-on-failure "$k" -- \
		sh -c 'cat go & exit 7' 3>&- &
	holder=$!
	wait_until 60 states_are 'holds failed'
	run -123 dlock --slots 2 --stop-on-failure "$k" -- true
	echo >go
	assert_job_status "$holder" 7
	states_are failed
}

# bats test_tags=slow,ci
@test "stop-on-failure: the lock halts without waiting for what a failed command has left" {
	on_each_store fails_with_leftover
}

@test "stop-on-failure: the lock halts at the moment of a failure that leaves a process" {
	export HOLDFAST_STORE=local:$PWD/store.db
	mkfifo go
	hold_clock_until later dlock --slots 2 --stop-on-failure "$k" -- \
		sh -c 'cat go & exit 7' 3>&- &
	wait_until 60 states_are 'holds failed'
	run -123 dlock --slots 2 --stop-on-failure "$k" -- true
	echo >go
	touch later
	assert_job_status $! 7
}

halted()
{
	local token

	run -0 dlock --slots 2 --stop-on-failure "$k" -- true
	assert_output_is ''
	run -1 dlock --slots 2 "$k" -- false # records nothing
	hold_slot 2
	run -127 dlock --slots 2 --stop-on-failure "$k" -- ./missing
	states_are 'holds failed'
	token=$(dlock who -j "$k" | jq 'select(.state == "failed").token')
	run -1 dlock check "$k" "$token"

	run -123 dlock --slots 2 -E 0 --status-fd 5 "$k" -- touch ran 5>status
	assert_equal "$(jq -r .result status)" halted
	run -123 dlock --slots 1 -n -E 0 "$k" -- touch ran # no slot is free either
	[ ! -e ran ]
	dlock --slots 2 "$k-other" -- true

	echo 0 >wake
	assert_job_status "$holder" 0
	states_are failed
	dlock -n "$k" -- true
	run -1 dlock break --if-token $((token + 1)) "$k"
	dlock break "$k"
	dlock -n --slots 2 --stop-on-failure "$k" -- true
	run -1 dlock who "$k"
}

@test "stop-on-failure: a halted lock refuses every request for a slot until it is cleared" {
	on_each_store halted
}

stays_halted()
{
	hold_slot 2
	run -1 dlock --slots 2 --stop-on-failure "$k" -- false
	dlock break "$k"
	assert_job_status "$holder" 121
	assert_equal "$(dlock who "$k" | cut -f 2,3)" "failed"$'\t'"$(cat held)"
}

# bats test_tags=slow,ci
@test "stop-on-failure: break does not clear the failure that it causes" {
	on_each_store stays_halted
}

no_failure()
{
	hold_slot 1
	dlock --slots 1 --stop-on-failure "$k" -- true 3>&- &
	wait_until 60 places_are 2
	kill -TERM "$!"
	assert_job_status "$!" 143
	run -75 dlock -n --slots 1 --stop-on-failure "$k" -- true
	echo 0 >wake
	assert_job_status "$holder" 0
	states_are ''
}

@test "stop-on-failure: a waiter that gives up is not a failure" {
	on_each_store no_failure
}

@test "stop-on-failure: a copy of the store stays halted" {
	export HOLDFAST_STORE=local:$PWD/a.db
	run -75 dlock --slots 1 --stop-on-failure "$k" -- paxosctl copy "$HOLDFAST_STORE" local:b.db
	paxosctl copy "$HOLDFAST_STORE" local:b.db
	assert_equal "$(dlock who -s local:b.db "$k")" "$(dlock who "$k")"
	run -123 dlock -s local:b.db --slots 1 "$k" -- true
}

@test "stop-on-failure: options that would hide a failure are refused" {
	export HOLDFAST_STORE=local:$PWD/store.db
	run -64 dlock --stop-on-failure "$k" -- true
	run -64 dlock --slots 2 --stop-on-failure --delay 1m "$k" -- true
	run -64 dlock --slots 2 --stop-on-failure --reentrant "$k" -- true
}
