#!/usr/bin/env bats
# Frames that are valid, but that hbmon itself never sends.
# shellcheck disable=SC2154 # set by setup and watch

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

# survives MODE. The limit of CPU time ends a monitor that would read forever.
survives()
{
	watch --config hbmon.conf --name mon1 --observers "127.0.0.1:$(free_port)"
	prlimit --cpu=5 --pid "$watcher"
	run python3 "$HOLDFAST_SOURCE/tests/lib/hostile_sender.py" "${monitor#*:}" "$1"
	printf '%s\n' "$output" "$(tail log)"
	assert_status 0
	kill "$watcher"
	wait "$watcher"
}

@test "hbmon: a monitor with observers survives every type of frame at its largest size" {
	add_job "$(printf 'n%.0s' {1..64})"
	survives large
}

@test "hbmon: a monitor responds while a sender and a job flood their streams" {
	add_job other # a declared job would exceed its rate limit, and be disconnected at once
	survives flood
}
