#!/usr/bin/env bats
# What a lagging replica must not cause on PostgreSQL and Redis.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow,ci

load ../../lib/common
load ../../lib/postgres
load ../../lib/redis

setup()
{
	setup_directory
}

teardown()
{
	end_jobs
	"${kind}_stop"
}

use()
{
	kind=$1
	"${kind}_start"
	export HOLDFAST_STORE=$STORE
	paxosctl failover-wait --store-timeout 60s 1h
}

# Start a recovery period in which all leases are past their deadlines.
lapse_postgres()
{
	postgres_sql "UPDATE holdfast.head SET recovery_end = now() + interval '1 hour';
		UPDATE holdfast.leases SET deadline = now()"
}

lapse_redis()
{
	local lease

	redis_cli primary hset '{holdfast}:head' recovery_end_ms 9000000000000
	for lease in $(redis_cli primary hkeys '{holdfast}:leases'); do
		redis_cli primary zadd '{holdfast}:deadlines' 1 "$lease"
	done
}

acquired_lock()
{
	local token

	token=$(dlock acquire --store-timeout 60s -T 10m job)
	run -1 paxosctl failover-wait --store-timeout 60s 9m
	dlock check --store-timeout 60s job "$token"
	dlock renew --store-timeout 60s job "$token"
	"lapse_$kind"
	run -69 dlock renew --store-timeout 60s job "$token"
	run -69 dlock check --store-timeout 60s job "$token"
	[[ $output = *'deadline has passed'* ]]
	dlock release --store-timeout 60s job "$token"
}

# The store is left as by a failover that keeps the holder's entry and loses its slot.
lost_slot()
{
	local holder result=0

	dlock -T 6s --slots 2 pool -- sh -c 'touch held; exec tail -f /dev/null' 3>&- &
	holder=$!
	wait_until 60 test -e held
	# It may have expired.
	paxosctl del --store-timeout 60s $'holdfast/lock-slot/pool\t0000000000' || :
	wait "$holder" || result=$?
	[ "$result" = 121 ]
}

sets_wait_on_replicas()
{
	run -0 paxosctl failover-wait --store-timeout 60s "$1"
	[[ $output != *replicas* ]]
}

sets_wait_with_warning()
{
	within_ideal_time 60 run -0 paxosctl failover-wait --store-timeout 3s "$1"
	assert_output_has 'cannot confirm that the replicas'
}

@test "recovery: PostgreSQL confirms no lock or slot that may have passed to another holder" {
	use postgres
	lost_slot
	acquired_lock
}

@test "recovery: Redis confirms no lock or slot that may have passed to another holder" {
	use redis
	lost_slot
	acquired_lock
}

@test "recovery: failover-wait waits for the standbys of PostgreSQL, or warns" {
	use postgres
	sets_wait_on_replicas 2h
	postgres_add_standby standby
	sets_wait_with_warning 3h
	[[ $output = *pg_read_all_stats* ]]
	sets_wait_on_replicas 1h
	postgres_sql 'GRANT pg_read_all_stats TO app'
	postgres_catch_up standby
	sets_wait_on_replicas 4h
	postgres_shut_down standby
	sets_wait_with_warning 5h
}

@test "recovery: failover-wait waits for the replicas of Redis, or warns" {
	use redis
	sets_wait_on_replicas 2h
	redis_add_replica replica
	sets_wait_on_replicas 3h
	assert_equal "$(redis_cli replica hget '{holdfast}:head' failover_wait_s)" 10800
	kill -STOP "$(redis_pid replica)"
	sets_wait_with_warning 4h
	redis_kill replica
	sets_wait_with_warning 5h
}

# miss_the_release COMMAND...: start a break, and discard the history of the holder's release before
# the breaker sees it. Run COMMAND before the breaker continues.
miss_the_release()
{
	local holder

	rm -f wake held cleaning
	mkfifo wake
	dlock --grace 1h job -- sh -c '
		trap ": >cleaning; read -r x <wake; exit" TERM
		{ : >held; exec tail -f /dev/null; } & wait' 3>&- &
	holder=$!
	wait_until 60 test -e held
	dlock break --store-timeout 60s job 3>&- &
	breaker=$!
	wait_until 60 test -e cleaning
	kill -STOP "$breaker"
	echo >wake
	assert_job_status "$holder" 121
	paxosctl compact "$(paxosctl put other 1)"
	"$@"
	kill -CONT "$breaker"
}

@test "redis: without history, break trusts a missing key only outside a recovery period" {
	use redis
	miss_the_release true
	wait "$breaker"
	miss_the_release lapse_redis
	assert_job_status "$breaker" 120
}
