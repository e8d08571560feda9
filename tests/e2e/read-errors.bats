#!/usr/bin/env bats
# No tool takes a read error for the end of its input.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run; pids are per test; eval expands

bats_require_minimum_version 1.5.0
load ../lib/common
load ../lib/rpc

@test "rpc: call does not start the command if its input cannot be read" {
	echo precious >target
	serve -m save='tee target'
	run_tool rpc call "$server" save </
	assert_status 74
	assert_stderr_is 'rpc: cannot read standard input: is a directory'
	run_tool rpc call -i key "$server" save 0>/dev/null
	assert_status 74
	has_count started 0
	assert_file_is target precious
}

@test "rpc: a read error during a call cancels the command before it sees an end of input" {
	compile_preload during_read
	echo 'cat >partial && mv partial target' >save
	serve -m save='sh save'
	head -c 3M /dev/zero >data
	for key in '' key; do
		run_tool during_read /data '[ "$2" -lt 2500000 ]' \
			rpc call ${key:+-i "$key"} "$server" save <data
		assert_status 74
		assert_stderr_is 'rpc: cannot read standard input: input/output error'
		has_count running 0
		[ -s partial ]
		[ ! -e target ]
		rm partial
	done
}

@test "rpc: after a read error map reports its complete lines and does not call a partial one" {
	compile_preload during_read
	serve -m hello='echo hello'
	run_tool rpc map hello </
	assert_status 74
	printf '%s\n%s' "$server" "$server" >hosts
	run_tool during_read /hosts '[ "$2" = 0 ]' rpc map hello <hosts
	assert_status 74
	assert_output_is "$server"$'\t0\thello\t'
	has_count started 1
}

@test "rpc: a hedged call delivers all of its input" {
	first=unix:$PWD/first
	server=$first serve -m count,idem='wc -c'
	serve -m count,idem='wc -c'
	slow_input()
	{
		wait_until 30 has_count started 1
		head -c 3M /dev/zero
	}
	[ "$(slow_input | timeout 30 rpc call --via "$first,$server" --hedge 1ms count)" = 3145728 ]
}

@test "rpc: a command whose server is killed does not take partial input for all of it" {
	echo 'trap "" TERM; echo $$ >pid; cat >partial && mv partial target' >save
	mkfifo input
	for key in '' key; do
		serve -m save='sh save'
		rpc call -r 0 ${key:+-i "$key"} "$server" save <input &
		exec 5>input
		echo half >&5
		wait_until 30 test -s partial
		kill -9 "$served"
		wait "$!" || [ "$?" = 120 ]
		exec 5>&-
		wait_until 30 eval '! grep -q "^State:.[^Z]" "/proc/$(cat pid)/status"'
		[ ! -e target ]
		rm partial
		sed -i 's/trap "" TERM; //' save # the wait for SIGKILL is needed only once
	done
	serve -m save='sh save'
	run_tool rpc call -i key "$server" save <<<whole
	assert_status 143
}
