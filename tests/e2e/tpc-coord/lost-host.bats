#!/usr/bin/env bats
# A host without a log inspects and repairs the transactions of a lost host through the store. The
# lost host's clock is an hour slow, so its transactions are overdue unless the timeout is long.
# shellcheck disable=SC2154 # set by run and databases.bash
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/console
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store
load ../../lib/databases

setup_file()
{
	start_databases
	pg 'create table account(id int primary key, balance int)'
	my 'create database books; create table books.account(id int primary key, balance int)'
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	allow_participants "$pg_address" "$my_address"
	compile_preload die_at
	compile_preload old_clock
	touch old
	pg 'delete from account; insert into account values (1, 1000)'
	my 'delete from books.account; insert into books.account values (1, 1000)'
	printf '%s\n\tupdate %s set balance = balance %s 1\n' "ledger $pg_address" account - \
		"shop $my_address" books.account + >plan
}

teardown()
{
	end_jobs
	any_store_stop
	postgres_stop
}

# lose_host TEXT OPTION...: run the plan, and kill the coordinator before it sends TEXT.
lose_host()
{
	DIE_BEFORE=$1 OLD_CLOCK=$PWD/old LD_PRELOAD="$PWD/die_at.so $PWD/old_clock.so" \
		run -137 tpc-coord run --store "$HOLDFAST_STORE" --log "$(mktemp -d log.XXXXXX)" \
		"${@:2}" plan
}

# expect STATUS VERB ARGUMENT...
expect()
{
	run_tool tpc-coord "$2" --store "$HOLDFAST_STORE" "${@:3}"
	assert_status "$1"
}

# lists TEXT [OPTION...]: assert the names, states and locks.
lists()
{
	expect 0 list -t 60 "${@:2}"
	[ "$(cut -f 1,2,4 <<<"$output" | sort | tr '\t\n' ' ;')" = "$1;" ] || fail "$(show_run)"
}

# has LEDGER SHOP: assert these balances, and that no branch is prepared.
has()
{
	assert_equal "$(pg 'select balance from account; select gid from pg_prepared_xacts')" "$1"
	assert_equal "$(my 'select balance from books.account; xa recover')" "$2"
}

ledger_has_prepared()
{
	[ -n "$(pg 'select gid from pg_prepared_xacts')" ]
}

check_undecided()
{
	expect 66 outcome half
	lose_host 'XA PREPARE' --id half --timeout 1d
	wait_until 60 ledger_has_prepared
	lists 'half running ledger'
	expect 120 outcome half
	assert_output_is $'half\topen\tpending:ledger,shop'
	expect 1 orphans -t 60
	assert_output_has '1 late, 0 mixed, 0 branches'
	expect 1 resolve --reason test half commit
	expect 1 resolve --reason test --at "$pg_address" \
		"$(pg 'select gid from pg_prepared_xacts')" commit
	expect 1 forget --unfinished half
	expect 1 forget --participant "$pg_address"
	expect 0 resolve --reason 'ticket 17' half abort
	assert_output_is $'half\taborted\t-'
	expect 66 resolve --reason test half commit
	expect 66 outcome half
	assert_stderr_has 'the name is free, or its record has expired'
	has 1000 1000
}

check_committed()
{
	lose_host 'COMMIT PREPARED' --id decided --timeout 1d
	lists 'decided committing ledger,shop'
	expect 120 outcome decided
	expect 1 resolve --reason test decided abort
	expect 1 resolve --reason test --at "$pg_address" \
		"$(pg 'select gid from pg_prepared_xacts')" abort
	expect 1 forget decided
	expect 0 resolve --reason test decided commit
	assert_output_is $'decided\tcommitted\t-'
	has 999 1001
	lists ''
	lists 'decided committed -;half released -' --all
	expect 0 orphans -t 60
}

check_mixed()
{
	lose_host 'COMMIT PREPARED' --id torn
	pg "rollback prepared '$(pg 'select gid from pg_prepared_xacts')'"
	expect 123 recover --log other
	expect 0 recover --log other
	assert_stderr_has 'the store has heuristic outcomes: 1'
	lists 'torn mixed -'
	assert_output_has 'ledger: heuristic-rollback'
	expect 123 outcome torn
	assert_stderr_has 'ledger: heuristic-rollback'
	expect 2 orphans -t 60
	expect 0 forget torn
	lists ''
	expect 0 outcome torn
	expect 0 orphans -t 60
	has 999 1002
}

# bats test_tags=ci
@test "tpc-coord: a host without a log repairs transactions through paxosd" {
	any_store_start paxosd
	check_undecided
	check_committed
	check_mixed
	[ ! -e "${XDG_STATE_HOME:-$HOME/.local/state}/holdfast/tpc" ]
}

# bats test_tags=ci
@test "tpc-coord: a host without a log repairs transactions through PostgreSQL" {
	any_store_start postgres
	check_undecided
	check_committed
	check_mixed
}

