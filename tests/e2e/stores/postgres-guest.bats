#!/usr/bin/env bats
# When a PostgreSQL store is created, and what that does to the publications, dumps and restores of
# the application that owns the database.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/postgres
load ../../lib/database_plan

setup_file()
{
	postgres_start wal_level=logical max_prepared_transactions=2
	postgres_sql 'CREATE ROLE guest LOGIN; GRANT CREATE ON DATABASE app TO guest'
}

teardown_file()
{
	postgres_stop
}

setup()
{
	setup_directory
	postgres_reset
	postgres_sql 'SET client_min_messages = warning; DROP PUBLICATION IF EXISTS shop;
		DROP TABLE IF EXISTS entry'
	export HOLDFAST_STORE=$STORE
}

teardown()
{
	end_jobs
}

assert_no_store()
{
	postgres_is_true "to_regclass('holdfast.head') IS NULL" || fail 'the store was created'
}

# reads STATUS COMMAND...: the command has this exit status, and does not create the store.
reads()
{
	run_tool "${@:2}"
	assert_status "$1"
	assert_no_store
}

@test "postgres guest: verbs that change nothing find an empty store, and do not create it" {
	reads 0 paxosctl health --store-timeout 60s
	assert_stderr_has 'does not exist yet'
	reads 0 paxosctl failover-wait --store-timeout 60s
	wait_s=$output
	reads 1 paxosctl get --store-timeout 60s key
	reads 1 paxosctl del --store-timeout 60s key
	reads 1 dlock check --store-timeout 60s job 1
	reads 0 dcount get --store-timeout 60s visits
	assert_output_is 0
	reads 0 tpc-coord list --store "$STORE"

	paxosctl put -s local:source key value
	reads 0 paxosctl copy --dry-run local:source "$STORE"
	reads 66 paxosctl copy --dry-run "$STORE" "$STORE?application_name=other"
	write_database_plan
	reads 0 tpc-coord run --dry-run --log log --store "$STORE" plan
	postgres_sql 'CREATE SCHEMA holdfast AUTHORIZATION app'
	reads 1 paxosctl get --store-timeout 60s key

	run_tool paxosctl put --store-timeout 60s key value
	assert_status 0
	assert_stderr_has 'created the schema holdfast'
	run_tool paxosctl failover-wait --store-timeout 60s
	assert_output_is "$wait_s"
	assert_stderr_is ''
}

has_polled()
{
	assert_compare "$(grep -c 'holdfast does not exist' "$POSTGRES_DIR/primary.log")" -gt "$1"
}

@test "postgres guest: a watch that starts before the store exists sees its first change" {
	before=$(grep -c 'holdfast does not exist' "$POSTGRES_DIR/primary.log" || :)
	paxosctl watch --store-timeout 60s key >events 3>&- &
	wait_until 60 has_polled $((before + 2))
	assert_no_store
	paxosctl put --store-timeout 60s key first
	wait_until 60 grep first events
}

@test "postgres guest: the store is not created in a database that publishes all tables" {
	postgres_sql 'CREATE PUBLICATION shop FOR ALL TABLES'
	run_tool dlock --store-timeout 60s job -- true
	assert_status 77
	assert_stderr_has 'the publication shop'
	assert_stderr_has 'hint: '
	paxosctl schema >schema.sql
	run ! postgres_psql "$STORE" -f schema.sql
	assert_no_store

	postgres_sql 'DROP PUBLICATION shop; CREATE TABLE entry ();
		CREATE PUBLICATION shop FOR TABLE entry'
	dlock --store-timeout 60s -T 60s job -- true
}

@test "postgres guest: the owner can dump a database in which another role has created the store" {
	dcount next -s "${STORE/app@/guest@}" --store-timeout 60s invoice
	"$POSTGRES_BIN/pg_dump" -d "$STORE" >dump
	run ! postgres_psql "$STORE" -c 'DELETE FROM holdfast.keys'
}

# --- Restoring a dump.

# Write the parts of a dump of a store whose counter is at 2, and drop the store.
dump_and_drop()
{
	local section

	dcount next --store-timeout 60s invoice
	dcount next --store-timeout 60s invoice
	for section in pre-data data post-data; do
		"$POSTGRES_BIN/pg_dump" -d "$STORE" -n holdfast --section="$section" >"$section"
	done
	postgres_reset
}

assert_no_number()
{
	run_tool dcount next --store-timeout 60s invoice
	assert_status 69
	assert_stderr_has "$1"
}

# bats test_tags=ci
@test "postgres restore: with must_exist, no client gets an answer before the restore is complete" {
	dump_and_drop
	HOLDFAST_STORE="$STORE?must_exist=yes"
	assert_no_number 'does not exist'
	reads 69 dcount get -s "$STORE?user=app&must_exist=yes&sslmode=disable" \
		--store-timeout 60s invoice
	reads 69 paxosctl health --store-timeout 60s

	postgres_psql "$STORE" -f pre-data
	assert_no_number 'restore'
	sed '/^COPY holdfast.keys/,$d' data | postgres_psql "$STORE"
	assert_no_number 'restore'
	sed '/^COPY holdfast.\(changes\|head\)/,/^\\\.$/d' data | postgres_psql "$STORE"
	postgres_psql "$STORE" -f post-data
	assert_no_number 'accept-loss'
	paxosctl accept-loss --store-timeout 60s
	assert_equal "$(dcount next --store-timeout 60s invoice)" 3
}

# bats test_tags=ci
@test "postgres restore: a dump that is loaded over a new store duplicates nothing" {
	dump_and_drop
	dcount next --store-timeout 60s invoice
	cat pre-data data post-data | postgres_psql "$STORE" -v ON_ERROR_STOP=0 2>errors
	grep 'duplicate key.*head' errors
	postgres_is_true 'count(*) = count(DISTINCT key) FROM holdfast.keys'
	run ! postgres_sql 'INSERT INTO holdfast.changes TABLE holdfast.changes'
	dcount get --store-timeout 60s invoice
}

# bats test_tags=ci
@test "postgres guest: a holder does not take a store that has vanished for an empty one" {
	dlock --store-timeout 60s -T 10s job -- sh -c 'touch held; exec tail -f /dev/null' 3>&- &
	wait_until 60 test -e held
	postgres_sql 'SET client_min_messages = warning; DROP SCHEMA holdfast CASCADE'
	assert_job_status $! 121
	run -69 dlock --store-timeout 60s -n job -- true # the holder has started a recovery period
}
