#!/usr/bin/env bats
# The memory and the time that requests take while they stay open.
# shellcheck disable=SC2154 # set by the libraries

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member

client=$BATS_TEST_DIRNAME/../../lib/open_requests.py

teardown()
{
	kill_all
}

# check VERB PROTOCOL CASE: run the client against a new member, on which the lock and the election
# "e" are taken, and lease 7 exists.
check()
{
	start --data "$2-$3"
	curl -fsS "$HOLDFAST_STORE/v3/lease/grant" -d '{"ID":7,"TTL":600}' >/dev/null
	paxosctl put e/first holder >/dev/null
	"$client" "$@" "${HOLDFAST_STORE#http://}" "$pid"
	finish
}

# check_memory CASE
check_memory()
{
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	check hold json "$1"
	check hold grpc "$1"
}

# bats test_tags=slow,ci
@test "paxosd: a watch does not keep its request in memory" {
	check_memory watch
}

# bats test_tags=slow
@test "paxosd: a waiting lock does not keep its request in memory" {
	check_memory lock
}

# bats test_tags=slow
@test "paxosd: observers of long names take little memory" {
	check_memory observe
}

# bats test_tags=slow
@test "paxosd: the values of waiting campaigns take limited memory" {
	check_memory campaign
}

# bats test_tags=slow,ci
@test "paxosd: a request with very many keepalives does not delay other clients" {
	check flood json keepalive
	check flood grpc keepalive
}

# bats test_tags=slow
@test "paxosd: a request with very many watch messages does not delay other clients" {
	check flood json watch
	check flood grpc watch
}
