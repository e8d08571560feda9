#!/usr/bin/env bats
# Retryable aborts, lock timeouts and dry runs.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, store.bash and databases.bash
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/databases
load ../../lib/coordinator

setup_file()
{
	start_databases
	# conflict() raises a serialization failure until the sequence is above 0. A sequence is not
	# rolled back.
	pg "create table account(id int primary key, balance int);
		create table entry(id int references account deferrable initially deferred);
		create sequence attempt minvalue -1000;
		create function conflict() returns void language plpgsql as \$\$ begin
			if nextval('attempt') <= 0 then
				raise 'conflict' using errcode = '40001',
					detail = 'why', hint = 'how';
			end if;
		end \$\$"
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
	pg 'delete from account; insert into account values (1, 1000)'
	my 'delete from books.account; insert into books.account values (1, 1000)'
	debit='update account set balance = balance - 1;'
	credit='update books.account set balance = balance + 1;'
	plan plan shop "$my_address" "$credit" ledger "$pg_address" "$debit select conflict();"
	conflicts 0
	# A hook that records its calls, and runs the script on-VERB if there is one.
	cat >hook <<-'END'
		#!/bin/sh
		[ "$1" != list ] || exec echo 'tpc-answer: unsupported'
		echo "$1 $2" >>calls
		[ ! -e "on-$1" ] || . "./on-$1"
	END
	chmod +x hook
}

teardown()
{
	# Prepared branches that a failed test has left would block the next one.
	for log in log dead; do
		[ ! -d "$log" ] || tpc-coord recover --log "$log" || true
	done
	[ -z "${store_pid:-}" ] || stop_store "$store_pid"
	end_jobs
}

# plan FILE [NAME ADDRESS WORK]...
plan()
{
	local file=$1

	shift
	printf '%s %s\n\t%s\n' "$@" >"$file"
}

# conflicts N: make the next N attempts fail.
conflicts()
{
	pg "select setval('attempt', 0 - $1)" >/dev/null
}

coordinator()
{
	run_tool tpc-coord run --log log "$@"
}

# moved N: assert that N transfers are committed, and that no branch is prepared.
moved()
{
	local money

	money=$(pg 'select balance from account; select gid from pg_prepared_xacts')/$(
		my 'select balance from books.account; xa recover')
	[ "$money" = "$((1000 - $1))/$((1000 + $1))" ] ||
		fail "expected $1 transfers, but there is: $money" "$(show_run)"
}

# assert_blocked STATUS TEXT PLAN: the plan fails with this status and message. The database times
# the wait, which must be long enough for the coordinator to look up the blocker.
assert_blocked()
{
	coordinator --lock-timeout 2 "$3"
	assert_status "$1"
	assert_stderr_has "$2"
}

@test "tpc-coord: a retryable abort exits 75 with its details, and does not use up the name" {
	conflicts 1
	coordinator --id t --json plan
	assert_status 75
	assert_stderr_has 'ledger: plan:4: conflict (SQLSTATE 40001); detail: why'
	assert_equal \
		"$(jq -c '[.outcome, .retryable, .participant, .file, .line, .message,
			.sqlstate, .detail, .hint]' <<<"$output")" \
		'["aborted",true,"ledger","plan",4,"conflict","40001","why","how"]'
	moved 0
	for _ in first repeated; do
		coordinator --id t plan
		assert_status 0
		moved 1
	done
}

@test "tpc-coord: identical warnings are printed once, with a count" {
	printf '%s\n' a b c >shards
	plan plan shard@shards "$pg_address application_name={}" \
		"do \$\$ begin raise warning 'odd'; end \$\$;"
	coordinator plan
	assert_status 0
	[[ $stderr == *'warning: 3 times, first from shard.'?': plan:2: odd (SQLSTATE 01000)' ]]
}

@test "tpc-coord --retries: attempts are limited, and each has its own branch IDs" {
	plan plan hook exec:./hook '' shop "$my_address" "$credit" \
		ledger "$pg_address" "$debit select conflict();"
	conflicts 4
	coordinator --id t --retries 1 plan
	assert_status 75
	assert_output_is $'t\taborted\t-'
	coordinator --id t --retries 5 plan
	assert_status 0
	assert_output_is $'t\tcommitted\t-'
	assert_stderr_has 'retry 2 of 5'
	moved 1
	assert_equal "$(pg 'select last_value from attempt')" 1
	assert_equal "$(tpc-coord list --log log --all | wc -l)" 5
	assert_equal "$(sort calls | uniq -d)" ''
}

@test "tpc-coord --retries: another error is retried only by a new call" {
	plan plan ledger "$pg_address" 'select conflict(); select 1 / 0;'
	for _ in first repeated; do
		coordinator --id t --retries 3 plan
		assert_status 1
	done
	assert_equal "$(pg 'select last_value from attempt')" 2
}

