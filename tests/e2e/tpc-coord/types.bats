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
		call $verb --gid t "${@:2}" plan
		assert_status 65
		assert_stderr_has "$1"
	done
}

start_service()
{
	"$HOLDFAST_SOURCE/tests/lib/saga_service.py" 2>service.log 3>&- &
	wait_until 60 test -e port
	url=http://127.0.0.1:$(cat port)
	start_serve --log log
}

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
	call run --gid t -v amount=2 plan
	assert_status 0
	[ "$(my 'select balance from whole' | xargs)" = '98 102' ]
}

@test "tpc-coord: a declared decimal is exact, and its type also applies to exec" {
	local work='update account set balance = balance + :v'

	pg 'insert into account values (1, 9007199254740993)'
	my 'insert into account values (1, 9007199254740993)'
	printf ':v decimal(4,2)\npg %s\nmy %s\n' "$pg_address" "$my_address" >plan
	start_serve --log log
	call begin --gid t --timeout 10m plan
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
	[ "$(pg 'select balance from account')" = 9007199254741093.98 ]
	[ "$(my 'select balance from account')" = 9007199254741093.98 ]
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
	call run -v amount=1 plan
	assert_status 65
	assert_stderr_has 'no value for :amuont'
}

@test "tpc-coord: a reference to a step that has not run is found before the first step" {
	start_service
	for pair in chrage.id,ship.id ship.id,ship.id last.id,ship.id charge.id,shpi.id \
		charge.id,last.id db.id,ship.id charge.id,missing charge.id,ship.id; do
		cat >plan <<-END
			db $pg_address
			charge $url
			  run  POST /charge
			  undo POST /refund/:charge.id
			ship $url
			  run  POST /ship payment=:${pair%,*}
			  undo POST /cancel/:${pair#*,}
			last $url
			  run  POST /last
			  undo none
		END
		[ "$pair" = charge.id,ship.id ] || refused ': ship: :'
	done
	[ ! -s requests ]
	call run --gid t plan
	assert_status 0
}

@test "tpc-coord: steps that exec has added are checked before the first of them runs" {
	start_service
	printf 'charge %s\n\trun POST /charge\n\tundo POST /refund\nship %s\n' "$url" "$url" >plan
	for step in chrage '' charge; do
		[ ! -s requests ]
		call begin --gid "t$step" --timeout 10m plan
		assert_status 0
		[ -z "$step" ] ||
			call exec "t$step" ship "run POST /ship/:$step.id"$'\nundo none'
		call commit "t$step"
		[ "$step" = charge ] || assert_stderr_has 'aborted: ship: '
	done
	assert_status 0
}

@test "tpc-coord: a step whose program is not in PATH is found before the first step" {
	printf 'first saga:touch ran\nsecond saga:no-such-program\n' >plan
	for option in --dry-run --json; do
		call run $option plan
		assert_status 69
		assert_stderr_has 'second: cannot run no-such-program'
	done
	[ ! -e ran ]
}

@test "tpc-coord: a reference inside a longer word, or with an empty field, is a static error" {
	for request in '/ship/order-:n' '/ship order=for-:charge.id' '/ship a=:charge..id' \
		'/ship a=:charge.'; do
		printf '%s\n' 'charge http://127.0.0.1:1' ' run POST /charge n=:n' ' undo none' \
			'ship http://127.0.0.1:1' " run POST $request" ' undo none' >plan
		run -65 tpc-coord run --log log --dry-run -v n=1 plan
	done
	sed -i 's,/ship.*,/ships:new at=12:30 text="order-:n",' plan
	run -0 tpc-coord run --log log --dry-run -v n=1 plan
}
