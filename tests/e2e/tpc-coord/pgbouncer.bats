#!/usr/bin/env bats
# PostgreSQL participants behind PgBouncer in transaction mode. The pool of the database "app" has
# one session, so every client gets the session that the coordinator has just used.
# shellcheck disable=SC2154 # set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/postgres
load ../../lib/dies
load ../../lib/coordinator

setup_file()
{
	postgres_start max_prepared_transactions=10 fsync=off
	postgres_sql 'create table account(id int primary key, balance int);
		create role clerk; grant clerk to app; grant all on account to public'
	postgres_sql "create database latin owner app encoding 'LATIN1' template template0"
	postgres_add_pgbouncer
	postgres_signal pgbouncer KILL
	sed -i 's/^default_pool_size.*/default_pool_size = 1/' "$POSTGRES_DIR/pgbouncer.ini"
	sed -i '/^\* = /{p;s/^\*/latin/;s/$/ pool_size=2/}' "$POSTGRES_DIR/pgbouncer.ini"
	postgres_resume pgbouncer
}

teardown_file()
{
	postgres_stop
}

setup()
{
	setup_directory
	mkdir state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" hook
	export HOOK_DIR=$PWD/state
	postgres_sql 'delete from account; insert into account values (1, 0)'
	printf 'ledger pg:%s\n\tupdate account set balance = balance + 1;\n' \
		"$PGBOUNCER_STORE" >plan
}

# A second participant with changes makes PostgreSQL prepare.
add_hook()
{
	echo 'other exec:./hook' >>plan
}

has_balance()
{
	assert_equal "$(postgres_sql 'select balance from account; table pg_prepared_xacts')" "$1"
}

# This client has no application_name, so PgBouncer does not replace the one in the session.
settings()
{
	postgres_psql "$PGBOUNCER_STORE?application_name=" -c "select current_user,
		current_setting('lock_timeout'), current_setting('search_path')"
	postgres_sql "select count(*) from pg_stat_activity where application_name like 'tpc.%'"
}

# bats test_tags=ci
@test "tpc-coord: no name, setting or role stays in a session of PgBouncer" {
	local before work second

	before=$(settings)
	for work in 'update account set balance = balance + :amount' 'select :amount' \
		'select :amount / 0'; do
		for second in '' 'other exec:./hook'; do
			printf ':amount integer\nledger pg:%s\n\t%s;\n\t%s\n%s\n' \
				"$PGBOUNCER_STORE" \
				'set role clerk; set lock_timeout=77777; set search_path=public' \
				"$work" "$second" >plan
			run_tool tpc-coord run --log log -v amount=5 plan
			if [[ $work == */* ]]; then assert_status 1; else assert_status 0; fi
			[ "$(settings)" = "$before" ] || fail "after $work: $(settings)"
		done
	done
	has_balance 10
}

# bats test_tags=ci
@test "tpc-coord: a transaction behind PgBouncer is atomic after a kill at any step" {
	add_hook
	dies_everywhere 1 pooled has_balance
}

is_prepared()
{
	postgres_is_true 'exists (select from pg_prepared_xacts)'
}

# bats test_tags=ci
@test "tpc-coord: recovery spares the client that has inherited the session of a dead coordinator" {
	local coordinator client

	add_hook
	HOOK_MEET=2 tpc-coord run --log log --id move --timeout 10m plan 3>&- 4>&- &
	coordinator=$!
	wait_until 60 is_prepared
	client=$(postgres_psql "$PGBOUNCER_STORE?application_name=" -c 'select pg_backend_pid()')
	kill -KILL "$coordinator"
	wait "$coordinator" || true
	mkdir -p prepared && touch prepared/{one,two} # let the hook return
	postgres_is_true "(select application_name !~ '^tpc[.]' from pg_stat_activity
		where pid = $client)"
	run_tool tpc-coord recover --log log
	assert_status 0
	postgres_is_true "exists (select from pg_stat_activity where pid = $client)"
	has_balance 0
}

@test "tpc-coord: serve keeps its encoding in every transaction behind PgBouncer" {
	local latin=${PGBOUNCER_STORE%/app}/latin

	postgres_psql "$latin" -c 'create table note(body text)'
	printf ':body text\nledger pg:%s\n\tinsert into note values (:body)\n' "$latin" >plan
	add_hook
	start_serve --log log
	for _ in 1 2 3 4; do
		tpc-coord commit --log log "$(tpc-coord begin --log log -v body=é plan)"
	done
	stop_serve
	assert_equal \
		"$(postgres_psql "$latin" -c 'select count(*) from note where length(body) = 1')" 4
}
