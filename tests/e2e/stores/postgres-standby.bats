#!/usr/bin/env bats
# What the clients of a store, and the participants of tpc-coord, do to a PostgreSQL server while
# its synchronous standby is down.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# shellcheck disable=SC2030,SC2031 # each test sets its own PGOPTIONS
# bats file_tags=slow

load ../../lib/common
load ../../lib/postgres

setup_file()
{
	postgres_start max_prepared_transactions=4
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
	paxosctl put --store-timeout 600s key value 3>&- &
	await_commit
	end_jobs
}

# Three clients retry for a second. Only the abandoned commit may outlast them.
assert_no_session_is_left()
{
	local pids=() pid

	for _ in 1 2 3; do
		dlock --store-timeout 500ms -w 1s night -- touch ran 3>&- &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		assert_job_status "$pid" 69
	done
	wait_until 30 has_sessions '= 1'
	await_commit
}

@test "postgres standby: clients that time out leave no session behind" {
	paxosctl put --store-timeout 60s key value
	postgres_shut_down standby
	abandon_commit
	assert_no_session_is_left
}

@test "postgres standby: nor do clients that wait for the store to be created" {
	postgres_shut_down standby
	abandon_commit
	assert_no_session_is_left
}

# Print the average number of the clients' sessions that are idle or blocked, over five seconds.
# Sessions that are starting or running do not count, because a slow host has more of them.
average_sessions()
{
	postgres_sql "CREATE TEMP TABLE sample (sessions bigint);
		DO \$\$ BEGIN FOR i IN 1..100 LOOP
			INSERT INTO sample SELECT count(*) FROM pg_stat_activity
			WHERE usename = 'app' AND (state = 'idle' OR wait_event_type = 'Lock');
			PERFORM pg_stat_clear_snapshot(), pg_sleep(0.05);
		END LOOP; END \$\$;
		SELECT round(avg(sessions)) FROM sample"
}

@test "postgres standby: blocked waiters are mostly disconnected, and keep their places" {
	mkfifo release
	PGAPPNAME=holder dlock --store-timeout 60s -T 60s job \
		-c 'touch held; read -r _ <release' 3>&- &
	pids=($!)
	wait_until 60 test -e held
	for _ in $(seq 12); do
		dlock --store-timeout 60s -T 60s job -- printenv DLOCK_TOKEN >>served 3>&- &
		pids+=($!)
	done
	wait_until 60 postgres_is_true "count(*) = 13 FROM holdfast.keys"
	holder=$(postgres_sql "SELECT pid FROM pg_stat_activity WHERE application_name = 'holder'")

	# While a lease is due for removal, every poll must write, as a renewal does.
	postgres_expect ok grant 1 600 plain
	postgres_sql "BEGIN; UPDATE holdfast.head SET next_expiry = now();
		UPDATE holdfast.leases SET deadline = now() WHERE id = 1; PREPARE TRANSACTION 'due'"
	postgres_shut_down standby
	postgres_sql "COMMIT PREPARED 'due'"
	await_commit
	sessions=$(average_sessions)
	((sessions <= 6)) || fail "13 clients used $sessions sessions on average"

	postgres_resume standby
	has_sessions '= 1' "pid = $holder"
	echo >release
	for pid in "${pids[@]}"; do
		assert_job_status "$pid" 0
	done
	sort -nc served
}

# Start a call, and stop the standby after the call has read the store. Its commit then waits.
stall_write_of()
{
	# Wait in a trigger, because the call's own lock_timeout expires even if its clock is held.
	postgres_sql "CREATE FUNCTION holdfast.pass_gate() RETURNS trigger LANGUAGE plpgsql
			SET lock_timeout = 0
			AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
		CREATE TRIGGER gate BEFORE INSERT ON holdfast.changes
			EXECUTE FUNCTION holdfast.pass_gate()"
	postgres_sql "BEGIN; SELECT pg_advisory_xact_lock(1); PREPARE TRANSACTION 'gate'"
	"$@" >answer 3>&- &
	caller=$!
	wait_until 60 has_sessions '> 0' "wait_event = 'advisory'"
	postgres_shut_down standby
	postgres_sql "ROLLBACK PREPARED 'gate'"
	await_commit
}

# bats test_tags=ci
@test "postgres standby: a deletion that was retried in vain has an unknown outcome" {
	dcount incr --store-timeout 60s visits
	stall_write_of hold_clock_until waiting dcount del --store-timeout 500ms visits
	touch waiting
	assert_job_status "$caller" 120
}

# Terminate the session of a stalled commit. The write is then visible on the primary alone.
lose_write_of()
{
	stall_write_of "$@"
	postgres_sql "SELECT pg_terminate_backend(pid) FROM pg_stat_activity
		WHERE wait_event = 'SyncRep'"
	wait_until 60 postgres_is_true "bool_or(value LIKE '2 %') FROM holdfast.keys"
}

# bats test_tags=ci
@test "postgres standby: a write that only the primary has is reported to no client" {
	# The first ID publishes the shared lease, so the next call writes nothing but its number.
	dcount next --store-timeout 60s --id first invoice
	lose_write_of dcount next --store-timeout 600s --id order invoice
	run_tool dcount next --store-timeout 500ms --id order invoice
	assert_status 69
	run_tool dcount get --store-timeout 500ms invoice
	assert_status 69
	run_tool paxosctl health --store-timeout 500ms
	assert_status 69
	await_commit
	[ ! -s answer ]

	postgres_resume standby
	wait "$caller"
	assert_file_is answer 2
	assert_equal "$(dcount next --store-timeout 60s --id order invoice)" 2
}

