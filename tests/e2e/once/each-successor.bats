#!/usr/bin/env bats
# The claim that a batch sends together with a success, and its withdrawal. Where the calls use a
# proxy, $store_url leads directly to the store.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others
# shellcheck disable=SC2030,SC2031 # set by run, in the same shell

load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store
load ../../lib/late_proxy
load ../../lib/runbook
load ../../lib/batch

# Patterns of the request that stores the result of a and claims z, and of the withdrawal of z.
carrier='"key":"holdfast/once/b/a","value":"done .*"key":"holdfast/once/b/z","value":"running '
withdrawal='"request_delete_range":\{"key":"holdfast/once/b/z"'
patient=(--store-timeout 60s --lost-after 1h)

use_proxy()
{
	start_store paxosd
	start_late_proxy "$store_url"
	export HOLDFAST_STORE=$late_url
}

# Start the batch of a and z. The output of a is too large for the pipe that $reader holds.
start_unread()
{
	mkfifo pipe
	exec {reader}<>pipe
	once each "${patient[@]}" b -c 'act "$1"; [ "$1" = z ] || seq 100000' \
		<<<$'a\nz' >pipe 2>errors 3>&- &
	run_pid=$!
}

@test "successor: a kill leaves one item of a job in doubt, whether or not the request arrives" {
	use_proxy
	late_rule stall "$carrier"
	start_each 'a z y' "${patient[@]}"
	late_await_stall
	kill -KILL "$run_pid"
	expire_leases
	items_are a:done z:crashed

	once gc --older 0 --crashed
	late_rule hold "$carrier"
	late_rule refuse '"value":"done ' 0 100000
	start_each 'a z y' "${patient[@]}"
	wait_until 60 grep -q '^refuse' "$late_log"
	kill -KILL "$run_pid"
	expire_leases
	late_deliver
	items_are a:crashed
	effects_are a a
}

@test "successor: it is withdrawn while the reader stalls, so that a kill leaves no doubt" {
	use_proxy
	late_rule stall "$withdrawal"
	start_unread
	late_await_stall
	kill -KILL "$run_pid"
	expire_leases
	items_are a:done
	effects_are a
}

@test "successor: a withdrawal is repeated, and its late copy deletes no later record" {
	use_proxy
	late_rule hold "$withdrawal"
	late_rule refuse "$withdrawal" 0 3
	late_rule lose "$withdrawal"
	start_unread
	wait_until 60 grep -q '^lose' "$late_log"
	head -n 100000 <&"$reader" >/dev/null
	assert_job_status "$run_pid" 0
	late_deliver
	items_are a:done z:done
	effects_are a z
}

@test "successor: a late copy does not claim an item that has been withdrawn" {
	use_proxy
	late_rule hold "$carrier"
	late_rule stall "$withdrawal"
	start_unread
	late_await_stall
	late_deliver
	items_are a:done
	late_resume
	head -n 100000 <&"$reader" >/dev/null
	assert_job_status "$run_pid" 0
	effects_are a z
}

@test "successor: if the response is lost, the item still runs once, as its first attempt" {
	use_proxy
	late_rule lose "$carrier"
	once each "${patient[@]}" b -c 'act "$1$ONCE_ATTEMPT"' <<<$'a\nz\ny'
	grep -q '^lose' "$late_log"
	effects_are a1 z1 y1
}

@test "successor: a signal during its request leaves it new" {
	local signal

	use_proxy
	for signal in INT TERM; do
		late_rule stall "$carrier"
		: >"$late_log"
		start_each 'a z' "${patient[@]}"
		wait_until 60 grep -qa 'stalled ' "$late_log"
		kill "-$signal" "$run_pid"
		late_resume
		assert_job_status "$run_pid" $((128 + $(kill -l "$signal")))
		items_are a:done
		once forget b/a
	done
	effects_are a a
}

@test "successor: it does not start if the output before it cannot be written" {
	run_tool sh -c 'printf "a\nz\n" | once each b -c "act \"\$1\"; echo x" >/dev/full'
	assert_status 74
	items_are a:done
	effects_are a
}

@test "successor: the batch names an item that it cannot withdraw" {
	use_proxy
	late_rule refuse "$withdrawal" 0 100000
	touch_when refused grep -q '^refuse' "$late_log"
	run_tool hold_clock_until refused sh -c 'printf "a\nz\n" |
		once each --wait 0 --store-timeout 500ms b -c "act \"\$1\"; echo x" >/dev/full'
	assert_stderr_has 'b/z: not started, but the store may record it as crashed'
	effects_are a
}

@test "successor: it replaces no record that another call has made since the listing" {
	touch a.hold
	start_each 'a y z'
	await_held a
	once each b -- act <<<y
	rm a.hold
	assert_job_status "$run_pid" 0
	effects_are y a z
}

@test "successor: it does not inherit the steps of a record that is gone" {
	once b/z -- once step s -- true
	paxosctl del holdfast/once/b/z
	each 0 'a z'
	run -1 paxosctl get --prefix holdfast/once-step/
	effects_are a z
}

@test "successor: under --delay, no item is claimed before its turn" {
	use_proxy
	late_rule stall '"value":"done '
	start_each 'a z' --delay 1h "${patient[@]}"
	late_await_stall
	items_are a:done
	late_resume
	kill -TERM "$run_pid"
	assert_job_status "$run_pid" 143
	effects_are a
}

# bats test_tags=slow,ci
@test "successor: a rollout that stops while its claim is in doubt withdraws it" {
	use_proxy
	touch {a,f}.hold f.fail
	HOLDFAST_TRACE=1 start_each 'a f z' -j 2 --max-failures 1 --store-timeout 3s --lost-after 1h
	await_held a f
	late_rule lose "$carrier"
	late_rule refuse '"value":"done ' 0 100000
	rm a.hold
	wait_until 60 grep -q '^refuse' "$late_log"
	items_are a:done f:running z:running
	rm f.hold
	wait_until 60 sh -c '[ "$(grep -c flush-start errors)" = 2 ]' # after the exit of f
	late_reset
	assert_job_status "$run_pid" 1
	items_are a:done f:failed
	effects_are a
}

@test "successor: a rollout claims none while a failure awaits its retry" {
	use_proxy
	touch a.hold f.fail
	late_rule stall '/b/a","value":"done '
	start_each 'a f z' -j 2 --max-failures 1 --retries 1 --retry-delay 1h "${patient[@]}"
	wait_until 60 grep -q retry errors
	rm a.hold
	late_await_stall
	items_are a:done f:running
}

# stops_at_loss KIND COMMAND...: the command records a loss that has left the batch's claim intact.
stops_at_loss()
{
	any_store_start "$1"
	touch a.hold
	start_each 'a z' --store-timeout 60s
	await_held a
	"${@:2}"
	rm a.hold
	assert_job_status "$run_pid" 69
	grep accept-loss errors
	items_are a:done
	effects_are a
}

# bats test_tags=slow,ci
@test "successor: it is withdrawn if the response of PostgreSQL reveals a loss" {
	stops_at_loss postgres postgres_sql "UPDATE holdfast.head SET is_restored = true"
}

# bats test_tags=slow,ci
@test "successor: it is withdrawn if the response of Redis reveals a loss" {
	stops_at_loss redis redis_cli primary hset '{holdfast}:head' was_flushed 1
}

@test "successor: it is withdrawn if the response of paxosd reveals a loss" {
	stops_at_loss paxosd paxosctl put holdfast-lost/ 1
}
