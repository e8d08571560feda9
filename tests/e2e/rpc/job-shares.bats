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
	assert_equal "$(rpc attach --timeout 60s "$server" "$id")" hello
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
	assert_equal "$(rpc attach "$server" "$first")" hello
}

@test "jobs: a submission that can never fit deletes no output" {
	start --job-disk-max 64K
	first=$(echo hello | rpc call --detach "$server" cat)
	rpc attach "$server" "$first"
	id=$(head -c 40K /dev/zero | rpc call --detach "$server" slow)
	head -c 40K /dev/zero >input
	run rpc call --detach --timeout 1s "$server" cat <input
	[ "$status" != 0 ]
	assert_equal "$(rpc attach "$server" "$first")" hello
	rpc cancel "$server" "$id"
}

@test "jobs: output that fills the file system is deleted for the next job" {
	unshare -m true 2>/dev/null || skip_denied mounts
	echo 'seq 300000' >big
	mkdir state
	# shellcheck disable=SC2317 # serve calls it
	rpc() {
		exec unshare -m \
			sh -c 'mount -t tmpfs -o size=1m,mode=700 x state && exec rpc "$@"' - "$@"
	}
	start -m big='sh big'
	unset -f rpc
	id=$(detach big)
	assert_equal "$(rpc attach "$server" "$id" | tail -n 1)" 300000
	wait_until 60 test ! -e "/proc/$served/cwd/state/spool/$id.control"
	id=$(seq 40000 | rpc call --detach --timeout 60s "$server" cat)
	assert_equal "$(rpc attach "$server" "$id" | tail -n 1)" 40000
}
