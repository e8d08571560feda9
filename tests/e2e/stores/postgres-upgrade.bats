#!/usr/bin/env bats
# A PostgreSQL store replaces its older functions by itself. The stores are those of frozen dumps.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/postgres
load ../../lib/samples

setup_file()
{
	can_run setup_file || return 0
	postgres_start
	postgres_add_pgbouncer
	postgres_sql 'CREATE ROLE guest LOGIN'
}

teardown_file()
{
	postgres_stop
}

setup()
{
	setup_directory
	export HOLDFAST_STORE=$STORE
}

teardown()
{
	: <>finish
	end_jobs
}

load_dump()
{
	postgres_reset
	unpack_sample "$1" postgres
	postgres_psql "$STORE" -f dump.sql >/dev/null
}

# old_store RELEASE: create a store that has been in use on this server with that release.
old_store()
{
	load_dump "$1"
	postgres_expect ok accept-loss 9000000000000000
	postgres_sql "UPDATE holdfast.head SET recovery_end = '-infinity'"
}

functions()
{
	postgres_sql "SELECT md5(string_agg(pg_get_functiondef(oid), '' ORDER BY proname))
		FROM pg_proc WHERE pronamespace = 'holdfast'::regnamespace"
}

# Print the functions of a store that today's client has created.
new_functions()
{
	postgres_reset
	paxosctl put --store-timeout 60s key value &>/dev/null
	functions
}

privileges()
{
	postgres_sql "SELECT oid, proowner, proacl FROM pg_proc
		WHERE pronamespace = 'holdfast'::regnamespace
		UNION ALL SELECT oid, relowner, relacl FROM pg_class
		WHERE relnamespace = 'holdfast'::regnamespace
		UNION ALL SELECT oid, nspowner, nspacl FROM pg_namespace ORDER BY 1"
}

admit_guest()
{
	postgres_sql 'REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA holdfast FROM PUBLIC'
	paxosctl schema | sed -n 's/^-- *\(GRANT .* TO \)app;$/\1guest;/p' | postgres_psql "$STORE"
}

assert_no_loss()
{
	postgres_is_true "NOT is_restored AND recovery_end = '-infinity' FROM holdfast.head"
}

@test "postgres upgrade: the owner's first call replaces the functions, and changes nothing else" {
	new=$(new_functions)
	for release in rc.9 rc.10 rc.11; do
		old_store $release
		admit_guest
		before=$(privileges)
		run ! assert_equal "$(functions)" "$new"
		run_tool dcount next -s "$PGBOUNCER_STORE" --store-timeout 60s ticket
		assert_output_is 1
		assert_stderr_is ''
		assert_equal "$(functions)" "$new"
		assert_equal "$(privileges)" "$before"
		assert_equal "$(dcount next -s "${STORE/app@/guest@}" --store-timeout 60s ticket)" 2
		postgres_expect 'ok 0' renew 1 # as an older client would send it
		assert_no_loss
	done
}

@test "postgres upgrade: older clients that are busy meanwhile notice no restore" {
	old_store rc.9
	for i in 1 2 3; do
		while [ ! -e finish ]; do
			postgres_expect 'ok *' run put "old$i" v 0 ''
		done 3>&- &
		clients+=("$!")
		wait_until 60 postgres_is_true "count(*) = 1 FROM holdfast.keys WHERE key = 'old$i'"
	done
	for i in 1 2 3 4; do
		dcount next --store-timeout 60s ticket >"number$i" 3>&- &
		callers+=("$!")
	done
	for pid in "${callers[@]}"; do wait "$pid"; done
	run_tool paxosctl health --store-timeout 60s
	[[ $stderr != *outdated* ]]
	: >finish
	for pid in "${clients[@]}"; do wait "$pid"; done
	assert_equal "$(sort number? | xargs)" '1 2 3 4'
	assert_no_loss
}

@test "postgres upgrade: it does not hide a restore" {
	new=$(new_functions)
	load_dump rc.9
	run -69 dcount next --store-timeout 60s ticket
	assert_output_has restored
	assert_equal "$(functions)" "$new"
}

@test "postgres upgrade: another role goes on with the old functions, and health names the remedy" {
	new=$(new_functions)
	old_store rc.9
	admit_guest
	old=$(functions)
	export HOLDFAST_STORE=${STORE/app@/guest@}
	run_tool dcount next --store-timeout 60s ticket
	assert_output_is 1
	assert_stderr_is ''
	run -0 paxosctl health --store-timeout 60s
	assert_output_has 'paxosctl schema --upgrade | psql'
	assert_equal "$(functions)" "$old"

	before=$(privileges)
	paxosctl schema --upgrade | postgres_psql "${STORE/app@/postgres@}"
	assert_equal "$(functions)" "$new"
	assert_equal "$(privileges)" "$before"
	run -0 paxosctl health --store-timeout 60s
	[[ $output != *outdated* ]]
	assert_no_loss
}

@test "postgres upgrade: if it fails, nothing changes and the call goes on" {
	old_store rc.9
	old=$(functions)
	mkfifo finish
	postgres_psql "$STORE" -c 'BEGIN; LOCK holdfast.head IN ROW SHARE MODE' \
		-c '\! touch locked; cat finish' 3>&- &
	wait_until 60 test -e locked
	assert_equal "$(dcount next --store-timeout 60s ticket)" 1
	run -0 paxosctl health --store-timeout 60s
	assert_output_has 'schema --upgrade'
	assert_equal "$(functions)" "$old"
	assert_no_loss
}

@test "postgres upgrade: neither newer functions nor an untrusted schema are touched" {
	postgres_reset
	paxosctl schema | sed 's/-- Version [0-9]* /-- Version 1000 /' | postgres_psql "$STORE"
	old=$(functions)
	dcount next --store-timeout 60s ticket
	paxosctl schema --upgrade | postgres_psql "$STORE"
	assert_equal "$(functions)" "$old"

	old_store rc.10
	old=$(functions)
	postgres_sql 'GRANT CREATE ON SCHEMA holdfast TO guest'
	run -77 dcount next --store-timeout 60s ticket
	paxosctl schema --upgrade >upgrade.sql
	run ! postgres_psql "$STORE" -f upgrade.sql
	assert_equal "$(functions)" "$old"
}

# If this fails, raise the version in schema.sql, and freeze a sample with the new functions.
@test "postgres upgrade: no function has changed without a new version" {
	new=$(new_functions)
	load_dump rc.12
	paxosctl get --store-timeout 60s color
	assert_equal "$(functions)" "$new"
}
