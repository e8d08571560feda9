#!/usr/bin/env bats
# examples/migrate-shards.sh, with the schemas a and b as shards.
# shellcheck disable=SC2154 # set by run and by databases.bash
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/databases
load ../../lib/database_plan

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
	pg 'drop schema if exists a, b cascade; create schema a; create schema b'
	printf '# Tenants\na\n\nb' >list
	mkdir m
	write 0_t.up.sql "select ''::text s into t"
	script=("$HOLDFAST_SOURCE/examples/migrate-shards.sh" m list
		"${pg_address#pg:} options=-csearch_path={}"
		--log log --timeout 10m --lock-timeout 5m)
}

# write NAME LINE...: write a migration. @X stands for a statement that appends X to t.s.
write()
{
	printf '%s\n' "${@:2}" | sed "s/@\([a-z]\)/update t set s = s || '\1';/" >"m/$1"
}

# holds TEXT: both shards have this text in t.s, and no branch is prepared.
holds()
{
	assert_equal "$(pg "select x.s || '|' || y.s from a.t x, b.t y")" "$1|$1"
	assert_no_output pg 'table pg_prepared_xacts'
}

gives()
{
	run_tool "${script[@]}"
	assert_status 0
	holds "$1"
}

# fails STATUS MESSAGE [OPTION]...
fails()
{
	run_tool "${script[@]}" "${@:3}"
	assert_status "$1"
	assert_stderr_has "$2"
}

# bats test_tags=ci
@test "examples: migrate-shards.sh applies each up file once, in numeric order" {
	write 2_a.up.sql 'BEGIN;' '-- reverse lookup index' @a 'END;'
	write '08_b {}.up.sql' @b
	write 10_c.up.sql @c
	write 10_c.down.sql @x
	write embed.go @x
	write 11_comment.up.sql '-- nothing'
	printf ' \t\r\n\n' >m/12_blank.up.sql
	: >m/20260101000000_empty.up.sql
	gives abc
	mv m/2_a.up.sql m/002_renamed.up.sql
	gives abc
	assert_equal "$(pg 'select count(*) from b.holdfast_migration')" 7
	rm m/[12]* # an older release
	gives abc
}

@test "migrate-shards.sh: a setting applies to its own file, and to no other" {
	write 1_a.up.sql @a "set search_path = ''; set local search_path = public"
	write 2_b.up.sql @b
	write 3_c.up.sql @c 'set statement_timeout = 100; select pg_sleep(20)'
	run_tool "${script[@]}"
	assert_stderr_has 'statement timeout'
	holds ab
}

# bats test_tags=ci
@test "migrate-shards.sh: a failed file changes no shard, and earlier files stay" {
	local sql

	write 1_a.up.sql @a
	write 2_b.up.sql @b "select 1 / (current_schema = 'a')::int"
	fails 1 'shard.b: m/2_b.up.sql:2'
	for sql in 'create index concurrently on t(s)' 'create temp table u()' 'commit; select'; do
		write 2_b.up.sql @b "$sql"
		fails 1 'stopped at m/2_b.up.sql; earlier files stay applied'
	done
	holds a
}

