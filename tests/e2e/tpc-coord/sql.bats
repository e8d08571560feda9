#!/usr/bin/env bats
# SQL work that could escape its transaction through its syntax, its settings or the objects that it
# accesses. The reported outcome must always match the data.
# shellcheck disable=SC2154 # set by run and by databases.bash

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases
load ../../lib/coordinator

setup_file()
{
	can_run setup_file || return 0
	start_databases
	pg 'create table account(balance int)'
	my 'create database books; create table books.note(a text, b text);
		create database other; create table other.note(a text, b text)'
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	pg 'delete from account; insert into account values (1000)'
	my 'delete from books.note; delete from other.note'
	sqlite3 lite.db 'create table account(balance int); insert into account values (1000)'
	# A hook whose prepare exits with the status given as its work.
	cat >voter <<-'END'
		#!/bin/sh
		case $1 in
		prepare) read -r code && exit "$code" ;;
		list) echo 'tpc-answer: unsupported' ;;
		esac
	END
	chmod +x voter
}

# plan [NAME ADDRESS WORK]...
plan()
{
	while [ $# -gt 0 ]; do
		printf '%s %s\n\t%s\n' "$1" "$2" "${3//$'\n'/$'\n\t'}"
		shift 3
	done >plan
}

run_plan()
{
	run_tool tpc-coord run --log log plan
}

# gives pg|my|lite STATEMENT EXPECTED
gives()
{
	local got

	got=$("$1" "$2")
	[ "$got" = "$3" ] || fail "expected $3, but there is: $got" "$(show_run)"
}

lite()
{
	sqlite3 lite.db "$1"
}

# has_open PID FILE
has_open()
{
	[ -n "$(find "/proc/$1/fd" -lname "*/$2")" ]
}

@test "tpc-coord: SQLite work cannot attach another file" {
	cp lite.db other.db
	plan lite sqlite:lite.db "update account set balance = balance - 10;
		attach 'other.db' as o; update o.account set balance = balance + 10"
	run_plan
	assert_status 1
	assert_stderr_has 'lite: plan:3: not authorized'
	gives lite 'select balance from account' 1000
}

@test "tpc-coord: SQLite work cannot disable the journal or syncs" {
	for pragma in journal_mode=off 'main."Journal_Mode"(memory)' synchronous=0 \
		writable_schema=1; do
		plan lite sqlite:lite.db "pragma $pragma; update account set balance = 0"
		run_plan
		assert_status 1
		assert_stderr_has 'lite: plan:2: not authorized'
	done
	plan lite sqlite:lite.db 'pragma journal_mode; pragma user_version = 7'
	run_plan
	assert_status 0
	gives lite 'select balance from account; pragma user_version' $'1000\n7'
}

@test "tpc-coord: after waiting for a lock, SQLite runs the work once and with full syncs" {
	mkfifo statements
	sqlite3 lite.db <statements 3>&- 4>&- &
	exec 8>statements
	printf 'begin exclusive;\n.system touch locked\n' >&8
	wait_until 20 test -e locked
	plan lite sqlite:lite.db \
		'update account set balance = balance + (select * from pragma_synchronous)'
	tpc-coord run --log log --id waits plan 3>&- 4>&- 8>&- &
	wait_until 20 has_open "$!" lite.db
	exec 8>&-
	wait "$!"
	gives lite 'select balance from account' 1003
}

@test "tpc-coord: work that arrives after the commit has started is refused" {
	cat >slow <<-'END'
		#!/bin/sh
		case $1:$TPC_BRANCH in
		prepare:first) touch preparing; timeout 60 head -n 1 go >/dev/null ;;
		prepare:last) cat >work ;;
		list:) echo 'tpc-answer: unsupported' ;;
		esac
	END
	chmod +x slow
	mkfifo go
	start_serve --log log
	plan first exec:./slow x last exec:./slow early
	tpc-coord begin --log log --id late plan
	tpc-coord commit --log log late 3>&- 4>&- &
	wait_until 20 test -e preparing
	run_tool tpc-coord exec --log log late last more
	echo >go
	wait "$!"
	stop_serve
	assert_status 65
	assert_equal "$(cat work)" early
}

