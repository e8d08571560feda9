#!/usr/bin/env bats
# The SQLite participant: parameters, row counts and lock timeouts.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator

setup()
{
	setup_directory
	sqlite3 db 'create table account (id integer primary key, balance numeric, note text);
		insert into account values (1, 100, null), (2, 100, null)'
}

teardown()
{
	end_jobs
}

# plan LINE...: write a plan with this work, which starts on line 2. $type declares :v above it.
plan()
{
	echo "${type:+:v $type$'\n'}lite sqlite:db" >plan
	printf '\t%s\n' "$@" >>plan
}

run_plan()
{
	run --separate-stderr tpc-coord run --log log "$@" plan
}

@test "tpc-coord: SQLite stores the value of a parameter unchanged" {
	for value in '' "'; drop table account; --" $'a\n#b\r\n  :v' 5 -0 007 +5 1.5 10.50 1e3 \
		0.30000000000000004 -9223372036854775808 9223372036854775808 '\0\377'; do
		[[ $value == '\0'* ]] && type=bytes || type=text
		plan 'update account set note = :v where id = 1'
		printf %b "$value" >value
		run_plan -v v@value
		assert_status 0
		[[ $(sqlite3 db 'select quote(hex(note)) from account where note is not null') == \
			"'$(od -An -v -tx1 value | tr -d ' \n' | tr a-f A-F)'" ]]
	done
}

@test "tpc-coord: SQLite compares a numeric parameter with an expression as a number" {
	local type='decimal(5,2)'

	plan 'select 1 from account where id = 1 and :v > 0 and balance + 0 >= :v' \
		'and 50 between :v and 1000 and 1 between 0 and :v' '\expect 1'
	for value in 5 10.5 10.50 007 +10; do
		run_plan -v "v=$value"
		assert_status 0
	done
	plan 'select 1 where :v > 0' '\expect 0'
	for value in -5 -10.50 -007; do
		run_plan -v "v=$value"
		assert_status 0
	done
}

@test "tpc-coord: an SQLite parameter without a value is an error" {
	local type=integer

	plan 'update account set balance = :v, note = :other'
	run_plan -v v=0
	assert_status 65
	assert_stderr_has 'plan:3: lite: no value for :other'
	# shellcheck disable=SC2016 # an SQL parameter
	for name in '?' '?1' '$v' @v; do
		plan "update account set balance = :v, note = $name"
		run_plan -v v=0
		assert_status 1
		assert_stderr_has "plan:3: unknown parameter ${name%1}"
	done
	[[ $(sqlite3 db 'select sum(balance) from account') == 200 ]]
}

@test "tpc-coord: an unexpected row count in SQLite aborts and names the statement" {
	type=integer plan 'update account set balance = 0;' '\expect 2' \
		'create trigger t after delete on account begin select 1; end;' \
		'select * from account' '\expect 1..2' \
		'delete from account' 'where id = :v' '\expect 1'
	run_plan -v v=3
	assert_status 1
	assert_stderr_has 'lite: plan:8: expected 1 row, got 0'
	[[ $(sqlite3 db 'select sum(balance) from account') == 200 ]]
	run_plan -v v=2 --id t
	assert_status 0
	[[ $output == $'t\tcommitted\t-' ]]
	[[ $(sqlite3 db 'select id, balance from account') == '1|0' ]]
}

@test "tpc-coord: an SQLite syntax error is reported with its own line" {
	plan 'select 1;' 'select 1' 'from from account'
	run_plan
	assert_status 1
	assert_stderr_has 'plan:4: near "from": syntax error'
}

@test "tpc-coord: a lock timeout in SQLite is a temporary failure" {
	plan 'update account set balance = 0'
	# A writer blocks the work, and a reader blocks the commit.
	for blocker in 'writing:begin immediate' 'reading:begin; select * from account'; do
		rm -f statements locked
		mkfifo statements
		sqlite3 db <statements >/dev/null 3>&- 4>&- &
		exec 8>statements
		printf '%s;\n.system touch locked\n' "${blocker#*:}" >&8
		wait_until 20 test -e locked
		run_plan --lock-timeout 50ms
		exec 8>&-
		wait "$!"
		assert_status 75
		assert_stderr_has "another connection is ${blocker%%:*}"
	done
	[[ $(sqlite3 db 'select sum(balance) from account') == 200 ]]
}

@test "tpc-coord: SQLite tests a text for equality with a parameter as it is spelled" {
	type=text plan "update account set note = '007';" \
		'select 1 from account where note <> :v or :v <> note or note != :v' '\expect 0'
	run_plan -v v=007
	assert_status 0
}

