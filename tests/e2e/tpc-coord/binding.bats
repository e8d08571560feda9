#!/usr/bin/env bats
# Parameters, row counts, warnings and error details of PostgreSQL and MariaDB participants.
# shellcheck disable=SC2154 # set by run and by databases.bash
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases
load ../../lib/coordinator

setup_file()
{
	start_databases
	pg 'create domain image as bytea;
		create table account(id bigint primary key, balance bigint);
		create table item(a bytea, b image, note text)'
	my 'create database books character set utf8mb4; use books;
		create table account(id bigint primary key, balance bigint);
		create table item(a longblob, b longblob, note text)'
	echo database=books >>"$db_dir/my.cnf"
}

teardown_file()
{
	stop_databases
}

setup()
{
	local fill='delete from item; delete from account; insert into account values (0, 100),
		(1, 100), (9007199254740992, 100), (9007199254740993, 100)'

	setup_directory
	pg "$fill"
	my "$fill"
}

# work pg|my WORK [OPTION]...: run a transaction with one participant.
# Unless $declarations is set, each parameter is declared as bytes, so only the server checks it.
work()
{
	local address=${1}_address option bytes=

	for option in "${@:3}"; do
		[[ $option != *[=@]* ]] || bytes+=":${option%%[=@]*} bytes"$'\n'
	done
	printf '%sdb %s\n\t%s\n' "${declarations:-$bytes}" "${!address}" "${2//$'\n'/$'\n\t'}" >plan
	run_tool tpc-coord run --log log "${@:3}" plan
}

# migrate pg|my: run standard input as work from a file.
migrate()
{
	local address=${1}_address

	cat >migration.sql
	printf 'db %s < migration.sql\n' "${!address}" >plan
	run_tool tpc-coord run --log log -v id=1 plan
}

# gives pg|my STATEMENT EXPECTED
gives()
{
	local got

	got=$("$1" "$2")
	[ "$got" = "$3" ] || fail "$1: expected $3, but there is: $got" "$(show_run)"
}

# bats test_tags=ci
@test "tpc-coord: an unexpected row count aborts, and names the statement" {
	for db in pg my; do
		work $db 'update account set balance = balance - :n where id = 0;
			\expect 1
			update account set balance = balance + :n where id = :to;
			\expect 1' -v n=5 -v to=7
		assert_status 1
		assert_stderr_has 'balance + :n where id = :to: expected 1 row, got 0'
		assert_stderr_has 'plan:6'
		gives $db 'select sum(balance) from account' 400
	done
}

@test "tpc-coord: matched and returned rows count, and other statements have no count" {
	for db in pg my; do
		work $db 'update account set balance = balance where id < 2;
			\expect 2
			select * from account where id >= :id;
			\expect 3
			select * from item;
			\expect 0
			delete from account where id = :id '"$(per_server 'returning id' '')"';
			\expect 1..' -v id=1
		assert_status 0
		work $db $'savepoint s;\n\\expect 0'
		assert_status 1
		assert_stderr_has 'savepoint s: the statement has no row count'
	done
}

@test "tpc-coord: any bytes arrive unchanged in binary and text columns" {
	local note=$'\\x41 \'; -- :n ? $1\r\n\xf0\x9f\x92\xb6 ' sum

	printf '\\x41\0\377\\\\.' >short
	printf '\\101' >escape
	head -c 1000000 /dev/urandom >long
	: >empty
	for file in short escape long empty; do
		sum="$(md5sum <$file | cut -c-32)"
		for db in pg my; do
			work $db 'delete from item; insert into item values (:x, :x, :note);
				select 1 from item where a = :x and note = :note;
				\expect 1' -v x@$file -v "note=$note"
			assert_status 0
			if [ $db = my ] && [ -n "${TEST_MYSQLD:-}" ]; then # MySQL 9.6 has no md5
				gives my 'select sha2(a, 256), a = b from item' \
					"$(sha256sum <$file | cut -c-64)"$'\t1'
				continue
			fi
			gives $db 'select md5(a), md5(b), md5(note) from item' \
				"$sum"$'\t'"$sum"$'\t'"$(printf %s "$note" | md5sum | cut -c-32)"
		done
	done
}

# bats test_tags=ci
@test "tpc-coord: a value that its column cannot hold is an error" {
	printf 'a\0b' >nul
	printf 'a\377b' >invalid
	work pg 'insert into item(note) values (:x)' -v x@nul
	assert_stderr_has 'a parameter contains a NUL byte'
	work pg 'insert into account values (:x, 0)' -v 'x=\1234567' # as long as a binary bigint
	assert_stderr_has 'invalid input syntax for type bigint'
	work pg 'insert into item(note) values (:x)' -v x@invalid
	assert_stderr_has 'invalid byte sequence'
	work my "set sql_mode = ''; insert into item(note) values (:x)" -v x@invalid
	assert_stderr_has 'Incorrect string value'
	gives pg 'select count(*) from item' 0
	gives my 'select count(*) from item' 0
}

# bats test_tags=ci
@test "tpc-coord: text that is not a number matches no account" {
	printf '1\0x' >nul
	for db in pg my; do
		for parameter in 'id=1 OR x' id=abc id= id@nul; do
			for sql in 'update account set balance = 0' 'select 1 from account'; do
				work $db "$sql where id = :id"$'\n\\expect 1' -v "$parameter"
				assert_status 1
			done
		done
		work $db 'update account set balance = balance - :n where id = 1' -v n=5x
		assert_status 1
		gives $db 'select sum(balance) from account' 400
	done
}