@test "tpc-coord: work with a NUL byte is refused" {
	start_serve --log log
	plan ledger "$pg_address" 'select 1' lite sqlite:lite.db 'select 1'
	tpc-coord begin --log log --id nul plan
	printf 'update account set balance = 0\0 where false' >work
	for name in ledger lite; do
		run -65 tpc-coord exec --log log nul "$name" <work
	done
	tpc-coord commit --log log nul
	stop_serve
	gives pg 'select balance from account' 1000
	gives lite 'select balance from account' 1000
}

@test "tpc-coord: a string literal continued on the next line cannot hide a COMMIT" {
	# shellcheck disable=SC2028 # the backslash is meant for the server
	echo "update account set balance = 0; select E'a'
		'\\''; commit; -- '" >work.sql
	printf 'ledger %s < work.sql\nno exec:./voter\n\t2\n' "$pg_address" >plan
	run_plan
	assert_status 1
	assert_stderr_has 'transaction control statements are not allowed: commit'
	gives pg 'select balance from account' 1000
}

@test "tpc-coord: the END of a function body is not mistaken for transaction control" {
	local create='create function one() returns int begin atomic select 1; end'

	plan ledger "$pg_address" "$create; end"
	run_plan
	assert_stderr_has 'transaction control statements are not allowed: end'
	plan ledger "$pg_address" "$create; update account set balance = one()"
	run_plan
	assert_status 0
	gives pg 'select balance from account' 1
}

@test "tpc-coord: MariaDB receives string literals unchanged in any sql_mode" {
	plan shop "$my_address" "set sql_mode = 'NO_BACKSLASH_ESCAPES';; -- from here on
		insert into books.note values ('C:\\', 'a;b;;c; -- d'); -- the end"
	run_plan
	assert_status 0
	gives my 'select b from books.note' 'a;b;;c; -- d'
	plan shop "$my_address" "update books.note set b = 'it\\'s;;'; /* the end */"
	run_plan
	assert_status 0
	gives my 'select b from books.note' "it's;;"
}

@test "tpc-coord: work without a statement keeps the earlier changes in MariaDB" {
	start_serve --log log
	plan shop "$my_address" "insert into books.note values ('a', 'b')"
	tpc-coord begin --log log --id empty plan
	tpc-coord exec --log log empty shop '/* nothing */'
	tpc-coord commit --log log empty
	stop_serve
	gives my 'select b from books.note' b
}

@test "tpc-coord: without standard_conforming_strings, a backslash cannot hide a COMMIT" {
	local old="$pg_address options=-cstandard_conforming_strings=off"

	plan ledger "$old" "update account set balance = 0; select 'it\\'s'; commit -- '" \
		no exec:./voter 2
	run_plan
	assert_status 1
	assert_stderr_has 'a quote cannot be escaped with a backslash'
	gives pg 'select balance from account' 1000
	plan ledger "$pg_address" "update account set balance = length('C:\\' || '; commit')"
	run_plan
	assert_status 0
	gives pg 'select balance from account' 11
}

@test "tpc-coord: a quote that is escaped with a backslash is refused with that reason" {
	for sql in "'a\\'' -- '; delete from account" "'a\\';b'" "'a\\'b\\'c'" "'a\\'; end'"; do
		echo "set standard_conforming_strings = off; select $sql" >work
		plan ledger "$pg_address" "$(<work)"
		for _ in inline file; do
			run_plan
			((status != 0)) || fail "$(show_run)"
			assert_stderr_has 'a quote cannot be escaped with a backslash'
			echo "ledger $pg_address < work" >plan
		done
	done
	gives pg 'select balance from account' 1000
}

