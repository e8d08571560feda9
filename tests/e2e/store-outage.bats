#!/usr/bin/env bats
# What the clients of a store do and report while the store is unreachable.
# shellcheck disable=SC2016 # scripts for sh -c

load ../lib/common
load ../lib/member

teardown()
{
	end_jobs
	kill_all
}

# silent_store PATTERN: starts a store that never answers the matching requests.
silent_store()
{
	"$HOLDFAST_SOURCE/tests/lib/silent_store.pl" "$1" >url 3>&- 4>&- &
	wait_until 60 test -s url
	HOLDFAST_STORE=$(cat url)
	export HOLDFAST_STORE
}

@test "outage: a write that never got past the login is 69, not 120" {
	silent_store authenticate
	HOLDFAST_USER=a:b run -69 paxosctl put -t 300ms a 1
	HOLDFAST_USER=a:b run -69 dcount incr -t 300ms a
}

@test "outage: a write that was sent and not answered is 120" {
	silent_store kv/
	run -120 paxosctl put -t 1s a 1
}

@test "outage: a lock whose lease was never granted is 69, not 120" {
	silent_store lease/grant
	run -69 dlock acquire -t 300ms a
}
