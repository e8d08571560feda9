#!/usr/bin/env bats
# Messages that explain a long wait, a skipped job, and statuses 121 and 122.
# shellcheck disable=SC2030,SC2031 # each test sets its own store

bats_require_minimum_version 1.5.0
load ../../lib/common

teardown()
{
	end_jobs
}

# bats test_tags=slow
@test "dlock, once: a long wait is announced, and -q hides only a wait for a holder" {
	local down=redis://127.0.0.1:1 pids=() holder

	cd "$BATS_TEST_TMPDIR"
	export HOLDFAST_STORE=local:$PWD/store
	dlock job -- once key -c 'touch held; exec tail -f /dev/null' 3>&- &
	holder=$!
	wait_until 60 test -e held
	dlock -q job -- true 2>quiet 3>&- &
	pids+=($!)
	dlock job -- true 2>lock 3>&- &
	pids+=($!)
	once --wait 2m key -c 'touch held; exec tail -f /dev/null' 2>claim 3>&- &
	pids+=($!)
	dlock -q --store "$down" --wait 2m job -- true 2>lock-store 3>&- &
	pids+=($!)
	once -q --store "$down" --wait 2m key -- true 2>key-store 3>&- &
	pids+=($!)
	wait_until 60 grep -q 'waiting for process .* ago$' lock
	wait_until 60 grep -q 'already running .*, waiting$' claim
	wait_until 60 grep -q 'waiting for the store' lock-store
	wait_until 60 grep -q 'waiting for the store' key-store
	[ ! -s quiet ]
	assert_compare "$(cat lock claim lock-store key-store | grep -c waiting)" -eq 4
	kill "${pids[@]}" "$holder"
	wait "${pids[@]}" "$holder" || true
}

@test "dlock: an expired --wait names the holder, and -n and -q do not" {
	export HOLDFAST_STORE=local:$BATS_TEST_TMPDIR/store
	dlock acquire --ttl 1h job
	run -75 dlock -w 0.1 job -- true
	[[ $output == *"job: held by process "* ]]
	run -75 dlock -n job -- true
	[ -z "$output" ]
	run -75 dlock -q -w 0.1 job -- true
	[ -z "$output" ]
}

@test "once: status 122 says where and when the key was used" {
	export HOLDFAST_STORE=local:$BATS_TEST_TMPDIR/store
	once key -- true
	run -122 once key -- false
	[[ $output == *"--match text ("*:*" ago)"* ]]
}

@test "dlock: status 121 names a break as its cause" {
	export HOLDFAST_STORE=local:$BATS_TEST_TMPDIR/store
	run -121 dlock job -c 'dlock break job; exec tail -f /dev/null'
	[[ $output == *"terminated: another process ran dlock break"* ]]
}

@test "dlock: -n names the holder on a terminal, unless -q is given" {
	local call

	export HOLDFAST_STORE=local:$BATS_TEST_TMPDIR/store
	dlock acquire --ttl 1h job
	for call in '-n job -- true' '-n --shared job -- true' 'acquire -n free --also job'; do
		run -75 script -qec "dlock $call" /dev/null </dev/null
		assert_output_has 'job: held by process '
		run -75 script -qec "dlock ${call/-n/-nq}" /dev/null </dev/null
		[ -z "$output" ]
	done
}

# bats test_tags=slow
@test "a long wait for a file lock is announced once" {
	local pids=() pid name holder

	export HOLDFAST_STORE=local:$PWD/store
	mkdir data
	touch data/a
	flock -F guard flock -F block flock -F S.state.lock \
		sh -c 'touch held; exec tail -f /dev/null' 3>&- &
	holder=$!
	wait_until 60 test -e held
	dlock guard guard 1 -- true 2>guard.err 3>&- &
	pids+=($!)
	dcount next -f block n 2>block.err 3>&- &
	pids+=($!)
	ckcheck update S data 2>state.err 3>&- &
	pids+=($!)
	for name in guard block state; do
		wait_until 60 grep -q "waiting for another .* to release .*$name" "$name.err"
	done
	kill "$holder"
	for pid in "${pids[@]}"; do
		wait "$pid"
	done
	assert_compare "$(cat ./*.err | grep -c waiting)" -eq 3
}
