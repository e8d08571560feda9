#!/usr/bin/env bats
# Transactions over PostgreSQL and MariaDB while an asynchronous PostgreSQL standby is promoted. The
# promoted standby takes over the address of the primary.
# shellcheck disable=SC2154 # set by run, store.bash and databases.bash
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/databases
load ../../lib/standby
load ../../lib/coordinator

setup_file()
{
	start_databases
	pg 'create table account(id int primary key, balance int); create table other(n int);
		create user clerk; grant all on account to clerk'
	my 'create database books; create table books.account(id int primary key, balance int)'
}

teardown_file()
{
	stop_databases
}

setup()
{
	local branch

	setup_directory
	allow_participants "$pg_address" "$my_address"
	for branch in $(pg 'select gid from pg_prepared_xacts'); do # left by a failed test
		pg "rollback prepared '$branch'"
	done
	pg 'delete from account; insert into account values (1, 100)'
	my 'delete from books.account; insert into books.account values (1, 100)'
	write_plan "$pg_address"
}

teardown()
{
	[ -z "${standby_pid:-}" ] || stop_standby
	[ -z "${server:-}" ] || kill "$server"
	[ -z "${store_pid:-}" ] || stop_store "$store_pid"
}

# write_plan ADDRESS: a transfer from the ledger to the shop, which first waits for the gate.
write_plan()
{
	printf 'ledger %s\n\t%s\nshop %s\n\t%s\n' \
		"$1" 'update account set balance = balance - 10' "$my_address" \
		"do get_lock('gate', 120); update books.account set balance = balance + 10" >plan
}

# has LEDGER SHOP: these are the balances, and no branch is prepared.
has()
{
	local money

	money=$(pg 'select balance from account; select gid from pg_prepared_xacts')/$(
		my 'select balance from books.account; xa recover')
	[ "$money" = "$1/$2" ] || fail "expected $1/$2, but found: $money" "$(show_run)"
}

close_gate()
{
	my "do get_lock('gate', 120); select sleep(120)" >/dev/null 2>&1 3>&- 4>&- &
	wait_until 60 is_true my "select is_used_lock('gate') is not null"
}

open_gate()
{
	my "kill is_used_lock('gate')"
}

# start_transfer OPTION...: returns when the ledger is prepared. The shop waits for open_gate.
start_transfer()
{
	close_gate
	tpc-coord run --log log -t 120 "$@" plan >out 2>err 3>&- 4>&- &
	coordinator=$!
	wait_until 60 is_true pg 'select count(*) = 1 from pg_prepared_xacts'
}

# The primary dies with the prepared branch, the shop commits, and then the coordinator dies.
lose_primary_and_coordinator()
{
	crash_and_hold pg
	open_gate
	wait_until 60 is_true my 'select balance = 110 from books.account'
	kill -KILL "$coordinator"
	wait "$coordinator" || :
}

reuse_transaction_ids()
{
	pg "$(printf 'begin; insert into other values (1); commit;%.0s' {1..20})"
}

@test "tpc-coord: a branch that the promoted standby never received is a mixed outcome" {
	start_standby
	cut_replication
	start_transfer --id move
	lose_primary_and_coordinator
	promote
	reuse_transaction_ids
	run_tool tpc-coord recover --log log
	assert_status 123
	assert_output_is $'move\tmixed\t-'
	has 100 110
}

@test "tpc-coord: a commit that reached the promoted standby needs its timeline history" {
	write_plan "${pg_address/user=test/user=clerk}"
	start_standby
	start_transfer --id move
	pg "commit prepared '$(pg 'select gid from pg_prepared_xacts')'"
	cut_replication
	lose_primary_and_coordinator
	promote
	cp -a log copy
	run_tool tpc-coord recover --log copy
	assert_status 123
	assert_stderr_has 'cannot tell whether the branch was committed or lost'
	pg 'grant execute on function pg_read_file(text) to clerk'
	run_tool tpc-coord recover --log log
	assert_status 0
	assert_output_is $'move\tcommitted\t-'
	has 90 110
}

