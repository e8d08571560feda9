#!/usr/bin/env bats
# The commands under "After a loss of data" in holdfast-stores(7) lead from a restored store to
# finished work, with each effect exactly once. The directories below hosts/ stand for hosts.
# shellcheck disable=SC2154,SC2016 # set by run and the helpers; scripts expand their own variables
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store
load ../../lib/databases

setup_file()
{
	start_databases
	pg 'create table effects(name text)'
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	allow_participants "$pg_address"
	compile_preload die_at
	pg 'delete from effects'
	mkdir hosts
	printf '%s\n' '#!/bin/sh' 'echo "$ONCE_KEY" | tee -a ledger' | tee send-mail >pay
	chmod +x send-mail pay
	printf '%s\n' 'once step charge -- ./pay' 'once step mail -- ./send-mail' \
		'once step ship -c "test -e stock; ./pay"' >release
	printf '%s\n' ann bob >already-paid
	printf '%s\n' ann bob eve >to-pay
	for name in logged stored torn; do
		printf "%s\n\tinsert into effects values ('$name-%s')\n" \
			"a $pg_address" debit "b $pg_address" credit >"$name"
	done
}

teardown()
{
	local branch

	end_jobs
	any_store_stop
	for branch in $(prepared); do
		pg "rollback prepared '$branch'"
	done
}

prepared()
{
	pg 'select gid from pg_prepared_xacts order by gid'
}

# Print the commands of the numbered steps, one on each line.
printed_commands()
{
	sed -n '/^To resume, put back/,/^\.El/p' "$HOLDFAST_SOURCE/man/holdfast-stores.7" |
		sed -n '/^\.Bd/,/^\.Ed/{/^\./!p}' | sed -z 's/\\e\n//g'
}

back_up()
{
	dcount next --store-timeout 60s invoice
	case $any_store_kind in
	paxosd) paxosctl snapshot --store-timeout 60s backup ;;
	postgres) "$POSTGRES_BIN/pg_dump" -d "$STORE" -n holdfast >backup ;;
	esac
}

# Return to the backup, and cut the recovery period of a database short. Redis is flushed instead.
restore()
{
	case $any_store_kind in
	paxosd)
		stop_store "$store_pid"
		paxosctl restore backup restored
		paxosd -d restored -l "${store_url#http://}" >restored.log 2>&1 3>&- 4>&- &
		store_pid=$!
		;;
	postgres) postgres_reset && postgres_psql "$STORE" -f backup ;;
	redis) redis_cli primary flushdb ;;
	esac
	run -69 dcount next --store-timeout 60s invoice
	case $any_store_kind in
	postgres) postgres_sql "UPDATE holdfast.head SET recovery_end = '-infinity'" ;;
	redis) redis_cli primary hset '{holdfast}:head' recovery_end_ms 0 ;;
	esac
}

# Do all kinds of work. The transaction "torn" loses its host after it has committed its debit.
work()
{
	dcount set --store-timeout 60s invoice 5000
	paxosctl decide --store-timeout 60s color blue
	once mail-17 -- ./send-mail
	once each pay -- ./pay <already-paid
	run -1 once rel-1 -- sh -e release
	touch stock
	tpc-coord run --log hosts/a --id logged logged
	tpc-coord run --log hosts/b --store "$HOLDFAST_STORE" --id stored stored
	DIE_BEFORE='COMMIT PREPARED' LD_PRELOAD=$PWD/die_at.so \
		run -137 tpc-coord run --log lost --store "$HOLDFAST_STORE" torn
	pg "commit prepared '$(prepared | head -n 1)'"
}

# Run one printed command, with the status that the manual gives it.
follow()
{
	local line=$1 host

	case $line in
	'tpc-coord recover')
		for host in hosts/*; do
			run -120 sh -c "$line --log $host"
			assert_output_has "$(prepared)"
		done
		;;
	'tpc-coord resolve'*)
		line=${line/ADDRESS/\'$pg_address\'}
		sh -c "${line/BRANCH/$(prepared)}"
		;;
	*'--assume-done rel-1/'*) run -69 sh -c "$line" ;;
	*) sh -c "$line" ;;
	esac
}

check_procedure()
{
	local commands line

	any_store_start "$1"
	back_up
	work
	restore
	run -69 once rel-1 -- sh -e release
	mapfile -t commands < <(printed_commands)
	for line in "${commands[@]}"; do
		echo "$line"
		follow "$line" </dev/null
	done

	# Every caller tries again, on a host that has no log.
	run -0 once mail-17 -- ./send-mail
	run -122 tpc-coord run --log new --id logged logged
	tpc-coord run --log new --store "$HOLDFAST_STORE" --id stored stored
	tpc-coord recover --log new
	assert_equal "$(dcount next --store-timeout 60s invoice)" 5001
	assert_equal "$(paxosctl decide --store-timeout 60s color red)" blue
	assert_equal "$(sort ledger | xargs)" \
		'mail-17 pay/ann pay/bob pay/eve rel-1/charge rel-1/mail rel-1/ship'
	assert_equal "$(pg 'select name from effects order by name' | xargs)" \
		"$(echo {logged,stored,torn}-{credit,debit})"
	assert_equal "$(prepared)" ''
}

@test "loss procedure: on a restored paxosd, all work is finished, and none repeats" {
	check_procedure paxosd
}

@test "loss procedure: on a restored PostgreSQL, all work is finished, and none repeats" {
	check_procedure postgres
}

@test "loss procedure: on a flushed Redis, all work is finished, and none repeats" {
	check_procedure redis
}