# bats test_tags=ci
@test "tpc-coord: a commit in one log outranks a released name in another" {
	conflicts 1
	coordinator --id t plan
	assert_status 75
	start_serve --log log 2>serve.log # takes log 0
	coordinator --id t plan
	assert_status 0
	run_tool tpc-coord begin --log log --id t plan
	assert_status 122
	run_tool tpc-coord commit --log log t
	assert_output_is $'t\tcommitted\t-'
	end_jobs
	coordinator --id t plan
	assert_status 0
	moved 1
}

# bats test_tags=ci
@test "tpc-coord: the name stays in use until every branch is rolled back" {
	pg "create function late() returns trigger language plpgsql as
			\$\$ begin perform conflict(); return null; end \$\$;
		create table late(id int);
		create constraint trigger late after insert on late initially deferred
			for each row execute function late()"
	plan plan hook exec:./hook '' ledger "$pg_address" 'insert into late values (1);'
	echo 'touch aborted; exit 1' >on-rollback
	conflicts 1
	hold_clock_until aborted coordinator --id t --retries 1 -t 0.1 plan
	assert_status 75
	assert_output_is $'t\taborted\tpending:hook'
	assert_equal "$(pg 'select last_value from attempt')" 0
	rm on-rollback
	coordinator --id t plan
	assert_output_is $'t\tcommitted\t-'
	assert_equal "$(pg 'select count(*) from late')" 1
	assert_compare "$(grep '^commit' calls | cut -d' ' -f2)" != \
		"$(grep -m1 '^rollback' calls | cut -d' ' -f2)"
}

@test "tpc-coord: a lock timeout in the last agent's commit is retryable" {
	sqlite3 lite.db 'create table note(a)'
	mkfifo statements
	sqlite3 lite.db <statements 3>&- &
	exec 7>statements
	printf '%s\n' 'begin; select count(*) from note;' '.shell touch reading' >&7
	wait_until 60 test -e reading # a reader blocks only the commit
	plan alone lite sqlite:lite.db 'insert into note values (1);'
	plan plan hook exec:./hook '' lite sqlite:lite.db 'insert into note values (1);'
	coordinator --lock-timeout 0.1 alone
	assert_status 75
	coordinator --lock-timeout 0.1 --retries 1 plan
	assert_status 75
	assert_equal "$(cut -d' ' -f1 calls | xargs)" 'prepare rollback prepare rollback'
	exec 7>&-
}

@test "tpc-coord: exec and commit exit 75, and begin can use the name again" {
	printf '%s\n' "ledger $pg_address" >plan
	start_serve --log log 2>serve.log
	conflicts 2
	for _ in 1 2; do
		tpc-coord begin --log log --id t plan
		tpc-coord exec --log log t ledger 'show application_name' >>tags
		run_tool tpc-coord exec --log log t ledger 'select conflict()'
		assert_status 75
		run_tool tpc-coord commit --log log t
		assert_status 75
		tpc-coord abort --log log t
	done
	assert_equal "$(sort -u tags | wc -l)" "$(wc -l <tags)"
	tpc-coord begin --log log --id t plan
	tpc-coord exec --log log t ledger "$debit"
	tpc-coord commit --log log t
	run_tool tpc-coord begin --log log --id t plan
	assert_status 122
	run_tool tpc-coord commit --log log t
	assert_output_is $'t\tcommitted\t-'
}

end_sleeper()
{
	assert_equal "$(pg "select pg_terminate_backend(pid) from pg_stat_activity
		where wait_event = 'PgSleep'")" t
}

is_asleep()
{
	[ -n "$(pg "select pid from pg_stat_activity where wait_event = 'PgSleep'")" ]
}

@test "tpc-coord: an abort that no client is waiting for uses up the name" {
	printf '%s\n' "ledger $pg_address" >plan
	start_serve --log log 2>serve.log
	tpc-coord begin --log log --id t --timeout 10m plan
	tpc-coord exec --log log t ledger 'select pg_sleep(600)' 3>&- &
	wait_until 60 is_asleep
	kill -KILL "$!"
	wait "$!" || :
	end_sleeper
	wait_until 60 grep -q outcome=aborted serve.log
	run_tool tpc-coord commit --log log t
	assert_status 1
	run_tool tpc-coord begin --log log --id t plan
	assert_status 122
}

# bats test_tags=ci
@test "tpc-coord --store: another host can use a released name, and then no host can" {
	start_store paxosd
	conflicts 1
	coordinator --store "$store_url" --id t plan
	assert_status 75
	for log in other log; do
		run_tool tpc-coord run --log "$log" --store "$store_url" --id t plan
		assert_output_is $'t\tcommitted\t-'
		moved 1
	done
}

