#!/usr/bin/env bats
# What the clients of a PostgreSQL store do to its server while the synchronous standby is down.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

load ../../lib/common
load ../../lib/postgres

setup_file()
{
	postgres_start max_prepared_transactions=1
	postgres_sql 'ALTER ROLE postgres SET synchronous_commit = local'
	postgres_add_standby standby
	postgres_set synchronous_standby_names standby
}

teardown_file()
{
	postgres_stop
}

setup()
{
	setup_directory
	[ -e "$POSTGRES_DIR/standby.pid" ] || postgres_resume standby
	wait_until 60 has_sessions '= 0'
	postgres_reset
	export HOLDFAST_STORE=$STORE
}

teardown()
{
	end_jobs
}

# has_sessions COMPARISON [CONDITION]: compare the number of the clients' sessions.
has_sessions()
{
	postgres_is_true "count(*) $1 FROM pg_stat_activity WHERE usename = 'app' AND ${2:-true}"
}

await_commit()
{
	wait_until 60 has_sessions '= 1' "wait_event = 'SyncRep'"
}

# Start a write, and kill its client while the commit waits for the standby.
abandon_commit()
{
	paxosctl put -t 600s key value 3>&- &
	await_commit
	end_jobs
}

# Three clients retry for a second. Only the abandoned commit may outlast them.
assert_no_session_is_left()
{
	local pids=() pid

	for _ in 1 2 3; do
		dlock -t 500ms -w 1s night -- touch ran 3>&- &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		assert_job_status "$pid" 69
	done
	wait_until 30 has_sessions '= 1'
	await_commit
}

@test "postgres standby: clients that time out leave no session behind" {
	paxosctl put -t 60s key value
	postgres_shut_down standby
	abandon_commit
	assert_no_session_is_left
}

@test "postgres standby: nor do clients that wait for the store to be created" {
	postgres_shut_down standby
	abandon_commit
	assert_no_session_is_left
}

@test "postgres standby: a deletion that was retried in vain has an unknown outcome" {
	dcount incr -t 60s visits
	postgres_shut_down standby
	touch_when waiting await_commit
	run_tool hold_clock_until waiting dcount del -t 500ms visits
	assert_status 120
}
