#!/usr/bin/env bats
# Transfers between an account in PostgreSQL and one in MariaDB. The tests check that the total is
# conserved, that no branch stays prepared, and that the exit status reports the outcome.
# shellcheck disable=SC2154 # set by run and by databases.bash
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/databases
load ../../lib/dies
load ../../lib/coordinator

setup_file()
{
	start_databases
	pg 'create table account(id int primary key, balance int not null check (balance >= 0))'
	my 'create database books; create table books.account(id int primary key,
		balance int not null check (balance >= 0))'
}

teardown_file()
{
	stop_databases
}

teardown()
{
	[ -z "${store_pid:-}" ] || stop_store "$store_pid"
}

setup()
{
	setup_directory
	if compgen -G "$db_dir/*.hold" >/dev/null; then # left by a failed test
		resume pg my
		wait_for pg my
	fi
	pg 'delete from account; insert into account values (1, 1000)'
	my 'delete from books.account; insert into books.account values (1, 1000)'
}

# plan [NAME ADDRESS WORK]...
plan()
{
	while [ $# -gt 0 ]; do
		printf '%s %s\n\t%s\n' "$1" "$2" "$3"
		shift 3
	done >plan
}

# transfer [AMOUNT]: write a plan that moves AMOUNT from PostgreSQL to MariaDB.
transfer()
{
	plan ledger "$pg_address" "update account set balance = balance - ${1:-10} where id = 1" \
		shop "$my_address" "update books.account set balance = balance + ${1:-10}"
}

# has LEDGER SHOP: assert these balances, and that no branch is prepared.
has()
{
	local money

	money=$(pg 'select balance from account; select gid from pg_prepared_xacts')/$(
		my 'select balance from books.account; xa recover')
	[ "$money" = "$1/$2" ] || fail "expected $1/$2, but there is: $money" "$(show_run)"
}

run_plan()
{
	run_tool tpc-coord run --log log "$@" plan
}

@test "tpc-coord: money moves from PostgreSQL to MariaDB" {
	transfer
	run_plan --id move
	assert_status 0
	assert_output_is $'move\tcommitted\t-'
	has 990 1010
}

@test "tpc-coord: an error in one database rolls back the other" {
	transfer 1001
	run_plan
	assert_status 1
	assert_stderr_has 'ledger: plan:2: new row for relation "account" violates check'
	plan ledger "$pg_address" \
		"do \$\$ begin raise exception '%', repeat('no ', 300); end \$\$"
	run_plan
	assert_stderr_has 'aborted: ledger: plan:2: no no no'
	transfer -1001
	run_plan
	assert_status 1
	# shellcheck disable=SC2016
	assert_stderr_has \
		"shop: plan:4: $(per_server 'CONSTRAINT `account.balance`' 'Check constraint')"
	has 1000 1000
}

@test "tpc-coord: a violated deferred constraint in PostgreSQL is a no vote" {
	pg 'create table reserve(id int references account deferrable initially deferred)'
	plan ledger "$pg_address" 'insert into reserve values (2)' \
		shop "$my_address" 'update books.account set balance = balance + 1'
	run_plan
	pg 'drop table reserve'
	assert_status 1
	assert_stderr_has 'ledger: insert or update on table "reserve" violates foreign key'
	has 1000 1000
}

@test "tpc-coord: the work cannot end the transaction" {
	plan ledger "$pg_address" 'update account set balance = 0; commit; select 1' \
		shop "$my_address" 'update books.account set balance = 0'
	run_plan
	assert_status 1
	assert_stderr_has 'transaction control statements are not allowed: commit'
	plan ledger "$pg_address" $'update account set balance = 0; -- x\rcommit\n\t; select 1' \
		shop "$my_address" 'select nothing'
	run_plan
	assert_stderr_has 'transaction control statements are not allowed'
	plan ledger "$pg_address" 'update account set balance = 0' \
		shop "$my_address" 'update books.account set balance = 0; commit'
	run_plan
	assert_status 1
	assert_stderr_has 'shop: plan:4: MySQL and MariaDB cannot run DDL or transaction control'
	plan ledger "$pg_address" 'copy account from stdin' \
		shop "$my_address" 'create table books.x(a int)'
	run_plan
	assert_status 1
	has 1000 1000
}

@test "tpc-coord: a transaction whose participants are all read-only commits" {
	plan ledger "$pg_address" 'select * from account -- all' \
		shop "$my_address" 'update books.account set balance = balance; /* the same */'
	run_plan
	assert_status 0
	has 1000 1000
}

# The coordinator appends a query that asks whether the work changed anything. If that query were
# truncated, the branch would appear to be read-only.
@test "tpc-coord: work of nearly the maximum size is not mistaken for read-only" {
	local gid work='update account set balance = 0 /*' size=$(((16 << 20) - 110))

	gid=$(printf 'g%.0s' {1..64})
	{
		printf 'l %s\n\t%s' "$pg_address" "$work"
		head -c "$((size - ${#work} - 2))" /dev/zero | tr '\0' x
		printf '*/\n'
	} >plan
	run_plan --id "$gid"
	assert_status 0
	has 0 1000
}

@test "tpc-coord: an unreachable server is a no vote, and the reason is reported" {
	plan ledger "pg:host=$PWD" 'select 1' \
		shop "$my_address" 'update books.account set balance = 0'
	run_plan
	assert_status 75
	assert_stderr_has 'ledger: connection to server on socket'
	plan ledger "pg:hosst=$PWD" 'select 1'
	run_plan
	assert_stderr_has 'invalid connection option "hosst"'
	plan shop "mysql:$PWD/gone.cnf" 'select 1'
	run_plan
	assert_stderr_has 'gone.cnf: no such file or directory'
	has 1000 1000
}

@test "tpc-coord: a wrong database or a user without privileges is a no vote" {
	local id=tpc.0123456789abcdef.1.1.1.0.x other=${pg_address/dbname=postgres/dbname=template1}
	local work='update account set balance = 0'

	pg 'create role guest login'
	plan shop "$my_address" 'update books.account set balance = 0' ledger "$other" "$work"
	run_plan
	assert_status 1
	assert_stderr_has 'ledger: plan:4: relation "account" does not exist'
	plan shop "$my_address" "update books.gone set balance = 0"
	run_plan
	assert_status 1
	assert_stderr_has "shop: plan:2: Table 'books.gone' doesn't exist"
	plan ledger "${pg_address/user=test/user=guest}" "$work"
	run_plan
	assert_status 1
	assert_stderr_has 'ledger: plan:2: permission denied for table account'
	# A prepared branch stays prepared, and resolve reports why.
	pg "begin; $work; prepare transaction '$id'"
	run_tool tpc-coord resolve "$id" abort --reason test --at "$other"
	assert_status 120
	assert_stderr_has 'belongs to another database'
	run_tool tpc-coord resolve "$id" abort --reason test --at "${pg_address/test/guest}"
	assert_status 120
	assert_stderr_has 'permission denied'
	tpc-coord resolve "$id" abort --reason test --at "$pg_address"
	pg 'drop role guest'
	has 1000 1000
}

@test "tpc-coord: a disabled or exhausted max_prepared_transactions is a no vote" {
	transfer
	pg 'alter system set max_prepared_transactions = 0'
	restart pg
	wait_for pg
	run_plan
	pg 'alter system set max_prepared_transactions = 1'
	restart pg
	wait_for pg
	assert_status 1
	stderr=${stderr//\"/} # PostgreSQL 17 quotes the name of the setting
	assert_stderr_has 'prepared transactions are disabled'
	assert_stderr_has 'hint: Set '
	pg "begin; insert into account values (2, 0); prepare transaction 'of another client'"
	run_plan
	pg "rollback prepared 'of another client'"
	pg 'alter system reset max_prepared_transactions'
	restart pg
	wait_for pg
	assert_status 1
	assert_stderr_has 'maximum number of prepared transactions reached'
	has 1000 1000
}

has_moved()
{
	has "$((1000 - $1))" "$((1000 + $1))"
}

@test "tpc-coord: PostgreSQL and MariaDB agree after a kill at any step" {
	local name

	name=$(printf 'n%.0s' {1..61}) # MariaDB stores such a long name in two parts
	transfer 1
	dies_everywhere 1 "$name" has_moved
}

has_hook_moved()
{
	has "$((1000 - $1))" 1000
	[ "$(find state -name 'two.*' | wc -l)" = "$1" ] || fail "$(ls state)"
	assert_no_output find state -name 'tpc.*'
}

@test "tpc-coord: PostgreSQL and a hook agree after lost responses or a kill at any step" {
	mkdir state
	export HOOK_DIR=$PWD/state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" hook
	plan ledger "$pg_address" 'update account set balance = balance - 1' two exec:./hook x
	HOOK_LOSE=prepare:two run_plan
	assert_status 1
	has_hook_moved 0
	rm lost
	HOOK_LOSE=commit:two run_plan
	assert_status 0
	has_hook_moved 1
	rm state/*
	pg 'update account set balance = 1000'
	dies_everywhere 3 x has_hook_moved
}

# start_lite [CHANGE]
start_lite()
{
	[ -e lite.db ] || sqlite3 lite.db 'create table account(balance int check (balance >= 0));
		insert into account values (1000)'
	plan ledger "$pg_address" 'update account set balance = balance - 1' \
		lite "sqlite:$PWD/lite.db" "update account set balance = balance + ${1:-1}"
}

lite_has()
{
	[ "$(pg 'select balance from account; select gid from pg_prepared_xacts') $(
		sqlite3 lite.db 'select balance from account')" = "$1 $2" ] ||
		fail "expected $1 $2" "$(show_run)"
}

@test "tpc-coord: an SQLite database commits last" {
	start_lite
	run_plan
	assert_status 0
	lite_has 999 1001
	start_lite -2000
	run_plan
	assert_status 1
	assert_stderr_has 'lite: plan:4: CHECK constraint failed'
	start_lite '1; commit'
	run_plan
	assert_status 1
	assert_stderr_has ': not authorized'
	lite_has 999 1001
	plan lite sqlite:gone.db 'select 1'
	run_plan
	assert_stderr_has 'gone.db: no such file'
}

has_lite_moved()
{
	lite_has "$((1000 - $1))" "$((1000 + $1))"
}

@test "tpc-coord: SQLite and PostgreSQL agree after a kill at any step" {
	start_lite
	dies_everywhere 3 x has_lite_moved
}

@test "tpc-coord: whatever an operator decides after a crash, SQLite and PostgreSQL agree" {
	compile_preload die_at
	start_lite
	moved=0 refused=
	for decision in abort commit; do
		for ((step = 1, code = 137; code == 137; step++)); do
			code=0 gid=$decision$step
			DIE_AT=$step LD_PRELOAD=$PWD/die_at.so \
				tpc-coord run --log log --id "$gid" plan || code=$?
			run_tool tpc-coord resolve "$gid" $decision --reason x --log log
			[[ $output == '' || $status != 1 ]] || refused+=" $decision"
			tpc-coord recover --log log
			! tpc-coord run --log log --id "$gid" plan || moved=$((moved + 1))
			has_lite_moved $moved
		done
	done
	[[ $refused == *abort*commit* ]]
}

has_ledger_moved()
{
	has "$((1000 - $1))" 1000
}

# The only participant with changes commits in one phase.
@test "tpc-coord: a one-phase commit in PostgreSQL is resolved after a kill at any step" {
	plan reader "$pg_address connect_timeout=9" 'select 1' \
		ledger "$pg_address" 'update account set balance = balance - 1'
	dies_everywhere 3 x has_ledger_moved
	tpc-coord dump --log log | cut -f 3,4 | grep $'^agent\tx'
}

# end_session CONDITION: run the plan, and terminate its session once its row in pg_stat_activity
# matches CONDITION.
end_session()
{
	tpc-coord run --log log plan 3>&- 4>&- &
	wait_until 20 has_ended "$1"
	wait "$!"
}

has_ended()
{
	[ -n "$(pg "select pg_terminate_backend(pid) from pg_stat_activity where $1")" ]
}

@test "tpc-coord: the outcome of an unacknowledged commit is queried from PostgreSQL" {
	plan ledger "$pg_address" 'update account set balance = balance - 1'
	# The server commits locally, then waits for a standby that does not exist.
	pg "alter system set synchronous_standby_names = 'nobody'"
	pg 'select pg_reload_conf()'
	tpc-coord run --log log plan 3>&- 4>&- &
	wait_until 20 has_ended "wait_event = 'SyncRep'"
	pg 'alter system reset synchronous_standby_names' # the inquiry would wait too
	pg 'select pg_reload_conf()'
	assert_job_status "$!" 0
	has 999 1000
	hold_prepare # this time the session ends before the commit
	end_session "wait_event = 'advisory'" || status=$?
	let_go
	assert_status 75
	has 999 1000
}

# crash_in_commit STATEMENT: with a new log, run the plan up to its commit, kill the coordinator,
# run STATEMENT, and crash the server. Set txid_status to what the server then reports for the ID.
crash_in_commit()
{
	local txid

	rm -rf log
	hold_prepare
	tpc-coord run --log log --id move plan 3>&- 4>&- &
	wait_until 20 is_preparing
	kill -KILL "$!"
	txid=$(pg "select backend_xid from pg_stat_activity where wait_event = 'advisory'")
	pg "$1"
	crash pg
	wait_for pg
	let_go # this commits, with the next free ID
	txid_status=$(pg "select txid_status($txid)")
}

@test "tpc-coord: a commit that a crash of PostgreSQL interrupts is aborted if its ID is durable" {
	plan ledger "$pg_address" 'update account set balance = balance - 1'
	crash_in_commit checkpoint
	[ "$txid_status" = aborted ]
	run_tool tpc-coord recover --log log
	assert_status 0
	assert_output_is $'move\taborted\t-'
	has 1000 1000
}

# After a crash, the server reuses the ID of a lost transaction, unless it happened to write that
# transaction's WAL in the background. In that case, try again.
@test "tpc-coord: a transaction ID that PostgreSQL reuses after a crash is not trusted" {
	plan ledger "$pg_address" 'update account set balance = balance - 1'
	for _ in {1..10}; do
		crash_in_commit 'select 1'
		[ "$txid_status" = aborted ] || break
	done
	[ "$txid_status" = committed ]
	run_tool tpc-coord recover --log log
	assert_status 120
	assert_output_is $'move\topen\tpending:ledger'
	cp -a log copy
	run -0 tpc-coord resolve move abort --reason 'the money is there' --log log
	assert_output_is $'move\taborted\t-'
	run -0 tpc-coord resolve move commit --reason 'as if it were not' --log copy
	assert_output_is $'move\tcommitted\t-'
	has 1000 1000
}

# abort_with_reused_id OPTION...: crash PostgreSQL while it prepares the transfer, and let another
# client commit with the branch's transaction ID. Leave the coordinator stopped, and set
# coordinator to its process ID. As above, this can take several attempts.
abort_with_reused_id()
{
	local txid

	transfer
	for _ in {1..10}; do
		hold_prepare
		tpc-coord run --log log -t 120 --id move "$@" plan >out 2>err 3>&- 4>&- &
		coordinator=$!
		wait_until 60 is_preparing
		txid=$(pg "select backend_xid from pg_stat_activity where wait_event = 'advisory'")
		kill -STOP "$coordinator"
		crash pg
		wait_for pg
		let_go # this commits, with the next free ID
		[ "$(pg "select txid_status($txid)")" != committed ] || return 0
		kill -CONT "$coordinator"
		wait "$coordinator" || tpc-coord recover --log log
	done
	fail 'the server has not reused the ID'
}

# The coordinator has logged its abort, and has failed to roll back the ledger.
is_aborting()
{
	grep -rqs 'ledger: rollback failed' log
}

# check_reused_id OPTION...: neither the coordinator nor a recovery reports a mixed outcome.
check_reused_id()
{
	abort_with_reused_id "$@"
	kill -CONT "$coordinator"
	wait "$coordinator" || :
	assert_equal "$(cut -f 2 out)" aborted
	tpc-coord recover --log log "$@"
	has 1000 1000

	abort_with_reused_id "$@"
	crash_and_hold pg
	kill -CONT "$coordinator"
	wait_until 60 is_aborting
	kill -KILL "$coordinator"
	wait "$coordinator" || :
	resume pg
	wait_for pg
	run_tool tpc-coord recover --log log "$@"
	assert_status 0
	assert_output_has $'\taborted\t-'
	has 1000 1000
}

@test "tpc-coord: an abort is not mixed if PostgreSQL reuses the branch's ID after a crash" {
	check_reused_id
}

@test "tpc-coord --store: an abort is not mixed if PostgreSQL reuses the branch's ID" {
	allow_participants "$pg_address" "$my_address"
	start_store paxosd
	check_reused_id --store "$store_url"
}

# begin [OPTION...]: start the transfer and return once both databases have prepared it. It
# continues when a line is written to the FIFO go. Its output goes to the file out, and its exit
# status to code.
begin()
{
	cat >hook <<-'END'
		#!/bin/sh
		case $1 in
		prepare) timeout 60 head -n 1 go >/dev/null ;;
		list) echo 'tpc-answer: unsupported' ;;
		esac
	END
	chmod +x hook
	[ -p go ] || mkfifo go
	transfer
	printf 'pause exec:./hook\n\tx\n' >>plan
	{
		(echo "$BASHPID" >pid && exec tpc-coord run --log log "$@" plan >out 2>err) &&
			echo 0 >code || echo "$?" >code
	} 3>&- 4>&- &
	wait_until 20 is_prepared
}

is_prepared()
{
	in_ledger=$(pg 'select gid from pg_prepared_xacts')
	in_shop=$(my 'xa recover' | cut -f 4)
	[ -n "$in_ledger" ] && [ -n "$in_shop" ]
}

# finish STATUS: let the transfer from begin complete, and assert its exit status.
finish()
{
	[ -n "${is_told:-}" ] || echo >go
	wait_until 30 test -s code
	[ "$(cat code)" = "$1" ] || fail "status $(cat code): $(cat out err)"
}

@test "tpc-coord: a branch that is resolved manually against the decision is detected" {
	begin --id move
	pg "rollback prepared '$in_ledger'"
	finish 123
	has 1000 1010
	assert_equal "$(cat out)" $'move\tmixed\t-'
	grep 'ledger' err
	rm code

	begin # a manual resolution that matches the decision is harmless
	pg "commit prepared '$in_ledger'"
	finish 0
	has 990 1020
	rm code

	begin # MariaDB allows a manual rollback only after the session has ended
	crash my
	wait_for my
	my "xa rollback '$in_shop'"
	finish 123
	has 980 1020
	grep 'shop' err
}

@test "tpc-coord: recovery detects a manual commit of an aborted branch despite a crash" {
	begin --id move
	pg "commit prepared '$in_ledger'"
	crash_and_hold pg
	kill -TERM "$(cat pid)"
	wait_until 60 is_aborting
	kill -KILL "$(cat pid)" || : # it may have given up already
	wait_until 60 test -s code
	resume pg
	wait_for pg
	run_tool tpc-coord recover --log log
	assert_status 123
	assert_output_is $'move\tmixed\t-'
	has 990 1000
}

# next_id BRANCH GID: print the name that this branch will have in the next run_frozen.
next_id()
{
	local -a part

	IFS=. read -ra part <<<"$in_ledger"
	echo "tpc.${part[1]}.$((part[2] + 1)).2000000000.$((2000000000 + 30 * 86400)).$1.$2"
}

# The name of a branch contains a time, so it is predictable only while the clock stands still.
run_frozen()
{
	FIXED_CLOCK=2000000000 LD_PRELOAD=$PWD/fixed_clock.so run_plan "$@"
}

is_asleep()
{
	[ -n "$(my "select id from information_schema.processlist where state = 'User sleep'")" ]
}

@test "tpc-coord: a branch name that is in use is a no vote, and the existing branch is kept" {
	compile_preload fixed_clock
	begin --id move
	finish 0
	transfer
	in_ledger=$(next_id 0 next)
	pg "begin; insert into account values (2, 0); prepare transaction '$in_ledger'"
	run_frozen --id next
	assert_status 1
	assert_stderr_has "ledger: transaction identifier \"$in_ledger\" is already in use"
	pg "rollback prepared '$in_ledger'"
	in_shop=$(next_id 1 last)
	my "xa start '$in_shop'; insert into books.account values (2, 0); xa end '$in_shop';
		xa prepare '$in_shop'"
	run_frozen --id last
	assert_status 1
	assert_stderr_has 'shop: XAER_DUPID'
	my "xa rollback '$in_shop'"
	in_ledger=$in_shop
	in_shop=$(next_id 1 late)
	my "do get_lock('$in_shop', 0); select sleep(60)" 3>&- 4>&- &
	wait_until 20 is_asleep
	run_frozen --id late
	my "kill is_used_lock('$in_shop')"
	assert_status 1
	assert_stderr_has 'another session has the lock'
	has 990 1010
}

# While the session of a stopped coordinator holds the branch, MariaDB reports to other sessions
# that the branch does not exist.
@test "tpc-coord: a branch that is attached to a session is not mistaken for a finished one" {
	begin --id move
	kill -STOP "$(cat pid)"
	tpc-coord resolve "$in_shop" commit --reason test --at "$my_address"
	tpc-coord resolve "$in_ledger" commit --reason test --at "$pg_address"
	has 990 1010
	kill -KILL "$(cat pid)"
}

@test "tpc-coord: a prepared branch that cannot be listed is a no vote and is rolled back" {
	start_serve --log log
	pg 'create role guest login; grant all on account to guest'
	transfer
	sed -i s/user=test/user=guest/ plan
	tpc-coord begin --log log --id move plan
	pg 'revoke execute on function pg_prepared_xact from public'
	run_tool tpc-coord commit --log log move
	pg 'grant execute on function pg_prepared_xact to public; drop owned by guest;
		drop role guest'
	kill "$!"
	wait "$!"
	assert_status 1
	assert_output_is $'move\taborted\t-'
	has 1000 1000
}

@test "tpc-coord: a server that crashes between the work and the vote causes an abort" {
	start_serve --log log
	transfer
	tpc-coord begin --log log --id move plan
	crash pg
	wait_for pg
	run_tool tpc-coord commit --log log move
	kill "$!"
	wait "$!"
	assert_status 75
	assert_output_is $'move\taborted\t-'
	has 1000 1000
}

@test "tpc-coord: databases that crash after voting commit after their restart" {
	begin --id move
	crash_and_hold pg my
	echo >go
	is_told=yes
	wait_until 20 is_committed
	kill "$(cat pid)" # otherwise it would wait for the databases
	finish 120
	assert_equal "$(cat out)" $'move\tcommitted\tpending:ledger,shop'
	run_tool tpc-coord recover --log log -t 1s
	assert_status 75
	resume pg my
	wait_for pg my
	run_tool tpc-coord recover --log log
	assert_status 0
	assert_output_is $'move\tcommitted\t-'
	has 990 1010
}

@test "tpc-coord: recovery detects a manual rollback in PostgreSQL" {
	begin --id move
	crash_and_hold pg my
	echo >go
	wait_until 20 is_committed
	kill -KILL "$(cat pid)"
	resume pg my
	wait_for pg my
	pg "rollback prepared '$in_ledger'"
	run_tool tpc-coord recover --log log
	assert_status 123
	assert_output_is $'move\tmixed\t-'
	assert_stderr_has 'ledger'
	has 1000 1010
}

is_committed()
{
	tpc-coord dump --log log | cut -f 3 | grep commit
}

# Add a deferred constraint that blocks PREPARE and COMMIT until let_go is called.
hold_prepare()
{
	pg 'create function wait() returns trigger language plpgsql as
		$$ begin perform pg_advisory_xact_lock(7); return new; end $$;
		create constraint trigger wait after update on account
		deferrable initially deferred for each row execute function wait()'
	hold_lock 'select pg_advisory_lock(7)'
}

# hold_lock STATEMENT: run STATEMENT and hold its locks until let_go is called.
hold_lock()
{
	pg "begin; $1; select pg_sleep(60)" 3>&- 4>&- &
	wait_until 20 is_held
}

is_held()
{
	assert_equal "$(pg "select count(*) from pg_stat_activity where wait_event = 'PgSleep'")" 1
}

let_go()
{
	pg "select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'"
	pg 'drop function if exists wait cascade'
}

is_preparing()
{
	waits=$(pg "select count(*) from pg_locks where locktype = 'advisory' and not granted")
	assert_equal "$waits" 1
}

@test "tpc-coord: a blocked PREPARE cannot complete after the abort" {
	hold_prepare
	transfer
	tpc-coord run --log log --id move plan 3>&- 4>&- &
	wait_until 20 is_preparing
	kill -KILL "$!"
	assert_job_status "$!" 137
	run_tool tpc-coord recover --log log
	assert_status 0
	assert_output_is $'move\taborted\t-'
	run -1 is_preparing
	let_go
	has 1000 1000
}

@test "tpc-coord: a server that crashes during PREPARE causes an abort" {
	hold_prepare
	transfer
	tpc-coord run --log log --id move plan 3>&- 4>&- &
	wait_until 20 is_preparing
	crash pg
	wait "$!" || status=$?
	assert_status 75
	wait_for pg
	let_go
	has 1000 1000
}

@test "tpc-coord: work that waits for a lock times out at the deadline" {
	hold_lock 'select 1 from account for update'
	transfer
	run_plan -t 1s
	let_go
	assert_status 124
	has 1000 1000
}

@test "tpc-coord: transactions on the same rows are serialized without deadlock" {
	local i

	transfer 1
	for i in 1 2 3 4 5 6 7 8; do
		tpc-coord run --log log -t 20s plan >"out-$i" 3>&- 4>&- &
	done
	wait_for_jobs
	assert_equal "$(cut -f 2 out-* | sort | uniq -c | xargs)" '8 committed'
	has 992 1008
}

# A transaction that sees a setting left by an earlier one moves no money.
@test "tpc-coord: a transaction of serve sees no setting of an earlier one" {
	start_serve --log log
	plan ledger "$pg_address" "update account set balance = balance - 1
		where coalesce(current_setting('tpc.was_here', true), '') = '';
		select set_config('tpc.was_here', 'yes', false)" \
		shop "$my_address" 'update books.account set balance = balance + 1
		where @was_here is null; set @was_here = 1'
	for _ in 1 2 3 4 5; do
		tpc-coord commit --log log "$(tpc-coord begin --log log plan)"
	done
	kill "$!"
	wait "$!"
	has 995 1005
}

# Crash PostgreSQL after its vote, and kill the coordinator after its commit decision.
lose_both()
{
	begin --id move
	crash_and_hold pg
	echo >go
	wait_until 20 is_committed
	kill -KILL "$(cat pid)"
}

@test "tpc-coord: a database restored from an older backup is a mixed outcome" {
	crash_and_hold pg
	cp -a "$db_dir/pg" "$db_dir/pg.backup"
	resume pg
	wait_for pg
	lose_both
	mv "$db_dir/pg" "$db_dir/pg.lost"
	mv "$db_dir/pg.backup" "$db_dir/pg"
	resume pg
	wait_for pg
	run_tool tpc-coord recover --log log
	assert_status 123
	assert_stderr_has 'ledger'
	has 1000 1010
}

@test "tpc-coord: a different server at the same address is not trusted" {
	lose_both
	mv "$db_dir/pg" "$db_dir/pg.old"
	make_pg
	resume pg
	wait_for pg
	run_tool tpc-coord recover --log log
	crash_and_hold pg
	mv "$db_dir/pg" "$db_dir/pg.new"
	mv "$db_dir/pg.old" "$db_dir/pg"
	resume pg
	wait_for pg
	assert_status 75
	assert_output_is $'move\tcommitted\tpending:ledger'
	run_tool tpc-coord recover --log log
	assert_status 0
	has 990 1010
}

# PostgreSQL allows 100 sessions, and each of the three logs has 40 branches to recover.
@test "tpc-coord: recovering many logs does not exhaust the sessions of a server" {
	local i j id

	mkdir logs
	# shellcheck disable=SC2016
	printf '%s\n' '#!/bin/sh' '[ "$1" != prepare ] || echo "$2" >id' \
		'[ "$1" != list ] || cat id || :' \
		>hook
	chmod +x hook
	plan ledger "$pg_address" 'select 1' hook exec:./hook x
	for i in 0 1 2; do
		tpc-coord run --log "log$i" --id first plan
		mv "log$i/0" "logs/$i"
		id=$(cat id)
		for j in $(seq 40); do
			printf "begin; insert into account values (1%d%02d, 0); %s '%s';\n" \
				"$i" "$j" 'prepare transaction' "${id%.1.first}.0.x$j"
		done
	done | grep -v committed >left.sql
	"$pg_bin/psql" -Xq -v ON_ERROR_STOP=1 "${pg_address#pg:}" <left.sql
	rm id
	run_tool tpc-coord recover --log logs
	assert_status 0
	has 1000 1000
}

# bats test_tags=slow
@test "tpc-coord: resolve --at does not succeed for an absent branch" {
	local resolve=(tpc-coord resolve --log log --reason test tpc.0123456789abcdef.1.1.1.0.x)
	local address

	mkdir site
	touch empty.db
	for address in "$pg_address" "$my_address" sqlite:empty.db file:site exec:true; do
		run -66 "${resolve[@]}" commit --at "$address"
		run -66 "${resolve[@]}" abort --at "$address"
	done
	run -120 "${resolve[@]}" commit --at 'remote-file:tpc-coord file-hook site'
	run -66 "${resolve[@]}" abort --at 'remote-file:tpc-coord file-hook site'
	run ! "${resolve[@]}" abort --at file:unmounted
	run -120 "${resolve[@]}" abort --at "exec:sh -c '[ \$0 != list ] && touch \$0'"
	[ -e rollback ]
	assert_output_has 'cannot confirm'
	run -120 "${resolve[@]}" abort --at exec:false
	run -120 "${resolve[@]}" abort --timeout 1s --at "exec:sh -c 'exec tail -f /dev/null'"
	run -0 "${resolve[@]}" abort \
		--at "exec:sh -c '[ \$0 != list ] || echo tpc-answer: unsupported'"
	assert_output_has 'cannot confirm'
}