@test "postgres standby: a poll that finds no event does not wait for the standby" {
	paxosctl put --store-timeout 60s key value
	first=$(postgres_sql 'SELECT revision FROM holdfast.head')
	last=$(paxosctl put --store-timeout 60s other value)
	export PGOPTIONS='-c default_transaction_read_only=on'
	SEEN=$last postgres_expect 'ok * key value *' run range key '' 0 0 0 0 '' 0 0 0 0
	postgres_expect "ok $((last + 1)) 0 0" watch key '' "$last" '' '' '' 0

	# The client must not take the last revision for a confirmed one.
	postgres_is_true "(holdfast.request_v1('{$first,watch,key,\"\",$last,\"\",\"\",\"\",0}'))[2]
		= '$first'"
	run postgres_request watch key '' "$first" '' '' '' 0
	assert_output_has 'read-only transaction'
}

# bats test_tags=ci
@test "postgres standby: tpc-coord cancels no commit, and does not add to those that it has left" {
	postgres_psql "$STORE" -c 'CREATE TABLE entry (n int)'
	printf 'a pg:%s\n\tINSERT INTO entry VALUES (1)\n' "$STORE" >one
	printf 'b pg:%s\n\tINSERT INTO entry VALUES (2)\n' "$STORE" | cat one - >two
	postgres_shut_down standby
	touch_when waiting await_commit
	run_tool hold_clock_until waiting tpc-coord run --log one.log --timeout 500ms one
	assert_status 120
	postgres_is_true 'count(*) = 0 FROM entry'

	wait_until 60 has_sessions '= 1' "wait_event = 'SyncRep' AND now() - query_start > '5 s'"
	run_tool tpc-coord run --log log --timeout 20s two
	assert_status 75
	assert_stderr_has 'synchronous standby'
	wait_until 30 has_sessions '= 1'

	postgres_resume standby
	wait_until 60 has_sessions '= 0'
	tpc-coord run --log log --timeout 60s two
	postgres_is_true 'count(*) = 3 FROM entry'
}

# interrupt_commits FUNCTION COUNT: cancel or terminate COUNT commits once they wait for the
# standby. Their rows are then visible on the primary alone.
interrupt_commits()
{
	has_sessions "= $2" "wait_event = 'SyncRep'" || return 1
	postgres_sql "SELECT $1(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
	wait_until 60 postgres_is_true "count(*) = $2 FROM entry"
}

# run_interrupted FUNCTION COUNT WORK: run WORK in COUNT branches, and interrupt their commits.
run_interrupted()
{
	local i

	postgres_psql "$STORE" -c 'DROP TABLE IF EXISTS entry; CREATE TABLE entry (n int)'
	for ((i = 0; i < $2; i++)); do
		printf 'p%s pg:%s\n\tINSERT INTO entry VALUES (1); %s\n' "$i" "$STORE" "$3"
	done >plan
	postgres_shut_down standby
	rm -f interrupted
	touch_when interrupted interrupt_commits "$1" "$2"
	run_tool hold_clock_until interrupted tpc-coord run --log log --timeout 300ms plan
}

# assert_recovery_needs_standby COUNT STATUS: recovery exits with STATUS until the standby is back.
# Each of the COUNT branches may leave one session behind.
assert_recovery_needs_standby()
{
	run_tool tpc-coord recover --log log --timeout 300ms
	assert_status "$2"
	wait_until 30 has_sessions "<= $1"

	postgres_resume standby
	wait_until 60 has_sessions '= 0'
	run_tool tpc-coord recover --log log --timeout 60s
	assert_status 0
	assert_output_has committed
	postgres_is_true "count(*) = $1 FROM entry"
	postgres_is_true 'count(*) = 0 FROM pg_largeobject_metadata'
}

# bats test_tags=ci
@test "postgres standby: an interrupted one-phase commit of tpc-coord has an unknown outcome" {
	export PGOPTIONS='-c client_min_messages=error -c synchronous_commit=local'
	for function in pg_terminate_backend pg_cancel_backend; do
		run_interrupted "$function" 1 'SET LOCAL synchronous_commit = on'
		assert_status 120
		assert_recovery_needs_standby 1 120
	done
}

# bats test_tags=ci
@test "postgres standby: a canceled COMMIT PREPARED stays pending, even if warnings are hidden" {
	for level in warning error; do
		export PGOPTIONS="-c client_min_messages=$level"
		# The setting lets the prepare pass, and ends with it.
		run_interrupted pg_cancel_backend 2 'SET LOCAL synchronous_commit = local'
		assert_status 120
		assert_output_has pending
		assert_recovery_needs_standby 2 75
	done
}

# bats test_tags=ci
@test "postgres standby: a canceled PREPARE is not a yes vote" {
	postgres_psql "$STORE" -c 'DROP TABLE IF EXISTS entry; CREATE TABLE entry (n int)'
	printf '%s pg:%s\n\tINSERT INTO entry VALUES (1)\n' a "$STORE" b "$STORE" >plan
	postgres_shut_down standby
	PGOPTIONS='-c client_min_messages=error' tpc-coord run --log log --timeout 60s plan 3>&- &
	wait_until 60 has_sessions '= 2' "wait_event = 'SyncRep'"
	postgres_sql "SELECT pg_cancel_backend(min(pid)) FROM pg_stat_activity
		WHERE wait_event = 'SyncRep'"
	wait_until 60 has_sessions '< 2' "wait_event = 'SyncRep' AND query ~ 'PREPARE TRANSACTION'"
	postgres_resume standby
	assert_job_status $! 75
	postgres_is_true 'count(*) = 0 FROM entry'
}
