#!/usr/bin/env bats
# The processes that remain when a method's command dies of a signal.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and the library; each test has its own pids
# shellcheck disable=SC2016 # inner shells expand the scripts
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

has_exited()
{
	! grep -qs '^State:.[^Z]' "/proc/$1/status"
}

# serve_script WORKER [LAUNCHER]: serve a method whose first call starts WORKER and is killed.
# A later call prints whether that worker still runs.
serve_script()
{
	printf '%s\n' "$(<"$HOLDFAST_SOURCE/tests/lib/hold.sh")" "$1" >worker
	cat >./command <<-END
		$(<"$HOLDFAST_SOURCE/tests/lib/hold.sh")
		if [ -e worker.pid ]; then
			grep -qs '^State:.[^Z]' "/proc/\$(cat worker.pid)/status" &&
				echo beside || echo after
			exit
		fi
		echo \$\$ >command.pid
		${2:-} sh worker &
		wait_until test -s worker.pid
		kill -KILL \$\$
	END
	offer work 'sh ./command' 'concurrency = 1'
	serve
}

# call_killed OPTION...: start a call in the background, and wait until its command has died.
call_killed()
{
	rm -f worker.pid go
	rpc call "$@" "$server" work </dev/null >out 2>err 3>&- 4>&- &
	caller=$!
	wait_until 60 test -s worker.pid
	wait_until 60 has_exited "$(<command.pid)"
}

@test "rpc: the next call starts after the child of a killed command has been terminated" {
	serve_script 'trap "echo terminated; exit" TERM; echo $$ >worker.pid; hold'
	for key in '' -ifirst; do
		call_killed ${key:+"$key"}
		run -0 rpc call "$server" work </dev/null
		assert_output_is after
		assert_job_status "$caller" 137
		assert_file_is out terminated
	done
}

@test "rpc: the child of a killed command may finish within the grace period" {
	mkfifo never
	# The time that the child takes is what this test is about.
	serve_script 'echo $$ >worker.pid; hold; bash -c "read -rt 1.2 <>never"; echo completed'
	for key in '' -ifirst; do
		call_killed ${key:+"$key"}
		touch go
		assert_job_status "$caller" 137
		assert_file_is out completed
	done
}

@test "rpc: the child of a killed command is killed if it ignores SIGTERM" {
	serve_script 'trap "" TERM; echo $$ >worker.pid; hold'
	call_killed
	run -0 rpc call "$server" work </dev/null
	assert_output_is after
}

@test "rpc: a daemon of a killed command survives, and can still write" {
	serve_script 'echo $$ >worker.pid; hold; echo late && touch completed' setsid
	for key in '' -ifirst; do
		rm -f completed
		call_killed ${key:+"$key"}
		assert_job_status "$caller" 137
		touch go
		wait_until 60 test -e completed
	done
}
