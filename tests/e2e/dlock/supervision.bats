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

# pause_and_finish INDEX TOOL...: stop a tool and its two helpers, and let its command succeed. Once
# `meanwhile` has returned, resume the process with that index first. Set `tool` to the tool's ID.
pause_and_finish()
{
	local processes command parent

	"${@:2}" -- sh -c 'echo $$ $PPID >begun; sh await go' 2>err 3>&- &
	tool=$!
	wait_until 60 test -s begun
	read -r command parent <begun
	processes=("$tool" "$(pgrep -P "$tool" -x lease-guard)" "$parent")
	kill -STOP "${processes[@]}"
	echo >go
	wait_until 60 has_exited "$command"
	meanwhile
	kill -CONT "${processes[$1]}"
	wait_until 60 has_exited "$parent"
	kill -CONT "${processes[@]}" 2>/dev/null || : # some have exited
}

# finish_after_expiry INDEX: as above, while another holder takes the lock.
finish_after_expiry()
{
	# shellcheck disable=SC2317 # called by pause_and_finish
	meanwhile() { dlock job -- true; }
	pause_and_finish "$1" dlock --ttl 3s job
	assert_job_status "$tool" 121
	grep 'the lock was lost, and the command may have finished without it' err
}

# bats test_tags=slow,ci
@test "dlock: an exit that the command's parent first sees after the lease's deadline is no success" {
	finish_after_expiry 2
}

# bats test_tags=slow
@test "dlock: a command that finished during a pause is not reported as terminated by the backstop" {
	finish_after_expiry 1
}

# bats test_tags=slow
@test "dlock: a command that finished during a pause is not reported as terminated by dlock" {
	finish_after_expiry 0
}

@test "dlock: a pause within the lease does not change the command's status" {
	# shellcheck disable=SC2317 # called by pause_and_finish
	meanwhile() { :; }
	pause_and_finish 2 dlock --ttl 1h job
	assert_job_status "$tool" 0
}