# bats test_tags=ci
@test "tpc-coord: MariaDB cannot lose the warning that text is not a number" {
	local find='select 1 from account where id = :id' clear='update account set balance = 0'

	for sql in "if exists ($find) then $clear; end if" \
		"BEGIN NOT ATOMIC set @n = ($find); $clear; END"; do
		work my "$sql" -v 'id=1 OR x'
		assert_status 1
		assert_stderr_has 'not supported in a compound statement'
	done
	for sql in 'set max_error_count = 0;' 'set statement max_error_count = 0 for'; do
		[[ -z ${TEST_MYSQLD:-} || $sql != 'set statement'* ]] || continue # not in MySQL
		work my "$sql $find; $clear" -v 'id=1 OR x'
		assert_status 1
		assert_stderr_has 'raise max_error_count'
	done
	gives my 'select sum(balance) from account' 400
	# A harmless warning that is listed is no failure, and a cast keeps arithmetic exact.
	work my 'insert ignore into account values (:id, 0); set max_error_count = 0;
		update account set balance = id + cast(:v as decimal(20,2))' -v id=1 -v v=0e0
	assert_status 0
	gives my 'select count(*) from account where balance = id' 4
}

@test "tpc-coord: numbers are exact, and digits in a text column are text" {
	local declarations=$':n integer\n:limit integer\n:seven text\n'

	for db in pg my; do
		$db "insert into item(note) values ('7'), ('007')"
		work $db 'update account set balance = (:n) - balance + 100 where id = :n;
			\expect 1
			select 1 from account where balance + 0 = :n limit :limit;
			\expect 1
			delete from item where note = :seven;
			\expect 1' -v n=9007199254740993 -v seven=7 -v limit=7
		assert_status 0
		gives $db 'select id from account where balance = id' 9007199254740993
		gives $db 'select note from item' 007
	done
}

@test "tpc-coord: a failure has the line that the server points to, and its details" {
	for db in pg my; do
		migrate $db <<-'END'
			select 1;
			-- éééééééééééééééééééééééééééééééééééééééé
			select 1
			from from
			x;
		END
		assert_status 1
		assert_stderr_has 'migration.sql:4'
	done
	work pg $'select 1;\ninsert into account values (:id, 0)' -v id=1
	assert_stderr_has 'plan:4'
	assert_stderr_has 23505
	assert_stderr_has 'Key (id)=(1) already exists.'
}

@test "tpc-coord: warnings are shown with the line of their statement" {
	work pg $'select 1;\ndrop table if exists absent;\nselect 2'
	assert_status 0
	assert_stderr_has 'plan:3'
	assert_stderr_has 'table "absent" does not exist'
	work my $'select 1;\nselect 1 / :zero from account;\nselect 2 from account' -v zero=0
	assert_status 0
	assert_stderr_has 'plan:4'
	assert_stderr_has 'Division by 0'
}

@test "tpc-coord: a migration can have blocks, function bodies and many statements" {
	migrate pg < <(
		cat <<-'END'
			create function one() returns int language plpgsql
			as $$ begin return 1; end $$;
			do $x$ begin update account set balance = one(); end $x$;
			select (array[1, 2])[:id] from account where id = 1;
		END
		yes 'update account set balance = balance + 1 where id = 1;' | head -n 1500
	)
	assert_status 0
	gives pg 'select sum(balance) from account' 1504
	[ -z "${TEST_MYSQLD:-}" ] || return 0 # MySQL has blocks only in stored programs
	migrate my <<-'END'
		begin not atomic declare n int default 1; update account set balance = n; end;
		if true then
			select 1; update account set balance = 2 where id = 1;
		end if;
	END
	assert_status 0
	gives my 'select sum(balance) from account' 5
}

@test "tpc-coord: commands of the interactive clients are rejected with an explanation" {
	migrate pg <<<$'select 1;\n\\connect other'
	assert_status 1
	assert_stderr_has 'migration.sql:2'
	assert_stderr_has 'psql meta-commands are not supported'
	migrate pg <<<$'copy account from stdin;\n5\t5\n\\.'
	assert_stderr_has 'COPY FROM STDIN is not supported'
	migrate my <<<'delimiter //'
	assert_stderr_has 'DELIMITER is not supported'
}

# query pg|my WORK [OPTION]...: run the work in a transaction of its own through the daemon.
query()
{
	local address=${1}_address gid

	printf ':x bytes\n:note text\ndb %s\n' "${!address}" >plan
	gid=$(tpc-coord begin --log log plan)
	run_tool tpc-coord exec --log log "${@:3}" "$gid" db "$2"
	assert_status 0
	tpc-coord commit --log log "$gid" >/dev/null
}

@test "tpc-coord: rows have all columns, their names and their exact bytes through serve" {
	local long note=$'\xf0\x9f\x92\xb6'

	long=$(printf 'x%.0s' {1..1000})
	printf 'a\0b' >nul
	start_serve --log log
	for db in pg my; do
		query $db 'insert into item values (:x, null, :note)' -v x@nul -v "note=$long$note"
		for condition in true 'a = :x'; do # MariaDB has a different protocol for parameters
			query $db "select a, b, note from item where $condition" --json -v x@nul
			assert_output_is '{"a":"a\u0000b","b":null,"note":"'"$long$note"'"}'
			query $db "select $(seq -s , 40), 0.5 from item where $condition" -v x@nul
			assert_output_is "$(seq -s $'\t' 40)"$'\t0.5'
		done
		gives $db 'select char_length(note) from item' 1001
	done
	stop_serve
}

@test "tpc-coord: the deadline interrupts a statement with parameters" {
	work pg 'select pg_sleep(:seconds)' -v seconds=600 -t 500ms
	assert_status 124
	work my 'select sleep(:seconds)' -v seconds=600 -t 500ms
	assert_status 124
}