@test "tpc-coord: SQLite rejects a value that is declared as a number and is not one" {
	local type='decimal(20,2)'

	plan 'update account set balance = balance - :v where id = 1 and :v > 0 and balance >= :v'
	for value in '-5000 ' ' 5' 1_000 5abc 0x10 1e999 nan '' - .; do
		run_plan --literal "v=$value"
		assert_status 65
		assert_stderr_has 'the value of :v does not fit its type, decimal(20,2)'
	done
	plan 'update account set note = :v'
	run_plan -v v=12345678901234.56
	assert_status 1
	assert_stderr_has 'SQLite would round :v'
	[[ $(sqlite3 db 'select sum(balance), count(note) from account') == '200|0' ]]
	plan 'select 1 where (:v) > 0' '\expect 0' 'select 1 where :v > abs(1)' '\expect 0'
	run_plan -v v=-50.00
	assert_status 0
}

@test "tpc-coord: SQLite receives a parameter with its declared type" {
	for pair in text:5:text bytes:5:blob integer:007:integer 'decimal(4,2):10.50:real'; do
		IFS=: read -r type value expected <<<"$pair"
		plan "select 1 where typeof(:v) = '$expected'" '\expect 1'
		run_plan -v "v=$value"
		assert_status 0
	done
}

@test "tpc-coord: SQLite compares a parameter with a column by the type of the column" {
	sqlite3 db "create table z (c text); insert into z values ('00999'), ('01000'), ('09999')"
	type=text plan 'delete from z where c < :v' '\expect 1' \
		'select 1 from account where balance < :v' '\expect 2' \
		'select 1 from z where c between :v and :v' '\expect 1'
	run_plan -v v=01000
	assert_status 0
	[[ $(sqlite3 db 'select min(c) from z') == 01000 ]]
}

@test "tpc-coord: SQLite enforces foreign keys" {
	sqlite3 db 'create table now (id references account);
		create table late (id references account deferrable initially deferred)'
	mkdir files
	for table in now late; do
		plan 'pragma foreign_keys = on;' "insert into $table values (3)"
		printf 'files file:files\n\tput copy plan\n' >>plan
		run_plan
		assert_status 1
		assert_stderr_has 'FOREIGN KEY constraint failed'
		[[ $(sqlite3 db "select count(*) from $table") == 0 && ! -e files/copy ]]
	done
	# Turning defer_foreign_keys off would discard the violations so far.
	plan 'pragma defer_foreign_keys = off'
	run_plan
	assert_status 1
	assert_stderr_has 'not authorized'
	for table in now late; do
		plan 'pragma foreign_keys = off;' "insert into $table values (3);" \
			'pragma foreign_keys = on'
		run_plan
		assert_status 1
		assert_stderr_has "a row of $table violates a foreign key"
	done
	plan 'pragma defer_foreign_keys = 1;' 'insert into now values (3);' \
		'insert into account (id) values (3)'
	run_plan
	assert_status 0
}

@test "tpc-coord: PRAGMA foreign_keys=2 leaves SQLite's foreign keys on" {
	sqlite3 db 'create table child (id references account on delete cascade);
		insert into child values (1)'
	plan 'pragma foreign_keys = 2;' 'delete from account'
	run_plan
	assert_status 0
	assert_equal "$(sqlite3 db 'select count(*) from child')" 0
}

@test "tpc-coord: a temporary table does not receive SQLite's commit record" {
	plan 'create temp table holdfast_tpc (id, is_committed, time);' 'delete from account'
	run_plan
	assert_status 0
	assert_equal "$(sqlite3 db 'select is_committed from holdfast_tpc')" 1
}

@test "tpc-coord --dry-run: checks SQLite's deferred foreign keys as a commit does" {
	# A commit tolerates a violation that already exists.
	sqlite3 db 'create table late (id references account deferrable initially deferred);
		insert into late values (9)'
	plan 'insert into late values (3)'
	run_plan --dry-run
	assert_status 1
	assert_stderr_has 'FOREIGN KEY constraint failed'
	plan 'insert into late values (3);' 'insert into account (id) values (3)'
	run_plan --dry-run
	assert_status 0
	assert_equal "$(sqlite3 db 'select id from late')" 9
}

@test "tpc-coord: rebuilding an SQLite table does not delete the rows that refer to it" {
	sqlite3 db 'create table child (id references account on delete cascade);
		insert into child values (1)'
	plan 'create table new as select * from account;' 'drop table account;' \
		'alter table new rename to account'
	run_plan
	assert_status 1
	assert_stderr_has 'DROP TABLE would change'
	assert_equal "$(sqlite3 db 'select count(*) from child')" 1
	plan 'drop table child;' 'delete from account;' 'drop table account'
	run_plan
	assert_status 0
}

