#!/usr/bin/env bats
# What the clients of a store do and report while the store is unreachable.
# shellcheck disable=SC2016 # scripts for sh -c

load ../../lib/common
load ../../lib/member

teardown()
{
	end_jobs
	kill_all
}

# silent_store PATTERN [BODY]: starts a store that answers the matching requests with BODY or never.
silent_store()
{
	rm -f url
	"$HOLDFAST_SOURCE/tests/lib/servers/silent_store.pl" "$@" >url 3>&- 4>&- &
	wait_until 60 test -s url
	HOLDFAST_STORE=$(cat url)
	export HOLDFAST_STORE
}

@test "outage: a write that never got past the login is 69, not 120" {
	silent_store authenticate
	HOLDFAST_USER=a:b run -69 paxosctl put --store-timeout 300ms a 1
	HOLDFAST_USER=a:b run -69 dcount incr --store-timeout 300ms a
}

@test "outage: a write that was sent and not answered is 120" {
	silent_store kv/
	hold_clock_until unanswered run -120 paxosctl put --store-timeout 300ms a 1
}

@test "outage: a lock whose lease was never granted is 69, not 120" {
	silent_store lease/grant
	run -69 dlock acquire --store-timeout 300ms a
}

@test "outage: a response that does not fit its request is no success" {
	local header='"header":{"revision":"5"}' responses

	for responses in '' '{"response_range":{}}' '{"response_txn":{}},{"response_txn":{}}'; do
		silent_store kv/ "{$header,\"succeeded\":true,\"responses\":[$responses]}"
		run -120 dcount incr --store-timeout 60s a
	done
	silent_store lease/grant "{$header}"
	run -69 paxosctl lease grant --store-timeout 60s 1h
}

# Starts a member, and sets address to the fixed address on which it can be restarted.
start_restartable()
{
	address=127.$((RANDOM % 254 + 1)).$((RANDOM % 254 + 1)).1:$(free_port)
	start --data d -l "$address"
}

# on_terminal NAME COMMAND: run a shell command in the background with a terminal, so that it
# reports what it waits for. Its output goes to NAME.out and its exit status to NAME.status.
on_terminal()
{
	script -qfc "$2; echo \$? >$1.status" /dev/null >"$1.out" </dev/null 3>&- 4>&- &
}

@test "outage: --wait covers a store that is down at the start" {
	local name

	start_restartable
	paxosctl decide d yes
	finish
	on_terminal once 'once -w 300 k -- touch once.ran'
	on_terminal dlock 'dlock -w 300 a -- touch dlock.ran'
	on_terminal elect 'paxosctl elect -w 300 e me -- touch elect.ran'
	on_terminal acquire 'dlock acquire -w 300 b'
	on_terminal decide 'paxosctl decide -w 300 d'
	on_terminal dcount "dcount watch -w 300 -u 'eq 0' c"
	for name in once dlock elect acquire decide dcount; do
		wait_until 60 grep -q 'waiting for the store: .*refused' "$name.out"
	done
	start --data d -l "$address"
	for name in once dlock elect acquire decide dcount; do
		wait_until 60 test -s "$name.status"
		assert_file_is "$name.status" 0
	done
	ls once.ran dlock.ran elect.ran
}

@test "outage: a store that stays down for the whole wait is 69, and nothing runs" {
	export HOLDFAST_STORE=http://127.0.0.1:1
	run -69 once -w 1s k -- touch ran
	run -69 dlock -w 1s k -- touch ran
	[ ! -e ran ]
}

@test "outage: once --wait records a result after the store has come back" {
	start_restartable
	on_terminal once "once -w 300 k -- sh -c 'kill -KILL $pid; echo paid'"
	wait_until 60 grep -q 'waiting for the store' once.out
	start --data d -l "$address"
	wait_until 60 test -s once.status
	assert_file_is once.status 0
	run -0 once show k
	assert_output_is paid
}

@test "outage: SIGTERM ends a once that is waiting, and its command does not run" {
	export HOLDFAST_STORE=http://127.0.0.1:1
	on_terminal once 'once -w 300 k -- touch ran & echo $! >pid; wait $!'
	wait_until 60 grep -q 'waiting for the store' once.out
	kill -TERM "$(cat pid)"
	wait_until 60 test -s once.status
	assert_file_is once.status 143
	[ ! -e ran ]
}