@test "tpc-coord: a relative address in another directory is another plan" {
	mkdir eu us
	sqlite3 eu/a.db 'create table t(a)'
	sqlite3 us/a.db 'create table t(a)'
	plan lite p sqlite:a.db 'insert into t values (1);'
	for case in eu:0 us:122 eu:0; do
		run_tool env -C "${case%:*}" tpc-coord run --log ../log --id lite ../lite
		assert_status "${case#*:}"
	done
	# Another host, which has its own log, may run the same plan in any directory.
	start_store paxosd
	tee eu/my.cnf <"$db_dir/my.cnf" >us/my.cnf
	allow_participants "mysql:$PWD/"{eu,us}/my.cnf
	plan plan shop mysql:my.cnf "$credit" ledger "$pg_address" "$debit"
	for host in eu us; do
		run_tool env -C "$host" tpc-coord run --log log --store "$store_url" --id t ../plan
		assert_status 0
		assert_stderr_has 'use an absolute path'
	done
	moved 1
}

# survives_kills STEP OPTION...: kill a run that needs one retry at every STEP-th operation. What
# is reported afterwards must match the data, and must not change.
survives_kills()
{
	local at count=0 step=${KILL_STEP:-$1}

	shift
	compile_preload die_at
	for ((at = 1 + RANDOM % step; ; at += step)); do
		echo "killing at $at"
		conflicts 1
		DIE_AT=$at LD_PRELOAD=$PWD/die_at.so coordinator --id "t$at" --retries 1 "$@" plan
		[ "$status" = 137 ] || break
		coordinator --id "t$at" --retries 1 "$@" plan
		assert_status 0
		count=$((count + 1))
		coordinator --id "t$at" "$@" plan
		assert_status 0
		tpc-coord recover --log log "$@"
		moved "$count"
	done
	assert_status 0
	[ "$at" -gt "$step" ]
}

# bats test_tags=ci
@test "tpc-coord --retries: a name commits at most once, wherever the coordinator is killed" {
	survives_kills 5
}

# bats test_tags=ci
@test "tpc-coord --retries --store: a name commits at most once, wherever it is killed" {
	start_store paxosd
	survives_kills 9 --store "$store_url"
}

@test "tpc-coord --dry-run: checks the work, and leaves nothing behind" {
	mkdir papers
	plan plan shop "$my_address" "$credit" ledger "$pg_address" "$debit" \
		papers file:papers 'put page hook' hook exec:./hook ''
	coordinator --dry-run --id t plan
	assert_status 0
	assert_output_is $'t\tdry-run\t-'
	assert_stderr_is ''
	assert_equal "$(cut -d' ' -f1 calls | xargs)" 'prepare rollback'
	[ ! -e papers/page ]
	moved 0
	coordinator --id t plan
	assert_status 0
	moved 1
}

@test "tpc-coord --dry-run: fails on a deferred constraint, with one participant or two" {
	plan one ledger "$pg_address" 'insert into entry values (7);'
	plan two ledger "$pg_address" 'insert into entry values (7);' shop "$my_address" "$credit"
	for file in one two; do
		coordinator --dry-run --id t "$file"
		assert_status 1
		assert_output_is $'t\taborted\t-'
		assert_stderr_has 'SQLSTATE 23503'
	done
	moved 0
}

# bats test_tags=ci
@test "tpc-coord --dry-run: recovery rolls back, even if the last agent cannot be asked" {
	sqlite3 lite.db 'create table note(a)'
	plan plan hook exec:./hook '' lite sqlite:lite.db 'insert into note values (1);'
	# shellcheck disable=SC2016 # expanded by the hook
	echo 'kill -9 "$(cat pid)"' >on-prepare
	run sh -c 'echo $$ >pid; exec tpc-coord run --log log --dry-run plan'
	assert_status 137
	rm lite.db*
	run_tool tpc-coord recover --log log
	assert_output_has $'\taborted\t-'
	assert_equal "$(cut -d' ' -f1 calls | grep -v status | xargs)" 'prepare rollback'
}

# has_prepared: succeed if PostgreSQL has a prepared branch.
has_prepared()
{
	[ -n "$(pg 'select gid from pg_prepared_xacts')" ]
}