@test "tpc-coord: an SQLite virtual table can be dropped" {
	sqlite3 db 'create virtual table search using fts5(a)'
	plan 'drop table search'
	run_plan
	assert_status 0
	assert_equal "$(sqlite3 db "select name from sqlite_master where name like 'search%'")" ''
}

@test "tpc-coord: PRAGMA foreign_keys=ON resumes SQLite's foreign key actions" {
	sqlite3 db 'create table child (id references account on delete cascade);
		insert into child values (1)'
	plan 'pragma foreign_keys = off;' 'pragma foreign_keys = on;' \
		'delete from account where id = 1;' 'insert into account (id) values (1)'
	run_plan
	assert_status 0
	assert_equal "$(sqlite3 db 'select count(*) from child')" 0
}

@test "tpc-coord: an SQLite migration may turn defer_foreign_keys off after suspending the keys" {
	local start='pragma defer_foreign_keys = on;' off='pragma foreign_keys = off;'
	local end='pragma foreign_keys = on; pragma defer_foreign_keys = off'

	sqlite3 db 'create table child (id references account); insert into child values (1)'
	plan "$start" "$off" 'create table new (id integer primary key);' \
		'insert into new select id from account;' 'drop table account;' \
		'alter table new rename to account;' "$end"
	run_plan
	assert_status 0
	plan "$start" 'insert into child values (3);' "$off" "$end"
	run_plan
	assert_status 1
	assert_stderr_has 'a row of child violates a foreign key'
}

@test "tpc-coord: an SQLite statement without a row count satisfies no directive" {
	sqlite3 db 'create view v as select * from account;
		create trigger t instead of update on v begin update account set balance = 0; end'
	for statement in 'update v set balance = 0' 'create table n (a)' 'savepoint s' \
		'create virtual table n using fts5(a)' 'alter table account add n check (n > 0)'; do
		plan "$statement" '\expect 0..'
		run_plan
		assert_status 1
		assert_stderr_has 'plan:2: the statement has no row count'
	done
	plan 'with n as (select 1) update account set note = 1' '\expect 2' \
		'delete from account where id = 3' '\expect 0'
	run_plan
	assert_status 0
}

# commit_long_ago: leave the transaction x in doubt, 100 days after SQLite has committed it.
commit_long_ago()
{
	mkdir papers
	echo new >source
	plan 'update account set balance = 0'
	printf '%s\n' 'papers file:papers' ' put page source' >>plan
	# SQLite commits by deleting its journal. The process stops after that call.
	strace -f -o trace -P "$PWD/db-journal" -e 'inject=/^unlink:signal=STOP' \
		tpc-coord run --log log -t 10m --id x plan 3>&- 4>&- &
	wait_until 60 grep -qs 'stopped by SIGSTOP' trace
	kill -KILL "$(pgrep -P $!)"
	wait $! || :
	sqlite3 db 'update holdfast_tpc set time = time - 100 * 86400'
}

@test "tpc-coord: recovery finds a commit in SQLite that is more than 90 days old" {
	needs_strace
	commit_long_ago
	run_tool tpc-coord recover --log log
	assert_output_is $'x\tcommitted\t-'
	assert_file_is papers/page new
}

@test "tpc-coord: resolve --at rolls no branch back while SQLite may have committed" {
	local id

	needs_strace
	commit_long_ago
	id=$(tpc-coord orphans --log none --list --older 0s file:papers | cut -f1)
	run_tool tpc-coord resolve --log log --reason stuck --at file:papers "$id" abort
	assert_status 1
	assert_stderr_has 'run tpc-coord resolve x abort'
	tpc-coord recover --log log
	assert_file_is papers/page new
}

@test "tpc-coord: list does not promise the abort of a transaction with only SQLite" {
	needs_strace
	plan 'update account set balance = 0'
	strace -f -o trace -P "$PWD/db-journal" -e 'inject=/^unlink:signal=KILL' \
		tpc-coord run --log log plan || :
	run_tool tpc-coord list --log log
	assert_output_has asking
}

