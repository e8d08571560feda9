#!/usr/bin/env bats
# The tpc-coord recipes in examples/.
# shellcheck disable=SC2154 # set by run and by databases.bash
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/databases

setup_file()
{
	start_databases
}

teardown_file()
{
	stop_databases
}

# set_both ALICE BOB LAST: give each participant one line of work, and let the command LAST vote.
set_both()
{
	local hook=$PWD/participant.sh

	install "$HOLDFAST_SOURCE/examples/participant.sh" "$hook"
	printf '%s\n' "alice exec:'$hook' '$PWD/alice'" "	$1" >plan
	after_prepare "$3" bob "exec:'$hook' '$PWD/bob'" "$2" >>plan
	tpc-coord run --log log --jobs 1 plan
}

@test "examples: participant.sh commits in both directories or in neither" {
	mkdir alice bob
	run -0 set_both 1 2 true
	assert_output_has committed
	run -1 set_both 3 4 false
	assert_output_has aborted
	[ "$(cat alice/value) $(cat bob/value)" = '1 2' ]
	[ "$(find . -name '*tpc.*')" = '' ]
	(($(wc -l <"$HOLDFAST_SOURCE/examples/participant.sh") <= 10))
}

# is_settled COMMAND...: succeed if the command reports a commit or a final abort.
is_settled()
{
	"$@" || [ $? = 1 ]
}

@test "examples: move-money.sh moves money once while databases and coordinators are killed" {
	local i move moving

	pg 'create table account(id int, balance int); insert into account values (1, 1000)'
	my 'create database books; create table books.account(id int, balance int);
		insert into books.account values (1, 1000)'
	{ cat "$db_dir/my.cnf"; echo database=books; } >shop.cnf
	export LEDGER=$pg_address SHOP=mysql:$PWD/shop.cnf LOG=$PWD/log
	move=$HOLDFAST_SOURCE/examples/move-money.sh

	for i in {1..8}; do
		"$move" "invoice-$i" 1 1 10 3>&- &
		moving=$!
		# Let the transfer run for a different time in each round; any moment is valid.
		timeout "0.0$i" tail --pid "$moving" -f /dev/null || :
		case $i in
		2 | 5) kill -KILL "$moving" 2>/dev/null || : ;;
		3) crash pg ;;
		6) crash my ;;
		esac
		wait_for pg my
		wait "$moving" || wait_until 60 is_settled "$move" "invoice-$i" 1 1 10
		# A transfer that was killed before its decision is aborted, and needs a new name.
		"$move" "invoice-$i" 1 1 10 || wait_until 60 "$move" "invoice-$i-again" 1 1 10
	done
	tpc-coord recover --log log
	"$move" invoice-1 1 1 10
	run -1 "$move" overdraft 1 1 5000
	run -1 "$move" negative 1 1 -5
	run -1 "$move" no-payee 1 2 10
	run -65 "$move" injection 1 1 '10 WHERE false; --'
	[ "$(pg 'select balance from account')" = 920 ]
	[ "$(my 'select balance from books.account')" = 1080 ]
	[ "$(pg 'select gid from pg_prepared_xacts')$(my 'xa recover')" = '' ]
}
