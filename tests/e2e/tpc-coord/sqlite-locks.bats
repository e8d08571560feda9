#!/usr/bin/env bats
# A transaction keeps its locks on an SQLite database while the coordinator reads the same file.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator

setup()
{
	setup_directory
	mkdir app backup
	echo new >source
}

teardown()
{
	end_jobs
}

# create_database JOURNAL_MODE
create_database()
{
	rm -f app/db*
	sqlite3 app/db "pragma journal_mode = $1; create table t (n); insert into t values (0)"
}

# keeps_locks JOURNAL_MODE: check that an open transaction still excludes an outside writer after
# other transactions have read the files of its database.
keeps_locks()
{
	create_database "$1"
	printf 'lite sqlite:app/db\n\tupdate t set n = n + 1\n' >plan
	printf 'files file:app\n\tput conf source\n\tvalidate cat conf\n' >validating
	echo 'files file:backup' >copying
	for file in app/db app/db-shm; do
		[[ $1 == delete && $file == *-shm ]] || printf '\tput %s %s\n' "${file#*/}" $file
	done >>copying
	# The server would otherwise wait only two seconds for the second phase.
	hold_clock_until never start_serve --log log
	for reader in validating copying; do
		tpc-coord begin --log log --id $reader --timeout 10m plan
		tpc-coord begin --log log --id reader-$reader --timeout 10m $reader
		tpc-coord commit --log log reader-$reader
		run ! sqlite3 app/db 'update t set n = n + 100'
		tpc-coord commit --log log $reader
	done
	sqlite3 app/db 'update t set n = n + 10'
	assert_equal "$(sqlite3 app/db 'select n from t')" 12
	stop_serve
}

@test "tpc-coord: reading an SQLite database with a rollback journal does not unlock it" {
	keeps_locks delete
}

@test "tpc-coord: reading an SQLite database with a WAL does not unlock it" {
	keeps_locks wal
}

# increment CLIENT: add 5 to the counter through serve. Each client has its own path to the file.
increment()
{
	local round

	ln -sfn app "link$1"
	printf '%s\n' "lite sqlite:link$1/db" ' update t set n = n + 1' \
		'files file:app' " put conf$1 source" " validate cat conf$1" >"plan$1"
	for round in {1..5}; do
		tpc-coord begin --log log --id "$mode-$1-$round" --timeout 10m --lock-timeout 10m \
			"plan$1"
		tpc-coord commit --log log "$mode-$1-$round"
	done
}

# bats test_tags=slow,ci
@test "tpc-coord: clients of serve and an outside writer lose no update in SQLite" {
	start_serve --log log
	for mode in delete wal; do
		create_database $mode
		pids=()
		for client in 1 2 3 4; do
			increment $client 3>&- &
			pids+=($!)
		done
		for _ in {1..20}; do
			sqlite3 -cmd '.timeout 600000' app/db 'update t set n = n + 1'
		done
		for pid in "${pids[@]}"; do
			wait "$pid"
		done
		assert_equal "$(sqlite3 app/db 'pragma integrity_check; select n from t')" $'ok\n40'
	done
	stop_serve
}
