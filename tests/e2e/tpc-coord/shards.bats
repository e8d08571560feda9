#!/usr/bin/env bats
# Transactions with many participants.
# shellcheck disable=SC2154 # set by run, store.bash and databases.bash
# shellcheck disable=SC2016 # hook scripts and SQL contain literal dollar signs
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/console
load ../../lib/store
load ../../lib/databases

setup_file()
{
	start_databases
}

teardown_file()
{
	stop_databases
}

# The hook appends its calls to the file `calls`, and kills the coordinator once, in the call that
# a file kill.VERB.ARGUMENT names.
setup()
{
	setup_directory
	cat >hook <<-END
		#!/bin/sh
		[ "\$2" != list ] || echo 'tpc-answer: unsupported'
		echo "\$2 \$1" >>$PWD/calls
		[ ! -e "$PWD/kill.\$2.\$1" ] || { rm "$PWD/kill.\$2.\$1"; kill -KILL \$PPID; }
	END
	chmod +x hook
}

teardown()
{
	[ -z "${store_pid:-}" ] || stop_store "$store_pid"
}

@test "tpc-coord shards: databases work at the same time" {
	seq 8 >list
	echo "shard@list $pg_address connect_timeout=10{} < work" >plan
	cat >work <<-'SQL'
		SELECT pg_advisory_xact_lock_shared(1), txid_current();
		DO $$ BEGIN
			WHILE (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory') < 8 LOOP
				PERFORM pg_sleep(0.05);
			END LOOP;
		END $$;
	SQL
	tpc-coord run --log log --timeout 100 plan
}

@test "tpc-coord shards: the branch with the highest number is rolled back after a crash" {
	seq 255 >list
	printf 'h@list exec:./hook {}\nlast exec:./hook last\n' >plan
	touch kill.prepare.last
	ulimit -Sn 256
	run -137 tpc-coord run --log log --id wide --jobs 256 --timeout 100 plan
	wait_until 60 tpc-coord recover --log log
	grep -qx 'rollback last' calls
	assert_equal "$(grep '^rollback' calls | sort -u | wc -l)" 256
	run -1 tpc-coord outcome --log log wide

	echo 256 >>list
	run_tool tpc-coord run --log log plan
	assert_status 65
	assert_stderr_has 'too many participants (at most 256)'
}

@test "tpc-coord shards: a store records the end of a transaction with 256 databases" {
	my 'SET GLOBAL max_connections = 600; CREATE DATABASE wide; CREATE TABLE wide.t (n int)'
	seq 256 >list
	xargs -I{} ln -s "$db_dir/my.cnf" {}.cnf <list
	allow_participants "mysql:$PWD/"{1..256}.cnf
	printf 'shard@list mysql:%s/{}.cnf\n\tINSERT INTO wide.t VALUES (1);\n' "$PWD" >plan
	start_store paxosd
	run_tool tpc-coord run --log log --id wide --store "$store_url" --timeout 100 plan
	assert_output_is $'wide\tcommitted\t-'
	# Only a slow host gets the progress notice.
	assert_equal "$(grep -v 'warning: wide: .*waiting for ' <<<"$stderr")" ''
	assert_equal "$(my 'SELECT count(*) FROM wide.t')" 256
	paxosctl get --store "$store_url" --prefix holdfast/tpc/participant/ >known
	assert_equal "$(grep -c mysql: known)" 256
}

@test "tpc-coord shards: a dry run names every member that fails, and starts no later entry" {
	local jobs

	printf '%s\n' bad1 good bad2 bad3 >list
	pg 'CREATE SCHEMA good; CREATE TABLE good.t (n int); CREATE SEQUENCE later'
	printf '%s\n\t%s\n' "shard@list $pg_address options=-csearch_path={}" \
		'INSERT INTO t VALUES (1);' "later $pg_address" "SELECT nextval('later');" >plan
	for jobs in 1 4; do
		run_tool tpc-coord run --log log --dry-run --jobs "$jobs" --timeout 100 plan
		assert_status 1
		[ "$(grep -o 'shard\.[a-z0-9]*: .*"t" does not' <<<"$stderr" | cut -d: -f1 | sort |
			xargs)" = 'shard.bad1 shard.bad2 shard.bad3' ] || fail "$(show_run)"
	done
	assert_equal "$(pg 'SELECT count(*) FROM good.t; SELECT is_called FROM later')" $'0\nf'
}

# follow NAME: run the guide of this name.
follow()
{
	local path=$HOLDFAST_SOURCE/examples:$PATH

	"$HOLDFAST_SOURCE/dev/test/run-guide" \
		--host "admin=env PGSERVICEFILE=$PWD/services PATH=${path@Q}" \
		"$(guide_path "$1")"
}

# bats test_tags=ci
@test "tpc-coord shards: the transcript of migrating shards works" {
	local n

	for n in 0{1..8}; do
		pg "CREATE DATABASE shard$n" >/dev/null
		printf '%s\n' "[shard$n]" "host=$db_dir" port=5439 user=test "dbname=shard$n"
	done >services
	export PGSERVICEFILE=$PWD/services
	follow rc.10/migrate-shards
}
