#!/usr/bin/env bats
# What a PostgreSQL store does when its server restarts or is replaced.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# shellcheck disable=SC2016 # the commands expand their own variables
# bats file_tags=slow,ci

load ../../lib/common
load ../../lib/postgres

setup()
{
	setup_directory
	postgres_start
	export HOLDFAST_STORE=$STORE
}

teardown()
{
	: <>finish # ends a command that reads this FIFO
	end_jobs
	postgres_stop
}

# Create a store whose recovery period outlasts the test.
create_store()
{
	paxosctl put --store-timeout 60s key value
	paxosctl failover-wait --store-timeout 60s 600s
}

use_server()
{
	STORE=$(postgres_url "$1")
	HOLDFAST_STORE=$STORE
}

# Keep the standby running, but let it receive no more changes.
disconnect_standby()
{
	postgres_set primary_conninfo '' standby
	wait_until 60 postgres_is_true 'NOT EXISTS (SELECT FROM pg_stat_replication)'
}

fail_over()
{
	postgres_kill
	postgres_promote standby
	use_server standby
}

# end_recovery [NAME]
end_recovery()
{
	postgres_sql "UPDATE holdfast.head SET recovery_end = '-infinity'" "$@"
}

next_token()
{
	dlock --store-timeout 60s -T 60s -n token -- printenv DLOCK_TOKEN
}

assert_recovering()
{
	run_tool dlock --store-timeout 60s -n other -- touch ran
	[[ $status != 0 && ! -e ran ]] || fail 'the lock was granted'
	assert_stderr_has 'recover'
}

# critical [SCRIPT]: run SCRIPT under the lock, and record its token. The kernel's lock on the file
# `inside` reveals an overlap even with a command that is killed later.
critical()
{
	dlock -T 4s -w 120s job -- sh -c 'exec 9>inside
		flock -n 9 || echo "$DLOCK_TOKEN" >>overlaps
		echo "$DLOCK_TOKEN" >>tokens
		eval "$0"' "${1:-:}" 3>&-
}

# The standby misses two earlier tokens and the holder, whose command ignores SIGTERM.
@test "postgres failover: a forgotten holder ends before the next starts, and no token repeats" {
	create_store
	paxosctl failover-wait --store-timeout 60s 4s
	postgres_add_standby standby
	HOLDFAST_STORE=$(postgres_url primary standby)
	disconnect_standby
	critical
	critical
	mkfifo finish
	critical 'trap "" TERM; touch held; cat finish' &
	holder=$!
	wait_until 60 test -e held

	postgres_kill
	postgres_promote standby
	for _ in 1 2 3; do
		critical &
		contenders+=($!)
	done
	for pid in "${contenders[@]}"; do
		wait "$pid"
	done
	[ ! -e overlaps ] || fail "commands overlapped, with the tokens: $(cat overlaps)"
	wait "$holder" || result=$?
	[ "$result" = 121 ]
	assert_compare "$(wc -l <tokens)" -ge 6
	sort -c -n -u tokens
}

@test "postgres failover: a synchronous standby has every acknowledged write" {
	create_store
	postgres_add_standby standby
	postgres_expect '* can_lose 1 warning standby "standby" is asynchronous*' inspect
	postgres_sql 'ALTER ROLE app SET synchronous_commit = off'
	postgres_set synchronous_standby_names 'FIRST 1 ("Standby", other)'
	wait_until 60 postgres_is_true "sync_state = 'sync' FROM pg_stat_replication"
	postgres_expect '* can_lose 0' inspect
	token=$(dlock acquire --store-timeout 60s -T 600s job)
	number=$(dcount next --store-timeout 60s numbers)
	once --store-timeout 60s report -- sh -c 'echo ran >>runs'

	# Without the standby, a write is not acknowledged.
	disconnect_standby
	paxosctl put --store-timeout 600s unconfirmed value 3>&- &
	writer=$!
	wait_until 60 postgres_is_true "bool_or(wait_event = 'SyncRep') FROM pg_stat_activity"
	postgres_kill
	wait "$writer" || result=$?
	[ "$result" = 120 ]

	postgres_promote standby
	use_server standby
	assert_recovering
	dlock renew --store-timeout 60s job "$token"
	assert_compare "$(dcount next --store-timeout 60s numbers)" -gt "$number"
	end_recovery standby
	once --store-timeout 60s report -- sh -c 'echo ran >>runs'
	assert_file_is runs ran
	assert_compare "$(next_token)" -gt "$token"
}

