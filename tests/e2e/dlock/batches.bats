#!/usr/bin/env bats
# A batch of `once each` under a lock. Its items have sessions of their own, but are no daemons.
# shellcheck disable=SC2154 # set by run
# shellcheck disable=SC2016 # inner shells expand the scripts

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store
	echo item >items
}

teardown()
{
	rm -f "$BATS_TEST_TMPDIR/command"
	end_jobs
}

has_exited()
{
	! grep -qs '^State:.[^Z]' "/proc/$1/status"
}

write_command()
{
	printf '%s\n' "$(<"$HOLDFAST_SOURCE/tests/lib/hold.sh")" "$1" >./command
}

@test "dlock: keeps its lock while the item of a killed batch still works" {
	# The shell reports its terminated child, and the pipe of its output has no reader by then.
	write_command \
		'exec 2>item.log; trap "touch cleaning; hold; exit" TERM; echo $$ >item.pid; hold'
	dlock job -- sh -c 'echo $$ >batch.pid; exec once each --no-sync batch -- sh ./command' \
		<items 2>stderr 3>&- 4>&- &
	tool=$!
	wait_until 60 test -s item.pid
	kill -KILL "$(<batch.pid)"
	wait_until 60 test -e cleaning
	wait_until 60 eval 'has_exited "$tool" || grep -q "waiting for processes" stderr'
	grep 'waiting for processes' stderr
	touch go
	assert_job_status "$tool" 137
	has_exited "$(<item.pid)"
}

@test "dlock: does not wait for a service that an item has started" {
	write_command 'hold; touch completed'
	run -0 dlock job -- once each --no-sync batch -- sh -c 'sh ./command >/dev/null 2>&1 &' \
		<items
	touch go
	wait_until 60 test -e completed
}

@test "once each: shows an item's output on a terminal that stops the output of background jobs" {
	run -0 timeout -s KILL 60 script -qec \
		'stty tostop; once each --no-sync batch -- echo shown <items' /dev/null </dev/null
	assert_output_has 'shown item'
}
