#!/usr/bin/env bats
# A done key is bound to what its command has read from a pipe or here-document.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others

load ../../lib/common
load ../../lib/runbook

# from KIND TEXT COMMAND...: run a command with the text and a newline as its input.
from()
{
	local kind=$1 text=$2

	shift 2
	case $kind in
	pipe) "$@" < <(echo "$text") ;;
	file) echo "$text" >named && "$@" <named ;;
	document) BASH_COMPAT=50 bash -c '"${@:2}" <<<"$1"' - "$text" "$@" ;; # a deleted file
	socket)
		perl -MSocket -e 'socketpair R, W, AF_UNIX, SOCK_STREAM, 0;
			syswrite W, shift() . "\n"; close W;
			open STDIN, "<&R"; exec @ARGV' "$text" "$@"
		;;
	esac
}

# idle COMMAND...: run a command with a pipe that stays open and empty, like that of ssh.
idle()
{
	[ -p fifo ] || mkfifo fifo
	"$@" <>fifo
}

@test "piped input: the whole dump is refused after a broken one, and the hint repeats the work" {
	seq 400000 >rows
	head -n 300000 rows | once r -c 'cat >backup'
	run_tool once r -c 'cat >backup' < <(cat rows)
	assert_status 122
	assert_stderr_has 'hint: move a producer into -c'
	assert_stderr_has 'only to keep the first result, add --diverge STDIN='
	follow 0 forget
	once r -c 'cat >backup' < <(cat rows)
	cmp backup rows
	once r -c 'cat >backup' < <(cat rows)
	run -122 once r -c 'cat >backup' < <(head -n 300000 rows)
	run -122 once r -c 'cat >backup' < <(sed 's/^399999$/399990/' rows)
}

@test "piped input: only the bytes count, whatever carries them, also with --slot" {
	local first later slot

	for first in pipe document socket; do
		for slot in '' --slot=366d; do
			set -- once -q --no-sync $slot "$first${slot:+-slot}" -- cat
			run -0 from "$first" one "$@"
			for later in pipe document socket file; do
				run -0 from "$later" one "$@"
				assert_output_is one
				run -122 from "$later" two "$@"
				run -122 from "$later" $'one\ntwo' "$@"
			done
			run -0 from pipe two once --diverge STDIN= "${@:2}"
		done
	done
}

@test "piped input: a later call with a terminal or without input replays" {
	echo report | once r -c 'cat; act mail'
	once r -c 'cat; act mail' </dev/null
	once r -c 'cat; act mail' 0>/dev/null
	true | once r -c 'cat; act mail'
	idle script -qec "once r -c 'cat; act mail'" /dev/null
	echo report | once r -c 'cat; act mail'
	effects_are mail
}

@test "piped input: a pipe that was empty or unread is neither compared nor consumed" {
	local count

	true | once empty -- cat
	echo data | once empty -- cat
	idle once ssh -- true
	idle timeout 60 once ssh -- true
	for count in 2 4; do
		seq "$count" | while read -r item; do once "item-$item" -- act "$item"; done
	done
	effects_are 1 2 3 4
	from document one once --slot 366d hook -- true
	from document two once --slot 366d hook -- true
}

@test "piped input: the rest stays for the next reader, in a run and in its replay" {
	local job=(once r -- dd bs=100000 count=15 iflag=fullblock status=none of=start) count

	for count in 400000 500000; do
		seq "$count" | { "${job[@]}" && cat start -; } | cmp - <(seq "$count")
	done
	run -122 "${job[@]}" < <(seq 2 400000)
}

@test "piped input: a command that reads small pieces gets every byte" {
	seq 500000 | tee rows | once r -- dd bs=4K status=none of=copy
	cmp copy rows
	once r -- dd bs=4K status=none of=copy <rows
}

@test "piped input: a file or here-document can still be opened twice" {
	local kind

	for kind in file document; do
		run -0 from "$kind" one once "$kind" -- cat /dev/stdin /dev/stdin
		assert_output_is $'one\none'
	done
}

@test "piped input: a kept failure binds it, but neither another failure nor a runbook does" {
	run -3 from pipe one once --keep 3 kept -c 'cat; exit 3'
	run -122 from pipe two once --keep 3 kept -c 'cat; exit 3'
	run -1 from pipe one once failed -- grep two
	from pipe two once failed -- grep two
	run -122 from pipe one once failed -- grep two
	from pipe one once r -c 'cat; once step a -- true'
	from pipe two once r -c 'cat; once step a -- true'
}

@test "piped input: it is compared although the command may differ" {
	from pipe one once r -- cat
	run -122 from pipe two once --diverge '*' r -- cat -u
	from pipe one once --diverge '*' r -- cat -u
}

@test "piped input: --retries gives it to each attempt, unless it is too large" {
	local job=(--retries 1 --retry-delay 0 -c 'cat >copy; act read; ((ONCE_ATTEMPT > 1))')

	seq 1000 | once r "${job[@]}"
	seq 1000 | cmp - copy
	seq 1000 | once r "${job[@]}"
	run -122 once r "${job[@]}" < <(seq 1001)
	run -1 once large "${job[@]}" < <(seq 300000)
	assert_output_has 'not retried'
	effects_are read read read
	idle timeout 60 once --retries 1 ssh -- true
}

# bats test_tags=slow,ci
@test "piped input: a replay says that it waits for an idle pipe" {
	echo one | once r -- cat
	mkfifo fifo
	once r -- cat <fifo 2>errors 3>&- &
	{ wait_until 60 grep -q 'add </dev/null' errors && echo one; } >fifo
	wait "$!"
}

# The command ignores SIGTERM, so that it always has the time to act on an end of its input.
# bats test_tags=slow,ci
@test "piped input: the command does not see it end when once is killed" {
	local script='trap "" TERM; read -r; echo $$ >pid; cat; touch committed' tool

	mkfifo fifo
	for tool in 'once r' 'once try --retries 1'; do
		rm -f pid
		$tool -c "$script" <>fifo 3>&- &
		echo part >fifo
		wait_until 60 test -s pid
		kill -KILL "$!"
		wait_until 60 test ! -e "/proc/$(<pid)"
		[ ! -e committed ]
	done
}
