#!/usr/bin/env bats
# Transfers between PostgreSQL and MariaDB during crashes.
# shellcheck disable=SC2154 # set by run and by databases.bash
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/databases

setup_file()
{
	start_databases
}

teardown_file()
{
	stop_databases
}

# is_settled COMMAND...: succeed if the command reports a commit or a final abort.
is_settled()
{
	"$@" || [ $? = 1 ]
}

@test "tpc-coord: money moves once while databases and coordinators are killed" {
	local i moving move=(tpc-coord run --log log --retries 10 -v amount=10 plan --id)

	pg 'create table account(id int, balance int); insert into account values (1, 1000)'
	my 'create database books; create table books.account(id int, balance int);
		insert into books.account values (1, 1000)'
	{ cat "$db_dir/my.cnf"; echo database=books; } >shop.cnf
	cat >plan <<-END
		:amount integer
		ledger $pg_address
		  UPDATE account SET balance = balance - :amount WHERE balance >= :amount;
		  \\expect 1
		shop mysql:$PWD/shop.cnf
		  UPDATE account SET balance = balance + :amount;
	END

	for i in {1..8}; do
		"${move[@]}" "invoice-$i" 3>&- &
		moving=$!
		# Let the transfer run for a different time in each round; any moment is valid.
		timeout "0.0$i" tail --pid "$moving" -f /dev/null || :
		case $i in
		2 | 5) kill -KILL "$moving" 2>/dev/null || : ;;
		3) crash pg ;;
		6) crash my ;;
		esac
		wait_for pg my
		wait "$moving" || wait_until 60 is_settled "${move[@]}" "invoice-$i"
		# A transfer that was killed before its decision is aborted, and needs a new name.
		"${move[@]}" "invoice-$i" || wait_until 60 "${move[@]}" "invoice-$i-again"
	done
	tpc-coord recover --log log
	"${move[@]}" invoice-1
	run -1 tpc-coord run --log log -v amount=5000 plan
	run -65 tpc-coord run --log log --literal amount='10 WHERE false; --' plan
	assert_equal "$(pg 'select balance from account')" 920
	assert_equal "$(my 'select balance from books.account')" 1080
	assert_no_output pg 'select gid from pg_prepared_xacts'
	assert_no_output my 'xa recover'
}
