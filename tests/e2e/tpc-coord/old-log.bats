#!/usr/bin/env bats
# A snapshot of the log is put back. It was made during transaction x, which later committed in
# the database "one", and is still prepared in the database "two".
# shellcheck disable=SC2154 # set by run and by databases.bash
# shellcheck disable=SC2016 # the hook contains literal dollar signs
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases
load ../../lib/coordinator

setup_file()
{
	start_databases
	pg 'create table done(gid text)'
	pg 'create database two'
	pg_two 'create table done(gid text)'
}

teardown_file()
{
	stop_databases
}

teardown()
{
	end_jobs
}

pg_two()
{
	pg_address="$pg_address dbname=two" pg "$1"
}

setup()
{
	local branch

	setup_directory
	open_two
	for branch in $(pg 'select gid from pg_prepared_xacts'); do # left by an earlier test
		pg_two "rollback prepared '$branch'"
	done
	pg 'delete from done'
	pg_two 'delete from done'
	mkdir state
	export HOOK_DIR=$PWD/state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" hook
	printf '%s\n' 'a exec:./hook' ' hello' 'b exec:./hook' ' world' >hooks
	tpc-coord run --log log hooks
}

close_two()
{
	pg "alter database two allow_connections false"
	pg "select pg_terminate_backend(pid, 60000) from pg_stat_activity where datname = 'two'"
}

open_two()
{
	pg 'alter database two allow_connections true'
}

is_prepared_twice()
{
	assert_equal "$(pg 'select count(*) from pg_prepared_xacts')" 2
}

# Copy the log to "old" while x is undecided, and then let x commit while "two" is down.
copy_during_x()
{
	local insert=" insert into done values ('x')"

	mkfifo vote
	printf '%s\n' '#!/bin/sh' '[ "$1" != prepare ] || read -r _ <vote' \
		'[ "$1" != list ] || echo tpc-answer: unsupported' >gate
	chmod +x gate
	printf '%s\n' "one $pg_address" "$insert" "two $pg_address dbname=two" "$insert" \
		'gate exec:./gate' ' wait' >plan
	tpc-coord run --log log --id x -t 10m plan 3>&- &
	wait_until 60 is_prepared_twice
	cp -a log old
	close_two
	echo >vote
	wait_until 60 has x ''
	kill -KILL "$!"
	wait "$!" || :
}

# Leave a prepared branch of a later process at the hook, and put the old copy back.
restore_after_later_crash()
{
	tpc-coord run --log log hooks
	HOOK_KILL=commit:a run -137 tpc-coord run --log log --id later hooks
	restore_snapshot old
}

# has ONE [TWO]: assert what the databases have committed. An empty TWO is not checked.
has()
{
	assert_equal "$(pg 'select gid from done')" "$1"
	[ -z "$2" ] || assert_equal "$(pg_two 'select gid from done')" "$2"
}

assert_x_is_left_in_doubt()
{
	run_tool tpc-coord recover --log log
	assert_equal "$(pg 'select database from pg_prepared_xacts')" two
	assert_status 65
	assert_stderr_has 'x: the transaction may have committed: its log is a copy'
}

@test "old log: an undecided transaction stays in doubt until an operator commits it" {
	copy_during_x
	restore_after_later_crash
	open_two
	assert_x_is_left_in_doubt
	rm state/tpc.* # no participant shows any more that the log is an old copy
	assert_x_is_left_in_doubt
	assert_x_is_left_in_doubt
	run -120 tpc-coord run --log log --id x -t 10m plan
	run_tool tpc-coord resolve --log log --reason 'one has it' x commit
	assert_status 0
	assert_output_is $'x\tcommitted\t-'
	has x x
	tpc-coord recover --log log
	tpc-coord run --log log --id x plan
	has x x
	tpc-coord run --log log hooks
}

@test "old log: an abort that was presumed before the evidence came is not carried on" {
	copy_during_x
	restore_after_later_crash
	mv hook away
	run_tool tpc-coord recover --log log
	assert_status 75
	assert_output_is $'x\taborted\tpending:two'
	mv away hook
	open_two
	assert_x_is_left_in_doubt
	run -120 tpc-coord outcome --log log x
	start_serve --log log
	run_tool tpc-coord resolve --log log --reason 'one has it' x commit
	assert_status 0
	stop_serve
	has x x
	tpc-coord outcome --log log x
}

@test "old log: the manual's steps keep a commit if nothing shows that the log is a copy" {
	local branch

	copy_during_x
	open_two
	mv log original
	mkdir -m 700 log
	run_tool tpc-coord orphans --log log --list "$pg_address dbname=two"
	branch=$(pg 'select gid from pg_prepared_xacts')
	assert_output_has "$branch"
	tpc-coord resolve --log log "$branch" commit --at "$pg_address dbname=two" --reason test
	rm -r log
	mv original log
	restore_snapshot old
	tpc-coord recover --log log
	has x x
}