@test "postgres failover: locks wait if a standby becomes the primary without a promotion" {
	create_store
	postgres_add_standby standby
	next_token
	postgres_catch_up standby
	postgres_shut_down standby
	token=$(next_token)
	postgres_expect '* can_lose 1 warning an asynchronous standby was connected*' inspect
	postgres_restart
	next_token # a clean restart of the primary needs no wait

	postgres_kill
	rm "$POSTGRES_DIR/standby/standby.signal"
	postgres_resume standby
	use_server standby
	assert_recovering
	end_recovery standby
	assert_compare "$(next_token)" -gt "$token"
}

@test "postgres failover: locks wait if the promoted standby has missed the whole store" {
	postgres_add_standby standby
	disconnect_standby
	token=$(next_token)
	fail_over
	assert_recovering
	end_recovery standby
	assert_compare "$(next_token)" -gt "$token"
}

@test "postgres failover: locks wait after a dump is restored, but not after VACUUM FULL" {
	create_store
	postgres_sql 'VACUUM FULL holdfast.head'
	"$POSTGRES_BIN/pg_dump" -d "$STORE" -n holdfast >dump
	token=$(next_token)
	postgres_reset
	postgres_psql "$STORE" -f dump
	assert_recovering
	assert_equal "$(paxosctl get --store-timeout 60s key)" value
	end_recovery
	assert_compare "$(next_token)" -gt "$token"
}

@test "postgres restart: a single server needs no wait, even after kill -9" {
	postgres_sql 'ALTER ROLE app SET synchronous_commit = off'
	postgres_set wal_writer_delay 10s
	create_store
	postgres_restart
	token=$(dlock acquire --store-timeout 60s -T 600s job)
	postgres_kill
	postgres_resume
	dlock check --store-timeout 60s job "$token"
	assert_compare "$(next_token)" -gt "$token"
	postgres_expect '* recovery_ms 0 can_lose 0' inspect
	postgres_expect 'ok *' watch a z "$token" '' '' '' 0
}

@test "postgres restart: locks wait if fsync was off" {
	postgres_set fsync off
	create_store
	postgres_expect '* can_lose 1 warning fsync is off*' inspect
	postgres_set fsync on
	postgres_restart
	assert_recovering
}

@test "postgres restart: if the server hides its state, only a clean restart needs no wait" {
	postgres_sql 'REVOKE EXECUTE ON FUNCTION pg_walfile_name, pg_stat_get_wal_senders,
		pg_last_wal_receive_lsn FROM PUBLIC'
	create_store
	end_recovery
	postgres_expect '* can_lose 1 warning the server does not tell*timeline is unknown*' inspect
	postgres_restart
	next_token
	postgres_kill
	postgres_resume
	assert_recovering
}

@test "postgres recovery: no lease expires and no lock is taken, but other requests pass" {
	create_store
	postgres_expect 'ttl 600' grant 1 601 lock
	postgres_expect ok grant 1 500 lock
	postgres_expect ok grant 2 500 lock
	postgres_expect 'ttl 500' set-wait 499
	postgres_expect 'ok *' run put held v 1 ''
	postgres_sql "UPDATE holdfast.leases SET deadline = now() WHERE id = 1;
		UPDATE holdfast.head SET next_expiry = now()"

	# A client that has seen a later revision proves that writes were lost.
	SEEN=8000000000000000 postgres_expect 'ok 8000000000000001 1 0 1 held v *' \
		run range held '' 0 0 0 0 '' 0 0 0 0
	postgres_expect 'error 7' watch a z 8000000000000000 '' '' '' 0
	postgres_expect 'recovering *' grant 3 600 lock
	postgres_expect 'recovering *' grant 3 600 plain
	postgres_expect 'recovering *' run put a v 0 '' put entry v 2 ''
	postgres_expect 'ok 500 recovering *' renew 2
	postgres_expect ok revoke 2
	postgres_expect ok grant 3 600 keys
	postgres_expect 'ok *' run put result v 3 '' put held changed 1 ''

	end_recovery
	postgres_expect 'ok * 0 0 0 lost *' run range held '' 0 0 0 0 '' 0 0 0 0
	SEEN=8100000000000000 postgres_expect ok set-wait 1
	postgres_is_true "recovery_end > now() + '100 s' FROM holdfast.head"
}
