#!/usr/bin/env bats
# A flush that does not end, and --no-sync. power-cuts.bats shows what the flush achieves.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db HUNG_SYNC=$PWD/hung
	compile_preload hung_sync
	export LD_PRELOAD=$PWD/hung_sync.so
	touch hung
}

teardown()
{
	rm -f "$BATS_TEST_TMPDIR/hung"
	end_jobs
}

state_is()
{
	[ "$(once status k | cut -f 2)" = "$1" ] || fail "$(once status k)"
}

# start_call ARG...: start once in the background, and wait until it flushes.
start_call()
{
	once "$@" 2>errors 3>&- &
	pid=$!
	wait_until 60 test -s hung
}

@test "a result is stored only after the flush, even if a signal arrives meanwhile" {
	hold_clock_until never start_call k -- true
	state_is running
	kill -TERM "$pid" "$(<hung)"
	rm hung
	assert_job_status "$pid" 0
	state_is 'done'
}

@test "--keep always: a failure is not final if a signal during the flush cancels its retry" {
	hold_clock_until never start_call --keep always --retries 1 k -- false </dev/null
	kill -TERM "$pid"
	rm hung
	assert_job_status "$pid" 1
	state_is failed
}

@test "--may-fail: a failure is no answer if a signal during the flush cancels its retry" {
	echo 'once step a --may-fail --retries 1 -- false & echo $! >step.pid; wait $!' >runbook
	hold_clock_until never start_call k -- sh runbook </dev/null
	wait_until 60 test -s step.pid
	kill -TERM "$(<step.pid)"
	rm hung
	wait "$pid" || true
	assert_equal "$(once steps k | cut -f 2)" failed
}

@test "a flush that is killed leaves the outcome unknown, and is not retried" {
	start_call --retries 1 k -- sh -c 'echo ran >>log' </dev/null
	kill -KILL "$(<hung)"
	assert_job_status "$pid" 120
	state_is crashed
	assert_file_is log ran
}

@test "a flush that is killed after a signal does not let the call succeed" {
	hold_clock_until never start_call k -- true
	kill -TERM "$pid"
	kill -KILL "$(<hung)"
	assert_job_status "$pid" 120
}

@test "a mark whose flush is killed is not stored" {
	run -1 once --no-sync k -- once step a -- false
	start_call mark k a --note checked
	kill -KILL "$(<hung)"
	assert_job_status "$pid" 74
	assert_equal "$(once steps k | cut -f 2)" failed
}

@test "--assume-done fails if its flush is killed, in a batch too" {
	for verb in '' each; do
		: >hung
		# shellcheck disable=SC2086 # no word, or one
		start_call $verb --assume-done '*' k -- true
		kill -KILL "$(<hung)"
		assert_job_status "$pid" 74
		grep -F 'cannot record work as done' errors
	done
	run -1 once status k
}

@test "the root file system is flushed on its own, because sync(2) may wait for a dead mount" {
	needs_strace
	rm hung
	env -u LD_PRELOAD strace -f -y -o trace -e trace=syncfs once k -- true
	grep 'syncfs([0-9]*</>' trace
}

@test "steps inherit --no-sync, and a later call may omit it" {
	echo 'once step a -- once step inner -- echo ran; once step b -- false' >runbook
	run -1 once --no-sync k -- sh -e runbook
	once mark --no-sync k b --note checked
	[ ! -s hung ]
	rm hung
	run_tool once k -- sh -e runbook
	assert_status 0
	assert_output_is ''
}

# bats test_tags=slow,ci
@test "a step's time limit ends the wait for a flush, which holds no pipe open" {
	touch_when flushing test -s hung
	hold_clock_until flushing run -120 once --lost-after 3s k -- \
		sh -c 'once step a --time-limit 100ms -- true'
	assert_output_has 'not been flushed'
	assert_equal "$(once steps k | cut -f 2)" crashed
}

# bats test_tags=slow
@test "a signal ends the wait for a flush after the grace period" {
	start_call k -- true
	kill -TERM "$pid"
	assert_job_status "$pid" 120
	state_is crashed
}

# bats test_tags=slow
@test "a long flush causes a warning, and the run keeps its claim" {
	start_call --lost-after 5s k -- true
	wait_until 60 grep -e --no-sync errors
	state_is running
	rm hung
	assert_job_status "$pid" 0
}
