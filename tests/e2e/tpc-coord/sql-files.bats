#!/usr/bin/env bats
# SQL files as other programs write them, and the choice of an isolation level.
# shellcheck disable=SC2154 # set by run and by databases.bash

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases

setup_file()
{
	can_run setup_file || return 0
	start_databases
	pg 'create table note(a text)'
	my 'create database books; create table books.note(a text)'
	echo database=books >>"$db_dir/my.cnf"
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	export lite_address=sqlite:lite.db
	pg 'delete from note'
	my 'delete from note'
	lite 'create table note(a text)'
}

lite()
{
	sqlite3 lite.db "$1"
}

# apply pg|my|lite [OPTION]...: run standard input as a work file.
apply()
{
	local address=${1}_address

	cat >work.sql
	echo "db ${!address} < work.sql" >plan
	run_tool tpc-coord run --log log "${@:2}" plan
}

@test "tpc-coord: a file can be wrapped in one BEGIN and COMMIT" {
	local db file=$'-- Notes.\nBEGIN;\ninsert into note values (\'a\');\nCOMMIT; -- done'

	for db in pg my lite; do
		apply "$db" --dry-run <<<"$file"
		assert_status 0
		assert_equal "$("$db" 'select count(*) from note')" 0
		apply "$db" <<<"$file"
		assert_status 0
		assert_equal "$("$db" 'select a from note')" a
		apply "$db" <<<$'begin;\n\nselect nothing from note;\ncommit'
		assert_stderr_has 'work.sql:3'
	done
	apply lite <<<'pragma foreign_keys = on; begin immediate transaction; delete from note; end;
		pragma user_version = 3'
	assert_status 0
	assert_equal "$(lite 'select count(*) from note; pragma user_version')" $'0\n3'
	apply my <<<"start transaction; update note set a = 'it\\'s'; commit work;"
	assert_status 0
	assert_equal "$(my 'select a from note')" "it's"
}

@test "tpc-coord: inline work precedes the file, and each keeps its syntax and line numbers" {
	local db address ending

	for db in pg my lite; do
		address=${db}_address
		for ending in '-- no semicolon' '; -- done' '\expect 1'; do
			"$db" 'delete from note'
			printf '%s\n' ':a text' "db ${!address} < work.sql" \
				' insert into note values (:a)' " $ending" >plan
			printf '\xef\xbb\xbfBEGIN; update note set a = upper(a); COMMIT' >work.sql
			tpc-coord run --log log -v a=x --dry-run plan
			tpc-coord run --log log -v a=x plan
			printf 'begin;\nselect :a;\ncommit' >work.sql
			run_tool tpc-coord run --log log -v a=y plan
			assert_stderr_has 'work.sql:2'
			assert_equal "$("$db" 'select a from note')" X
		done
		sed -i 's/expect 1/expect 2/' plan
		run_tool tpc-coord run --log log -v a=y plan
		assert_stderr_has 'plan:3'
		: >work.sql
		run_tool tpc-coord run --log log -v a=y plan
		assert_status 65
	done
}

@test "tpc-coord: any other transaction control in a file is refused" {
	local db file add="insert into note values ('a')"

	for db in pg my lite; do
		for file in "begin; $add" "$add; commit" "begin; $add; rollback" \
			"begin; $add; commit; $add" "$add; begin; $add; commit" \
			"begin; $add; commit; begin; $add; commit" "begin; $add; rollback; commit" \
			"begin; $add; commit and chain" \
			"start transaction read only; $add; commit"; do
			apply "$db" <<<"$file"
			assert_status 1
			assert_equal "$("$db" 'select count(*) from note')" 0
		done
	done
}

@test "tpc-coord: the output of pg_dump is accepted, after following the hint" {
	local dump=("$pg_bin/pg_dump" "${pg_address#pg:}" --clean -t note)

	pg "insert into note values (E'a\\n\\\\restrict b\\n')"
	"${dump[@]}" >copy.sql
	"${dump[@]}" --inserts >inserts.sql
	"${dump[@]}" --inserts -Fc | "$pg_bin/pg_restore" --clean -1 -f restore.sql
	apply pg <copy.sql
	assert_status 1
	assert_stderr_has 'pg_dump --inserts'
	for file in inserts.sql restore.sql; do
		pg 'delete from note'
		apply pg <"$file"
		assert_status 0
		assert_equal "$(pg 'select a from note')" $'a\n\\restrict b'
	done
	for file in '\restrict a \\ delete from note' '\restricted a' $'select\n\\restrict a\n1'; do
		apply pg <<<"$file"
		assert_stderr_has 'psql meta-commands are not supported'
	done
}

@test "tpc-coord: the output of sqlite3 .dump is accepted" {
	sqlite3 other.db 'create table t(id integer primary key, next references t);
		insert into t values (1, 2), (2, 1)' .dump >dump.sql
	apply lite <dump.sql
	assert_status 0
	assert_equal "$(lite 'select count(*) from t')" 2
}

@test "tpc-coord: an SQLite table that others refer to can be rebuilt, after following the hint" {
	local action rebuild='begin; create table new(id integer primary key, a);
		insert into new select id, 7 from parent; drop table parent;
		alter table new rename to parent; pragma foreign_key_check; commit;'

	for action in cascade 'no action'; do
		rm lite.db
		lite "create table parent(id integer primary key); insert into parent values (1);
			create table child(id references parent on delete $action);
			insert into child values (1)"
		apply lite <<<"$rebuild"
		assert_status 1
		assert_stderr_has 'PRAGMA foreign_keys=OFF'
		apply lite <<<"PRAGMA foreign_keys=OFF; ${rebuild/select id/select 2}"
		assert_status 1
		assert_stderr_has 'a row of child violates a foreign key'
		apply lite <<<"PRAGMA foreign_keys=OFF; $rebuild PRAGMA foreign_keys=ON;"
		assert_status 0
		assert_equal "$(lite 'select a from parent join child using (id)')" 7
	done
}

@test "tpc-coord: the output of mariadb-dump is accepted, after following the hint" {
	local dump=(mariadb-dump -S "$db_dir/my.sock" -u root books)
	local options=(-t --skip-add-locks --skip-disable-keys --skip-triggers --skip-no-autocommit)

	my "insert into note values ('it''s')"
	apply my < <("${dump[@]}")
	assert_stderr_has "${options[*]}"
	apply my < <("${dump[@]}" "${options[@]}")
	assert_status 0
	assert_equal "$(my 'select a from note')" $'it\'s\nit\'s'
}

# Only READ UNCOMMITTED sees the row of the first participant.
@test "tpc-coord: the first statement chooses MariaDB's isolation level" {
	local scope

	cp "$db_dir/my.cnf" second.cnf
	for scope in '' session; do
		my 'delete from note'
		printf '%s\n' "first $my_address" "	insert into note values ('a')" \
			'second mysql:second.cnf' \
			"	set $scope transaction isolation level read uncommitted;" \
			'	select * from note;' '	\expect 1' >plan
		run_tool tpc-coord run --log log plan
		assert_status 0
	done
	for file in 'set transaction isolation level wrong; delete from note' \
		'delete from note; set transaction isolation level serializable' \
		'set transaction read only; delete from note'; do
		apply my <<<"$file"
		assert_status 1
		assert_equal "$(my 'select count(*) from note')" 1
	done
}