# In SJIS, the second byte of this character equals a backslash.
@test "tpc-coord: a client encoding cannot hide a COMMIT" {
	for rest in '' '; begin' '; select 1/0'; do
		plan ledger "$pg_address client_encoding=SJIS" \
			"update account set balance = 0; select E'"$'\x95\x5c'"'; commit$rest -- '"
		run_plan
		assert_status 1
		assert_stderr_has 'cannot insert multiple commands'
		gives pg 'select balance from account' 1000
	done
}

@test "tpc-coord: a transaction's choice of database and role does not leak into the next" {
	local look="insert into books.note values (database(), nullif(current_role(), 'NONE'))"

	my "create role clerk; create user teller@localhost identified by 'secret';
		grant all on *.* to teller@localhost; grant clerk to teller@localhost"
	sed 's/^user=.*/user=teller\npassword=secret/' "$db_dir/my.cnf" >none.cnf
	printf 'database=books\n' | cat none.cnf - >books.cnf
	start_serve --log log
	for file in none books; do
		for work in 'use other' "$look" 'set role clerk' "$look" 'USE other' "$look"; do
			plan shop "mysql:$file.cnf" "$work"
			tpc-coord commit --log log "$(tpc-coord begin --log log plan)"
		done
	done
	stop_serve
	gives my 'select a, b, count(*) from books.note group by a, b' \
		$'NULL\tNULL\t3\nbooks\tNULL\t3'
}

@test "tpc-coord: a change to a foreign table is not treated as read-only" {
	pg "create extension postgres_fdw; create server far foreign data wrapper postgres_fdw
		options (host '$db_dir', port '5439', dbname 'postgres');
		create user mapping for test server far options (user 'test');
		create foreign table far(balance int) server far options (table_name 'account')"
	plan ledger "$pg_address" 'update far set balance = 0' \
		lite sqlite:lite.db 'update account set balance = 0'
	run_plan
	assert_status 1
	assert_stderr_has 'ledger: cannot change a foreign table'
	plan ledger "$pg_address" 'update far set balance = 0' no exec:./voter 2
	run_plan
	assert_status 1
	gives pg 'select balance from account' 1000
	plan ledger "$pg_address" 'select * from far' yes exec:./voter 0
	run_plan
	assert_status 0
}

@test "tpc-coord: a cursor WITH HOLD cannot write when its read-only branch ends" {
	pg "create function spend() returns int language sql
		as 'update account set balance = 0 returning 1'"
	plan ledger "$pg_address" 'declare c cursor with hold for select spend()' no exec:./voter 2
	run_plan
	assert_status 1
	gives pg 'select balance from account' 1000
}

@test "tpc-coord: NOTIFY is not treated as read-only" {
	for work in 'NOTIFY paid' "select pg_notify('paid', '')"; do
		plan ledger "$pg_address" "$work" yes exec:./voter 0
		run_plan
		assert_status 1
		assert_stderr_has 'ledger: cannot PREPARE a transaction that has executed LISTEN'
		plan ledger "$pg_address" "$work" # a single participant commits in one phase
		run_plan
		assert_status 0
	done
}

@test "tpc-coord: exec prints the rows, warnings and failures of database servers" {
	start_serve --log log
	plan ledger "$pg_address" '' shop "$my_address" ''
	sed -i '1i :v text' plan
	tpc-coord begin --log log --id t --timeout 10m -v "v=it's" plan
	for name in ledger shop; do
		run --separate-stderr tpc-coord exec --log log -j t "$name" 'select :v a, null b'
		[[ $output == '{"a":"it'\''s","b":null}' ]]
	done
	run --separate-stderr tpc-coord exec --log log t ledger \
		<<<$'select 1;\ndo $$ begin raise warning \'careful\'; end $$'
	[[ $status == 0 && $output == 1 ]]
	assert_stderr_has 'ledger: line 2: careful'
	run --separate-stderr tpc-coord exec --log log t ledger <<<$'select 1;\nselect 1 / 0'
	[[ $status == 1 && $output == '' ]]
	assert_stderr_has 'ledger: line 2: division by zero (SQLSTATE 22012)'
	stop_serve
}
