#!/usr/bin/env bats
# Declared types of parameters, and errors that are found before the first effect.
# shellcheck disable=SC2154 # set by run and by databases.bash
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases
load ../../lib/coordinator

setup_file()
{
	start_databases
	pg 'create table account(id int primary key, balance numeric(30,2))'
	my 'create database books; use books;
		create table account(id int primary key, balance decimal(30,2));
		create table whole(id int primary key, balance int);
		insert into whole values (1, 100), (2, 100)'
	echo database=books >>"$db_dir/my.cnf"
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
}

teardown()
{
	end_jobs
}

call()
{
	run_tool tpc-coord "$1" --log log "${@:2}"
}

# refused TEXT OPTION...: every way to start the plan fails with this message.
refused()
{
	local verb

	for verb in run 'run --dry-run' begin; do
		# shellcheck disable=SC2086 # a verb and its option
		call $verb --id t "${@:2}" plan
		assert_status 65
		assert_stderr_has "$1"
	done
}

# bats test_tags=ci
@test "tpc-coord: a fraction cannot create money in integer columns" {
	cat >plan <<-END
		:amount integer
		shop $my_address
		  update whole set balance = balance - :amount where id = 1;
		  update whole set balance = balance + :amount where id = 2;
	END
	start_serve --log log
	for amount in 1.5 1e0 '1 ' '' - 9223372036854775808; do
		refused ':amount does not fit its type, integer' -v "amount=$amount"
	done
	call run --id t -v amount=2 plan
	assert_status 0
	assert_equal "$(my 'select balance from whole' | xargs)" '98 102'
}

@test "tpc-coord: a declared decimal is exact, and its type also applies to exec" {
	local work='update account set balance = balance + :v'

	pg 'insert into account values (1, 9007199254740993)'
	my 'insert into account values (1, 9007199254740993)'
	printf ':v decimal(4,2)\npg %s\nmy %s\n' "$pg_address" "$my_address" >plan
	start_serve --log log
	call begin --id t --timeout 10m plan
	for db in pg my; do
		for value in 0.005 100 1. .5 1.2.3 --1; do
			call exec -v "v=$value" t $db "$work"
			assert_status 65
		done
		for value in 099.99 -0.01 +1; do
			call exec -v "v=$value" t $db "$work"
			assert_status 0
		done
	done
	call commit t
	assert_status 0
	assert_equal "$(pg 'select balance from account')" 9007199254741093.98
	assert_equal "$(my 'select balance from account')" 9007199254741093.98
}

@test "tpc-coord: a wrong declaration, or a parameter without a value, is refused" {
	start_serve --log log
	for line in :v ':v int' ':1 text' ':v decimal(2,3)' ':v decimal(5)' ':v decimal(5,)' \
		$':v text\n:v text' $'a sqlite:a\n:v text'; do
		printf '%s\ndb %s\n' "$line" "$pg_address" >plan
		refused 'plan: line ' -v v=1
	done
	printf ':amuont integer\ndb %s\n\tselect 1,\n\t:amount\n' "$pg_address" >plan
	refused 'plan:4: db: no value for :amount'
	sed -i '1i :amount integer' plan
	call run -v amount=1 plan
	assert_status 65
	assert_stderr_has 'no value for :amuont'
}

@test "tpc-coord: SQL cannot use an undeclared parameter" {
	sqlite3 db 'create table t (n)'
	start_serve --log log
	for address in "$my_address" "$pg_address" sqlite:db; do
		printf 'db %s\n\tselect :x\n' "$address" >plan
		refused 'plan:2: db: :x is not declared' -v x=1.5
		call exec -v x=1.5 "$(tpc-coord begin --log log - <<<"db $address")" db 'select :x'
		assert_status 1
		assert_stderr_has ':x is not declared'
	done
}
