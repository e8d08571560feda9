#!/usr/bin/env bats
# Commands that change their user, as sudo does, so that the tool may not signal them.

load ../../lib/common
load ../../lib/store

# The tools may change their user and reach any file, but not signal another user's processes.
AS_USER=(setpriv --reuid=65534 --regid=65534 --clear-groups --securebits=+no_setuid_fixup
	'--inh-caps=+setuid,+dac_override' '--ambient-caps=+setuid,+dac_override')

setup()
{
	setup_directory
	needs_root
	"${AS_USER[@]}" setpriv --reuid=65533 true || skip_denied capabilities
	mkfifo -m 666 gate
	exec 8<>gate
	printf '%s\n' '#!/bin/sh' "cd '$PWD'" \
		"setpriv --reuid=65533 sh -c 'echo \$\$; read -r line' <gate >pid" >job
	chmod +x job
	start_store paxosd
	export HOLDFAST_STORE=$store_url
}

teardown()
{
	[ ! -p gate ] || echo >&8
	cat log || :
	end_jobs
}

# is_renewed LEASE: succeed if the lease has more time left than at the previous call.
is_renewed()
{
	local before=${left:-1000}

	left=$(curl -sS "$HOLDFAST_STORE/v3/lease/timetolive" -d "{\"ID\":\"$1\"}" | jq -r .TTL)
	[ "$left" -gt "$before" ]
}

# bats test_tags=slow,ci
@test "dlock: break fails, and the lock is renewed, while a process cannot be terminated" {
	# shellcheck disable=SC2016 # the command expands it
	"${AS_USER[@]}" dlock --ttl 30 --grace 0 L -c 'echo $DLOCK_LEASE >lease; ./job' 2>log 3>&- &
	holder=$!
	wait_until 60 test -s pid
	for _ in first again; do
		run_tool dlock break L
		assert_status 77
		assert_stderr_has "sh ($(cat pid))"
	done
	grep -F "cannot terminate sh ($(cat pid))" log
	wait_until 60 is_renewed "$(cat lease)"
	run -75 dlock -n L -- true
	echo >&8
	assert_job_status "$holder" 121
	run ! grep 'was terminated' log
	dlock -n L -- true
}

# bats test_tags=slow,ci
@test "dlock: a stuck holder takes a lost lock again, and does not shield other holders" {
	# shellcheck disable=SC2016 # the command expands it
	"${AS_USER[@]}" dlock --shared --ttl 60 L -c 'echo $DLOCK_LEASE >lease; ./job' 2>log 3>&- &
	wait_until 60 test -s pid
	curl -fsS "$HOLDFAST_STORE/v3/lease/revoke" -d "{\"ID\":\"$(cat lease)\"}"
	wait_until 60 grep "held again, but only until sh ($(cat pid))" log
	dlock --shared --ttl 60 L -c 'touch second; exec tail -f /dev/null' 3>&- &
	wait_until 60 test -e second
	run -77 dlock break L
	assert_equal "$(dlock who L | wc -l)" 1
}

@test "dlock: a process that outlives a killed dlock is named" {
	"${AS_USER[@]}" dlock --grace 0 --ttl 60 L -- ./job 2>log 3>&- &
	wait_until 60 test -s pid
	kill -KILL $!
	wait_until 60 grep "sh ($(cat pid)).*another call may run" log
}

@test "dlock: a guard under a lost lock keeps its file locked for a process that survives" {
	# shellcheck disable=SC2016 # the command expands it
	"${AS_USER[@]}" dlock --ttl 60 --grace 0 L \
		-c 'dlock guard seen "$DLOCK_TOKEN" -- ./job' 2>log 3>&- &
	holder=$!
	wait_until 60 test -s pid
	run -77 dlock break L
	run -1 flock -n seen true
	run ! grep 'another call may run' log
	echo >&8
	assert_job_status "$holder" 121
	flock -n seen true
}

# bats test_tags=slow,ci
@test "once: a process that cannot be terminated is named, and keeps its key" {
	touch_when late test -s pid
	hold_clock_until late "${AS_USER[@]}" once --time-limit 10ms k -- ./job \
		2>log 3>&- &
	caller=$!
	wait_until 60 grep 'cannot terminate sh (' log
	run -75 once --wait 0 k -- ./job
	echo >&8
	assert_job_status "$caller" 120
	run ! grep 'terminated at' log
}

# bats test_tags=slow,ci
@test "once try: the status is 120 if a process could not be terminated" {
	"${AS_USER[@]}" once try --retries 1 -- ./job 2>log 3>&- &
	caller=$!
	wait_until 60 test -s pid
	kill -TERM "$caller"
	wait_until 60 grep 'cannot terminate sh (' log
	echo >&8
	assert_job_status "$caller" 120
}

# bats test_tags=slow,ci
@test "rpc: a call whose process cannot be terminated is not reported as terminated" {
	printf '%s\n' '[method job]' "command = $PWD/job" 'allow = user:root' >rpc.conf
	chown 65534 .
	HOME=$PWD "${AS_USER[@]}" rpc serve -l unix:socket --config rpc.conf 2>log 3>&- &
	wait_until 60 test -S socket
	rpc call unix:socket job </dev/null 3>&- &
	wait_until 60 test -s pid
	kill -KILL $!
	wait_until 60 grep -F "cannot terminate sh ($(cat pid))" log
	run ! grep method=job log
	echo >&8
	wait_until 60 grep method=job log
}