# The transfer commits everywhere, but the promoted standby has only received the PREPARE.
commit_and_lose_commit()
{
	start_standby
	start_transfer "$@"
	cut_replication
	open_gate
	wait "$coordinator"
	has 90 110
	crash_and_hold pg
	promote
	is_true pg 'select count(*) = 1 from pg_prepared_xacts'
}

@test "tpc-coord: a committed branch that reappears after a promotion is committed again" {
	commit_and_lose_commit
	run_tool tpc-coord orphans --log log
	assert_status 1
	run_tool tpc-coord recover --log log
	assert_status 0
	assert_stderr_has 'committed branches that reappeared after their commit: 1'
	has 90 110
}

@test "tpc-coord --store: another host commits a branch that reappears after a promotion" {
	start_store paxosd
	commit_and_lose_commit --store "$store_url"
	run_tool tpc-coord recover --store "$store_url" --log other
	assert_status 0
	assert_stderr_has 'is now committed'
	has 90 110
}

@test "tpc-coord --store: every host learns that a promotion has lost a branch" {
	start_store paxosd
	compile_preload old_clock
	start_standby
	cut_replication
	touch old # by the clock of the other hosts, the coordinator is overdue
	OLD_CLOCK=$PWD/old LD_PRELOAD=$PWD/old_clock.so \
		start_transfer --store "$store_url" --id move
	lose_primary_and_coordinator
	promote
	reuse_transaction_ids
	run -123 tpc-coord recover --store "$store_url" --log other
	run -123 tpc-coord run --store "$store_url" --log third --id move plan
	has 100 110
}

# Make the service "ledger" lead to the server with this port.
direct_ledger_to()
{
	printf '[ledger]\nhost=%s\nport=%s\nuser=test\ndbname=postgres\n' "$db_dir" "$1" >services
	export PGSERVICEFILE=$PWD/services
}

@test "tpc-coord: a standby at the address does not prove that a branch is gone" {
	start_standby
	pg_address=${pg_address/5439/5440} wait_for pg
	direct_ledger_to 5439
	write_plan pg:service=ledger
	start_transfer --id move
	kill -KILL "$coordinator"
	wait "$coordinator" || :
	open_gate
	direct_ledger_to 5440
	run_tool tpc-coord recover --log log -t 1
	assert_status 75
	run -3 tpc-coord orphans --log log --list "${pg_address/5439/5440}"
	direct_ledger_to 5439
	run -0 tpc-coord recover --log log
	has 100 100

	tpc-coord run --log log -t 120 plan
	direct_ledger_to 5440
	run -75 tpc-coord recover --log log -t 1
	run_tool tpc-coord orphans --log log -t 120
	assert_status 3
	assert_stderr_has 'the server is a standby'
}

@test "tpc-coord: recovery accepts a standby from which transactions only read" {
	local standby=${pg_address/5439/5440}

	start_standby
	pg_address=$standby wait_for pg
	printf 'copy %s\n\tselect 1\n' "$standby" >>plan
	start_transfer --id move
	kill -KILL "$coordinator"
	wait "$coordinator" || :
	open_gate
	run -0 tpc-coord recover --log log
	run -0 tpc-coord orphans --log log -t 120 "$standby"
	run -0 tpc-coord orphans --log log -t 120 "$standby target_session_attrs=standby"
	has 100 100
}

@test "tpc-coord serve: leaves a standby once the address leads to the primary again" {
	start_standby
	pg_address=${pg_address/5439/5440} wait_for pg
	direct_ledger_to 5439
	after_prepare "kill -KILL \$PPID" ledger pg:service=ledger 'delete from account' >plan
	run -137 tpc-coord run --log log -t 120 --jobs 1 plan
	direct_ledger_to 5440
	start_serve --log log 2>served
	wait_until 60 grep -q 'rollback failed: the server is a standby' served
	direct_ledger_to 5439
	wait_until 60 is_true pg 'select count(*) = 0 from pg_prepared_xacts'
	has 100 100
}
