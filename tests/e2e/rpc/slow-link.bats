#!/usr/bin/env bats
# A call whose link is slower than its sender. Loopback TCP would take a whole window into its
# socket buffer, so the link is a relay between Unix sockets, which reads in small pieces.
# shellcheck disable=SC2154 # set by run and serve
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# More than the 64 MiB that a send queue can hold.
SIZE=100000000

start_slow_link()
{
	server=unix:socket serve -m "produce=head -c $SIZE /dev/zero" -m 'count=wc -c'
	socat -b 512 UNIX-LISTEN:slow,fork UNIX:socket 3>&- &
	wait_until 60 socat -u /dev/null UNIX:slow
}

@test "slow link: a large output arrives" {
	start_slow_link
	assert_equal "$(rpc call --no-input -r 0 -t 10m unix:slow produce | wc -c)" "$SIZE"
}

@test "slow link: a large input arrives" {
	start_slow_link
	assert_equal "$(head -c "$SIZE" /dev/zero | rpc call -r 0 -t 10m unix:slow count)" "$SIZE"
}

@test "slow link: a draining server waits until its client has read the output and the status" {
	mkfifo go
	serve -m "produce=sh -c 'head -c 900000 /dev/zero; exit 7'"
	{ rpc call --no-input -r 0 "$server" produce || echo $? >status; } 3>&- |
		{ cat go && wc -c; } >size 3>&- &
	reader=$!
	log_has 'call: finished.* method=produce'
	kill "$served"
	run -124 timeout 1 tail -s 0.05 --pid "$served" -f /dev/null
	: >go
	wait "$reader"
	assert_equal "$(cat size status)" $'900000\n7'
	wait "$served"
}
