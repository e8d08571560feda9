#!/usr/bin/env bats
# Databases with the settings of managed servers: lazy flushing, standbys, and few privileges.
# shellcheck disable=SC2154 # set by run and by databases.bash
# shellcheck disable=SC2016 # eval expands the conditions
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases
load ../../lib/dies
load ../../lib/standby
load ../../lib/store

setup_file()
{
	start_databases
	my 'create database books; create table books.sale(id int)'
	pg 'create table sale(id int)'
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	mkdir state
	export HOOK_DIR=$PWD/state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" hook
	printf '%s\n' 'one exec:./hook' ' hello' "shop $my_address" \
		' insert into books.sale values (1)' 'two exec:./hook' ' world' >plan
}

teardown()
{
	[ -z "${standby_pid:-}" ] || stop_standby
	[ -z "${store_pid:-}" ] || stop_store "$store_pid"
}

# end_unconfirmed_branch commit|rollback
# Leave a decided transaction whose commit the server has not confirmed, and end the branch there.
# Whether a crash loses a branch depends on the server's timer, so the test decides instead.
end_unconfirmed_branch()
{
	needs_strace
	tpc-coord run --log log -t 10m plan # registers the participants
	HOOK_TRACE='prepare:two signal=KILL' run -137 \
		tpc-coord run --log log -t 10m --jobs 1 --id x plan
	branch=$(my 'xa recover' |
		awk '{ printf "\"%s\", \"%s\"", substr($4, 1, $2), substr($4, $2 + 1) }')
	wait_until 60 my "xa $1 $branch"
}

@test "tpc-coord: a server that flushes lazily causes a warning" {
	run_tool tpc-coord run --log log -t 10m plan
	assert_status 0
	[ -z "$stderr" ]
	for setting in 0 2; do
		my "set global innodb_flush_log_at_trx_commit = $setting"
		run_tool tpc-coord run --log log -t 10m plan
		assert_status 0
		assert_stderr_has 'set innodb_flush_log_at_trx_commit = 1'
	done
	my 'set global innodb_flush_log_at_trx_commit = 1'
}

# bats test_tags=ci
@test "tpc-coord: a branch that is missing after a lazy server's restart is not called committed" {
	my 'set global innodb_flush_log_at_trx_commit = 0'
	end_unconfirmed_branch rollback
	my 'set global innodb_flush_log_at_trx_commit = 1; insert into books.sale values (2)'
	# The server's start is known to the second.
	wait_until 60 eval '(($(my "show status like \"Uptime\"" | cut -f 2) > 1))'
	crash my
	wait_for my
	run_tool tpc-coord recover --log log -t 10m
	assert_status 123
	assert_stderr_has 'cannot tell whether the branch was committed or lost'
}

# bats test_tags=ci
@test "tpc-coord: an unconfirmed commit counts if a lazy server has not restarted" {
	my 'set global innodb_flush_log_at_trx_commit = 2'
	end_unconfirmed_branch commit
	my 'set global innodb_flush_log_at_trx_commit = 1'
	run_tool tpc-coord recover --log log -t 10m
	assert_status 0
}

# bats test_tags=ci
@test "tpc-coord: an unconfirmed commit counts after the restart of a server that flushes" {
	my 'set global innodb_flush_log_at_trx_commit = 1'
	end_unconfirmed_branch commit
	crash my
	wait_for my
	run_tool tpc-coord recover --log log -t 10m
	assert_status 0
}

@test "tpc-coord: a missing XA_RECOVER_ADMIN has a hint" {
	[ -n "${TEST_MYSQLD:-}" ] || skip 'needs MySQL'
	my 'create user clerk; grant all on books.* to clerk'
	sed s/user=root/user=clerk/ "$db_dir/my.cnf" >clerk.cnf
	run_tool tpc-coord run --log log -t 10m - <<<$'shop mysql:clerk.cnf\n\tselect 1'
	assert_stderr_has 'GRANT XA_RECOVER_ADMIN'
}

# reads_from ADDRESS t|f: a query at the address finds that it is on a standby, or not.
reads_from()
{
	printf '%s\n' "db $1" " select 1 where pg_is_in_recovery() = '$2';" ' \expect 1' >plan
	run_tool tpc-coord run --log log -t 10m plan
	assert_status 0
}

# bats test_tags=ci
@test "tpc-coord: a list of hosts leads to the primary, unless it says otherwise" {
	start_standby
	pg_address=${pg_address/5439/5440} wait_for pg
	both="$pg_address host=$db_dir,$db_dir port=5440,5439"
	reads_from "$both" f
	reads_from "$both target_session_attrs=any" t
	reads_from "${pg_address/5439/5440}" t

	# The first server answers, but has no connection left for this role.
	pg 'create role clerk login connection limit 1'
	standby=("$pg_bin/psql" -X -h "$db_dir" -p 5440 -U clerk postgres)
	wait_until 60 "${standby[@]}" -c 'select 1'
	mkfifo idle
	wait_until 60 "${standby[@]}" -c '\! touch occupied; read -r _ <idle' 3>&- &
	wait_until 60 test -e occupied
	run_tool tpc-coord run --log log -t 10m - <<<"db $both user=clerk"$'\n\tselect 1'
	echo >idle
	assert_status 0
	run_tool tpc-coord run --log log -t 10m - <<<"db $both user=absent"$'\n\tselect 1'
	assert_status 1
	assert_stderr_has '"absent" does not exist'
}

has_two_sales()
{
	assert_equal "$(pg 'select count(*) from sale')/$(my 'select count(*) from books.sale')" 2/2
	pg 'delete from sale'
	my 'delete from books.sale'
}

# bats test_tags=ci
@test "tpc-coord --store: a script of named transactions resumes after a kill at any step" {
	my 'delete from books.sale'
	printf '%s\n' "ledger $pg_address" ' insert into sale values (1)' "shop $my_address" \
		' insert into books.sale values (1)' >plan
	start_store paxosd
	allow_participants "$pg_address" "$my_address"
	script_dies_everywhere has_two_sales --store "$store_url"
}
