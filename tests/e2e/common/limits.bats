#!/usr/bin/env bats
# Limits of the process and of its surroundings, in every tool: told as what they are.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the shell that reads them

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_folder
	export HOLDFAST_STORE=local:$PWD/store.db
	dcount incr x
}

closed='3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&-' # what bats has open

# says_under LIMIT N TEXT COMMAND...: status 74 and a line with the text.
says_under()
{
	run_tool sh -c "exec $closed; ulimit $1 $2 && exec \"\$@\"" sh "${@:4}"
	assert_status 74
	assert_stderr_has "$3"
}

@test "limits: too few descriptors are no fault of the store" {
	local count

	for count in 6 12; do
		says_under -n "$count" 'ulimit -n' dlock x true
	done
	says_under -n 5 'ulimit -n' dcount incr x
	says_under -n 5 'ulimit -n' once x true
	says_under -n 5 'ulimit -n' paxosctl get x
	[ "$(dcount incr x)" = 2 ]
}

@test "limits: where ulimit -f ends a file the call fails, and has not happened" {
	says_under -f 8 'ulimit -f' dcount incr x
	says_under -f 8 'ulimit -f' dlock x true
	says_under -f 8 'ulimit -f' once x true
	says_under -f 8 'ulimit -f' paxosctl put x 1
	seq 10000 >many
	says_under -f 8 'ulimit -f' sh -c 'hashring map -N a,b <many >out'
	says_under -f 8 'ulimit -f' sh -c "ckcheck sum -r '$HOLDFAST_SOURCE/lib' >out"
	[ "$(dcount incr x)" = 2 ]
	# The command under a lock has the signal as it was.
	run sh -c 'ulimit -f 100 && exec dlock x -- sh -c "cat /dev/zero >large"'
	[ "$status" = $((128 + $(kill -l XFSZ))) ]
}

@test "limits: without /proc a store of this host says what is missing" {
	[ "$HOLDFAST_MODE" = release ] || skip 'sanitizers need /proc themselves'
	if [ "$(id -u)" != 0 ] || ! unshare -m umount -l /proc 2>/dev/null; then
		skip 'it cannot be taken away'
	fi
	run_tool unshare -m sh -c 'umount -l /proc && exec dcount incr x'
	assert_status 69
	assert_stderr_has '/proc is not mounted'
}
