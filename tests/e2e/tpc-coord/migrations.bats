#!/usr/bin/env bats
# examples/migrate-shards.sh, with the directory layouts of common migration tools.
# shellcheck disable=SC2154 # set by run and by databases.bash
# shellcheck disable=SC2016 # SQL contains literal dollar signs
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases

setup_file()
{
	start_databases
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	pg "drop schema public cascade; create schema public; create table t as select ''::text s"
	echo postgres >list
}

# write NAME LINE...: write a migration. @X stands for a statement that appends X to t.s.
write()
{
	mkdir -p "$(dirname "m/$1")"
	printf '%s\n' "${@:2}" | sed "s/@\([a-z]\)/update t set s = s || '\1';/" >"m/$1"
}

migrate()
{
	run_tool "$HOLDFAST_SOURCE/examples/migrate-shards.sh" m list \
		"${pg_address#pg:} dbname={}" --log log --timeout 10m --lock-timeout 5m
}

# gives TEXT: the first run and a repetition both leave this text in t.s.
gives()
{
	for _ in 1 2; do
		migrate
		assert_status 0
		[ "$(pg 'select s from t')" = "$1" ] || fail "got $(pg 'select s from t')"
	done
}

# refused STATUS NAME LINE...: this file is named in an error, and nothing is applied.
refused()
{
	write 1_a.sql @a
	write "${@:2}"
	migrate
	assert_status "$1"
	assert_stderr_has "$2"
	[ -z "$(pg 'select s from t')" ]
	rm -r m
}

@test "examples: migrate-shards.sh Flyway versions run in numeric order, without undo files" {
	write V1__z.sql $'\xef\xbb\xbf@a'
	write V1_2__y.sql @b
	write V1.10__x.sql @c
	write V02__w.sql @d
	write V10__v.sql @e
	write U10__v.sql @x
	gives abcde
}

@test "migrate-shards.sh: the down files of golang-migrate do not run" {
	write 001.up.sql 'BEGIN; @a COMMIT;'
	write 001.down.sql 'delete from t;'
	write 002_empty.up.sql
	gives a
}

@test "migrate-shards.sh: the down sections of goose and dbmate do not run" {
	write 00001_a.sql '-- +goose Up' '-- +goose StatementBegin' @a '-- +goose StatementEnd' \
		'-- +goose Down' @x
	write 20260101000000_b.sql $'-- migrate:up\r' $'@b\r' $'-- migrate:down\r' @x
	gives ab
}

@test "migrate-shards.sh: Prisma's BEGIN and COMMIT are dropped, but not from strings" {
	write migration_lock.toml 'provider = "postgresql"'
	write 0_init/migration.sql "/* it's /* ; */ */ @a -- it's" 'BEGIN;' @b 'COMMIT;' @c
	write 20260101000000_x/migration.sql \
		"update t set s = s || E'''\\';begin;' || ';commit;\\' ||" '$x$;' 'COMMIT;$x$'
	gives $'abc\'\';begin;;commit;\\;\nCOMMIT;'
}

@test "migrate-shards.sh: a file that is not understood stops all migrations" {
	for name in R__view.sql afterMigrate.sql 2_code.go 01_twin.sql 2_x_down.sql old/2_x.sql \
		"2_it's.sql" V2x__y.sql V2..1__y.sql; do
		refused 65 "$name" @x
	done
	for line in '-- +goose NO TRANSACTION' '-- +goose ENVSUB ON' '-- +goose Down' '-- Down' \
		'-- migrate:up transaction:false' '-- +migrate Up' '-- $holdfast_file$' '/*' \
		"select '\${user}';"; do
		refused 65 V2__b.sql "$line" @x
	done
	refused 1 2_b.sql 'BEGIN;' @x 'ROLLBACK;'
	mkdir m
	migrate
	assert_status 65
}

@test "migrate-shards.sh: a section whose heading suggests a rollback is refused" {
	for heading in '-- Rollback script' '-- ==== DOWN (manual) ====' '/* Undo */' \
		'-- Manual rollback steps' '-- Reverting' '-- Migration Down' '-- Roll-back' \
		'select 1; -- rolling back' '-- Teardown' \
		'-- To roll back:' $'/*\n * Revert this migration\n */' $'\t-- downgrade\r'; do
		refused 65 2_b.sql @b "$heading" '-- Use with care.' @x
	done
}

@test "migrate-shards.sh: other comments may mention a rollback" {
	write 1_a.sql '-- Undo the previous release.' @a '-- Downloads are counted here.' \
		'update t set' '-- down time is not needed' "s = s || 'b';" '-- Rollback: none'
	write 2_c.sql '-- +goose Up' @c '-- Revert the default.' @d
	gives abcd
}

@test "migrate-shards.sh: the migrations of another tool are not applied again" {
	pg 'create table goose_db_version ()'
	write 1_a.sql @a
	write 2_b.sql @b
	migrate
	assert_status 1
	assert_stderr_has 'another tool has migrated'
	pg "create table migration (name text primary key, checksum text);
		insert into migration values ('1_a.sql')"
	gives b
}

@test "migrate-shards.sh: a migration that was edited after it ran stops all migrations" {
	write 1_a.sql @a
	gives a
	write 1_a.sql $'@a\r'
	gives a
	write 1_a.sql @a @x
	write 2_b.sql @b
	migrate
	assert_status 1
	assert_stderr_has '1_a.sql: the file has changed'
	[ "$(pg 'select s from t')" = a ]
	write 1_a.sql @a
	gives ab
}

@test "migrate-shards.sh: a renamed migration does not run again, but a copy does" {
	write 1_a.sql @a
	write 2_a.sql @a
	gives aa
	rm m/2_a.sql # as in the previous release
	gives aa
	pg 'create sequence q' # a rollback does not undo nextval
	write 3_renamed.sql @a "select nextval('q');"
	migrate
	assert_status 1
	assert_stderr_has '2_a.sql was applied, but is missing'
	[ "$(pg "select s || nextval('q') from t")" = aa1 ]
	rm m/3_renamed.sql
	write 2_a.sql @a
	gives aa
}

@test "migrate-shards.sh: concurrent runs apply a migration once" {
	local pids=() pid

	write 1_a.sql @a
	gives a
	write 2_b.sql @b
	for _ in 1 2 3; do
		(migrate && assert_status 0) 3>&- &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid"
	done
	[ "$(pg 'select s from t')" = ab ]
}

@test "migrate-shards.sh: a new migration cannot precede an applied one" {
	write 1_a.sql @a
	write 10_b.sql @b
	gives ab
	write 9_c.sql @c
	migrate
	assert_status 1
	assert_stderr_has '9_c.sql is pending, but the later 10_b.sql was applied'
	mv m/9_c.sql m/11_c.sql
	gives abc
}

@test "migrate-shards.sh: a new shard cannot skip a migration that was deleted" {
	write 1_a.sql 'create table a ();'
	write 2_b.sql 'create table b ();'
	gives ''
	pg 'create database added'
	echo added >>list
	rm m/1_a.sql
	migrate
	assert_status 1
	assert_stderr_has '1_a.sql was applied, but is missing'
}

@test "migrate-shards.sh: concurrent first runs both succeed" {
	# The run that gets here first continues only when the other is waiting for it.
	write 1_a.sql @a 'do $$ begin while not exists (select from pg_locks where not granted)' \
		'loop perform pg_sleep(0.05); end loop; end $$;'
	(migrate && assert_status 0) 3>&- &
	migrate
	wait "$!"
	assert_status 0
	gives a
}
