#!/usr/bin/env bats
# Aborts that leave the name free: outages of a participant, but not crashes of the coordinator.
# shellcheck disable=SC2154 # set by run, store.bash and databases.bash
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/databases

setup_file()
{
	start_databases
	pg 'create table entry(id int); create role crowded login connection limit 0'
	my 'create database books; create table books.entry(id int)'
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	allow_participants "$pg_address" "$my_address"
	resume pg my
	wait_for pg my
	pg 'delete from entry'
	my 'delete from books.entry'
	printf '%s %s\n\t%s\n' ledger "$pg_address" 'insert into entry values (1);' \
		shop "$my_address" 'insert into books.entry values (1);' hook exec:./hook '' >plan
	# The hook runs the script on-VERB if there is one.
	cat >hook <<-'END'
		#!/bin/sh
		[ ! -e "on-$1" ] || . "./on-$1"
		[ "$1" != list ] || echo 'tpc-answer: unsupported'
	END
	chmod +x hook
}

teardown()
{
	[ -z "${store_pid:-}" ] || stop_store "$store_pid"
	end_jobs
}

coordinator()
{
	run_tool tpc-coord run --log log "$@"
}

# entries N: assert that each database has N entries and no prepared branch.
entries()
{
	assert_equal "$(pg 'select count(*) from entry; select gid from pg_prepared_xacts')" "$1"
	assert_equal "$(my 'select count(*) from books.entry; xa recover')" "$1"
}

@test "tpc-coord: a database that is down does not use up the name" {
	for server in pg my; do
		crash_and_hold "$server"
		coordinator --id t --json plan
		assert_status 75
		assert_equal "$(jq .retryable <<<"$output")" true
		resume "$server"
		wait_for "$server"
	done
	run_tool tpc-coord outcome --log log t
	assert_status 75
	assert_stderr_has 'the name is free'
	coordinator --id t plan
	assert_status 0
	entries 1
	assert_equal "$(tpc-coord list --log log --all | cut -f2 | sort | xargs)" \
		'committed released released'
}

@test "tpc-coord: a lost session and a connection limit are retryable, a refused login is not" {
	sed '$a password=wrong' "$db_dir/my.cnf" >wrong.cnf
	while IFS='|' read -r expected address work; do
		printf 'db %s\n\t%s\n' "$address" "$work" >plan
		coordinator plan
		assert_status "$expected"
	done <<-END
		75|$pg_address|select pg_terminate_backend(pg_backend_pid()), pg_sleep(60);
		75|$my_address|kill connection_id();
		75|$pg_address user=crowded|select 1;
		1|$pg_address user=stranger|select 1;
		1|$pg_address dbname=missing|select 1;
		1|$pg_address|copy entry from stdin;
		1|mysql:wrong.cnf|select 1;
	END
}

@test "tpc-coord: a hook whose list is unavailable does not use up the name" {
	for code in 69 75; do
		echo "exit $code" >on-list
		coordinator --id t plan
		assert_status 75
	done
	echo 'exit 1' >on-list
	coordinator --id t plan
	assert_status 1
}

@test "tpc-coord --retries: waits for a pending rollback, and then tries again" {
	pg "create sequence attempt; create table late(id int);
		create function late() returns trigger language plpgsql as \$\$ begin
			if nextval('attempt') = 1 then
				perform pg_terminate_backend(pg_backend_pid()), pg_sleep(60);
			end if;
			return null;
		end \$\$;
		create constraint trigger late after insert on late initially deferred
			for each row execute function late()"
	sed -i 's/into entry values (1);/& insert into late values (1);/' plan
	echo 'exit 1' >on-rollback
	tpc-coord run --log log --id t --retries 100 plan >result 2>error 3>&- &
	wait_until 60 grep -q 'retry 1 of' error # after the default timeout
	rm on-rollback
	wait "$!"
	assert_equal "$(cat result)" $'t\tcommitted\t-'
	entries 1
}

@test "tpc-coord --store: an outage leaves the name free on every host" {
	start_store paxosd
	printf 'ledger %s\n\tinsert into entry values (1);\n' "$pg_address" >plan
	crash_and_hold pg
	coordinator --store "$store_url" --id t plan
	assert_status 75
	run_tool tpc-coord outcome --store "$store_url" t
	assert_status 66
	assert_stderr_has 'the name is free'
	resume pg
	run_tool tpc-coord run --log other --store "$store_url" --id t --retries 100 plan
	assert_status 0
	coordinator --store "$store_url" --id t plan
	assert_status 0
	assert_equal "$(pg 'select count(*) from entry')" 1
	printf 'ledger %s\n\t%s\n' "$pg_address" \
		'select pg_terminate_backend(pg_backend_pid()), pg_sleep(60);' >plan
	coordinator --store "$store_url" --id u plan
	assert_status 75
	assert_equal "$(tpc-coord list --store "$store_url" --all | cut -f2 | sort -u | xargs)" \
		'committed released'
}

has_prepared()
{
	[ -n "$(pg 'select gid from pg_prepared_xacts')" ]
}

@test "tpc-coord: an abort after a crash frees the name" {
	# shellcheck disable=SC2016 # expanded by the hook
	echo 'exec tail -f --pid=$PPID /dev/null' >on-prepare
	tpc-coord run --log log --id t --timeout 10m plan 3>&- &
	wait_until 60 has_prepared
	kill -KILL "$!"
	status=0
	wait "$!" || status=$?
	rm on-prepare
	assert_status 137
	run_tool tpc-coord resolve --log log --reason test --at "$pg_address" \
		"$(pg 'select gid from pg_prepared_xacts')" commit
	assert_status 1
	assert_stderr_has 'the transaction is undecided'
	coordinator --id t --retries 100 plan
	assert_status 0
	coordinator --id t plan
	assert_status 0
	assert_stderr_has 'already ran'
	entries 1
}

@test "tpc-coord: a misspelled parameter is refused before the name is used" {
	printf ':amount integer\nledger %s\n\tinsert into entry values (:amount);\n' \
		"$pg_address" >plan
	coordinator --id t -v amout=1 plan
	assert_status 65
	assert_stderr_has 'no participant uses the parameter amout'
	assert_stderr_has 'ledger: no value for :amount'
	coordinator --id t -v amount=1 -v spare=1 plan
	assert_status 0
}