@test "tpc-coord: resolve does not commit work that SQLite was never asked to commit" {
	echo 'lite sqlite:db' >plan
	start_serve --log log 2>serve.log
	tpc-coord begin --log log -t 10m --id x plan
	tpc-coord exec --log log x lite 'update account set balance = 0'
	kill -KILL "$server"
	wait "$server" || :
	mv db away
	run_tool tpc-coord resolve --log log --reason hope x commit
	assert_status 1
	assert_stderr_has 'lite was never asked to commit'
	run_tool tpc-coord resolve --log log --reason lost x abort
	assert_status 0
	assert_output_has $'x\taborted'
}

@test "tpc-coord: resolve finishes a commit whose row in SQLite has expired" {
	needs_strace
	commit_long_ago
	tpc-coord run --log other - <<<$'lite sqlite:db\n update account set note = 1'
	assert_equal "$(sqlite3 db 'select count(*) from holdfast_tpc')" 1
	mv db away
	tpc-coord resolve --log log --reason expired x commit
	assert_file_is papers/page new
}

@test "tpc-coord: resolve changes no participant if the log cannot record its decision" {
	local first

	needs_strace
	commit_long_ago
	mv db away
	# Every write to the log fails from the nth on. The first two occur when it is opened.
	for first in 1 2 3 4; do
		for decision in commit abort; do
			run_tool strace -o trace -e "inject=pwritev:error=ENOSPC:when=$first+" \
				tpc-coord resolve --log log --reason lost x "$decision"
			assert_status $((first <= 2 ? 74 : 120))
		done
	done
	mv away db
	tpc-coord recover --log log
	assert_file_is papers/page new
}

@test "tpc-coord: resolve through serve asks SQLite again before it decides" {
	needs_strace
	commit_long_ago
	mv db away
	# The server would otherwise wait only two seconds for the second phase.
	hold_clock_until never start_serve --log log 2>serve.log
	wait_until 60 grep -q 'inquire failed' serve.log
	mv away db
	run_tool tpc-coord resolve --log log --reason lost -t 10m x abort
	assert_status 1
	assert_stderr_has 'already committed'
	tpc-coord commit --log log x
	assert_file_is papers/page new
}

@test "tpc-coord: resolve through serve decides if SQLite is lost" {
	needs_strace
	commit_long_ago
	mv db away
	start_serve --log log 2>serve.log
	run tpc-coord resolve --log log --reason lost -t 10m x commit
	[[ $status == 0 || $status == 120 ]] # the server waits only briefly for the second phase
	wait_until 60 tpc-coord outcome --log log x
	assert_file_is papers/page new
}

@test "tpc-coord: resolve through serve waits for SQLite only until its timeout" {
	needs_strace
	commit_long_ago
	mkfifo statements
	sqlite3 db <statements >locked 3>&- 4>&- &
	exec 8>statements
	echo 'begin immediate; select 1;' >&8
	wait_until 60 test -s locked
	start_serve --log log -t 10m 2>serve.log 8>&-
	run tpc-coord resolve --log log --reason hung -t 0.1 x commit
	[[ $status == 0 || $status == 120 ]]
	wait_until 60 test -e papers/page
	exec 8>&-
}

# bats test_tags=slow,ci
@test "tpc-coord: serve drops a resolve that was interrupted before the decision" {
	needs_strace
	commit_long_ago
	mv db away
	start_serve --log log -t 0.1 2>serve.log
	kill -STOP "$server"
	# The client dies when it begins to wait for the reply.
	run -137 strace -o trace -e inject=recvmsg:error=EINTR:signal=KILL \
		tpc-coord resolve --log log --reason lost x abort
	kill -CONT "$server"
	run -120 tpc-coord commit --log log x
}

@test "tpc-coord: resolve fails if recovery has meanwhile finished an unnamed transaction" {
	needs_strace
	mkdir papers
	echo new >source
	plan 'update account set balance = 0'
	printf '%s\n' 'papers file:papers' ' put page source' >>plan
	run -137 strace -f -o killed -P "$PWD/db-journal" \
		-e 'inject=/^unlink:error=EIO:signal=KILL' tpc-coord run --log log -t 10m plan
	gid=$(tpc-coord list --log log | cut -f1)
	# resolve opens this file for the third time just before it asks SQLite.
	strace -o trace -P log/names -e 'inject=/^open:signal=STOP:when=3' \
		tpc-coord resolve --log log --reason test "$gid" commit 2>errors 3>&- 4>&- &
	tracer=$!
	wait_until 60 grep -qs 'stopped by SIGSTOP' trace
	run_tool tpc-coord recover --log log
	assert_output_is "$gid"$'\taborted\t-'
	kill -CONT "$(pgrep -P "$tracer")"
	wait "$tracer" && status=0 || status=$?
	[ "$status" = 66 ]
	grep -q 'already finished' errors
}
