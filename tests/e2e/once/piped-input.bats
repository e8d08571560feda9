#!/usr/bin/env bats
# How a command that may be retried gets large input from a pipe.
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

bats_require_minimum_version 1.5.0
load ../../lib/common

# with_waiting_input COMMAND...: run a command with a pipe that holds all of the file "input".
with_waiting_input()
{
	# 1031 is F_SETPIPE_SZ.
	perl -e 'pipe R, W; fcntl W, 1031, 1 << 20 or die; syswrite W, `cat input`; close W;
		open STDIN, "<&R"; exec @ARGV' "$@"
}

@test "once try: a command that reads large pieces gets them, also in a retry" {
	seq 100000 | head -c 524288 >input
	run -1 with_waiting_input once try --retries 1 --retry-delay 0 \
		-c 'dd bs=64K of=copy 2>>counts; false'
	cmp copy input
	assert_equal "$(grep -cx '8+0 records in' counts)" 2
}

@test "once try: a command that pauses within a piece gets the rest" {
	seq 100000 >input
	with_waiting_input once try --retries 1 -c 'dd bs=5000 count=1 status=none
		timeout 0.1 tail -f /dev/null || :; dd bs=999 status=none' >copy
	cmp copy input
}

@test "once try: a nested call gets every byte once" {
	seq 200000 | tee input |
		once try --retries 1 -- once try --retries 1 -- dd bs=20000 status=none >copy
	cmp copy input
}

@test "once try: input that is not read stays in the pipe, also beyond what can be repeated" {
	seq 300000 | tee input | {
		once try --retries 1 -- dd bs=100000 count=15 iflag=fullblock status=none
		cat
	} >copy
	cmp copy input
}
