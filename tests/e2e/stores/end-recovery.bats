#!/usr/bin/env bats
# paxosctl end-recovery, on a promoted replica that lacks the latest writes.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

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
	postgres_stop
	redis_stop
}

# use postgres|redis: create a store whose recovery period outlasts the test.
use()
{
	kind=$1
	"${kind}_start"
	export HOLDFAST_STORE=$STORE
	run -0 paxosctl failover-wait --store-timeout 60s 1h
	assert_output_has 'all locks and once jobs in all namespaces now wait for 3600 s'
}

# Add a replica that has the writes so far, and that receives no later ones.
add_stale_replica_postgres()
{
	postgres_add_standby replica
	postgres_catch_up replica
	postgres_set primary_conninfo '' replica
	wait_until 60 postgres_is_true 'NOT EXISTS (SELECT FROM pg_stat_replication)'
}

add_stale_replica_redis()
{
	redis_add_replica replica
	redis_cli replica config set masterauth wrong
	redis_cli primary client kill type replica
}

fail_over_postgres()
{
	postgres_kill
	postgres_promote replica
	HOLDFAST_STORE=$(postgres_url replica)
}

fail_over_redis()
{
	redis_kill primary
	redis_cli replica replicaof no one
	HOLDFAST_STORE=$(redis_url replica)
}

# set_deadlines_KIND SECONDS: let all leases on the promoted replica end this far from now.
set_deadlines_postgres()
{
	postgres_sql "UPDATE holdfast.leases SET deadline = now() + interval '$1 seconds'" replica
}

set_deadlines_redis()
{
	local lease

	for lease in $(redis_cli replica hkeys '{holdfast}:leases'); do
		redis_cli replica zadd '{holdfast}:deadlines' "$(($(date +%s) + $1))000" "$lease"
	done
}

# Succeed if all leases on the promoted replica have more than 20 minutes left.
have_new_ttl_postgres()
{
	postgres_is_true "min(deadline) > now() + interval '20 minutes' FROM holdfast.leases" \
		replica
}

have_new_ttl_redis()
{
	due=$(redis_cli replica zcount '{holdfast}:deadlines' 0 "$(($(date +%s) + 1200))000")
	assert_equal "$due" 0
}

assert_recovering()
{
	run -69 dlock --store-timeout 60s -n other -- true
	assert_output_has 'recovering from a failover'
	assert_output_has "'paxosctl end-recovery' shortens this period"
}

keeps_only_known_locks()
{
	local token

	token=$(dlock acquire --store-timeout 60s -T 30m known)
	"add_stale_replica_$kind"
	dlock renew --store-timeout 60s known "$token"
	dlock acquire --store-timeout 60s -T 30m forgotten
	"fail_over_$kind"
	"set_deadlines_$kind" 600
	assert_recovering

	run -0 paxosctl failover-wait --store-timeout 1s 30m
	assert_output_has 'the current recovery period continues'
	run -0 paxosctl end-recovery --store-timeout 60s 2h
	assert_output_has 'nothing was changed'
	assert_recovering

	run -0 paxosctl end-recovery --store-timeout 60s 1s
	assert_output_has 'whose TTL exceeds 1 s, it can now be granted twice'
	assert_output_has 'as the holder' # a forgotten holder can still be listed as a waiter
	"have_new_ttl_$kind"
	dlock --store-timeout 60s -T 60s -w 60s forgotten -- true
	run -75 dlock --store-timeout 60s -n known -- true
	dlock check --store-timeout 60s known "$token"
	assert_equal "$(paxosctl failover-wait --store-timeout 60s)" 1800
}

revives_no_lock()
{
	local token

	token=$(dlock acquire --store-timeout 60s -T 30m job)
	"add_stale_replica_$kind"
	dlock release --store-timeout 60s job "$token"
	dlock acquire --store-timeout 60s -T 30m job
	"fail_over_$kind"
	"set_deadlines_$kind" -1

	run -1 paxosctl end-recovery --store-timeout 60s 1s
	assert_output_has 'a lock with a TTL of 1800 s is past its last known deadline'
	assert_recovering
	paxosctl end-recovery --store-timeout 60s 30m
	run -69 dlock check --store-timeout 60s job "$token"

	dlock release --store-timeout 60s job "$token"
	paxosctl end-recovery --store-timeout 60s 1s
	dlock --store-timeout 60s -T 60s -w 60s job -- true
}

