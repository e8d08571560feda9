#!/usr/bin/env bats
# A result waits for the flush of the file systems, and is unknown without it.
# shellcheck disable=SC2016,SC2154 # eval expands its text; run and setup set variables
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/webhook

# start LINE...: serve the method `deploy`, which runs $deploy or `true`. A flush hangs while the
# file `hung` exists.
start()
{
	compile_preload hung_sync
	touch hung
	make_key secret
	printf '%s\n' 'hook-listen = 127.0.0.1:0' '[method deploy]' "command = ${deploy:-true}" \
		'webhook = bearer secret' "$@" >rpc.conf
	HUNG_SYNC=$PWD/hung LD_PRELOAD=$PWD/hung_sync.so start_hooks
}

teardown()
{
	rm -f hung
	end_jobs "${pids[@]}"
}

@test "slow flush: a job says what it is waiting for, and then succeeds" {
	start
	bearer k -d ''
	rpc attach "$server" "$job" 2>err 3>&- &
	wait_until 60 grep -q 'sync = no' err
	rm hung
	wait "$!"
}

# bats test_tags=ci
@test "slow flush: a job is unknown after its deadline" {
	start 'timeout = 5s'
	bearer k -d ''
	run -120 rpc attach "$server" "$job"
}

# bats test_tags=ci
@test "slow flush: a canceled job is unknown, with or without a runner" {
	for reply in accepted output; do
		start "webhook-reply = $reply"
		bearer "$reply" -d '' 3>&- &
		wait_until 30 test -s hung
		id=$(rpc jobs "$server" | grep -w running | cut -f 1)
		rpc cancel "$server" "$id" || :
		run -120 rpc attach "$server" "$id"
		stop_server
		rm hung secret
	done
}

flush_count_is()
{
	wc -l <hung | grep -qx "$1"
}

# bats test_tags=ci
@test "slow flush: a webhook does not rely on a flush that began before its command" {
	start 'webhook-reply = output' 'concurrency = 2'
	bearer first -d '' 3>&- &
	wait_until 30 flush_count_is 1
	bearer second -d '' 3>&- &
	wait_until 30 flush_count_is 2
	kill -KILL "$(head -n 1 hung)"
	wait_until 30 eval 'rpc jobs "$server" | grep -qw unknown'
	rm hung
	wait "$!"
	wait_until 30 eval '! rpc jobs "$server" | grep -qw running'
	assert_equal "$(rpc jobs "$server" | grep -cw unknown)" 1
}

# bats test_tags=ci
@test "slow flush: the child that flushes for webhooks exits when the server is idle" {
	start 'webhook-reply = output'
	bearer k -d '' 3>&- &
	wait_until 30 flush_count_is 1
	child=$(<hung)
	rm hung
	wait "$!"
	wait_until 30 test ! -e "/proc/$child"
	bearer later -d ''
	assert_equal "$code" 200
}

# bats test_tags=ci
@test "slow flush: a webhook does not rely on a flush that began while its command ran" {
	mkfifo finish
	echo '! mkdir started || read -r _ <finish' >script
	deploy='sh script' start 'webhook-reply = output' 'concurrency = 2'
	bearer first -d '' 3>&- &
	wait_until 30 test -e started
	bearer second -d '' 3>&- &
	wait_until 30 flush_count_is 1
	echo >finish
	wait_until 30 flush_count_is 2
}
