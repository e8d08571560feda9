#!/usr/bin/env bats
# Tests the isolation in which `make mutate` runs its mutants.

load ../../lib/common

setup()
{
	setup_directory
	needs_root
	needs_program python3
	unshare --pid --fork --mount-proc --net --ipc mount -t tmpfs none /tmp ||
		skip_denied 'namespaces'
	confine=$HOLDFAST_SOURCE/dev/test/confine
	chmod 777 .
}

@test "confine: the command can write only to its own temporary directories" {
	touch kept
	run_tool "$confine" 60 sh -c 'rm -f kept; touch new; touch /tmp/own; ls kept new /tmp'
	assert_output_is $'kept\n\n/tmp:\nown\ntree'
	run_tool "$confine" 60 findmnt -nr -O rw -o TARGET
	assert_equal "$(sort <<<"$output" | xargs)" '/dev/pts /dev/shm /run /tmp /var/tmp'
}

@test "confine: the command has no privileges, and its own namespaces and session" {
	for kind in pid mnt net ipc; do
		run_tool "$confine" 60 readlink "/proc/self/ns/$kind"
		assert_status 0
		[ "$output" != "$(readlink "/proc/self/ns/$kind")" ]
	done
	run_tool "$confine" 60 cat /proc/self/status
	assert_output_has $'Uid:\t65534\t65534'
	assert_output_has $'CapPrm:\t0000000000000000'
	assert_output_has $'NSsid:\t1\n'
}

@test "confine: the time limit ends all processes" {
	run_tool "$confine" 1 sh -c 'trap "" TERM; setsid tail -f /dev/null & wait "$!"'
	assert_status 124
}

@test "confine: --root can change its user and mount, but cannot change the host" {
	unshare --user true || skip_denied 'user namespaces'
	touch kept
	run_tool "$confine" --root 60 \
		sh -c 'mount -t tmpfs none /var/lib && setpriv --reuid=7 id -u'
	assert_output_is 7
	run_tool "$confine" --root 60 \
		sh -c 'mount -o remount,bind,rw /tmp/tree; rm kept
		umount -l /dev; umount -l /proc/sys; mknod /tmp/disk b 7 0
		find /dev /tmp -type b; find /proc/sys/vm /proc/sysrq-trigger /sys/power -writable'
	assert_output_is ''
	[ -e kept ]
}
