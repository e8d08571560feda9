#!/usr/bin/env bats
# What is special about MariaDB and MySQL: DDL, non-transactional tables, and the server's identity.
# shellcheck disable=SC2154 # set by run and by databases.bash
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/databases

setup_file()
{
	start_databases
	my 'create database books; use books; create table safe(id int primary key);
		create table myisam(id int primary key) engine=MyISAM;
		create table heap(id int primary key) engine=MEMORY'
	echo database=books >>"$db_dir/my.cnf"
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	my 'delete from safe; delete from myisam; delete from heap'
}

# plan STATEMENT...: write a plan whose work starts on line 2.
plan()
{
	echo "shop $my_address" >plan
	printf '\t%s;\n' "$@" >>plan
}

@test "tpc-coord: the deadline holds while MariaDB sends rows faster than they are read" {
	needs_strace
	table=information_schema.collations
	plan "select repeat('x', 100) from $table a, $table b, $table c, $table d, $table e"
	# The delay lets the server refill the socket before each read.
	run_tool strace -f -o /dev/null -e trace=recvfrom -e inject=recvfrom:delay_exit=20000 \
		timeout -s KILL 20 tpc-coord run --log log --timeout 2s plan
	assert_status 124
}

@test "tpc-coord: the deadline holds while MariaDB sends results without rows" {
	needs_strace
	my $'delimiter //\ncreate procedure books.spin() loop select 1 from dual where 0; end loop'
	plan 'call spin()'
	run_tool strace -f -o /dev/null -e trace=recvfrom -e inject=recvfrom:delay_exit=20000 \
		timeout -s KILL 20 tpc-coord run --log log --timeout 2s plan
	assert_status 124
}

@test "tpc-coord: DDL on MariaDB is explained, with its file and line" {
	printf 'insert into safe values (1);\n\nalter table safe add note text;\n' >change.sql
	echo "shop $my_address < change.sql" >plan
	run_tool tpc-coord run --log log plan
	assert_status 1
	assert_stderr_has 'change.sql:3: MySQL and MariaDB cannot run DDL'
	assert_stderr_has 'commit implicitly'
	assert_no_output my 'select * from safe'
}

@test "tpc-coord: a write to a non-transactional table causes a warning, but a read does not" {
	plan 'insert into safe select id from myisam'
	run_tool tpc-coord run --log log plan
	assert_status 0
	[ -z "$stderr" ]
	plan 'select 1' 'insert into myisam values (:id)'
	sed -i '1i :id integer' plan
	run_tool tpc-coord run --log log -v id=1 plan
	assert_status 0
	assert_stderr_has 'plan:4: '
	assert_stderr_has 'a change to a non-transactional table cannot be rolled back'
}

# leaves_change [OPTION]...: assert that the plan does not abort cleanly.
leaves_change()
{
	run_tool tpc-coord run --log log "$@" plan
	assert_status 123
	assert_stderr_has 'non-transactional table (MyISAM, Aria or MEMORY) were not rolled back'
	assert_no_output my 'select * from safe; xa recover'
}

# bats test_tags=ci
@test "tpc-coord: an abort that leaves a change to a non-transactional table is not clean" {
	plan 'insert into heap values (1)' 'insert into safe values (1)' 'select nothing'
	leaves_change
	assert_stderr_has "plan:4: Unknown column 'nothing'"
	plan 'insert into myisam values (1), (1)' # fails after its first row
	leaves_change
	plan 'insert into myisam values (2)'
	printf 'ledger %s\n\tselect 1 / 0\n' "$pg_address" >>plan
	leaves_change
}

is_asleep()
{
	[ -n "$(my "select id from information_schema.processlist where state = 'User sleep'")" ]
}

# bats test_tags=ci
@test "tpc-coord: an outage after a change to a non-transactional table uses up the name" {
	plan 'insert into myisam values (1)' 'select sleep(600)'
	tpc-coord run --log log --id t --timeout 10m plan 3>&- &
	wait_until 60 is_asleep
	crash_and_hold my
	status=0
	wait "$!" || status=$?
	resume my
	wait_for my
	assert_status 123
	run_tool tpc-coord run --log log --id t plan
	assert_status 123
	assert_stderr_has 'already ran'
}

# bats test_tags=ci
@test "tpc-coord: a dry run that changes a non-transactional table is not clean" {
	plan 'insert into myisam values (1)' 'insert into safe values (1)'
	leaves_change --dry-run
}

