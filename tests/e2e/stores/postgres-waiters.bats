#!/usr/bin/env bats
# More clients wait on a PostgreSQL store than the server has connections.
#
#	WAITERS=200 CONNECTIONS=100    the sizes of make test-long
#	WAITER_OPTIONS=                with the default TTL and timeout; needs an idle host
# shellcheck disable=SC2154,SC2016 # status is set by run; commands expand their own variables
# bats file_tags=slow

load ../../lib/common
load ../../lib/postgres

: "${WAITERS:=16}" "${CONNECTIONS:=8}" "${WAITER_OPTIONS=--ttl 60s --store-timeout 60s}"

setup_file()
{
	postgres_start "max_connections=$CONNECTIONS" superuser_reserved_connections=1 \
		log_connections=on
}

teardown_file()
{
	postgres_stop
}

setup()
{
	setup_directory
	export HOLDFAST_STORE=$STORE
	read -ra options <<<"$WAITER_OPTIONS"
	pids=()
	mkfifo release
}

teardown()
{
	end_jobs
}

start()
{
	"$@" 2>>log 3>&- &
	pids+=($!)
}

# Let the first command end, and wait until all have succeeded.
finish()
{
	local pid

	echo >release
	for pid in "${pids[@]}"; do
		wait "$pid" || fail "$(cat log)"
	done
}

# await_queue COUNT: wait until the queue has this length, and write its tokens to "queued". The
# server does the waiting, because a session for each check would add to its load.
await_queue()
{
	local entries="FROM holdfast.keys WHERE key LIKE 'holdfast/lock/%'"

	postgres_sql "SET statement_timeout = '200s';
		DO \$\$ BEGIN
			WHILE (SELECT count(*) $entries) < $1 LOOP PERFORM pg_sleep(0.05); END LOOP;
		END \$\$;
		SELECT create_revision $entries ORDER BY 1" >queued
}

connections_are_at_most()
{
	postgres_is_true "count(*) <= $1 FROM pg_stat_activity WHERE usename = 'app'"
}

@test "postgres waiters: all are served in order, and most hold no connection" {
	start dlock "${options[@]}" job -c 'echo "$DLOCK_TOKEN" >served; read -r _ <release'
	wait_until 120 test -s served
	for _ in $(seq "$WAITERS"); do
		start dlock "${options[@]}" job -c 'echo "$DLOCK_TOKEN" >>served'
	done
	wait_until 60 await_queue $((WAITERS + 1))
	# Those of the holder and of the first two waiters.
	wait_until 120 connections_are_at_most 3
	finish
	diff queued served
}

# has_connected APPLICATION COUNT
has_connected()
{
	assert_compare "$(grep -c "application_name=$1" "$POSTGRES_DIR/primary.log")" -ge "$2"
}

@test "postgres waiters: calls of once give up their connections, and replay the result" {
	for _ in 1 2 3 4; do
		PGAPPNAME=once start once --store-timeout 60s --wait 5m job -- \
			sh -c 'echo >>runs; read -r _ <release'
	done
	wait_until 30 has_connected once 12
	wait_until 120 connections_are_at_most 1
	finish
	assert_equal "$(wc -l <runs)" 1
}

@test "postgres waiters: a quiet watch gives up its connection and misses no change" {
	PGAPPNAME=watcher paxosctl watch --store-timeout 60s key >events 3>&- &
	wait_until 120 has_connected watcher 2
	paxosctl put --store-timeout 60s key changed
	wait_until 120 grep changed events
}

@test "postgres waiters: their renewals take turns and the holder's do not, also behind PgBouncer" {
	local turn="x'686f6c6477616974'::bigint" # "holdwait"
	local advisory="FROM pg_locks WHERE locktype = 'advisory'"

	postgres_reset
	postgres_add_pgbouncer
	HOLDFAST_STORE=$PGBOUNCER_STORE
	postgres_sql "SELECT pg_advisory_lock($turn), pg_sleep(600)" 3>&- &
	wait_until 60 postgres_is_true "count(*) = 1 $advisory"
	start dlock "${options[@]}" job -c 'touch held; read -r _ <release'
	wait_until 120 test -e held
	renewed=$(postgres_sql "SELECT format('id = %s AND deadline > %L', id, deadline)
		FROM holdfast.leases")
	: >"$POSTGRES_DIR/primary.log"
	for _ in 1 2 3; do # the first two do not take turns
		start dlock "${options[@]}" job -- true
	done

	# The server logs the statement that has timed out.
	wait_until 60 grep pg_advisory_xact_lock "$POSTGRES_DIR/primary.log"
	wait_until 60 postgres_is_true "bool_or($renewed) FROM holdfast.leases"
	postgres_sql "SELECT pg_terminate_backend(pid) $advisory AND granted"
	finish
	postgres_is_true "count(*) = 0 $advisory"
}

@test "postgres waiters: a handover does not wait for a turn" {
	local advisory="FROM pg_locks WHERE locktype = 'advisory'"

	postgres_sql "SELECT pg_advisory_lock(x'686f6c6477616974'::bigint), pg_sleep(600)" 3>&- &
	wait_until 60 postgres_is_true "count(*) = 1 $advisory"
	start dlock "${options[@]}" job -c 'touch held; read -r _ <release'
	wait_until 120 test -e held
	start dlock acquire "${options[@]}" job
	wait_until 60 await_queue 2
	finish
	postgres_sql "SELECT pg_terminate_backend(pid) $advisory"
}
