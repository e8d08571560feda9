#!/usr/bin/env bats
# dlock: a lock lasts as long as the command's work, and status 0 means that it did.
# shellcheck disable=SC2154,SC2016 # set by helpers; expanded by the command's shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
	write_await
}

teardown()
{
	touch ended
	end_jobs
}

has_exited()
{
	! grep -qs '^State:.[^Z]' "/proc/$1/status"
}

# start_job_during_scan END: leave a daemon, and a launcher that starts a job after dlock has listed
# /proc. The launcher then runs the shell text END.
start_job_during_scan()
{
	needs_program strace
	cat >./command <<-END
		setsid sh -c 'echo >detached; exec bash await never' &
		bash await detached
		{ bash await trace; bash await never & $1; } &
	END
	strace -f -qq -o trace -P /proc -e trace=getdents64 -e signal=none \
		-e inject=getdents64:delay_exit=1s:when=1 \
		sh -c 'dlock job -- sh command; touch released' 2>err 3>&- &
	wait_until 60 eval 'test -e released || grep -q "waiting for processes" err'
	[ ! -e released ]
	touch ended
	wait_until 60 test -e released
}

# bats test_tags=slow,ci
@test "dlock: a job is awaited although its launcher exits during the scan of /proc" {
	start_job_during_scan exit
}

# bats test_tags=slow,ci
@test "dlock: a job is awaited although its launcher becomes a daemon during the scan of /proc" {
	start_job_during_scan 'exec setsid bash await never'
}

# pause_and_finish INDEX TOOL...: stop a tool and its two helpers, and let its command succeed. Once
# `meanwhile` has returned, resume the process with that index first. Set `tool` to the tool's ID.
pause_and_finish()
{
	local processes command parent

	"${@:2}" -- sh -c 'echo $$ $PPID >begun; bash await go' 2>err 3>&- &
	tool=$!
	wait_until 60 test -s begun
	read -r command parent <begun
	# The guard may set its name only after the command has started.
	wait_until 60 pgrep -P "$tool" -x lease-guard
	processes=("$tool" "$(pgrep -P "$tool" -x lease-guard)" "$parent")
	kill -STOP "${processes[@]}"
	echo >go
	wait_until 60 has_exited "$command"
	meanwhile
	kill -CONT "${processes[$1]}"
	wait_until 60 has_exited "$parent"
	kill -CONT "${processes[@]}" 2>/dev/null || : # some have exited
}

# finish_after_expiry INDEX: as above, while another holder takes the lock.
finish_after_expiry()
{
	# shellcheck disable=SC2317 # called by pause_and_finish
	meanwhile() { dlock job -- true; }
	# The lease must not expire early, and dlock must not be stopped in the middle of a renewal,
	# which would keep the store locked.
	hold_clock_until go pause_and_finish "$1" dlock --ttl 3s job
	assert_job_status "$tool" 121
	grep 'the lock was lost, and the command may have finished without it' err
}

# bats test_tags=slow,ci
@test "dlock: an exit that is first seen after the lease's deadline is no success" {
	finish_after_expiry 2
}

# bats test_tags=slow
@test "dlock: a late exit is not called a termination if the backstop wakes first" {
	finish_after_expiry 1
}

# bats test_tags=slow
@test "dlock: a late exit is not called a termination if dlock itself wakes first" {
	finish_after_expiry 0
}

@test "dlock: a pause within the lease does not change the command's status" {
	# shellcheck disable=SC2317 # called by pause_and_finish
	meanwhile() { :; }
	pause_and_finish 2 dlock --ttl 1h job
	assert_job_status "$tool" 0
}

