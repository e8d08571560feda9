#!/usr/bin/env bats
# PostgreSQL roles: work that changes its role, and a coordinator that lacks a privilege.
# shellcheck disable=SC2154 # set by run and by databases.bash
# shellcheck disable=SC2016 # hook scripts and SQL contain literal dollar signs
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/databases

setup_file()
{
	start_databases
	pg 'create role boss; create role clerk login noinherit in role boss;
		create table account(balance int); alter table account owner to boss;
		create table audit(who name); alter table audit owner to boss;
		create function note() returns trigger language plpgsql as
			$$begin insert into audit values (current_user); return null; end$$;
		create constraint trigger noted after update on account initially deferred
			for each row execute function note()'
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	pg "set lock_timeout = '20s'; delete from audit; delete from account;
		insert into account values (100)"
	mkdir files
	echo paid >receipt
}

# plan WORK: the work runs as clerk. The second participant forces a two-phase commit.
plan()
{
	printf 'ledger %s user=clerk\n\t%s\nfiles file:files\n\tput receipt receipt\n' \
		"$pg_address" "$1" >plan
}

@test "tpc-coord: work that sets a role can be committed and rolled back" {
	for scope in local session; do
		work="set $scope role boss; update account set balance = balance + 1"
		plan "$work"
		run_tool tpc-coord run --log log -t 10s --id "$scope" plan
		assert_output_is "$scope"$'\tcommitted\t-'
		after_prepare false ledger "$pg_address user=clerk" "$work" >plan
		run_tool tpc-coord run --log log --jobs 1 -t 10s --id "no-$scope" plan
		assert_output_is "no-$scope"$'\taborted\t-'
	done
	assert_equal "$(pg 'select balance from account; select gid from pg_prepared_xacts')" 102
	assert_equal "$(pg 'select who from audit' | xargs)" 'boss boss'
}

@test "tpc-coord: the error of the server explains a pending participant" {
	# Replace the prepared branch with one of a superuser, and kill the coordinator.
	mkfifo go
	after_prepare 'touch prepared; timeout 60 head -n 1 go >/dev/null' ledger \
		"$pg_address user=clerk" 'set role boss; update account set balance = 0' >plan
	tpc-coord run --log log --jobs 1 --id owner plan 3>&- 4>&- &
	wait_until 60 test -e prepared
	id=$(pg 'select gid from pg_prepared_xacts')
	pg "rollback prepared '$id'"
	pg "begin; prepare transaction '$id'"
	kill -KILL "$!"
	assert_job_status "$!" 137 # until it has exited, it holds the lock on its log
	echo >go
	run_tool tpc-coord recover --log log
	assert_status 75
	assert_stderr_has 'owner: ledger.1: rollback failed: permission denied'
	run_tool tpc-coord list --log log
	assert_output_has 'ledger.1: rollback failed: permission denied'
	pg "rollback prepared '$id'"
	tpc-coord recover --log log
}
