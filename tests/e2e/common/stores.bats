#!/usr/bin/env bats
# Every store backend must pass all conformance cases in tests/stores/cases. The backends run
# concurrently, because most of the time is spent waiting for leases.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/postgres
load ../../lib/store
load ../../lib/redis

setup_file()
{
	local kind protocol
	cd "$BATS_FILE_TMPDIR" || return 1
	ask local "local:$PWD/store.db"
	ask namespace "local:$PWD/shared.db?namespace=team"
	postgres_start && postgres_add_pgbouncer || return 1
	postgres_sql 'CREATE DATABASE pooled OWNER app'
	ask postgres "$STORE"
	ask pgbouncer "${PGBOUNCER_STORE%/app}/pooled"
	redis_start || return 1
	ask redis "$STORE"
	for protocol in paxos raft zab; do
		start_store paxosd --protocol "$protocol" || return 1
		ask "$protocol" "$store_url"
	done
	start_store paxosd || return 1
	ask name "${store_url/127.0.0.1/localhost}"
	for kind in $(stores | grep etcd); do
		start_store "$kind" || return 1
		ask "$kind" "$store_url"
	done
}

# ask NAME URL: run the cases in the background. NAME.tap is complete once NAME.status exists.
ask()
{
	store_pid=${store_pid:-}
	echo "$store_pid" >"$1.pid"
	{
		status=0
		"$HOLDFAST_BUILD/tests/stores/stores" "$2" "$HOLDFAST_SOURCE/tests/stores/cases" \
			>"$1.tap" 2>&1 || status=$?
		echo "$status" >"$1.status"
	} 3>&- 4>&- &
}

teardown_file()
{
	local file pid

	for file in "$BATS_FILE_TMPDIR"/*.pid; do
		pid=$(cat "$file")
		[ -z "$pid" ] || stop_store "$pid"
	done
	postgres_stop
	redis_stop
}

# answers_all NAME: assert that every case has a result and that none has failed.
answers_all()
{
	cd "$BATS_FILE_TMPDIR" || return 1
	wait_until 240 test -s "$1.status"
	grep -v '^ok' "$1.tap" || [ $? = 1 ]
	assert_equal "$(cat "$1.status")" 0
	assert_equal "$(grep -c '^ok' "$1.tap")" \
		"$(grep -c ' => ' "$HOLDFAST_SOURCE/tests/stores/cases")"
}

@test "stores: there are at least 120 cases" {
	assert_compare "$(grep -c ' => ' "$HOLDFAST_SOURCE/tests/stores/cases")" -ge 120
}

@test "stores: a local store passes all cases" {
	answers_all local
}

@test "stores: a namespace passes all cases" {
	answers_all namespace
}

@test "stores: PostgreSQL passes all cases" {
	answers_all postgres
}

@test "stores: PostgreSQL behind PgBouncer passes all cases" {
	answers_all pgbouncer
}

@test "stores: paxosd with Multi-Paxos passes all cases" {
	answers_all paxos
}

@test "stores: paxosd with Raft passes all cases" {
	answers_all raft
}

@test "stores: paxosd with Zab passes all cases" {
	answers_all zab
}

@test "stores: a server addressed by host name passes all cases" {
	answers_all name
}

@test "stores: Redis passes all cases" {
	answers_all redis
}

@test "stores: a real etcd passes all cases" {
	stores | grep -q etcd || skip 'needs etcd and a release build'
	answers_all etcd
}