# A stale writer has begun, and writes once `go` exists. Check that a newer token waits for it.
assert_newer_token_waits()
{
	local newer

	wait_until 60 test -s begun
	dlock guard seen 6 -- sh -c 'echo new >>log' 2>warning 3>&- &
	newer=$!
	# In a PID namespace, /proc/locks omits a lock that was taken by a process that has died.
	wait_until 60 eval "has_exited $newer || grep -q 'waiting for another process' warning ||
		grep -q -- '-> FLOCK .* $newer ' /proc/locks"
	echo >go
	assert_job_status "$newer" 0
	wait_until 60 grep -q old log
	assert_file_is log $'old\nnew'
}

# Write the script `stale`, which closes its descriptors, runs the shell text $1 and writes late.
write_stale_writer()
{
	cat >stale <<-END
		exec 3>&1 4>&- 5>&- 6>&- 7>&- 8>&- 9>&-
		${1:-}
		echo >begun; bash await go; echo old >>log
	END
}

@test "dlock: guard keeps its lock if the command replaces its descriptors" {
	write_stale_writer
	dlock guard seen 5 -- sh stale 3>&- &
	assert_newer_token_waits
}

@test "dlock: guard keeps its lock for a background job without descriptors" {
	write_stale_writer
	dlock guard seen 5 -- sh -c 'sh stale &' 3>&- &
	assert_newer_token_waits
}

# signal_guard SIGNAL: signal a guard whose command has a child that ignores SIGTERM.
signal_guard()
{
	write_stale_writer "trap '' TERM"
	hold_clock_until never sh -c 'echo $$ >tool; exec "$@"' sh \
		dlock guard seen 5 -- sh -c 'echo $$ >pid; sh stale & wait' 3>&- &
	wait_until 60 test -s begun
	kill -"$1" "$(<tool)"
	wait_until 60 has_exited "$(<pid)"
}

@test "dlock: a terminated guard keeps its lock until the command's children have exited" {
	signal_guard TERM
	assert_newer_token_waits
}

@test "dlock: a killed guard keeps its lock until the command's children have exited" {
	signal_guard KILL
	assert_newer_token_waits
}

@test "dlock: a lost lock kills a process that only has the name of a guard" {
	ln -s "$(command -v bash)" lease-guard
	dlock --ttl 60 --grace 0 job -- ./lease-guard -c 'trap "" TERM; echo >begun
		while [ ! -e ended ]; do bash await never; done' 3>&- &
	holder=$!
	wait_until 60 test -s begun
	timeout 60 dlock break job
	assert_job_status "$holder" 121
}

@test "dlock: a lost lock ends a guard whose processes are stopped" {
	dlock --ttl 60 --grace 0 job -- dlock guard seen 5 -- \
		sh -c 'trap "" TERM; echo $PPID >parent; exec bash await never' 3>&- &
	holder=$!
	wait_until 60 test -s parent
	kill -STOP "$(ps -o ppid= -p "$(<parent)")" "$(<parent)"
	timeout 60 dlock break job
	assert_job_status "$holder" 121
	flock -n seen true
}

@test "dlock: killing the command's processes spares the children that dlock has inherited" {
	cat >./command <<-'END'
		setsid bash await never &
		echo $! >daemon
		read -r _ _ _ guard _ </proc/$PPID/stat
		kill -KILL "$guard" $PPID
	END
	run -121 bash -c 'bash await never >/dev/null 2>&1 & echo $! >sidecar
		exec dlock job -- sh command 2> >(cat >log)' 3>&-
	has_exited "$(cat daemon)"
	run ! has_exited "$(cat sidecar)"
	wait_until 60 grep -q "the lock was lost" log
}

@test "dlock: an inherited child that keeps creating orphans does not delay the exit" {
	cat >./command <<-'END'
		read -r _ _ _ guard _ </proc/$PPID/stat
		kill -KILL "$guard" $PPID
	END
	cat >sidecar <<-'END'
		while [ -e sidecar ] && [ ! -e ended ]; do (: &); done
	END
	run -121 timeout --foreground -s KILL 30 bash -c 'sh sidecar >/dev/null 2>&1 &
		exec dlock job -- sh command' 3>&-
}