# bats test_tags=ci
@test "tpc-coord --dry-run: list marks it, and no form of resolve commits it" {
	plan plan ledger "$pg_address" "$debit" hook exec:./hook ''
	# shellcheck disable=SC2016 # expanded by the hook
	echo 'exec tail -f --pid=$PPID /dev/null' >on-prepare
	tpc-coord run --log log --timeout 10m --dry-run plan 3>&- &
	wait_until 60 has_prepared
	kill -KILL $!
	wait $! || :
	id=$(pg 'select gid from pg_prepared_xacts')
	gid=$(tpc-coord list --log log | cut -f1)
	start_store paxosd
	for source in --log=log --log=lost --store="$store_url"; do
		run_tool tpc-coord resolve "$source" --reason x --at "$pg_address" "$id" commit
		assert_status 1
		assert_stderr_has 'is a dry run'
		run_tool tpc-coord resolve "$source" --reason x "$gid" commit
		assert_status 1
		assert_stderr_has 'is a dry run'
	done
	[[ $gid == dry-run.* ]]
	echo 'exit 1' >on-rollback # keeps it unfinished
	start_serve --log log 2>serve.log
	run_tool tpc-coord resolve --log log --reason x "$gid" commit
	assert_status 1
	assert_stderr_has 'is a dry run'
	run_tool tpc-coord begin --log log --id dry-run.1 plan
	assert_status 64
	end_jobs
	rm on-rollback
	tpc-coord recover --log log
	moved 0
}

@test "tpc-coord --lock-timeout: names the tpc-coord transaction or session that blocks" {
	plan debit ledger "$pg_address" "$debit"
	plan credit shop "$my_address" "$credit"
	plan both ledger "$pg_address" "$debit" shop "$my_address" "$credit"
	start_serve --log log 2>serve.log
	tpc-coord begin --log log --id holder-with-a-long-name --timeout 10m both
	assert_blocked 75 '1 of the tpc-coord transaction holder-with-a-long-name (ses' debit
	assert_blocked 75 'blocked by another client (session ' credit
	tpc-coord abort --log log holder-with-a-long-name
}

@test "tpc-coord --lock-timeout: names a prepared transaction that blocks" {
	plan debit ledger "$pg_address" "$debit"
	plan credit shop "$my_address" "$credit"
	plan plan ledger "$pg_address" "$debit" shop "$my_address" "$credit" hook exec:./hook ''
	# shellcheck disable=SC2016 # expanded by the hook
	echo 'tail -s 0.02 --pid $PPID -f /dev/null' >on-prepare
	tpc-coord run --log dead --id stuck -t 10m plan 3>&- 4>&- &
	wait_until 60 eval "pg 'select gid from pg_prepared_xacts' | grep stuck"
	wait_until 60 eval "my 'xa recover' | grep stuck"
	kill -KILL "$!"
	wait "$!" || :
	assert_blocked 75 '1 of the prepared tpc-coord transaction stuck' debit
	assert_stderr_has "$(pg 'select gid from pg_prepared_xacts')"
	assert_blocked 75 '2 of the prepared tpc-coord transaction stuck' credit
	assert_stderr_has "$(my 'xa recover' | cut -f 4)"
	assert_stderr_has 'tpc-coord orphans --list'
	other=tpc.0123456789abcdef.1.1.1.0.x
	my 'create table books.other(id int)' # MySQL keeps the gap locks of a prepared branch
	my "xa start '$other'; insert into books.other values (1); xa end '$other';
		xa prepare '$other'"
	assert_blocked 75 'one of 2 branches' credit
	my "xa rollback '$other'"
	tpc-coord recover --log dead
	moved 0
}

@test "tpc-coord --lock-timeout: applies to MariaDB's metadata locks" {
	plan credit shop "$my_address" "$credit"
	mkfifo statements
	mariadb --defaults-file="$db_dir/my.cnf" -N --unbuffered <statements >locked 3>&- &
	exec 7>statements
	echo 'lock tables books.account write; select 1;' >&7
	wait_until 60 test -s locked
	assert_blocked 75 'blocked by a metadata lock' credit
	exec 7>&-
}

@test "tpc-coord --lock-timeout: ends a deadlock between two databases" {
	printf '%s\n' "ledger $pg_address" "shop $my_address" >plan
	start_serve --log log 2>serve.log
	tpc-coord begin --log log --id one --timeout 10m --lock-timeout 0 plan
	tpc-coord begin --log log --id two --timeout 10m --lock-timeout 0.2 plan
	tpc-coord exec --log log one ledger "$debit"
	tpc-coord exec --log log two shop "$credit"
	tpc-coord exec --log log one shop "$credit" 3>&- &
	run_tool tpc-coord exec --log log two ledger "$debit"
	assert_status 75
	wait "$!"
	tpc-coord commit --log log one
	moved 1
}

@test "tpc-coord: two participants that are the same database are not retryable" {
	plan debit one "$pg_address" "$debit" two "$pg_address connect_timeout=60" "$debit"
	plan credit one "$my_address" "$credit" two "$my_address" "$credit"
	for file in debit credit; do
		assert_blocked 1 '1 of this transaction, which is the same' "$file"
	done
	moved 0
}