@test "migrate-shards.sh: doubtful files and options stop all migrations" {
	local name

	write 2_a.up.sql @a
	gives a
	write 9_x.up.sql @x
	for name in 3_x.sql V3__x.up.sql 3_x.up.SQL 09_y.up.sql 1_late.up.sql; do
		write "$name" @x
		fails 65 "$name"
		rm "m/$name"
	done
	fails 64 'cannot use --id' --id x
	fails 64 'cannot use --dry-run' --dry-run
	write 2_a.up.sql @x
	fails 65 'has changed'
	rm m/2*
	fails 65 'has 2 in place of'
	rm m/*
	fails 66 'no migrations'
	holds a
}

@test "migrate-shards.sh: a schema must exist, and have a history if it has tables" {
	pg 'create table b.other()'
	fails 65 'shard b has tables but no history'
	fails 65 'shard b has tables but no history'
	pg 'drop schema b cascade'
	fails 69 'no schema'
	assert_no_output pg "select to_regclass('a.t')"
}

# bats test_tags=ci
@test "migrate-shards.sh: concurrent first runs all succeed, and apply each file once" {
	local pids=() pid

	write 1_a.up.sql @a
	write 2_b.up.sql @b
	for _ in 1 2 3; do
		"${script[@]}" 3>&- &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid"
	done
	holds ab
}

# bats test_tags=ci
@test "migrate-shards.sh: a repeat finishes a run that was killed before or between commits" {
	compile_preload die_at
	run -137 die_before 'PREPARE TRANSACTION' "${script[@]}"
	run -137 die_before 'COMMIT PREPARED' "${script[@]}"
	gives ''
	write 1_a.up.sql @a
	run -137 die_before 'COMMIT PREPARED' "${script[@]}"
	pg "commit prepared '$(pg 'select min(gid) from pg_prepared_xacts')'"
	write 2_b.up.sql @b
	gives ab
}

@test "migrate-shards.sh: only the files use the search path" {
	pg "$(cat "$BATS_TEST_DIRNAME/../../lib/search_path_trap.sql")"
	script[3]+=,trap,pg_catalog
	write 0_t.up.sql "select 'a' s into t"
	gives a
}

# bats test_tags=ci
@test "migrate-shards.sh: a history that another role has planted is not read" {
	pg 'create role other; create view b.holdfast_migration as select 1 / 0 number;
		alter view b.holdfast_migration owner to other'
	fails 69 'belongs to another role'
}

@test "migrate-shards.sh: a file that changes the current schema does not restart the history" {
	pg 'create database moved'
	echo moved >list
	script[3]="${pg_address#pg:} dbname={}"
	write 1_schema.up.sql 'create schema if not exists authorization current_user'
	fails 69 'the history is in schema public'
	fails 69 'the history is in schema public'
	psql -X "${pg_address#pg:} dbname=moved" \
		<<<'alter table holdfast_migration set schema :"USER"'
	run -0 "${script[@]}"
	[ -z "$output" ]
}

@test "migrate-shards.sh: the next schema of the search path does not replace a missing one" {
	echo missing >list
	script[3]+=,b
	fails 69 'schema missing does not exist'
}

@test "migrate-shards.sh: tables in another schema need a history, unless a schema is chosen" {
	pg 'create database adopted'
	echo adopted >list
	script[3]="${pg_address#pg:} dbname={}"
	pg_address+=' dbname=adopted'
	pg 'create schema app; create table app.t()'
	fails 65 'shard adopted has tables but no history'
	assert_stderr_has 'schema app'
	assert_stderr_has search_path
	assert_no_output pg "select to_regclass('public.t')"
	script[3]+=' options=-csearch_path=public'
	run -0 "${script[@]}"
	pg 'table public.t'
}

@test "migrate-shards.sh: a shard with only a store and temporary tables is empty" {
	pg 'create database shared'
	echo shared >list
	script[3]="${pg_address#pg:} dbname={}"
	pg_address+=' dbname=shared'
	paxosctl put -s "postgresql:///shared?host=$db_dir&port=5439&user=test" a 1
	psql -X "${pg_address#pg:}" -c 'create temp table u()' -c "\\! ${script[*]@Q}"
	pg 'table public.t'
}

@test "migrate-shards.sh: a history that is replaced during the check of its owner is not read" {
	local swap

	gives ''
	pg 'create role swapper; alter schema b owner to swapper'
	# Commit the replacement once the script waits for the table.
	psql -X -v ON_ERROR_STOP=1 "${pg_address#pg:}" 3>&- <<-'SQL' &
		begin; set role swapper; set statement_timeout = '2min';
		drop table b.holdfast_migration;
		create view b.holdfast_migration as select 1 / 0 number, '' sha256;
		\! touch replaced
		do $$ begin
		  while not exists (select from pg_locks where not granted) loop
		    perform pg_sleep(0.05);
		  end loop;
		end $$;
		commit;
	SQL
	swap=$!
	wait_until 60 test -e replaced
	fails 69 'belongs to another role'
	wait "$swap"
}

@test "migrate-shards.sh: its header's baseline creates a new shard, and adopts the old one" {
	local dump sum

	pg 'create database old'
	pg 'create database new'
	script[3]="${pg_address#pg:} dbname={}"
	pg_address+=' dbname=old'
	pg 'create table t()'
	echo old >list
	fails 65 'has tables but no history'
	dump=$(grep -o 'pg_dump --schema-only[^`]*' "${script[0]}")
	sh -c "$dump \"\$1\"" sh "${pg_address#pg:}" >m/0_t.up.sql
	sum=$(sha256sum <m/0_t.up.sql)
	pg "$(sed -n "/^#.INSERT/ { s/#//; s/NUMBER/0/; s/SHA256/${sum%% *}/p }" "${script[0]}")"
	echo new >>list
	run -0 "${script[@]}"
	pg_address+=' dbname=new'
	pg 'table t'
}

@test "migrate-shards.sh: its header's loop migrates tenants that share a table" {
	pg 'create table if not exists public.currency(id int primary key)'
	write 1_price.up.sql 'create table price(currency int references public.currency);' @x
	mv m migrations
	mv list tenants.txt
	sed -n '/^#.tenants=/,/done)/ s/^#//p' "${script[0]}" |
		sed "s|dbname=app|${pg_address#pg:}|" >recipe
	PATH=$HOLDFAST_SOURCE/examples:$PATH bash recipe
	holds x
}
