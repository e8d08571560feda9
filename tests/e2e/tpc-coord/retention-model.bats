#!/usr/bin/env bats
# Transactions with a Redis store while days pass, hosts stay off and leases fill up.
# tests/lib/models/retention_model.py has the rules, and a ledger that never forgets.
#
#	MODEL_ROUNDS=10 SEED=7 dev/test/run-bats tpc-coord/retention-model
# shellcheck disable=SC2154 # set by databases.bash
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/databases
load ../../lib/redis

setup_file()
{
	start_databases
}

teardown_file()
{
	stop_databases
}

# Each test has databases of its own, because a failed test leaves prepared branches.
setup()
{
	local name address

	setup_directory
	compile_preload die_at
	compile_preload old_clock
	mkdir papers
	large_plan "$PWD/papers" >large.plan
	redis_start
	for name in {north,south}$BATS_TEST_NUMBER; do
		address=${pg_address/dbname=postgres/dbname=$name}
		pg "create database $name"
		pg_address=$address pg 'create table journal(gid text)'
		echo "$name $address" >>databases
		allow_participants "$address"
	done
	name=west$BATS_TEST_NUMBER
	my "create database $name; create table $name.journal(gid text)"
	echo "$name $my_address" >>databases
	allow_participants "$my_address"
}

teardown()
{
	redis_stop
}

run_model()
{
	"$HOLDFAST_SOURCE/tests/lib/models/retention_model.py" "$1" "${MODEL_ROUNDS:-1}" >trace ||
		fail "$(tail -n 30 trace)"
	tail -n 1 trace
}

@test "tpc-coord --store: no answer becomes false while days pass and hosts are off" {
	run_model absence
}

@test "tpc-coord --store: a lost commit is repaired for as long as its transaction is kept" {
	run_model failover
}

@test "tpc-coord --store: every transaction ends although leases fill up" {
	run_model capacity
}
