#!/usr/bin/env bats
# hbmon until, and the command of hbmon wait.
# shellcheck disable=SC2016 # inner shells expand the scripts

bats_require_minimum_version 1.5.0
load ../../lib/common

UNTIL=(hbmon until --interval 0.01 --wait 5m)
WAIT=(hbmon wait --check-timeout 60 --probe 'exec:test -e {}')

teardown()
{
	[ ! -s daemon ] || kill "$(<daemon)"
	end_jobs
}

# is_gone FILE: succeed if the process whose ID is in FILE has exited.
is_gone()
{
	! grep -qs '^State:.[^Z]' "/proc/$(<"$1")/status"
}

@test "hbmon until: delivers only the successful check's output, and reads no input" {
	echo item | {
		"${UNTIL[@]}" -c 'echo >>runs; n=$(wc -l <runs)
			echo out$n; echo err$n >&2; [ $n = 3 ] || exit 127' >out 2>err
		cat >rest
	}
	assert_file_is out out3
	assert_equal "$(grep -v ^hbmon: err)" err3
	assert_file_is rest item
	run -0 "${UNTIL[@]}" -c 'echo 1; echo 2 >&2; echo 3'
	assert_output_has $'1\n2\n3'
}

@test "hbmon until: -c runs bash, without the caller's shell options" {
	"${UNTIL[@]}" -c '[[ -e . ]] &>/dev/null'
	run -1 hbmon until -w 0.01 -c 'false &>/dev/null'
	run -1 env PATH=/absent "$(command -v hbmon)" until -w 0.01 -c '! [[ -e . ]]'
	echo 'exit 0' >startup
	for setting in SHELLOPTS=pipefail BASHOPTS=nullglob BASH_ENV=./startup; do
		run -1 env "$setting" hbmon until -w 0.01 -c '! false | true || ls absent*'
		env "$setting" "${UNTIL[@]}" -- env | grep -x "$setting"
	done
}

@test "hbmon until: a check finds no false end of input" {
	hbmon until -w 0.01 -- cat </proc/version 2>proc.err &
	echo 'touch ran' | {
		run -1 hbmon until -w 0.01 -- sh
		assert_output_has 'PRODUCER | CHECK'
		cat >rest
	}
	wait $! || echo $? >proc.status
	assert_file_is proc.status 1
	assert_file_is rest 'touch ran'
	[ ! -e ran ]
}

@test "hbmon until: a check finds the end of an empty input, even if that comes late" {
	touch empty
	"${UNTIL[@]}" -- cat <empty
	"${UNTIL[@]}" -- cat </dev/null
	"${UNTIL[@]}" -- cat <&-
	"${UNTIL[@]}" -- test -e started | "${UNTIL[@]}" -c 'touch started; cat'
}

@test "hbmon until: refuses a process substitution that it cannot repeat" {
	run -64 "${UNTIL[@]}" -- cat <(echo a)
	run -64 "${UNTIL[@]}" -c "cat "<(echo a)
	"${UNTIL[@]}" -c 'grep a <(echo a)'
}

@test "hbmon until: binary output is intact, and lost output gives 74" {
	head -c 1000001 /dev/urandom >data
	"${UNTIL[@]}" -- cat data | cmp - data
	run -74 sh -c 'hbmon until -- echo a >/dev/full'
}

@test "hbmon until: opening /dev/stdout or /dev/stderr keeps the earlier output" {
	"${UNTIL[@]}" -c 'echo 1; echo 2 >/dev/stdout; echo 3 >&2; echo 4 >/dev/stderr' >out 2>err
	assert_file_is out $'1\n2'
	assert_equal "$(grep -v ^hbmon: err)" $'3\n4'
	run -0 "${UNTIL[@]}" -c 'echo 1; echo 2 >/dev/stderr'
	assert_output_has $'1\n2'
}

@test "hbmon until: output that does not fit in TMPDIR gives 74, but a full TMPDIR is avoided" {
	unshare -rm mount -t tmpfs none . || skip_denied mounts
	mkdir small
	set -- unshare -rm sh -c 'mount -t tmpfs -o size=64k none small &&
		head -c "$0" /dev/zero >small/filler && TMPDIR=$PWD/small "$@"'
	run -74 "$@" 0 "${UNTIL[@]}" -c 'seq 100000; true'
	assert_output_has 'cannot buffer the output'
	"$@" 0 "${UNTIL[@]}" -c 'seq 100000 >&2' 2>err
	grep -q 'warning: cannot buffer' err
	assert_equal "$("$@" 65536 "${UNTIL[@]}" -- echo a)" a
	"$@" 65536 "${UNTIL[@]}" -- seq 100000 | cmp - <(seq 100000)
}

@test "hbmon until: a check that cannot be set up gives 74" {
	run -74 prlimit --nofile=8 "${UNTIL[@]}" -- touch ran 3>&- 4>&-
	assert_output_has 'too many open files'
	[ ! -e ran ]
}

@test "hbmon until: output after the check's exit is discarded with a warning, without SIGPIPE" {
	mkfifo gate
	run -0 "${UNTIL[@]}" -c '(cat gate && seq 100000 && touch survived) 3>&- 4>&- &'
	echo >gate
	wait_until 60 test -e survived
	assert_output_has 'the rest is discarded'
}

@test "hbmon until: a daemon of a failed check can still write" {
	mkfifo gate
	echo 'touch started; cat gate && seq 100000 && touch survived' >server
	"${UNTIL[@]}" -c '[ ! -e started ] || exit 0
		setsid sh server 3>&- 4>&- &
		hbmon until --wait 1m --interval 0.05 -- test -e started; false'
	echo >gate
	wait_until 60 test -e survived
}