# revoke_lease_of PREFIX: revoke the lease of the newest key with this prefix.
revoke_lease_of()
{
	paxosctl lease revoke --store-timeout 60s \
		"$(paxosctl get --store-timeout 60s --prefix --json "$1" |
		jq -rs 'max_by(.create_revision).lease')"
}

has_waiter()
{
	dlock list --store-timeout 60s | grep -q waits
}

frees_other_leases()
{
	local job waiter

	once --store-timeout 60s --lost-after 30m job -- tail -f /dev/null 3>&- &
	job=$!
	dlock acquire --store-timeout 60s -T 10m lock
	dlock --store-timeout 60s -T 30m lock -- true 3>&- &
	waiter=$!
	wait_until 60 has_waiter
	wait_until 60 paxosctl get --store-timeout 60s holdfast/once-run/job
	"add_stale_replica_$kind"
	kill -KILL "$job" "$waiter"
	"fail_over_$kind"
	"set_deadlines_$kind" -1

	run -1 paxosctl end-recovery --store-timeout 60s 10m
	assert_output_has "'paxosctl lease revoke'"
	revoke_lease_of holdfast/once-run/job
	run -1 paxosctl end-recovery --store-timeout 60s 10m
	revoke_lease_of holdfast/lock/lock
	paxosctl end-recovery --store-timeout 60s 10m
	run once status --store-timeout 60s job
	assert_output_has crashed
}

# bats test_tags=ci
@test "end-recovery: PostgreSQL keeps the locks that it remembers, and grants the others" {
	use postgres
	keeps_only_known_locks
}

# bats test_tags=ci
@test "end-recovery: Redis keeps the locks that it remembers, and grants the others" {
	use redis
	keeps_only_known_locks
}

# bats test_tags=ci
@test "end-recovery: PostgreSQL refuses while a longer lock is past its deadline" {
	use postgres
	revives_no_lock
}

# bats test_tags=ci
@test "end-recovery: Redis refuses while a longer lock is past its deadline" {
	use redis
	revives_no_lock
}

@test "end-recovery: the hint frees a dead once job and a dead waiter on PostgreSQL" {
	use postgres
	frees_other_leases
}

@test "end-recovery: the hint frees a dead once job and a dead waiter on Redis" {
	use redis
	frees_other_leases
}

# bats test_tags=ci
@test "end-recovery: a late request does not end a later period on PostgreSQL" {
	local seen

	use postgres
	add_stale_replica_postgres
	seen=$(paxosctl put --store-timeout 60s key value)
	fail_over_postgres
	STORE=$HOLDFAST_STORE SEEN=$seen postgres_expect 'error 7' end-recovery 1 "$seen"
	assert_recovering
}

# bats test_tags=ci
@test "end-recovery: a late request does not end a later period on Redis" {
	local request

	use redis
	redis_restart primary 'slowlog-log-slower-than 0'
	paxosctl end-recovery --store-timeout 60s 1s
	mapfile -t request < <(redis_cli primary --json slowlog get 128 |
		jq -r 'map(.[3] | select(index("end-recovery")))[0][]')
	redis_restart primary
	assert_recovering
	run -0 redis_cli primary "${request[@]}"
	[[ $output = error$'\n'*$'\n'7 ]]
	assert_recovering
}

@test "end-recovery: creates no store" {
	postgres_start
	run -0 paxosctl end-recovery -s "$STORE" --store-timeout 60s 1s
	assert_output_has 'not in a recovery period'
	postgres_is_true "to_regnamespace('holdfast') IS NULL"
}

@test "end-recovery: refuses other stores, a namespace and a time of 0" {
	run -1 paxosctl end-recovery -s local:store.db 1s
	assert_output_has 'only PostgreSQL and Redis stores'
	run -64 paxosctl end-recovery -s 'redis://127.0.0.1:1?namespace=a' 1s
	run -64 paxosctl end-recovery -s redis://127.0.0.1:1 0
}
