#!/usr/bin/env bats
# HTTP clients of paxosd that send requests without waiting for the responses.
# shellcheck disable=SC2154 # store_url and store_pid are set by start_store

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store

teardown()
{
	[ -z "${store_pid:-}" ] || stop_store "$store_pid"
}

@test "paxosd pipelining: a member survives 10 MB of health checks on one connection" {
	start_store paxosd
	printf 'GET /health HTTP/1.1\r\n\r\n' | send_pipelined "$store_url" 400000 2000 >responses
	assert_equal "$(grep -c '^200 ' responses)" 2000
	curl -fsS "$store_url/health"
}

@test "paxosd pipelining: a client that shuts down its sending side gets every put's response" {
	start_store paxosd
	printf 'POST /v3/kv/put HTTP/1.1\r\nContent-Length: 14\r\n\r\n{"key":"YQ=="}' |
		send_pipelined "$store_url" 50 51 >responses
	cut -d ' ' -f 2- responses | jq -r .header.revision >revisions
	seq 2 51 | cmp - revisions
}