@test "tpc-coord: a write to a non-transactional table that MySQL refuses is a clean abort" {
	[ -n "${TEST_MYSQLD:-}" ] || skip 'only MySQL enforces GTID consistency'
	plan 'insert into safe values (1)' 'insert into myisam values (1)'
	run_tool tpc-coord run --log log plan
	assert_status 1
	assert_stderr_has 'plan:3: Statement violates GTID consistency'
	assert_no_output my 'select * from myisam'
}

@test "tpc-coord: the manual's init-command lets MySQL compare a column with a user variable" {
	[ -n "${TEST_MYSQLD:-}" ] || skip 'only MySQL has another default collation than the client'
	# This is MySQL's default collation, which the build of conda-forge changes.
	my "create table names(name varchar(9) collate utf8mb4_0900_ai_ci);
		insert into names values ('a')"
	cp "$db_dir/my.cnf" my.cnf
	my_address=mysql:my.cnf plan "set @v = 'a'" "update names set name = 'Zoë' where name = @v"
	run_tool tpc-coord run --log log plan
	assert_status 1
	assert_stderr_has 'Illegal mix of collations'
	echo 'init-command="SET NAMES utf8mb4"' >>my.cnf
	tpc-coord run --log log plan
	assert_equal "$(my 'select hex(name) from names')" 5A6FC3AB
}

@test "tpc-coord: a user with the documented privileges can commit" {
	my 'create user clerk@localhost; grant select, insert on books.* to clerk@localhost'
	[ -z "${TEST_MYSQLD:-}" ] || my 'grant xa_recover_admin on *.* to clerk@localhost'
	sed s/user=root/user=clerk/ "$db_dir/my.cnf" >clerk.cnf
	my_address=mysql:clerk.cnf plan 'insert into safe values (1)'
	run_tool tpc-coord run --log log plan
	assert_status 0
	assert_equal "$(my 'select * from safe')" 1
}

# bats test_tags=ci
@test "tpc-coord: recovery commits and rolls back although autocommit is off" {
	mkdir state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" hook
	export HOOK_DIR=$PWD/state
	cp "$db_dir/my.cnf" my.cnf
	echo 'init-command="SET autocommit = 0"' >>my.cnf
	my_address=mysql:my.cnf plan 'insert into safe values (1)'
	echo 'gate exec:./hook' >>plan
	HOOK_KILL=commit:gate run -137 tpc-coord run --log log plan
	tpc-coord recover --log log
	# shellcheck disable=SC2016 # expanded by the hook
	after_prepare 'kill -KILL $PPID' shop mysql:my.cnf 'insert into safe values (2)' >plan
	run -137 tpc-coord run --log log --jobs 1 plan
	tpc-coord recover --log log
	assert_equal "$(my 'select * from safe; xa recover')" 1
}

# bats test_tags=ci
@test "tpc-coord: sql_select_limit=0 hides neither a prepared branch nor a lasting change" {
	cp "$db_dir/my.cnf" my.cnf
	echo 'init-command="SET sql_select_limit = 0"' >>my.cnf
	# shellcheck disable=SC2016 # expanded by the hook
	after_prepare 'kill -KILL $PPID' shop mysql:my.cnf 'insert into safe values (1)' >plan
	run -137 tpc-coord run --log log --jobs 1 plan
	tpc-coord recover --log log
	assert_no_output my 'select * from safe; xa recover'
	my_address=mysql:my.cnf plan 'insert into myisam values (1), (1)'
	leaves_change
}

# replace_data OLD [NEW]: move the held server's data to OLD, and resume with NEW or new data.
replace_data()
{
	mv "$db_dir/my" "$db_dir/$1"
	if [ $# = 2 ]; then mv "$db_dir/$2" "$db_dir/my"; else make_my; fi
	resume my
	wait_for my
}

# bats test_tags=ci
@test "tpc-coord: a re-initialized MariaDB server is not mistaken for the original" {
	mkdir state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" hook
	export HOOK_DIR=$PWD/state
	plan 'insert into safe values (1)'
	echo 'gate exec:./hook' >>plan
	HOOK_KILL=commit:gate run_tool tpc-coord run --log log --id move plan
	assert_status 137
	crash_and_hold my
	sed -i /^database=/d "$db_dir/my.cnf"
	replace_data old
	run_tool tpc-coord recover --log log
	assert_status 75
	assert_stderr_has 'a different server is now at this address'
	crash_and_hold my
	replace_data new old
	run_tool tpc-coord recover --log log
	assert_status 0
	assert_equal "$(my 'select * from books.safe')" 1
}
