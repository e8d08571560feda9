#!/usr/bin/env bats
# A store that is unreachable or recovering gives status 69. It is never reported as a lock that is
# held or free, or as an expired wait.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run and by the helpers, in the same shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/lock
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store

teardown()
{
	touch expire
	end_jobs
	any_store_stop
}

candidates_are()
{
	assert_equal "$(paxosctl get --prefix "$k/" | grep -c .)" "$1"
}

# Start one waiter of each kind. Their time runs out when the file expire exists.
start_waiters()
{
	local -a options=(--store-timeout 2s -w 0.2)

	dlock acquire --store-timeout 60s "$k"
	paxosctl put --store-timeout 60s "$k/1" leader
	hold_clock_until expire dlock "${options[@]}" -E 0 --status-fd 5 "$k" -- touch ran \
		5>status 3>&- &
	waiters=($!)
	hold_clock_until expire dlock acquire "${options[@]}" "$k" 3>&- &
	waiters+=($!)
	hold_clock_until expire paxosctl elect "${options[@]}" "$k" me -- touch ran 3>&- &
	waiters+=($!)
	wait_until 60 places_are 3
	wait_until 60 candidates_are 2
}

waiters_exit_69()
{
	local waiter

	touch expire
	for waiter in "${waiters[@]}"; do
		assert_job_status "$waiter" 69
	done
	assert_equal "$(jq -r '"\(.result) \(.code)"' status)" 'failed 69'
	[ ! -e ran ]
}

outage()
{
	any_store_start "$1"
	start_waiters
	hold_clock_until expire dcount watch --store-timeout 2s -w 0.2 \
		--until 'ge 1' ready >value 3>&- &
	waiters+=($!)
	wait_until 60 test -s value
	any_store_kill
	waiters_exit_69
	run -69 dlock --store-timeout 1s -n -E 0 "$k" -- true
}

recovery()
{
	any_store_start "$1"
	start_waiters
	any_store_begin_recovery
	waiters_exit_69
	run -69 dlock --store-timeout 60s -n -E 0 --status-fd 5 free -- true 5>status
	assert_equal "$(jq -r .result status)" failed
	# The store may have forgotten a holder whose command is still running.
	for verb in who list break; do
		run -69 dlock "$verb" --store-timeout 60s free
		assert_output_has failover
	done
	run -69 paxosctl elect --store-timeout 60s free
}

@test "unavailable: a wait that ends while paxosd is down gives status 69" {
	outage paxosd
}

@test "unavailable: a wait that ends while PostgreSQL is down gives status 69" {
	outage postgres
}

@test "unavailable: a wait that ends while Redis is down gives status 69" {
	outage redis
}

# bats test_tags=ci
@test "unavailable: a recovering PostgreSQL reports no lock as held or free" {
	recovery postgres
}

# bats test_tags=ci
@test "unavailable: a recovering Redis reports no lock as held or free" {
	recovery redis
}

@test "unavailable: --reentrant does not queue behind its own holder if the store is busy" {
	any_store_start postgres
	mkfifo wake
	dlock -T 60s "$k" -- sh -c 'touch held; read -r x <wake
		dlock --reentrant --store-timeout 1s --status-fd 5 "$DLOCK_NAME" -- \
			touch ran 5>status' 3>&- &
	wait_until 60 test -e held
	postgres_sql 'ALTER ROLE app CONNECTION LIMIT 0'
	echo >wake
	wait_until 30 test -s status
	assert_equal "$(jq -r '"\(.result) \(.code)"' status)" 'failed 69'
}
