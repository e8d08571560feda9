#!/usr/bin/env bats
# once each --delay.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others

load ../../lib/common
load ../../lib/runbook
load ../../lib/batch

# assert_claimed_in_order COUNT: check the items of the batch "order", which are numbered from 1.
assert_claimed_in_order()
{
	paxosctl get -j --prefix holdfast/once/order/ | jq -e .create_revision >revisions
	assert_equal "$(wc -l <revisions)" "$1"
	sort -cnu revisions
}

@test "delay: it separates all starts, including retries, and keeps the order of the list" {
	local before=${EPOCHREALTIME/./} time count=0

	seq 5 | once each -j 3 --delay 150ms --retries 1 --retry-delay 0 b \
		-c 'echo "${EPOCHREALTIME/./}" >>times; [ "$1$ONCE_ATTEMPT" != 11 ]'
	while read -r time; do
		assert_compare $((time - before)) -ge $((count++ * 150000))
	done < <(sort -n times)
	assert_equal "$count" 6
	seq 8 | once each -j 3 --delay 20ms order -- true
	assert_claimed_in_order 8
}

@test "delay: items overlap, as -j allows" {
	touch a.hold b.hold
	start_each 'a b' -j 2 --delay 1ms
	await_held a b
	rm ./*.hold
	assert_job_status "$run_pid" 0
}

@test "delay: a call waits neither before its first start, after its last, nor for a done item" {
	each 0 'a c'
	touch b.hold
	start_each 'a b c d' --delay 1h
	await_held b
	each 0 d # the first call still takes this item for new
	rm b.hold
	wait_until 60 grep -q '4 of 4 done' errors
	assert_job_status "$run_pid" 0
}

@test "delay: a signal during it leaves no item in doubt, and a retry waits too" {
	local signal

	touch a.fail
	for signal in INT TERM KILL; do
		export HOLDFAST_STORE=local:$PWD/$signal.db
		rm -f a.ids errors
		start_each 'a b c' -j 2 --delay 1h --retries 1 --retry-delay 0
		wait_until 60 grep -qs 'retry 1 of 1' errors
		kill "-$signal" "$run_pid"
		assert_job_status "$run_pid" $((128 + $(kill -l "$signal")))
		wait_until 60 items_are a:failed
		assert_equal "$(wc -l <a.ids)" 1
		run -1 grep 'running items' errors
	done
}

@test "delay: a probe does not wait, and the command after it does" {
	run -120 once each b -c 'exit 120 # $1' <<<$'a\nb\nc'
	start_each 'a b c' --delay 1h -j 3 --diverge '*' --on-crash 'ask:echo >>asked; [ "$1" = c ]'
	wait_until 60 sh -c '[ "$(once list b/ | grep -c done)" = 2 ]'
	kill -INT "$run_pid"
	assert_job_status "$run_pid" 130
	assert_equal "$(wc -l <asked) $(wc -l <effects)" '3 1'
}

@test "delay: a rollout stops at once after a failure, and keeps its order after a retry" {
	touch a.fail
	each 1 'a b c' -j 2 --delay 1h --max-failures 1
	items_are a:failed
	seq 5 | once each -j 3 --delay 20ms --max-failures 1 --retries 1 --retry-delay 100ms order \
		-c '[ "$1$ONCE_ATTEMPT" != 11 ]'
	assert_claimed_in_order 5
}

@test "delay: a rollout notices a failure that has occurred elsewhere during the delay" {
	touch a.hold a.fail
	start_each a
	await_held a
	printf '%s\n' a b c >items
	hold_clock_until later once each --delay 1ms --no-sync --max-failures 1 --wait 0 b -- act \
		<items 2>second 3>&- &
	wait_until 60 items_are a:running b:done
	rm a.hold
	assert_job_status "$run_pid" 1
	touch later
	wait $! && false
	items_are a:failed b:done
}
