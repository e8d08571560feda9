#!/usr/bin/env bats
# dlock: a termination signal reaches workers in sessions of their own, such as Ansible's, but not
# daemons that have detached, or that start later.
# shellcheck disable=SC2154,SC2016 # set by helpers; expanded by the command's shell

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
	write_await
	cat >./command <<-'END'
		setsid -f sh -c 'setsid sh -c "echo \$\$ >session; exec bash await never" &
			echo $$ >daemon; exec bash await never'
		setsid sh -c 'echo $$ >worker; exec bash await never' &
		bash await worker
		bash await session
		echo $$ >ready
		wait
	END
}

teardown()
{
	touch ended
	end_jobs
}

is_running()
{
	grep -qs '^State:.[^Z]' "/proc/$(cat "$1")/status"
}

# cancel TARGET-PREFIX COMMAND...: run the command under dlock in a process group of its own, and
# send SIGTERM to dlock, or with the prefix - to that group.
cancel()
{
	local status=0

	setsid "${@:2}" sh command >output 2>&1 3>&- &
	wait_until 60 test -s ready -a -s daemon
	kill -TERM -- "$1$!"
	wait $! || status=$?
	assert_equal $status 143
	run ! is_running worker
	grep "warning: terminated .*($(cat worker))" output
}

@test "dlock: SIGTERM terminates a worker in another session, and spares a daemon" {
	cancel '' dlock job --
	is_running daemon
	is_running session
}

@test "dlock: a signal to the process group terminates such a worker too" {
	cancel - dlock job --
}

@test "dlock guard: SIGTERM terminates a worker in another session, and spares a daemon" {
	cancel '' dlock guard token 1 --
	is_running daemon
}

@test "dlock: a signal to the process group spares a daemon that has been seen" {
	needs_program strace
	strace -f -qq -o trace -e trace=getsid -e signal=none setsid dlock job -- sh command \
		>output 2>&1 3>&- &
	wait_until 60 test -s ready -a -s daemon
	# The third look begins after the second, which has seen the daemon, is complete.
	wait_until 60 eval '(($(grep -c "getsid($(cat daemon))" trace) >= 3))'
	kill -TERM -- "-$(ps -o pgid= -p "$(cat ready)" | xargs)"
	wait_until 60 grep -q 'left running' output
	is_running daemon
	run ! is_running worker
}

# restart TRAP: start a script under dlock, in a process group of its own. It has a worker, and runs
# TRAP when it gets SIGTERM. There, `service` starts a daemon.
restart()
{
	cat >./command <<-END
		service() {
			setsid sh -c 'echo \$\$ >daemon; exec bash await never' &
			bash await daemon
		}
		trap '$1' TERM
		trap 'service; exit 3' WINCH
		trap 'echo >reloaded' HUP
		echo \$\$ >started
		until [ -s go ]; do bash await go & wait; done
		setsid sh -c 'echo \$\$ >worker; exec bash await never' &
		while [ ! -e ended ]; do wait; done
	END
	setsid dlock job -- sh command >output 2>&1 3>&- &
	holder=$!
	wait_until 60 test -s started
}

start_worker()
{
	echo >go
	wait_until 60 test -s worker
}

spares_only_the_service()
{
	local status=0

	wait $holder || status=$?
	assert_equal $status 3
	is_running daemon
	run ! is_running worker
	grep "left running: .*($(cat daemon))" output
	run ! grep "terminated .*($(cat daemon))" output
}

@test "dlock: a daemon that a trap starts after SIGTERM is spared" {
	restart 'service; exit 3'
	start_worker
	kill -TERM $holder
	spares_only_the_service
}

@test "dlock: a daemon that starts after a signal to the process group is spared" {
	restart :
	start_worker
	kill -TERM -- -$holder
	kill -WINCH $holder # it is forwarded after SIGTERM
	spares_only_the_service
}

@test "dlock: a worker that starts after a reload by SIGHUP is still terminated" {
	restart 'service; exit 3'
	kill -HUP $holder
	wait_until 60 test -s reloaded
	start_worker
	kill -TERM $holder
	spares_only_the_service
}
