#!/usr/bin/env bats
# Every tool reports resource limits and a restricted environment as the cause of a failure.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
	dcount incr x
}

closed='3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&-' # the descriptors of bats

# says_under LIMIT N TEXT COMMAND...: assert that under this ulimit, COMMAND exits 74 and prints
# TEXT.
says_under()
{
	run_tool sh -c "exec $closed; ulimit $1 $2 && exec \"\$@\"" sh "${@:4}"
	assert_status 74
	assert_stderr_has "$3"
}

@test "limits: too few descriptors are reported as such, not as a store failure" {
	local count

	for count in 6 12; do
		says_under -n "$count" 'ulimit -n' dlock x -- true
	done
	says_under -n 5 'ulimit -n' dcount incr x
	says_under -n 5 'ulimit -n' once x -- true
	says_under -n 5 'ulimit -n' paxosctl get x
	assert_equal "$(dcount incr x)" 2
}

@test "limits: a call that exceeds ulimit -f fails and has no effect" {
	says_under -f 8 'ulimit -f' dcount incr x
	says_under -f 8 'ulimit -f' dlock x -- true
	says_under -f 8 'ulimit -f' once x -- true
	says_under -f 8 'ulimit -f' paxosctl put x 1
	seq 10000 >many
	says_under -f 8 'ulimit -f' sh -c 'hashring map -N a,b <many >out'
	says_under -f 8 'ulimit -f' sh -c "ckcheck sum -r '$HOLDFAST_SOURCE/lib' >out"
	assert_equal "$(dcount incr x)" 2
	# A command under a lock keeps the default action for SIGXFSZ.
	run sh -c 'ulimit -f 100 && exec dlock x -- sh -c "cat /dev/zero >large"'
	[ "$status" = $((128 + $(kill -l XFSZ))) ]
}

@test "limits: a local store reports that /proc is not mounted" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	if [ "$(id -u)" != 0 ] || ! unshare -m umount -l /proc 2>/dev/null; then
		skip_denied mounts
	fi
	run_tool unshare -m sh -c 'umount -l /proc && exec dcount incr x'
	assert_status 69
	assert_stderr_has '/proc is not mounted'
}
