#!/usr/bin/env bats
# HOLDFAST_TRACE shows what a tool does, and prints no secret.

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db HOLDFAST_TRACE=$PWD/trace
}

@test "trace: planted secrets do not appear" {
	export TOKEN=PLANTED
	dcount incr name
	dlock name -- echo PLANTED
	once name -c 'echo PLANTED'
	hbmon until -- echo PLANTED
	run -127 dlock name -- 'echo PLANTED'
	echo PLANTED | hashring map --nodes a,b
	printf 'a exec:true\n\tPLANTED\n' >plan
	run ! tpc-coord run --log log -v x=PLANTED plan
	grep 'participant-answer name=a' trace
	for url in {redis,postgres,http}://u:PLANTED@127.0.0.1:1 PLANTED:PLANTED@host; do
		HOLDFAST_USER=u:PLANTED run ! dcount get --store-timeout 0.1 --store "$url" n
	done
	grep 'store url=local:.* source=HOLDFAST_STORE' trace
	grep 'supervise program=echo' trace
	grep 'exit status=0' trace
	run -1 grep PLANTED trace
	assert_equal "$(stat -c %a trace)" 600
}

@test "trace: an unusable file is ignored with a warning" {
	mkfifo fifo
	touch target
	ln target link
	for path in "$PWD/fifo" "$PWD/link" relative; do
		HOLDFAST_TRACE=$path run_tool dcount incr n
		assert_status 0
		assert_stderr_has 'ignoring HOLDFAST_TRACE'
	done
	[ ! -s target ]
}

@test "trace: the hint for -v leads to a trace on standard error" {
	run_tool dcount incr -v n
	assert_stderr_has HOLDFAST_TRACE=1
	HOLDFAST_TRACE=1 run_tool dcount incr n
	assert_stderr_has 'trace: start version='
}