@test "dlock: a signal ends the wait for a background process that is stopped" {
	dlock job -- sh -c 'bash await never & kill -STOP $!' 2>err 3>&- &
	local tool=$!
	wait_until 60 grep -q "waiting for processes" err
	kill -TERM "$tool"
	wait_until 20 has_exited "$tool"
}

@test "dlock: a daemon of a guarded command does not block later guards" {
	dlock guard seen 5 -- sh -c 'setsid bash await never & echo $! >pid' 2>err 3>&-
	timeout 20 dlock guard seen 6 -- true
	kill -0 "$(<pid)"
	grep 'seen: the command left running' err
}

@test "dlock: guard does not keep the command's input or output open" {
	{ yes || echo >input-closed; } 3>&- |
		dlock guard seen 5 -- sh -c 'exec <&- >&-; bash await go' 3>&- |
		{ cat && echo >output-closed; } 3>&- &
	wait_until 60 test -e input-closed -a -e output-closed
	echo >go
}

# signal_at CALL WHEN SIGNAL COMMAND...: run a command, which gets a signal at a system call. Write
# how it has ended to `end`: its status, or the negative number of the signal that has killed it.
signal_at()
{
	needs_strace
	python3 -c 'import signal, subprocess, sys
signal.signal(signal.SIGINT, signal.SIG_DFL)
print(subprocess.call(sys.argv[1:], close_fds=False), file=open("end", "w"))' \
		strace -o trace -e trace="$1" -e inject="$1:signal=$3:when=$2" "${@:4}"
}

@test "dlock: --on-lost runs and can print although standard error has no reader" {
	mkfifo errors
	dlock --ttl 60 --status-fd 5 --on-lost 'echo out; echo error >&2; echo >hooked' job -- \
		sh -c 'echo >begun; exec bash await never' 5>status 2>errors 3>&- &
	holder=$!
	: <errors
	wait_until 60 test -s begun
	dlock break job
	assert_job_status "$holder" 121
	[ -e hooked ]
	assert_equal "$(jq -r .result status)" lost
}

# bats test_tags=slow,ci
@test "dlock: a full standard error holds up neither --on-lost nor the exit" {
	mkfifo errors
	exec 8<>errors
	run ! dd if=/dev/zero of=errors bs=4096 oflag=nonblock
	dlock --ttl 60 --on-lost 'seq 100000 && echo >hooked' job -- \
		sh -c 'echo >begun; exec bash await never' 2>errors 3>&- 8>&- &
	holder=$!
	wait_until 60 test -s begun
	dlock break job
	wait_until 20 test -s hooked
	assert_job_status "$holder" 121
}

@test "dlock: --on-lost survives the loss of the reader of standard error" {
	mkfifo errors
	dlock --ttl 60 --on-lost 'echo first; bash await gone; echo second; echo >hooked' job -- \
		sh -c 'echo >begun; exec bash await never' 2>errors 3>&- &
	holder=$!
	grep -qx first <errors 3>&- &
	wait_until 60 test -s begun
	dlock break job
	wait $!
	echo >gone
	assert_job_status "$holder" 121
	[ -s hooked ]
}

# dlock calls prctl for the second time when it frees its supervisor, after the release.
@test "dlock: a signal after the command's exit does not suppress --status-fd" {
	for case in TERM:7 USR1:7 INT:-2; do
		signal_at prctl 2 "${case%:*}" dlock --status-fd 5 job -- sh -c 'exit 7' 5>status
		grep -q 'SUBREAPER, 0' trace
		assert_equal "$(jq -r '"\(.result) \(.code)"' status)" 'ran 7'
		assert_equal "$(<end)" "${case#*:}"
	done
}

