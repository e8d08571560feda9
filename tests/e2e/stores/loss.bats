#!/usr/bin/env bats
# A store that has detected a loss, or that cannot be written, does not pass for a healthy one.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store
load ../../lib/samples

teardown()
{
	any_store_stop
}

# is_unwell HEALTH MESSAGE
is_unwell()
{
	run_tool paxosctl health --store-timeout 60s
	assert_status 1
	assert_stderr_has "$2"
	assert_equal "$(cut -f 2 <<<"$output")" "$1"
}

# stops_until_accepted MESSAGE: call this after the recovery period that follows a loss.
stops_until_accepted()
{
	local before

	dlock --store-timeout 60s -T 60s lock -- true
	any_store_crash
	before=$(dcount get --store-timeout 60s invoice)
	run -69 dcount next --store-timeout 60s invoice
	assert_equal "$(dcount get --store-timeout 60s invoice)" "$before"
	run -69 once --store-timeout 60s --wait 1h job -- touch ran
	run -69 once each -j 2 --store-timeout 60s --on-crash ask:false b -- touch <<<$'ran\nran2'
	[ ! -e ran ]
	once each -j 2 --store-timeout 60s --on-crash rerun c -- true <<<$'x\ny'
	once each --store-timeout 60s c -- true <<<x
	run -69 paxosctl copy "$STORE" local:copy
	is_unwell lost "$1"

	dcount set --store-timeout 60s invoice 500
	run -64 paxosctl accept-loss -s "$STORE?namespace=staging"
	run -69 dcount next -s "$STORE?namespace=staging" --store-timeout 60s invoice
	HOLDFAST_STORE=local:other sh -c "${output##*run: } --store-timeout 60s"
	assert_equal "$(dcount next --store-timeout 60s invoice)" 501
	once --store-timeout 60s job -- touch ran
	paxosctl health --store-timeout 60s
}

# bats test_tags=ci
@test "loss: after FLUSHDB, sequences and new runs wait for an operator" {
	any_store_start redis
	redis_cli primary -n 1 set cached page
	dcount next --store-timeout 60s invoice
	redis_cli primary -n 1 flushdb
	assert_equal "$(dcount next --store-timeout 60s invoice)" 2
	redis_cli primary flushdb
	dcount get --store-timeout 60s invoice
	redis_cli primary hset '{holdfast}:head' recovery_end_ms 0
	stops_until_accepted 'FLUSHDB'
}

# bats test_tags=ci
@test "loss: after a dump is restored, sequences and new runs wait for an operator" {
	any_store_start postgres
	once --store-timeout 60s early -- echo result
	"$POSTGRES_BIN/pg_dump" -d "$STORE" -n holdfast >dump
	dcount next --store-timeout 60s invoice
	postgres_reset
	postgres_psql "$STORE" -f dump
	assert_equal "$(once --store-timeout 60s early -- echo result)" result
	postgres_sql "UPDATE holdfast.head SET recovery_end = '-infinity'"
	stops_until_accepted 'restored'
}

# notices_restore: check that the store has stopped, and accept the loss.
notices_restore()
{
	run -69 dcount next --store-timeout 60s invoice
	is_unwell lost restored
	postgres_is_true 'recovery_end > started_at FROM holdfast.head'
	paxosctl accept-loss --store-timeout 60s
	dcount next --store-timeout 60s other
}

# skip_to_transaction ID: use up transaction IDs, until the next one is ID.
skip_to_transaction()
{
	postgres_sql "DO 'BEGIN
		WHILE pg_current_xact_id()::text::bigint < $1 - 1 LOOP COMMIT; END LOOP;
	END'"
}

# bats test_tags=ci
@test "loss: a restore is noticed on a server with the same identifier, OIDs and transaction IDs" {
	local identity="SELECT system_identifier, tableoid, head.xmin
		FROM pg_control_system(), holdfast.head"
	local original

	any_store_start postgres autovacuum=off # it would use transaction IDs
	skip_to_transaction 2000
	dcount next --store-timeout 60s invoice
	original=$(postgres_sql "$identity")
	"$POSTGRES_BIN/pg_dump" -d "$STORE" --format=custom >dump
	postgres_stop

	any_store_start postgres autovacuum=off
	"$POSTGRES_BIN/pg_restore" -d "$STORE" --schema-only dump
	skip_to_transaction "${original##*|}"
	"$POSTGRES_BIN/pg_restore" -d "$STORE" --data-only --single-transaction dump
	assert_equal "$(postgres_sql "$identity")" "$original"
	notices_restore
}