@test "hbmon until and once: discarding a daemon's output does not keep the caller's lock" {
	for tool in "${UNTIL[*]}" 'once try --retries 1'; do
		[ ! -s daemon ] || kill "$(<daemon)"
		{
			flock 9
			$tool -c 'exec 3>&- 4>&- 9>&-; tail -f /dev/null & echo $! >daemon' >out
		} 9>lock
		flock -w 30 lock true
	done
}

@test "hbmon until: refuses anything but one command" {
	run -64 hbmon until
	run -64 hbmon until --
	run -64 hbmon until -- ''
	run -64 hbmon until -c ''
	run -64 hbmon until -c ' '
	run -64 hbmon until touch ran
	run -64 hbmon until 30 -- touch ran
	run -64 hbmon until -c 'touch ran' a
	run -64 hbmon until -c 'touch ran' -- true
	run -64 hbmon until --timeout 5 -- touch ran
	[ ! -e ran ]
}

@test "hbmon until: a command that cannot start is not repeated" {
	touch plain
	run -126 "${UNTIL[@]}" -- ./plain
	for word in '!' my_function 'test -e /secret' PASSWORD=secret; do
		run -127 "${UNTIL[@]}" -- "$word" secret
		assert_output_has "until -c '"
		[[ $output != *secret* ]]
	done
}

@test "hbmon until: -c fails for an unset variable, but not for the start of a pipeline" {
	run -1 hbmon until -w 0.01 -c 'test -f $not_exported'
	"${UNTIL[@]}" -c 'false | true'
}

# bats test_tags=slow
@test "hbmon until: a log gets one notice and the deadline, without arguments or output" {
	run -1 --separate-stderr hbmon until -w 15 -- sh -c 'echo secret; seq 6 >&2; exit 3'
	[ -z "$output" ]
	# shellcheck disable=SC2154 # set by run
	echo "$stderr" >err
	assert_equal "$(grep -c 'waiting up to 15s for sh' err)" 1
	assert_stderr_has 'sh did not succeed within 15s'
	assert_stderr_has $'exit status 3\nhbmon: > 2\n'
	run -1 grep secret err
}

@test "hbmon until: a check can read the terminal, where the wait is announced" {
	{
		wait_until 60 grep -qs 'first check is still running' screen
		echo yes
		wait_until 60 grep -q 'got yes' screen
	} | script -qefc "hbmon until -w 5m -c 'read a </dev/tty; echo got \$a'" screen
	grep 'got yes' screen
}

@test "hbmon until: the deadline shortens the pause" {
	run -1 hbmon until -w 0.1 --interval 1h -- false
}

@test "hbmon until: a check that exits with 0 when it is terminated has failed" {
	run -1 --separate-stderr hbmon until -w 0.01 \
		-c 'trap "echo late; exit 0" TERM; tail -f /dev/null & wait'
	[ -z "$output" ]
	assert_stderr_has 'the last check was terminated'
}

@test "hbmon until: a signal ends the check and its descendants" {
	for signal in 15 9; do
		rm -f child
		"${UNTIL[@]}" -c 'trap "exit 0" TERM
			setsid tail -f /dev/null & echo $! >child; wait' 3>&- 4>&- &
		wait_until 60 test -s child
		kill "-$signal" $!
		assert_job_status $! $((128 + signal))
		wait_until 60 is_gone child
	done
}

@test "hbmon until: a signal ends the pause" {
	hbmon until -w 2h --interval 1h -c 'echo $$ >check; false' 3>&- 4>&- &
	wait_until 60 test -s check
	wait_until 60 is_gone check
	kill $!
	assert_job_status $! 143
}

@test "hbmon until: background processes survive only a success, and hold up nothing" {
	run -0 "${UNTIL[@]}" -c 'exec 3>&- 4>&-; tail -f /dev/null &
		if [ -e child ]; then echo $! >daemon; else echo $! >child; false; fi'
	is_gone child
	run -1 is_gone daemon
}

@test "hbmon wait: becomes the command, only after success" {
	run -1 "${WAIT[@]}" -w 0.05 missing -- touch ran
	run -64 hbmon wait -- touch ran
	assert_output_has 'hbmon until'
	run -64 "${WAIT[@]}" . -- ''
	[ ! -e ran ]
	run -127 "${WAIT[@]}" . -- ./missing
	"${WAIT[@]}" . -- sh -c 'echo $$ "$(cat)"; exit 7' <<<input >out &
	assert_job_status $! 7
	assert_file_is out "$! input"
}

@test "hbmon wait: the command inherits the caller's signals, limits and descriptors" {
	set -- grep -hE '^Sig(Blk|Ign)|open files' /proc/self/status /proc/self/limits
	ulimit -Sn 500
	for option in --default-signal=PIPE --ignore-signal=PIPE,HUP --block-signal=TERM; do
		assert_equal "$(env "$option" "${WAIT[@]}" . -- "$@")" "$(env "$option" "$@")"
	done
	assert_equal "$("${WAIT[@]}" . -- ls /proc/self/fd)" "$(ls /proc/self/fd)"
}

@test "hbmon wait: the command does not adopt orphans" {
	"${WAIT[@]}" . -- sh -c '(tail -f /dev/null & echo $! >daemon)
		[ "$(cut -d " " -f 4 "/proc/$(cat daemon)/stat")" -ne $$ ]' 3>&- 4>&-
}