@test "dlock: a signal during the release of a lost lock does not prevent --on-lost" {
	needs_strace
	signal_at prctl 2 TERM dlock --ttl 60 --on-lost 'env echo >hooked' job -- \
		sh -c 'echo >begun; exec bash await never' 3>&- &
	wait_until 60 test -s begun
	dlock break job
	wait $!
	assert_equal "$(<end)" 121
	[ -s hooked ]
}

@test "dlock: a command that handles SIGINT determines the status, unless it had already exited" {
	local tool

	for tool in 'dlock job' 'dlock guard seen 5'; do
		# shellcheck disable=SC2086 # several words
		run -7 env --default-signal=INT sh -c 'export tool=$$; exec "$@"' sh $tool -- \
			bash -c 'trap "exit 7" INT; kill -INT $tool; . ./await never'
		# shellcheck disable=SC2086
		env --default-signal=INT $tool -- sh -c 'bash await never &' 2>err 3>&- &
		wait_until 60 grep 'waiting for processes' err
		kill -INT $!
		assert_job_status $! 130
		rm err
	done
}

@test "dlock: guard does not start its command after a termination signal" {
	# The command inherits the blocked signal, so a forwarded signal would not stop it.
	signal_at signalfd4 1 TERM env --block-signal=TERM dlock guard seen 5 -- touch ran
	[ ! -e ran ]
	assert_equal "$(<end)" 143
}

@test "dlock: a canceled acquire gives up its place in the queue" {
	start_store paxosd # a local store would notice the exit by itself
	export HOLDFAST_STORE=$store_url
	dlock acquire --ttl 1h job
	for case in TERM:143 HUP:129 INT:130; do
		env --default-signal=INT dlock acquire job 3>&- &
		wait_until 60 eval 'dlock list job | grep -q waits'
		kill -"${case%:*}" $!
		assert_job_status $! "${case#*:}"
		assert_equal "$(dlock list job | wc -l)" 1
	done
}

# bats test_tags=slow,ci
@test "dlock: a canceled acquire leaves no lock whose token it has not printed" {
	needs_strace
	dlock job -- true
	strace -o trace -e trace=pwrite64 dlock acquire other
	writes=$(grep -c ^pwrite64 trace)
	for ((when = 1; when <= writes; when += 3)); do
		signal_at pwrite64 "$when" TERM dlock acquire --ttl 1h job >token
		[ ! -s token ] || dlock release job "$(<token)"
		assert_equal "$(dlock list job || :)" ''
	done
}

@test "dlock: an acquire that cannot print its token yet can be canceled" {
	mkfifo full
	exec 8<>full
	dd if=/dev/zero of=full bs=4096 oflag=nonblock || :
	dlock acquire --ttl 1h job >full 3>&- &
	wait_until 60 dlock who job
	kill $!
	assert_job_status $! 143
	run -1 dlock who job
}

@test "dlock: acquire and guard exit with 69, and do nothing, if they cannot catch signals" {
	local failing=(strace -o trace -e trace=signalfd4 -e inject=signalfd4:error=EMFILE)

	needs_strace
	assert_no_output -69 "${failing[@]}" dlock acquire job
	run -1 dlock who job
	run -69 "${failing[@]}" dlock guard seen 5 -- touch ran
	[ ! -e ran ]
}

@test "dlock: guard runs nothing unless the name of its new file is durable" {
	needs_strace
	mkdir state
	run -74 strace -o trace -P "$(realpath state)" -e trace=fsync,fdatasync \
		-e inject=fsync,fdatasync:error=EIO dlock guard state/seen 5 -- touch ran
	[ ! -e ran ]
}

@test "dlock: guard runs nothing unless its token is durable, even if the file already has it" {
	needs_strace
	dlock guard seen 5 -- true
	for token in 5 6; do
		run -74 strace -o trace -P "$(realpath seen)" -e trace=fsync,fdatasync \
			-e inject=fsync,fdatasync:error=EIO dlock guard seen "$token" -- touch ran
	done
	[ ! -e ran ]
}
