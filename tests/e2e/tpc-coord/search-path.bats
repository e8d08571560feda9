#!/usr/bin/env bats
# A PostgreSQL database whose search path hides the built-in objects.
# shellcheck disable=SC2154 # set by run and by databases.bash
# shellcheck disable=SC2016 # SQL contains literal dollar signs
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/databases
load ../../lib/database_plan

setup_file()
{
	start_databases
	pg "$(cat "$BATS_TEST_DIRNAME/../../lib/search_path_trap.sql")"
	pg 'create table entry(n int unique); create table audit(n int);
		create function note() returns trigger language plpgsql as
			$$begin insert into audit values (new.n); return null; end$$;
		create constraint trigger noted after insert on entry initially deferred
			for each row execute function note();
		create role victim superuser login;
		alter role victim set search_path = trap, pg_catalog, public'
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	pg 'delete from entry; delete from audit'
	victim="$pg_address user=victim"
}

# plan WORK...: write a plan with one participant for each argument.
plan()
{
	local work n=0

	for work; do
		printf 'p%d %s\n\t%s\n' $((++n)) "$victim" "$work"
	done >plan
}

@test "tpc-coord: only the work and its triggers use the search path" {
	plan 'insert into entry values (1)' 'insert into entry values (2)' "select 'a\\'"
	tpc-coord run --log log -t 60s plan
	tpc-coord orphans --log log
	plan 'insert into entry values (3); notify done'
	tpc-coord run --log log -t 60s plan
	assert_equal "$(pg 'select n from audit order by n' | xargs)" '1 2 3'
}

@test "tpc-coord: recovery and lock errors do not use the search path" {
	compile_preload die_at
	plan 'insert into entry values (1)' 'insert into entry values (2)'
	run -137 die_before 'COMMIT PREPARED' tpc-coord run --log log -t 60s plan
	run_tool tpc-coord run --log other -t 60s --lock-timeout 4s plan
	assert_stderr_has 'blocked by'
	pg "commit prepared '$(pg 'select min(gid) from pg_prepared_xacts')'"
	tpc-coord recover --log log
	assert_equal "$(pg 'select n from audit order by n' | xargs)" '1 2'
}