# bats test_tags=ci
@test "loss: a load into the existing tables is noticed, even if it omits some of them" {
	local option

	any_store_start postgres
	dcount next --store-timeout 60s invoice
	for option in --data-only --inserts --exclude-table=holdfast.witnesses; do
		"$POSTGRES_BIN/pg_dump" -d "$STORE" --data-only "$option" >dump
		dcount next --store-timeout 60s invoice
		postgres_sql 'TRUNCATE holdfast.head, holdfast.keys, holdfast.changes'
		postgres_psql "$STORE" -f dump
		notices_restore
	done
}

# bats test_tags=ci
@test "loss: a new store is refused if it has received the keys of a dump, but not its head" {
	any_store_start postgres
	dcount next --store-timeout 60s invoice
	"$POSTGRES_BIN/pg_dump" -d "$STORE" --data-only >dump
	postgres_reset
	paxosctl schema | postgres_psql "$STORE"
	# The new store already has a row in head. By default, psql ignores that error.
	"$POSTGRES_BIN/psql" -X -d "$STORE" -f dump
	run -69 dcount next --store-timeout 60s invoice
	assert_output_has 'the store is incomplete'
}

@test "loss: neither maintenance, a subtransaction nor pg_upgrade is taken for a restore" {
	any_store_start postgres
	dcount next --store-timeout 60s invoice
	postgres_restart
	postgres_psql "$STORE" -c "BEGIN; SAVEPOINT outer_request;
		SELECT holdfast.request_v1('{0,inspect}'); COMMIT"
	postgres_sql 'VACUUM FREEZE'
	postgres_sql 'VACUUM FULL holdfast.head, holdfast.witnesses'
	postgres_sql 'CLUSTER holdfast.head USING head_is_single'
	postgres_sql 'REINDEX SCHEMA CONCURRENTLY holdfast'
	assert_equal "$(dcount next --store-timeout 60s invoice)" 2

	postgres_shut_down
	mv "$POSTGRES_DIR/primary" "$POSTGRES_DIR/old"
	(postgres_exec "$POSTGRES_BIN/initdb" -D "$POSTGRES_DIR/primary" -U postgres -A trust \
		-E UTF8 --locale=C --no-sync --wal-segsize=1)
	(postgres_exec env -C "$POSTGRES_DIR" "$POSTGRES_BIN/pg_upgrade" -b "$POSTGRES_BIN" \
		-d old -D primary -U postgres)
	cp "$POSTGRES_DIR/old/postgresql.conf" "$POSTGRES_DIR/primary"
	postgres_resume
	assert_equal "$(dcount next --store-timeout 60s invoice)" 3
}

# bats test_tags=ci
@test "loss: the guide's statement makes a store notice a restored disk snapshot" {
	local guide=$HOLDFAST_SOURCE/docs/guide/use-your-database.md

	any_store_start postgres
	dcount next --store-timeout 60s invoice
	postgres_shut_down
	cp -a "$POSTGRES_DIR/primary" "$POSTGRES_DIR/snapshot"
	postgres_resume
	dcount next --store-timeout 60s invoice
	postgres_shut_down
	rm -r "$POSTGRES_DIR/primary"
	mv "$POSTGRES_DIR/snapshot" "$POSTGRES_DIR/primary"
	postgres_resume
	paxosctl health --store-timeout 60s
	grep '^DELETE FROM holdfast' "$guide" | postgres_psql "$STORE"
	notices_restore
}

# move_to_tablespace: move the whole database to a new tablespace.
move_to_tablespace()
{
	(postgres_exec mkdir "$POSTGRES_DIR/space")
	postgres_sql "CREATE TABLESPACE space LOCATION '$POSTGRES_DIR/space'"
	postgres_psql "$STORE" -c '\connect postgres postgres' \
		-c 'ALTER DATABASE app SET TABLESPACE space'
}

# bats test_tags=ci
@test "loss: a move to another tablespace is not taken for a restore, but a copy is" {
	any_store_start postgres
	dcount next --store-timeout 60s invoice
	move_to_tablespace
	assert_equal "$(dcount next --store-timeout 60s invoice)" 2
	postgres_sql 'ALTER TABLE holdfast.head SET TABLESPACE pg_default'
	assert_equal "$(dcount next --store-timeout 60s invoice)" 3
	postgres_is_true "recovery_end = '-infinity' FROM holdfast.head"

	postgres_psql "$STORE" -c '\connect postgres postgres' \
		-c 'CREATE DATABASE copy TEMPLATE app OWNER app'
	HOLDFAST_STORE=${STORE%/app}/copy is_unwell lost restored
}

# convert URL: run the script that converts a store.
convert()
{
	PATH=$POSTGRES_BIN:$PATH "$HOLDFAST_SOURCE/examples/convert-postgres-store.sh" "$1"
}