# bats test_tags=ci
@test "tpc-coord: resolve does not commit what the lost host has reported as aborted" {
	local branch

	# The state after a coordinator has timed out while it was cut off from every server.
	any_store_start paxosd
	lose_host 'COMMIT PREPARED'
	paxosctl del --prefix holdfast/tpc/decided/
	branch=$(pg 'select gid from pg_prepared_xacts')
	lists "${branch##*.} overdue ledger,shop"
	expect 1 resolve --reason test "${branch##*.}" commit
	assert_stderr_has 'may have reported an abort'
	expect 0 resolve --reason test "${branch##*.}" abort
	has 1000 1000
}

# bats test_tags=ci
@test "tpc-coord: the branches of an abandoned commit are orphans on every host" {
	local branch address

	any_store_start paxosd
	lose_host 'COMMIT PREPARED' --id abandoned
	expect 0 forget --unfinished abandoned
	lists ''
	expect 2 orphans -t 60
	expect 3 orphans -t 60 --list file:unmounted
	expect 0 orphans -t 60 --list
	while IFS=$'\t' read -r branch address; do
		expect 0 resolve --reason test --at "$address" "$branch" commit
	done <<<"$output"
	has 999 1001
	expect 0 forget --participant "$my_address"
	expect 66 forget --participant "$my_address"
}

# bats test_tags=ci
@test "tpc-coord: one namespace does not resolve the branches of another, or answer for its names" {
	local staging production branch

	any_store_start paxosd
	staging="$HOLDFAST_STORE?namespace=staging"
	production="$HOLDFAST_STORE?namespace=production"
	# Both namespaces use the same name and the same databases.
	HOLDFAST_STORE=$staging expect 0 run --log log --id move plan
	HOLDFAST_STORE=$production expect 122 run --log log --id move plan
	assert_stderr_has 'another namespace'
	HOLDFAST_STORE=$production lose_host 'COMMIT PREPARED' --id move
	branch=$(pg 'select gid from pg_prepared_xacts')
	for HOLDFAST_STORE in "$HOLDFAST_STORE" "$staging"; do
		lists ''
		expect 0 recover --log other
		expect 1 resolve --reason test --at "$pg_address" "$branch" abort
		assert_stderr_has 'another store or namespace'
	done
	expect 0 orphans -t 60 --older 2h
	assert_output_has 'foreign=2'
	expect 1 orphans -t 60
	assert_output_has '2 late'
	HOLDFAST_STORE=$production expect 0 recover --log other
	has 998 1002
}

@test "tpc-coord: forget on the original host also clears the store, and metrics count once" {
	local metrics

	any_store_start paxosd
	lose_host 'COMMIT PREPARED' --id torn
	pg "rollback prepared '$(pg 'select gid from pg_prepared_xacts')'"
	run -123 tpc-coord recover --log log.*
	for log in log.* other; do
		metrics=127.0.0.1:$(free_port)
		tpc-coord recover --every 1h --log "$log" --store "$HOLDFAST_STORE" \
			--metrics "$metrics" 3>&- 4>&- &
		wait_until 60 sh -c "curl -s $metrics/metrics | grep 'passes_total.* 1$'"
		curl -s "$metrics/metrics" | grep -x 'tpc_coord_mixed_transactions 1'
		kill "$!"
		wait "$!"
	done
	tpc-coord forget --log log.* torn
	lists ''
}

# bats test_tags=ci
@test "tpc-coord: a host that returns does not bring back a forgotten outcome in the store" {
	any_store_start paxosd
	lose_host 'COMMIT PREPARED' --id torn
	pg "rollback prepared '$(pg 'select gid from pg_prepared_xacts')'"
	expect 123 resolve --reason test torn commit
	expect 0 forget torn
	run -123 tpc-coord recover --log log.*
	lists ''
	run -123 tpc-coord outcome --log log.* torn
	tpc-coord forget --log log.* torn
	run -0 tpc-coord outcome --log log.* torn
}

# bats test_tags=ci
@test "tpc-coord: outcome reads a log, and does not guess while the store is down" {
	tpc-coord run --log log --id good plan
	printf 'ledger %s\n\tselect pg_sleep(60)\n' "$pg_address" >slow
	run -124 tpc-coord run --log log --id late -t 0.1 slow
	run -0 tpc-coord outcome --log log good
	run -1 tpc-coord outcome --log log late
	run -66 tpc-coord outcome --log log other
	HOLDFAST_STORE=http://127.0.0.1:$(free_port)
	expect 64 outcome --log log good
	expect 69 outcome good
	expect 3 orphans
}

# bats test_tags=ci
@test "tpc-coord: run finishes an overdue transaction of a lost host that has its name" {
	any_store_start paxosd
	lose_host 'COMMIT PREPARED' --id decided
	expect 0 run --log other --id decided plan
	assert_output_is $'decided\tcommitted\t-'
	has 999 1001
	lose_host 'XA PREPARE' --id half
	wait_until 60 ledger_has_prepared
	expect 0 run --log other --id half plan
	assert_output_is $'half\tcommitted\t-'
	has 998 1002
	lists ''
}

