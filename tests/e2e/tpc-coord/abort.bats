#!/usr/bin/env bats
# How long tpc-coord run waits for rollbacks, and what it reports after a signal.
# shellcheck disable=SC2154 # set by run
# shellcheck disable=SC2016 # the hook contains literal dollar signs
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common

# The hook runs the script on-VERB, if there is one. Its prepare fails, which requires a rollback.
setup()
{
	setup_directory
	printf '%s\n' '#!/bin/sh' 'echo "$1" >>calls' '[ ! -e "on-$1" ] || . "./on-$1"' >hook
	chmod +x hook
	echo 'exit 1' >on-prepare
	printf 'one exec:./hook\n\twork\n' >plan
}

teardown()
{
	end_jobs
}

# interrupt_at VERB: send SIGTERM to tpc-coord when it calls the hook with VERB, which then hangs.
interrupt_at()
{
	echo 'kill "$PPID"; exec tail -f /dev/null' >"on-$1"
	run_tool timeout -s KILL 60 tpc-coord run --log log --id x -t 10m plan
	rm "on-$1"
}

# The delays between the first six attempts add up to more than 2 seconds.
@test "tpc-coord: a rollback may take until the deadline" {
	echo '[ "$(grep -c rollback calls)" -ge 6 ] || exit 1' >on-rollback
	run_tool tpc-coord run --log log --id x -t 10m plan
	assert_status 1
	assert_output_is $'x\taborted\t-'
}

@test "tpc-coord: a rollback is not cut off by a timeout of less than 2 seconds" {
	echo 'touch preparing; exec tail -f /dev/null' >on-prepare
	echo 'exec tail -f /dev/null' >on-rollback
	hold_clock_until preparing run_tool tpc-coord run --log log --id x -t 0.1 plan
	assert_status 124
	assert_output_is $'x\taborted\tpending:one'
	assert_compare "$(grep -c rollback calls)" -le 1 # it was not stopped and repeated
}

@test "tpc-coord: after a signal, a rollback that hangs is left to recovery" {
	interrupt_at rollback
	assert_status 1
	assert_output_is $'x\taborted\tpending:one'
	tpc-coord recover --log log
}

@test "tpc-coord: a signal before any branch has begun aborts the transaction" {
	interrupt_at list
	assert_status 1
	assert_output_is $'x\taborted\t-'
	assert_stderr_has 'aborted: interrupted'
	assert_equal "$(<calls)" list
	echo 'touch "$2"' >on-prepare
	echo 'find tpc.* 2>/dev/null; exit 0' >on-list
	run_tool tpc-coord run --log log --id x plan
	assert_output_is $'x\tcommitted\t-'
}
