#!/usr/bin/env bats
# dlock: a lock lasts as long as the command's work, and status 0 means that it did.
# shellcheck disable=SC2154,SC2016 # set by helpers; expanded by the command's shell

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
	# `sh await FILE` returns once FILE is not empty, or the test has ended.
	echo 'until [ -s "$1" ] || [ -e ended ] || [ ! -e await ]; do sleep 0.02; done' >await
}

teardown()
{
	touch ended
	end_jobs
}

has_exited()
{
	! grep -qs '^State:.[^Z]' "/proc/$1/status"
}

# start_job_during_scan END: leave a daemon, and a launcher that starts a job after dlock has listed
# /proc. The launcher then runs the shell text END.
start_job_during_scan()
{
	needs_program strace
	cat >./command <<-END
		setsid sh -c 'echo >detached; exec sh await never' &
		sh await detached
		{ sh await trace; sh await never & $1; } &
	END
	strace -f -qq -o trace -P /proc -e trace=getdents64 -e signal=none \
		-e inject=getdents64:delay_exit=1s:when=1 \
		sh -c 'dlock job -- sh command; touch released' 2>err 3>&- &
	wait_until 60 eval 'test -e released || grep -q "waiting for processes" err'
	[ ! -e released ]
	touch ended
	wait_until 60 test -e released
}

# bats test_tags=slow,ci
@test "dlock: a job is awaited although its launcher exits during the scan of /proc" {
	start_job_during_scan exit
}

# bats test_tags=slow
@test "dlock: a job is awaited although its launcher becomes a daemon during the scan of /proc" {
	start_job_during_scan 'exec setsid sh await never'
}
