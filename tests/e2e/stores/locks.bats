#!/usr/bin/env bats
# dlock and paxosctl elect on PostgreSQL and Redis.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run, in the same shell
# shellcheck disable=SC2034 # holder is read by let_go
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/lock
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store

teardown()
{
	end_jobs
	postgres_stop
	redis_stop
}

# use postgres|redis [SETTING...]
use()
{
	"$1_start" "${@:2}"
	export HOLDFAST_STORE=$STORE
}

basics()
{
	local token

	ROUNDS=3 contend_for_random_sets
	token=$(dlock acquire "$k" --also "$k-b")
	run -75 dlock -n "$k-b" -- true
	dlock renew "$k" "$token"
	dlock break "$k"
	assert_equal "$(dlock --slots 2 "$k" -- dlock --slots 2 "$k" -- printenv DLOCK_SLOT)" 1
	assert_equal "$(paxosctl elect "$k" me -- paxosctl elect "$k")" me
}

ttl_limit()
{
	run -64 --separate-stderr dlock --ttl 61s "$k" -- touch ran
	[[ $stderr = *'allows at most 60s'*'hint: '*'paxosctl failover-wait 61s --store '* ]]
	run -64 --separate-stderr dlock --ttl 40s --delay 30s "$k" -- touch ran
	[[ $stderr = *'the TTL plus the delay is 70s'* ]]
	run -64 paxosctl elect --ttl 2m "$k" me -- touch ran
	run -64 dlock acquire --ttl 61s "$k"
	[ ! -e ran ]

	paxosctl failover-wait 9s
	dlock "$k" -- true
	paxosctl elect "$k" me -- true
	dlock acquire "$k"
}

# rides_out COMMAND...: a holder and a waiter survive this restart of the server.
rides_out()
{
	local waiter

	hold
	dlock -T 60s "$k" -- sh -c 'echo waiter >>order' &
	waiter=$!
	wait_until 60 places_are 2
	"$@"
	dlock check "$k" "$(cat held)"
	echo holder >>order
	let_go
	wait "$waiter"
	assert_equal "$(paste -s -d ' ' order)" 'holder waiter'
}

crash_postgres()
{
	postgres_kill
	postgres_resume
}

@test "locks: all users of locks work on PostgreSQL, within its failover wait" {
	use postgres
	basics
	ttl_limit
}

@test "locks: all users of locks work on Redis, within its failover wait" {
	use redis
	basics
	ttl_limit
}

# bats test_tags=ci
@test "locks: a holder and a waiter survive a crash of PostgreSQL" {
	use postgres
	rides_out crash_postgres
}

# bats test_tags=ci
@test "locks: a holder and a waiter survive a crash of Redis" {
	any_store_start redis
	rides_out any_store_crash
}

# refused_by_recovery COMMAND...
refused_by_recovery()
{
	run -69 --separate-stderr "$@"
	[[ $stderr = *failover* ]] || fail "$*" "$stderr"
}

# bats test_tags=ci
@test "locks: after a failover, callers wait for the recovery period or exit with 69" {
	use postgres
	postgres_add_standby standby
	HOLDFAST_STORE=$(postgres_url primary standby)
	paxosctl failover-wait 1h
	mkfifo wake
	dlock -T 1h known -- sh -c 'touch held; read -r x <wake' &
	holder=$!
	wait_until 60 test -e held
	token=$(dlock acquire --ttl 1h "$k")
	postgres_catch_up standby
	postgres_shut_down standby
	dlock -T 1h "$k" --also other -- sh -c 'echo "$DLOCK_TOKEN" >token' 2>forgotten.err &
	waiters=($!)
	wait_until 60 places_are 2
	old_token=$(dlock who other | cut -f 3)
	postgres_kill
	postgres_resume standby
	postgres_promote standby

	refused_by_recovery dlock -n -E 0 free -- true
	refused_by_recovery dlock -w 0.1 free -- true
	refused_by_recovery dlock acquire -n free
	refused_by_recovery paxosctl elect -w 0 free me -- true
	dlock acquire free 2>acquire.err &
	waiters+=($!)
	paxosctl elect free me -- true 2>elect.err &
	waiters+=($!)
	for name in forgotten acquire elect; do
		wait_until 60 grep -q 'waiting for the store: .*failover' "$name.err"
	done
	dlock who known | grep -q holds
	let_go
	dlock release "$k" "$token"
	[ ! -e token ]

	postgres_sql 'UPDATE holdfast.head SET recovery_end = now()' standby
	for waiter in "${waiters[@]}"; do
		wait "$waiter"
	done
	assert_compare "$(cat token)" -gt "$old_token"
}

# bats test_tags=ci
@test "locks: a failover that undoes a release and an expiry does not change the holder" {
	use postgres
	postgres_add_standby standby
	HOLDFAST_STORE=$(postgres_url primary standby)
	paxosctl failover-wait 1h
	token=$(dlock acquire --ttl 1h "$k")
	dlock -T 2s "$k" -- true 2>expired.err &
	expired=$!
	wait_until 60 places_are 2
	kill -STOP "$expired"
	mkfifo wake
	dlock -T 1h "$k" -- sh -c 'touch held; read -r x <wake' &
	holder=$!
	wait_until 60 sh -c 'dlock list "$0" | cut -f 7 | grep -qx sh' "$k"
	postgres_catch_up standby
	postgres_shut_down standby
	dlock release "$k" "$token"
	wait_until 60 test -e held
	postgres_kill
	postgres_resume standby
	postgres_promote standby

	# The waiter whose lease had expired must not resume its place ahead of the holder.
	kill -CONT "$expired"
	wait_until 60 grep -q 'waiting for the store: .*failover' expired.err
	let_go
}

@test "locks: a caller waits while PostgreSQL has too many connections" {
	use postgres
	postgres_sql 'ALTER ROLE app CONNECTION LIMIT 0'
	run -69 dlock -n "$k" -- true
	dlock "$k" -- true 2>run.err &
	waiters=($!)
	dlock acquire other 2>acquire.err &
	waiters+=($!)
	for name in run acquire; do
		wait_until 60 grep -q 'waiting for the store: .*too many connections' "$name.err"
	done
	postgres_sql 'ALTER ROLE app CONNECTION LIMIT -1'
	for waiter in "${waiters[@]}"; do
		wait "$waiter"
	done
}
