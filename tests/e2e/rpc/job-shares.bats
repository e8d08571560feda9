#!/usr/bin/env bats
# One caller or method must not use up the queue, the slots or the disk for jobs.
# shellcheck disable=SC2154,SC2016 # set by run and serve; eval expands

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# start [OPTION...]: serve `cat`, and `slow`, which prints 1 to 100 and waits for `proceed`.
start()
{
	printf '%s\n' 'seq 100' 'timeout --foreground 300 head -n 1 gate' >slow
	mkfifo gate
	serve --state-dir state -m slow='sh slow' -m cat=cat "$@"
}

proceed()
{
	exec 8<>gate
	printf '%s\n' "$1" >&8
}

detach()
{
	rpc call --detach --no-input "$server" "$1"
}

job_has()
{
	rpc jobs -j "$server" "$1" | grep -q "$2"
}

@test "jobs: a method that fills the slots and the queue does not block another" {
	start --slots 1 --job-queue 2
	first=$(detach slow)
	wait_until 60 job_has "$first" '"running"'
	second=$(detach slow)
	third=$(detach slow)
	wait_until 60 job_has "$second" 'waiting for'
	id=$(echo hello | rpc call --detach "$server" cat)
	[ "$(rpc attach --timeout 60s "$server" "$id")" = hello ]
	for id in "$third" "$second" "$first"; do
		rpc cancel "$server" "$id"
	done
}

@test "jobs: truncation is reported at once, and the end of the output is kept" {
	start --job-output-max 10
	id=$(detach slow)
	wait_until 60 job_has "$id" '"truncated":true'
	proceed 'last line'
	run_tool rpc attach "$server" "$id"
	assert_output_is "$(seq 5; echo last line)"
}

@test "jobs: output that can never fit does not displace other output" {
	echo 'seq 30000' >big
	start --job-disk-max 64K -m big='sh big'
	first=$(echo hello | rpc call --detach "$server" cat)
	rpc attach "$server" "$first"
	id=$(detach big)
	wait_until 60 job_has "$id" '"truncated":true'
	[ "$(rpc attach "$server" "$first")" = hello ]
}
