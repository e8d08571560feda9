#!/usr/bin/env bats
# What an operator is told after a coordinator's log or a participant is permanently lost.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	mkdir site
	echo new >source
	printf 'web file:site\n\tput page source\n' >plan
}

teardown()
{
	end_jobs
}

# Leave a prepared branch in site, which began an hour ago in a log that is gone. Set $branch.
lose_coordinator()
{
	compile_preload old_clock
	touch old
	cat >hook <<-'END'
		#!/bin/sh
		[ "$1" = prepare ] || exec echo 'tpc-answer: unsupported'
		exec tail -s 0.02 --pid $PPID -f /dev/null
	END
	chmod +x hook
	echo 'pause exec:./hook' | cat plan - >paused
	OLD_CLOCK=$PWD/old LD_PRELOAD=$PWD/old_clock.so \
		tpc-coord run --log lost --id x --keep-for 90d -t 10m paused 3>&- &
	wait_until 60 compgen -G 'site/.tpc/tpc.*.x'
	kill -KILL $!
	wait $! || :
	rm -r lost
	branch=$(ls site/.tpc)
}

@test "tpc-coord: orphans warns about an old branch of another log, and recover leaves it" {
	tpc-coord run --log log plan
	lose_coordinator
	tpc-coord recover --log log
	tpc-coord orphans -t 60 --log log --older 2h
	run_tool tpc-coord orphans -t 60 --log log
	assert_status 1
	assert_output_has "$branch"
	for log in log missing; do
		run_tool tpc-coord orphans -t 60 --log $log --list file:site
		[[ $output == "$branch"$'\tfile:'*$'/site\tother-log' ]] || fail "$(show_run)"
		assert_stderr_has 'may still commit'
	done
	tpc-coord resolve --log log --at file:site --reason lost "$branch" abort
	tpc-coord orphans -t 60 --log log
	tpc-coord run --log log plan
}

@test "tpc-coord: orphans --list fails if a participant cannot be queried" {
	lose_coordinator
	tpc-coord orphans -t 60 --log missing --list file:site
	run_tool tpc-coord orphans -t 60 --log missing --list file:site file:unmounted
	assert_status 3
	assert_output_has "$branch"
}

# bats test_tags=slow
@test "tpc-coord: orphans --list fails if a missing log directory hides a branch" {
	tpc-coord orphans -t 60 --log lost --list file:site
	lose_coordinator
	run -3 tpc-coord orphans --log lost --list
	run -3 tpc-coord orphans -t 60 --log lost --list --older 2h file:site
	mkdir lost empty
	run -0 tpc-coord orphans -t 60 --log lost --list --older 2h file:site
	assert_output_has "$branch"
	tpc-coord orphans -t 60 --log empty --list --older 2h file:site
}

# bats test_tags=slow
@test "tpc-coord: a wait for a locked file names the branch, and how to inspect it" {
	lose_coordinator
	sed 's/file:/remote-file:tpc-coord file-hook /' plan >remote
	for plan in plan remote; do
		tpc-coord run --log log -t 10m $plan 2>$plan.errors 3>&- &
		wait_until 60 grep 'orphans --list' $plan.errors
		grep -F "page: locked by the branch $branch" $plan.errors
	done
	tpc-coord resolve --log log --at file:site --reason lost "$branch" abort
	wait $!
}

# Run the plan with one retry. Fail if the host was so slow that an attempt timed out instead.
run_until_lock_wait_ends()
{
	local status=0

	tpc-coord run --log log -t 0.5 --retries 1 plan 2>errors || status=$?
	echo "$status" >status
	[ "$status" != 124 ]
}

@test "tpc-coord: an abort after a wait for a locked file is retryable" {
	lose_coordinator
	wait_until 120 run_until_lock_wait_ends
	assert_file_is status 75
	grep "retry 1 of 1: .*page: locked by the branch $branch" errors
	grep 'orphans --list' errors
}

# follow_hint OPTION: run the forget command with this option that a failing recovery suggests.
follow_hint()
{
	run_tool tpc-coord recover --log 'my log'
	assert_status 75
	[[ $stderr == *"permanently lost, "*"run tpc-coord forget $1"* ]] || fail "$stderr"
	[[ $stderr != *'run tpc-coord recover'* ]]
	eval "$(grep -o "tpc-coord forget $1.*" <<<"$stderr")"
}

@test "tpc-coord: the hints of recover lead to success after a host is retired or reinstalled" {
	cat >remote <<-'END'
		#!/bin/sh
		[ "$1" != commit ] || ! rm crash 2>/dev/null || exec kill -KILL $PPID
		exec tpc-coord file-hook site "$@"
	END
	chmod +x remote
	printf 'web remote-file:./remote\n\tput page source\n' >plan
	touch crash
	run -137 tpc-coord run --log 'my log' plan
	rm -r site
	mkdir site
	follow_hint --unfinished
	tpc-coord recover --log 'my log'

	touch crash
	run -137 tpc-coord run --log 'my log' plan
	printf '#!/bin/sh\nexit 255\n' >remote
	follow_hint --unfinished
	follow_hint --participant
	tpc-coord recover --log 'my log'
}