@test "tpc-coord: run, outcome and recover explain a transaction that is not due for takeover" {
	any_store_start paxosd
	lose_host 'XA PREPARE' --id half --timeout 1d
	expect 120 outcome half
	assert_stderr_has 'tpc-coord recover --store'
	expect 75 recover --log other
	assert_stderr_has 'not due for takeover yet: 1; the last is due in 8'
	wait_until 60 ledger_has_prepared
	expect 0 resolve --reason test half abort
	lose_host 'COMMIT PREPARED' --id decided --timeout 1d
	expect 120 run --log other --id decided --timeout 0.1 plan
	assert_output_is $'decided\tcommitted\tpending:ledger,shop'
	assert_stderr_has "/other --store $store_url"
	expect 0 resolve --reason test decided commit
}

@test "tpc-coord: orphans says that a store has no transactions" {
	any_store_start paxosd
	expect 0 orphans -t 60 "$pg_address"
	assert_output_has 'the store has no retained transactions'
	expect 0 run --log log plan
	expect 0 orphans -t 60
	[[ $output != *'no retained'* ]]
}

@test "tpc-coord: branches can be resolved by hand when the log is gone" {
	local branch address

	DIE_BEFORE='COMMIT PREPARED' LD_PRELOAD=$PWD/die_at.so run -137 tpc-coord run --log log plan
	rm -r log
	run -1 tpc-coord orphans -t 60 --older 0s --log elsewhere "$pg_address" "$my_address"
	assert_output_has 'TPC WARNING'
	mkdir log
	run -3 tpc-coord orphans --log log
	tpc-coord orphans --list -t 60 --log log "$pg_address" "$my_address" >branches
	while IFS=$'\t' read -r branch address; do
		tpc-coord resolve --log log --reason test --at "$address" "$branch" commit
	done <branches
	has 999 1001
	run -3 tpc-coord orphans -t 60 --log log "$pg_address"
	assert_output_has ' 0 participants silent; a log is missing'
	tpc-coord recover --log log
	tpc-coord run --log log plan
}

# follow NAME: run the guide of this name, whose servers are all those of this test.
follow()
{
	local host port socket=MYSQL_UNIX_PORT=$db_dir/my.sock
	local -a hosts

	postgres_start max_prepared_transactions=10
	postgres_sql 'CREATE DATABASE books OWNER app'
	postgres_sql 'CREATE DATABASE shop OWNER app'
	port=$(cat "$POSTGRES_DIR/primary.port")
	for host in web1 web2; do
		hosts+=(--host "$host=env PGHOSTADDR=127.0.0.1 PGPORT=$port $socket")
	done
	"$HOLDFAST_SOURCE/dev/test/private-state" "$HOLDFAST_SOURCE/dev/test/run-guide" \
		"${hosts[@]}" "$(guide_path "$1")"
}

# bats test_tags=ci
@test "tpc-coord: the guide to transactions works" {
	follow transactions
}

# bats test_tags=ci
@test "tpc-coord: the transcript of recovering a lost coordinator works" {
	follow rc.10/recover-lost-coordinator
}

@test "tpc-coord: the guide's service commits, and its forget clears a mixed outcome" {
	any_store_start postgres
	doc_block transactions 'recover --every' >service
	doc_block transactions 'tpc-coord forget' >forget
	sed -i "s|postgres://[^ ]*|'$HOLDFAST_STORE'|; s/^/exec /" service forget
	lose_host 'COMMIT PREPARED' --id invoice-17
	run -1 sh forget
	pg "rollback prepared '$(pg 'select gid from pg_prepared_xacts')'"
	XDG_STATE_HOME=$PWD "$HOLDFAST_SOURCE/dev/test/private-state" sh service 3>&- &
	wait_until 120 expect 123 outcome invoice-17
	has 1000 1001
	expect 2 orphans -t 60
	sh forget
	expect 0 orphans -t 60
}

@test "tpc-coord: the manual's commands commit the branches of a host that had no store" {
	local branch address
	local new_host=(env "XDG_STATE_HOME=$PWD" "$HOLDFAST_SOURCE/dev/test/private-state" sh)
	local page=$HOLDFAST_SOURCE/man/tpc-coord-recover.1

	grep -o 'tpc-coord orphans --list --older.*' "$page" | sed 's/ADDRESS\.\.\./"$@"/' >list
	# shellcheck disable=SC2016 # expanded by the script
	grep -o 'tpc-coord resolve BRANCH.*TEXT' "$page" |
		sed 's/BRANCH/"$1"/; s/ADDRESS/"$2"/' >resolve
	DIE_BEFORE='COMMIT PREPARED' LD_PRELOAD=$PWD/die_at.so run -137 tpc-coord run --log log plan
	rm -r log
	"${new_host[@]}" list "$pg_address" "$my_address" >branches
	assert_equal "$(grep -c other-log branches)" 2
	while IFS=$'\t' read -r branch address _; do
		"${new_host[@]}" resolve "$branch" "$address"
	done <branches
	has 999 1001
}
