#!/usr/bin/env bats
# 50 clients run the lines of the README together, on a server that has ten connections to spare.
# The test checks that, after the first minute:
#
# - the application is never refused, not even when a job fails and another client takes over;
# - 20 calls of once hold at most three connections on average, and make at most ten requests a
#   second;
# - every client is served, and the backup succeeds once.
# shellcheck disable=SC2154,SC2016 # set by the helpers; commands expand their own variables

bats_require_minimum_version 1.5.0
load ../lib/common
load ../lib/postgres
load ../lib/redis
load ../lib/guest

BACKUPS=20 # the other clients deploy
CONNECTIONS=$((3 + 10)) # two for the application, and one for the measurements
SAMPLES=30

setup()
{
	setup_directory
	guest_setup
	# Each job lasts until the test unlocks "gate". The first backup then fails.
	printf '%s\n' '#!/bin/sh' 'flock -s gate echo >>deploys' >deploy
	printf '%s\n' '#!/bin/sh' 'flock -s gate true' \
		'! mkdir failed 2>&- && echo >>backups' >backup
	chmod +x deploy backup
	exec {gate}>gate
	flock "$gate"
	pids=()
}

teardown()
{
	touch stop
	flock -u "$gate"
	end_jobs
	postgres_stop
	redis_stop
}

# start_line JOB COUNT URL: start COUNT clients with the README's line for ./JOB.
start_line()
{
	local line i

	line=$(doc_block README 'HOLDFAST_STORE=postgres:' | grep -F -- "-- ./$1 ")
	for ((i = 0; i < $2; i++)); do
		HOLDFAST_STORE=$3 sh -c "exec $line" 2>>clients.log 3>&- 4>&- &
		pids+=($!)
	done
}

# measure PREFIX: check the load that the calls of once cause.
measure()
{
	local start=$SECONDS sessions=0 requests i

	requests=$("$1_requests")
	for ((i = 0; i < SAMPLES; i++)); do
		sessions=$((sessions + $("$1_sessions" || echo "$CONNECTIONS")))
		pause 0.5
	done
	requests=$(($("$1_requests") - requests))
	note "$sessions sessions in $SAMPLES samples, $requests requests in $((SECONDS - start)) s"
	((sessions <= 3 * SAMPLES)) || violation "$sessions sessions"
	((requests > 0 && requests <= 10 * (SECONDS - start))) || violation "$requests requests"
}

# run_readme PREFIX URL: run all clients. The calls of once use URL, which identifies them.
run_readme()
{
	local pid failures=0

	start_line backup "$BACKUPS" "$2"
	start_line deploy $((CLIENTS - BACKUPS)) "$STORE"
	pause 60
	phase 'the clients wait'
	repeat application reads "$1_application"
	measure "$1"
	phase 'the clients are served'
	flock -u "$gate"
	for pid in "${pids[@]}"; do
		wait "$pid" || failures=$((failures + 1))
	done
	settle reads
	stop_loops
	((failures == 1)) || violation "$failures clients failed: $(<clients.log)"
	expect 'one backup succeeds' test "$(wc -l <backups)" = 1
	expect 'all deploys run' test "$(wc -l <deploys)" = $((CLIENTS - BACKUPS))
	assert_no_violation
}

# --- PostgreSQL

pg_application()
{
	"$POSTGRES_BIN/pgbench" -n -c 2 -t 1 -f - "$STORE" <<<'SELECT 1'
}

pg_sessions()
{
	postgres_sql "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'backup'"
}

pg_requests()
{
	grep -cE '^backup LOG: +execute .*holdfast\.request' "$POSTGRES_DIR/primary.log"
}

@test "guest waiters: the README's lines leave an application its connections to PostgreSQL" {
	postgres_start "max_connections=$CONNECTIONS" superuser_reserved_connections=0 \
		log_statement=all "log_line_prefix='%a '"
	run_readme pg "$STORE?application_name=backup"
}

# --- Redis

rd_application()
{
	[ "$(redis_cli primary set application data)" = OK ]
}

rd_sessions()
{
	redis_cli primary client list | awk '/ db=1 / { n++ } END { print n + 0 }'
}

rd_requests()
{
	grep -ciE '^[0-9.]+ \[1 [0-9.:]+\] "eval' commands
}

@test "guest waiters: the README's lines leave an application its connections to Redis" {
	redis_start "maxclients $CONNECTIONS"
	STORE=$(redis_url primary)
	redis-cli -p "$(redis_port primary)" monitor >commands 3>&- 4>&- &
	wait_until 60 test -s commands
	run_readme rd "$STORE/1"
}
