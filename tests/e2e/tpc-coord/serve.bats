#!/usr/bin/env bats
# Transactions that scripts run step by step: tpc-coord serve, begin, exec, commit and abort.
# shellcheck disable=SC2154 # set by run and store.bash
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/database_plan
load ../../lib/coordinator

setup()
{
	setup_directory
	mkdir state
	export HOOK_DIR=$PWD/state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" hook
	cp hook other
	printf '%s\n' 'one exec:./hook' ' hello' 'two exec:./other' ' world' >plan
}

teardown()
{
	end_jobs
	postgres_stop
}

# Leave transaction x committed but pending: the hook of participant "two" has not committed and is
# missing.
leave_pending()
{
	HOOK_KILL=commit:two run -137 tpc-coord run --log log --id x plan
	mv other away
}

# Leave transaction x undecided, with its decision in a store that does not respond, and start
# serve, which adopts x.
leave_undecided()
{
	compile_preload die_at
	postgres_start max_prepared_transactions=10
	write_database_plan
	start_store paxosd
	run -137 die_before "PREPARE TRANSACTION" \
		tpc-coord run --log log --store "$store_url" --id x plan
	kill -STOP "$store_pid"
	start_serve --log "$PWD/log" -t 0.1
}

# bats test_tags=ci
@test "tpc-coord: serve forgets a pending transaction that a dead process left" {
	leave_pending
	start_serve --log "$PWD/log"
	tpc-coord forget --unfinished --log log x
	run_tool tpc-coord list --log log
	assert_output_is ''
	stop_serve
}

# bats test_tags=ci
@test "tpc-coord: serve refuses to forget a transaction that a dead process left undecided" {
	leave_undecided
	run_tool tpc-coord forget --unfinished --log log x
	assert_status 1
	assert_stderr_has 'the transaction is undecided'
}

# bats test_tags=ci
@test "tpc-coord: serve refuses to forget a transaction that is not in the log yet" {
	cat >hook <<-'END'
		#!/bin/sh
		touch listing
		until [ -e proceed ]; do timeout 0.02 tail -f /dev/null; done
	END
	start_serve --log "$PWD/log"
	echo 'one exec:./hook' | tpc-coord begin --log log -t 10m --id x - 3>&- 4>&- &
	wait_until 60 test -e listing
	run_tool timeout 60 tpc-coord forget --log log x
	touch proceed
	assert_status 1
	assert_stderr_has 'the transaction is undecided'
}

@test "tpc-coord: begin and exec report failed work" {
	: >lite.db
	printf 'lite sqlite:lite.db\n' >empty
	printf 'lite sqlite:lite.db\n\tselect * from missing\n' >failing
	start_serve --log "$PWD/log"
	for round in {1..10}; do
		run_tool tpc-coord begin --log log failing
		assert_status 1
		assert_stderr_has 'no such table'
		tpc-coord begin --log log --id "x$round" empty
		run_tool tpc-coord exec --log log "x$round" lite 'select * from missing'
		assert_status 1
		assert_stderr_has 'no such table'
	done
}

@test "tpc-coord: commit times out if the store does not respond" {
	start_store paxosd
	postgres_start max_prepared_transactions=10
	write_database_plan
	start_serve --log "$PWD/log" --store "$store_url"
	tpc-coord begin --log log --id x -t 3 plan
	kill -STOP "$store_pid"
	run -120 timeout 30 tpc-coord commit --log log x
	kill -CONT "$store_pid"
	wait_until 30 has_rows 1
	tpc-coord commit --log log x
}

# bats test_tags=ci
@test "tpc-coord: commit reports a transaction that a dead process has committed" {
	leave_pending
	start_serve --log "$PWD/log"
	run_tool tpc-coord commit --log log x
	assert_status 120
	assert_output_is $'x\tcommitted\tpending:two'
	run -1 tpc-coord abort --log log x
	run -122 tpc-coord exec --log log x one more
}

# bats test_tags=ci
@test "tpc-coord: an undecided transaction of a dead process is unknown and accepts no work" {
	leave_undecided
	run -120 timeout 30 tpc-coord commit --log log x
	run -122 timeout 30 tpc-coord exec --log log x one more
}

@test "tpc-coord: commit finds a transaction in another log of the directory" {
	start_serve --log "$PWD/log"
	tpc-coord run --log log --id ended plan
	leave_pending
	run_tool tpc-coord commit --log log ended
	assert_status 0
	assert_output_is $'ended\tcommitted\t-'
	run_tool tpc-coord commit --log log x
	assert_status 120
	assert_output_is $'x\tcommitted\tpending:one,two'
	run -66 tpc-coord commit --log log never
}

# bats test_tags=ci
@test "tpc-coord: commit reports an unknown outcome while another process runs the name" {
	start_serve --log "$PWD/log"
	HOOK_MEET=3 tpc-coord run --log log --id x plan 3>&- &
	wait_until 30 test -d prepared
	run_tool tpc-coord commit --log log x
	assert_status 120
	assert_stderr_has 'another process is running this transaction'
	run -122 tpc-coord exec --log log x one more
}

@test "tpc-coord: serve commits a pending participant that was missing at startup" {
	leave_pending
	start_serve --log "$PWD/log"
	run -69 tpc-coord begin --log log plan
	mv away other
	wait_until 30 test -e state/two.x
}

@test "tpc-coord: serve begins transactions with a participant that has returned" {
	leave_pending
	start_serve --log "$PWD/log"
	mv away other
	tpc-coord begin --log log --id y plan
	tpc-coord commit --log log y
	assert_file_is state/two.y world
}

@test "tpc-coord: a relative source path is resolved in the client's working directory" {
	local log=$PWD/log

	mkdir papers $'a b\\c\nd'
	echo wrong | tee source >'my source'
	start_serve --log "$PWD/log"
	cd $'a b\\c\nd'
	echo right | tee source >'my source'
	printf 'papers file:%s\n\tput  one  source\n\tlink latest one\n' "${log%/*}/papers" >plan
	tpc-coord begin --log "$log" --id x plan
	tpc-coord exec --log "$log" x papers 'put t\ wo my\ source'
	tpc-coord exec --log "$log" x papers "put three ${log%/*}/source"
	mkdir gone
	(cd gone && rmdir ../gone && run -65 tpc-coord exec --log "$log" x papers put four source)
	tpc-coord commit --log "$log" x
	cd ../papers
	assert_equal "$(cat one 't wo' three)" $'right\nright\nwrong'
	assert_equal "$(readlink latest)" one
}