# pooled_state: print the settings of the sessions in PgBouncer's pool, which take turns.
pooled_state()
{
	for _ in 1 2 3; do
		postgres_psql "$PGBOUNCER_STORE" -c 'SELECT name, setting FROM pg_settings'
	done | sort -u
}

# store_rows: print the rows that a conversion must keep.
store_rows()
{
	postgres_psql "$STORE" -c 'TABLE holdfast.head' -c 'TABLE holdfast.keys' \
		-c 'TABLE holdfast.changes' -c 'TABLE holdfast.leases' | sort
}

# bats test_tags=ci
@test "loss: a store of the first schema is refused until its conversion, also through PgBouncer" {
	local settings rows

	any_store_start pgbouncer
	unpack_sample rc.4 postgres-first-schema
	postgres_psql "$STORE" -f dump.sql
	run -69 dcount next --store-timeout 60s invoice
	assert_output_has convert-postgres-store.sh
	settings=$(pooled_state)
	rows=$(store_rows)

	# A conversion that fails after it has renamed the schema changes nothing.
	postgres_sql 'CREATE PUBLICATION shop FOR ALL TABLES'
	run ! convert "$PGBOUNCER_STORE"
	assert_output_has 'the publication shop'
	postgres_sql 'DROP PUBLICATION shop'
	assert_equal "$(store_rows)" "$rows"

	convert "$PGBOUNCER_STORE"
	assert_equal "$(pooled_state)" "$settings"
	assert_equal "$(store_rows)" "$rows"
	# The store may come from a backup, so the conversion must not accept a loss.
	notices_restore
	assert_equal "$(paxosctl get --store-timeout 60s color)" blue
}

# bats test_tags=ci
@test "loss: a request that was sent before FLUSHDB does not accept that loss" {
	local request

	any_store_start redis
	dcount next --store-timeout 60s invoice
	redis_cli primary config set slowlog-log-slower-than 0
	paxosctl accept-loss --store-timeout 60s
	mapfile -t request < <(redis_cli primary --json slowlog get 128 |
		jq -r 'map(.[3] | select(index("accept-loss")))[0][]')
	redis_cli primary flushdb
	dcount set --store-timeout 60s invoice 1
	redis_cli primary "${request[@]}"
	is_unwell lost 'FLUSHDB'
	[ "${request[0]}" = EVALSHA ]
}

# bats test_tags=ci
@test "loss: a request that was sent before a restore does not accept that loss" {
	local seen

	any_store_start postgres
	dcount next --store-timeout 60s invoice
	seen=$(paxosctl get --store-timeout 60s --json holdfast/count/invoice | jq -r .mod_revision)
	"$POSTGRES_BIN/pg_dump" -d "$STORE" -n holdfast >dump
	postgres_reset
	postgres_psql "$STORE" -f dump
	postgres_sql "SELECT holdfast.request_v1('{$seen,accept-loss,$seen}')"
	is_unwell lost restored
}

# bats test_tags=ci
@test "loss: paxosctl decide writes nothing if a loss comes between its read and its write" {
	any_store_start postgres
	paxosctl decide --store-timeout 60s other value
	mkfifo proceed
	postgres_psql "$STORE" -c 'BEGIN; SELECT FROM holdfast.head FOR UPDATE' \
		-c '\! touch locked; cat proceed' -c 'DELETE FROM holdfast.witnesses; COMMIT' 3>&- &
	wait_until 60 test -e locked
	paxosctl decide --store-timeout 5m color red 3>&- &
	proposer=$!
	wait_until 60 postgres_is_true "bool_or(wait_event_type = 'Lock') FROM pg_stat_activity"
	: >proceed
	assert_job_status "$proposer" 69
	run -1 paxosctl get --store-timeout 60s holdfast/decide/color
}

@test "health: fails if PostgreSQL would refuse to create or change the store" {
	any_store_start postgres
	postgres_sql 'CREATE PUBLICATION shop FOR ALL TABLES'
	is_unwell unhealthy 'the publication shop'
	postgres_sql 'DROP PUBLICATION shop; REVOKE CREATE ON DATABASE app FROM app'
	HOLDFAST_STORE="$STORE?namespace=staging" is_unwell unhealthy 'permission denied'
	postgres_sql 'GRANT CREATE ON DATABASE app TO app'
	paxosctl health --store-timeout 60s
	postgres_is_true "to_regnamespace('holdfast') IS NULL"
	dcount next --store-timeout 60s invoice
	postgres_sql 'REVOKE UPDATE ON holdfast.head FROM app'
	is_unwell unhealthy 'permission denied'
}

@test "health: fails if the memory of Redis is full" {
	any_store_start redis
	paxosctl health --store-timeout 60s
	redis_cli primary config set maxmemory 1
	is_unwell unhealthy memory
}
