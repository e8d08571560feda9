#!/usr/bin/env bats
# Named transactions on PostgreSQL run once, while several processes read and compact the logs.
# shellcheck disable=SC2154 # set by databases.bash
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/databases

setup_file()
{
	start_databases
}

teardown_file()
{
	stop_databases
}

# Each compaction writes one archive file.
count_compactions()
{
	find log/*/ -maxdepth 1 -name 'archive.*' | wc -l
}

pay()
{
	tpc-coord run --log log -t 5m --id "$1" -v "name=$1" plan >/dev/null
}

# keep_paying CLIENT: run new names, and list them in CLIENT.names. After each, repeat an old one.
keep_paying()
{
	local i

	for ((i = 1; $(count_compactions) < 50; i++)); do
		pay "$1-$i"
		echo "$1-$i" >>"$1.names"
		pay "$1-$((i / 2 + 1))"
	done
}

@test "tpc-coord: four processes repeat finished names across 50 compactions" {
	local client pids=()

	pg 'CREATE TABLE payment (name text)'
	printf '%s\n' ':name text' "ledger $pg_address" ' INSERT INTO payment VALUES (:name)' >plan
	large_plan "$PWD" >>plan
	pay first
	echo first >first.names
	for client in a b c d; do
		keep_paying $client 2>$client.errors &
		pids+=($!)
	done
	for client in "${pids[@]}"; do
		wait "$client" || fail "$(grep -v 'already ran' ./*.errors)"
	done
	diff <(sort ./*.names) <(pg 'SELECT name FROM payment' | sort)
	tpc-coord check --log log
}
