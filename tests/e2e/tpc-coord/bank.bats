#!/usr/bin/env bats
# Concurrent transfers with hostile values, missing accounts and overdrafts, while coordinators and
# databases are killed and standbys are promoted. tests/lib/models/bank_model.py keeps the truth.
#
#	COMMITS=200 dev/test/run-bats tpc-coord/bank      more transfers between two faults
# shellcheck disable=SC2154 # set by run and by databases.bash
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases
load ../../lib/standby

setup_file()
{
	start_databases
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	pg 'drop table if exists account, journal; create table journal(gid text, memo bytea);
		create table account(id int primary key, balance int);
		insert into account select i, 100 from generate_series(0, 5) i'
	my 'drop database if exists books; create database books; use books;
		create table journal(gid text, memo blob);
		create table account(id int primary key, balance int);
		insert into account select seq, 100 from seq_0_to_5'
	write_plan "a $pg_address" '' "b $my_address" books. >from-pg.plan
	write_plan "b $my_address" books. "a $pg_address" '' >from-my.plan
}

teardown()
{
	touch stop
	[ -z "${standby_pid:-}" ] || stop_standby
	end_jobs
}

# write_plan PAYER SCHEMA PAYEE SCHEMA. The two plans lock in opposite orders, so they can deadlock.
write_plan()
{
	cat <<-END
		:amount integer
		:payer integer
		:payee integer
		:gid text
		:memo bytes
		$1
		  UPDATE ${2}account SET balance = balance - :amount
		    WHERE id = :payer AND balance >= :amount;
		  \\expect 1
		  INSERT INTO ${2}journal VALUES (:gid, :memo);
		$3
		  UPDATE ${4}account SET balance = balance + :amount WHERE id = :payee;
		  \\expect 1
		  INSERT INTO ${4}journal VALUES (:gid, :memo);
	END
}

open_bank()
{
	local name

	tellers=()
	for name in w x y z; do
		"$HOLDFAST_SOURCE/tests/lib/models/bank_model.py" work "$name" 3>&- 4>&- &
		tellers+=("$!")
	done
	touch w.ledger
}

commit_count()
{
	cat ./*.ledger | grep -c '"status": 0' || :
}

# Recovery runs as it would as a service, to release the locks of killed coordinators.
has_commits()
{
	tpc-coord recover -t 5s --log log || :
	(($(commit_count) >= $1))
}

do_business()
{
	wait_until 200 has_commits $(($(commit_count) + ${COMMITS:-8})) ||
		fail "$(sort errors | uniq -c | sort -rn | head -n 20)"
}

is_recovered()
{
	local code=0

	tpc-coord recover -t 5s --log log || code=$?
	[[ $code == 0 || $code == 123 ]] &&
		[ -z "$(pg 'select gid from pg_prepared_xacts')$(my 'xa recover')" ]
}

audit()
{
	touch stop
	wait "${tellers[@]}"
	wait_until 120 is_recovered
	tpc-coord list --log log | awk '$2 == "mixed" { print $1 }' >reported
	pg "select gid, encode(memo, 'hex') from journal" >pg.journal
	my 'select gid, hex(memo) from books.journal' >my.journal
	pg 'select * from account' >pg.balances
	my 'select * from books.account' >my.balances
	"$HOLDFAST_SOURCE/tests/lib/models/bank_model.py" check
}

@test "tpc-coord: a bank loses nothing in crashes and a failover to a synchronous standby" {
	start_standby
	pg "alter system set synchronous_standby_names = '*'"
	pg 'select pg_reload_conf()'
	wait_until 60 is_true pg "select count(*) = 1 from pg_stat_replication
		where sync_state = 'sync'"
	open_bank
	do_business
	crash my
	do_business
	crash pg
	do_business
	crash_and_hold pg
	stop_standby
	promote
	do_business
	audit
	[ ! -s reported ]
}

@test "tpc-coord: a bank learns of every transfer that a lagging standby has lost" {
	start_standby
	open_bank
	do_business
	cut_replication
	do_business
	crash_and_hold pg
	promote
	do_business
	audit
	[ -s reported ]

	# Without the reports, the same data fails the check.
	: >reported
	run -1 "$HOLDFAST_SOURCE/tests/lib/models/bank_model.py" check
}
