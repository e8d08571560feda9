#!/usr/bin/env bats
# One client of rpc serve cannot take the resources that the others need.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and serve

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/webhook

@test "limits: one caller's idle connections leave room for an administrator" {
	ulimit -n 128
	serve --listen unix:socket -m hello='echo hello'
	for _ in {1..40}; do
		exec {fd}<>"/dev/tcp/${server/:/\/}"
		printf '\0rpc\1\r\n\n' >&"$fd"
	done
	log_has 'the caller has too many connections'
	run_tool rpc call --no-input -r 0 "$server" hello
	assert_status 75
	[ "$(rpc call --no-input unix:socket hello)" = hello ]
}

@test "limits: one caller's incomplete frames have a memory budget" {
	serve --listen unix:socket -m hello='echo hello'
	for _ in {1..24}; do
		exec {fd}<>"/dev/tcp/${server/:/\/}"
		printf '\0rpc\1\r\n\n\1\0\0\0\1\0\60\0\0' >&"$fd"
		head -c 3000000 /dev/zero 1>&"$fd" 2>/dev/null || :
	done
	log_has 'incomplete requests use too much memory'
	[ "$(rpc call --no-input unix:socket hello)" = hello ]
}
