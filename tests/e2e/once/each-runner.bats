#!/usr/bin/env bats
# How once each supervises its items: places, retries, probes, rollouts and live output.
# common/runners.bats compares it with the other verbs.
# shellcheck disable=SC2016,SC2154,SC2030,SC2031 # commands expand variables; run sets others

load ../../lib/common
load ../../lib/store
load ../../lib/any_store
load ../../lib/runbook
load ../../lib/batch

# --- Places.

@test "each: every item has its own session and variables, and the caller's descriptors" {
	local text='echo "$1 $ONCE_KEY ${HOLDFAST_USER-hidden} $(($(ps -o sid= -p $$) == $$))" >&7
		ls /proc/$$/fd >"$1.fds"'

	printf '%s\n' a-long-name b c | HOLDFAST_USER=me once each b -c "$text" 7>log
	assert_equal "$(xargs <log)" \
		'a-long-name b/a-long-name hidden 1 b b/b hidden 1 c b/c hidden 1'
	bash -c 'ls /proc/$$/fd >own.fds; :' 7>/dev/null
	assert_equal "$(wc -l <c.fds)" "$(wc -l <own.fds)"
}

@test "each: the items of a place share one supervisor, until one leaves a process running" {
	touch daemon.hold
	printf '%s\n' a b c d | once each b -c 'echo $PPID
		[ "$1" != b ] || { setsid act daemon >/dev/null 2>&1 & await test -s daemon.held; }
		[ "$1" != d ] || kill -KILL $$' >parents 2>errors 3>&- || :
	assert_equal "$(uniq -c parents | awk '{ print $1 }' | xargs)" '2 1'
	rm daemon.hold # the crash of a later item has not ended it
	wait_until 60 effects_are daemon
}

@test "each: the retry of a killed item starts only after its worker has ended" {
	touch worker.hold
	once each --retries 1 --retry-delay 0 --on-crash rerun b -c '
		((ONCE_ATTEMPT == 1)) || { ! kill -0 "$(<worker.held)"; exit; }
		(setsid act worker >/dev/null 2>&1 &)
		await test -s worker.held; kill "-$1" $$' <<<KILL 3>&-
}

@test "each: if a place is killed, its item crashes after its processes have ended" {
	touch a.hold
	printf 'a\nb\n' | once each --lost-after 3s b -c 'trap "" TERM
		if [ "$1" = a ]; then act a; else ! kill -0 "$(<a.held)"; fi' 2>errors 3>&- &
	await_held a
	kill -KILL "$(pgrep -P $! holdfast-place)"
	assert_job_status $! 120
	items_are a:crashed b:done
}

@test "each: output that does not fit into TMPDIR is an error" {
	run_tool bash -c 'ulimit -f 4096; once each b -- head -c {} /dev/zero <<<8M >/dev/null'
	assert_status 74
	assert_stderr_has TMPDIR
}

@test "each: output that a background process never ends is an error" {
	echo 'timeout 60 yes & echo $! >pid' >work
	run sh -c 'echo y | once each --max-out 0 b -- sh work >/dev/null' 3>&-
	kill "$(<pid)"
	assert_status 74
	assert_output_has 'b/y: a background process still holds'
}

@test "each: a SIGINT that also reaches a place, as from pkill, lets its item finish" {
	touch a.hold
	start_each 'a b'
	await_held a
	kill -INT "$(pgrep -P "$run_pid" holdfast-place)" "$run_pid"
	wait_until 60 grep -q 'Ctrl-C again' errors
	rm a.hold
	assert_job_status "$run_pid" 130
	items_are a:done
}

# --- The limit on open files.

@test "each: a -j that the hard limit cannot serve runs fewer items at once, and warns" {
	seq 40 >items
	run -0 timeout -s KILL 60 prlimit --nofile=40 once each -j 40 b -- true <items
	assert_output_has 'the limit on open files allows only'
	assert_output_has '40 of 40 done'
	seq 41 >items
	run -0 prlimit --nofile=40 once each -q -j 40 b -- true <items
	assert_output_is ''
}

@test "each: a batch raises its own limit, and its commands keep the caller's" {
	local jobs

	for jobs in 2 101; do
		seq "$jobs" >items
		run -0 prlimit --nofile=40:400 once each -q -j "$jobs" "b$jobs" \
			-c 'echo $(ulimit -Sn) $(ulimit -Hn) # $1' <items
		assert_equal "$(sort -u <<<"$output")" '40 400'
	done
}

@test "each: near the limit, a slow reader loses no output" {
	local limit

	seq 20 >items
	mkfifo pipe
	for limit in 48:48 32:100; do
		prlimit --nofile="$limit" once each -j 20 --max-out 0 "b$limit" \
			-c 'head -c 99999 /dev/zero | tee /dev/stderr # $1' \
			<items >pipe 2>errors 3>&- &
		{
			wait_until 60 sh -c \
				'once list "$0" | cut -f 2 | uniq | paste -s | grep -qx done' \
				"b$limit/"
			assert_equal "$(wc -c)" $((20 * 99999))
		} <pipe
		assert_job_status $! 0
	done
}

# --- Retries.

@test "each: --retries repeats a crashed item only with --on-crash rerun" {
	local job=(--retries 2 --retry-delay 0 -c 'act "$1"; eval "$1"')

	printf '%s\n' 'exit 255' 'kill -KILL $$' >items
	run -120 once each b "${job[@]}" <items
	effects_are 'exit 255' 'kill -KILL $$'
	run -120 once each --on-crash rerun again "${job[@]}" <items
	assert_equal "$(wc -l <effects)" 8
}

@test "each: an attempt that fails after Ctrl-C is not retried" {
	touch a.hold a.fail
	start_each a --retries 1 --retry-delay 0
	await_held a
	kill -INT -- "-$run_pid"
	wait_until 60 grep -q 'Ctrl-C again' errors
	rm a.hold
	assert_job_status "$run_pid" 130
	items_are a:failed
	run -1 grep retry errors
}

@test "each: a batch that is killed between two attempts leaves no doubt" {
	touch a.fail
	start_each a --retries 1 --retry-delay 1h
	wait_until 60 grep -q 'retry 1 of 1' errors
	kill -KILL "$run_pid"
	rm a.fail
	each 0 a
}

@test "each: a batch that is killed before it repeats a crashed attempt leaves the item crashed" {
	once each --retries 1 --retry-delay 1h --on-crash rerun b -c 'exit "$1"' \
		<<<255 2>errors 3>&- &
	wait_until 60 grep -q 'retry 1 of 1' errors
	kill -KILL $!
	wait_until 60 items_are 255:crashed
}

@test "each: an item that has failed elsewhere meanwhile comes after the new ones" {
	touch a.hold b.fail
	start_each 'a b c'
	await_held a
	each 1 b
	rm a.hold b.fail
	assert_job_status "$run_pid" 0
	effects_are a c b
}

@test "each: an item that another call has taken over is neither retried nor overwritten" {
	touch a.hold
	start_each a --retries 1 --retry-delay 0
	await_held a
	kill -STOP "$run_pid"
	expire_leases
	once each --on-crash ask:true b -- act <<<a >>log
	items_are a:done
	touch a.fail
	rm a.hold
	kill -CONT "$run_pid"
	wait "$run_pid" || :
	grep 'the claim on this run was lost' errors
	items_are a:done
	assert_equal "$(wc -l <a.ids)" 1
}

@test "each: a crashed item whose rerun cannot start stays crashed" {
	printf '#!/bin/sh\nexit 255\n' >work
	chmod +x work
	run -120 once each b -- ./work <<<a
	rm work
	run -120 once each --on-crash rerun b -- ./work <<<a
	items_are a:crashed
}

# --- Flushes.

@test "each: a lost write crashes the items that were running too" {
	compile_preload failing_sync
	touch a.hold b.hold
	ln -s / disk
	LD_PRELOAD=$PWD/failing_sync.so FAILING_SYNC_DIR=$PWD/disk FAILING_SYNC_COUNT=1 \
		start_each 'a b' -j 2
	await_held a b
	rm a.hold
	wait_until 60 items_are a:crashed b:running
	rm disk b.hold # the next flush succeeds
	assert_job_status "$run_pid" 120
	items_are a:crashed b:crashed
}

@test "each: one process does all flushes, and is replaced if it is killed" {
	local flusher

	touch b.hold c.hold
	start_each 'a b c'
	await_held b
	flusher=$(pgrep -P "$run_pid" lease-shelter)
	rm b.hold
	await_held c
	assert_equal "$(pgrep -P "$run_pid" lease-shelter | tee pid)" "$flusher"
	kill -KILL "$flusher"
	wait_until 60 has_exited pid
	rm c.hold
	assert_job_status "$run_pid" 0
}

@test "each: SIGTERM ends the wait for a flush, and the item is not done" {
	compile_preload hung_sync
	touch hung
	HUNG_SYNC=$PWD/hung LD_PRELOAD=$PWD/hung_sync.so start_each a --lost-after 2s
	wait_until 60 test -s hung
	kill -TERM "$run_pid"
	assert_job_status "$run_pid" 143
	rm hung
	items_are a:crashed
}

# --- Probes.

@test "each: the probe gets the arguments of -c, or else the item" {
	local probe=(--on-crash 'ask:echo "$# $*" >>asked; grep -qxF "$1" ledger')
	local payment='((ONCE_ATTEMPT > 1)) || exit 255; act "$1"'

	printf '%s\n' paid 'not paid' >items
	echo paid >ledger
	run -120 once each b -c "$payment" '<{}>' <items
	once each "${probe[@]}" b -c "$payment" '<{}>' <items >>log
	run -120 once each c -- bash -c "$payment" bash <items
	once each "${probe[@]}" c -- bash -c "$payment" bash <items >>log
	assert_file_is asked $'2 paid <paid>\n2 not paid <not paid>\n1 paid\n1 not paid'
	effects_are 'not paid' 'not paid'
}

# --- Rollouts.

@test "each: a rollout stays stopped until its failures have succeeded" {
	touch {b,c}.fail
	each 1 'a b c d' --max-failures 1
	each 1 'a b c d' --max-failures 1
	assert_stderr_has '1 of 4 done (0 by this call), 1 failed, 2 not started'
	assert_equal "$(wc -l <b.ids)" 2
	each 0 'a d' --max-failures 1 # only the listed items count
	rm ./*.fail
	each 0 'e a b c d' --max-failures 1
	effects_are a d b e c
}

@test "each: a crashed item stops a rollout too" {
	local job=(--max-failures 1 b -c '[ "$1$ONCE_ATTEMPT" != a1 ] || exit 255; act "$1"')

	printf '%s\n' a b >items
	run -120 once each "${job[@]}" <items
	run -120 once each "${job[@]}" <items
	items_are a:crashed
	once each --on-crash rerun "${job[@]}" <items
	effects_are a b
}

@test "each: a rollout starts nothing while a failure awaits its retry" {
	touch a.fail b.hold
	start_each 'a b c' -j 2 --max-failures 1 --retries 1 --retry-delay 1h
	await_held b
	wait_until 60 grep -q 'retry 1 of 1' errors
	rm b.hold
	wait_until 60 eval 'once status b/b | grep -q done'
	kill -INT -- "-$run_pid"
	assert_job_status "$run_pid" 130
	items_are a:failed b:done
}

@test "each: a rollout starts nothing while a retry runs, or a failure has left a process" {
	local failure

	for failure in '((ONCE_ATTEMPT > 1)) && act a' 'act a >/dev/null 2>&1 & exit 9'; do
		rm -f ./*.held
		export HOLDFAST_STORE=local:$PWD/store${#failure}.db
		touch a.hold b.hold
		printf '%s\n' a b c | once each -j 2 --max-failures 1 \
			--retries 1 --retry-delay 0 --retry-on 1 \
			b -c "if [ \$1 = a ]; then $failure; else act \$1; fi" 2>errors 3>&- &
		await_held a b
		wait_until 60 grep -q 'retry 1 of 1\|waiting for processes' errors
		rm b.hold
		wait_until 60 eval 'once status b/b | grep -q done'
		kill -TERM $!
		assert_job_status $! 143
		items_are a:crashed b:done
	done
}

claim_has_status()
{
	paxosctl get -j "holdfast/once/b/$1" | grep -q '"running [0-9]* [1-9]'
}

@test "each: a rollout stops at the moment of a failure that leaves a process, in every call" {
	local leftover

	printf '%s\n' a b c >items
	for leftover in 'act a >/dev/null 2>&1' 'setsid act a'; do
		rm -f ./*.held later
		export HOLDFAST_STORE=local:$PWD/store${#leftover}.db
		set -- --max-failures 1 --no-sync b -c "[ \$1 = a ] || exec act \$1
			$leftover & await test -s a.held -a -s b.held; exit 9"
		touch a.hold b.hold
		hold_clock_until later once each -j 2 "$@" <items 2>errors 3>&- &
		wait_until 60 claim_has_status a
		rm b.hold
		wait_until 60 items_are a:running b:done
		run -75 once each --wait 0 "$@" <items
		rm a.hold
		touch later
		assert_job_status $! 1
		items_are a:failed b:done
	done
}

@test "each: a rollout waits for a failed item that runs elsewhere, but not for a new one" {
	touch a.hold a.fail
	start_each a
	await_held a
	each 75 'a b' --max-failures 1 --wait 0
	rm a.hold
	assert_job_status "$run_pid" 1
	rm a.fail a.held
	touch a.hold
	start_each a
	await_held a
	each 75 'a c' --max-failures 1 --wait 0
	effects_are b
	printf 'a\nc\n' | once each --max-failures 1 b -- act 2>waiting 3>&- &
	wait_until 60 grep -q 'waiting for 1 item' waiting
	rm a.hold
	assert_job_status $! 0
	effects_are b a c
}

@test "each: a rollout starts nothing while a failure awaits its retry elsewhere" {
	touch a.fail
	start_each a --retries 1 --retry-delay 1h
	wait_until 60 grep -q 'retry 1 of 1' errors
	each 75 'a b' --max-failures 1 --wait 0
	kill -TERM "$run_pid"
	assert_job_status "$run_pid" 143
	items_are a:failed
}

@test "each: a rollout stops when an item that it has passed fails elsewhere" {
	touch a.hold a.fail b.hold
	start_each a
	await_held a
	printf '%s\n' a b c | once each --max-failures 1 --wait 0 b -- act 2>second 3>&- &
	await_held b
	rm a.hold
	assert_job_status "$run_pid" 1
	rm b.hold
	assert_job_status $! 1
	items_are a:failed b:done
}

# --- Live output.

@test "each: with one job, a log gets the output as it is written" {
	touch a.hold b.fail
	printf 'a\nb\n' | once each -q b -c 'echo "$1 begins"; act "$1" || :; printf "$1 ends" >&2
		act "$1"' >>log 2>&1 3>&- &
	wait_until 60 grep -q 'a begins' log
	rm a.hold
	assert_job_status $! 1
	assert_equal "$(head -n 4 log)" $'a begins\na ends\nb begins\nb ends'
	assert_equal "$(grep -c begins log)" 2
	assert_equal "$(once show b/a 2>/dev/null)" 'a begins'
}

@test "each: live output erases the line of progress, which does not return in mid-line" {
	touch a.hold b.hold
	echo a >items
	echo 'act a; printf "first half"; act b; echo ", second half"' >work
	script -qfec 'once each b -- sh work <items' screen </dev/null >/dev/null 3>&- &
	wait_until 60 grep -q '0 of 1, 1 running' screen
	rm a.hold
	wait_until 60 grep -q 'first half' screen
	wait_until 60 is_past $((${EPOCHREALTIME/./} + 500000)) # progress is due every 200 ms
	rm b.hold
	wait $!
	grep -F $'\e[Kfirst half, second half' screen
}

# --- A frozen store.

# freeze_at_result ITEM: freeze the store, and let the batch send it the result of a held item.
freeze_at_result()
{
	any_store_signal STOP
	rm "$1.hold"
	wait_until 60 has_exited "$1.held"
	wait_until 60 grep -q 'flush-end' errors
}

# bats test_tags=slow,ci
@test "each: while a request hangs, an item can write, and a shutdown does not finish it" {
	any_store_start paxosd
	touch {a,b,c,d}.hold
	printf 'a\nb\nd\n' |
		HOLDFAST_TRACE=1 once each -j 3 --store-timeout 1h --lost-after 1h b -c '
		act "$1"; [ "$1" = b ] || exit 0
		trap "exit 0" TERM; echo $$ >pid; seq 300000; act c & wait' >out 2>errors 3>&- &
	await_held a b d
	freeze_at_result a
	rm b.hold
	await_held c
	kill -TERM $! "$(<pid)"
	wait_until 60 has_exited pid
	wait_until 60 has_exited d.held
	any_store_signal CONT
	assert_job_status $! 143
	items_are a:done b:crashed d:crashed
}

# bats test_tags=slow,ci
@test "each: a rollout does not claim an item that it chose before a failure" {
	any_store_start paxosd
	mkfifo pipe
	exec {reader}<>pipe
	touch b.hold b.fail
	printf '%s\n' a b c | HOLDFAST_TRACE=1 once each -j 2 --max-failures 1 --store-timeout 3s \
		b -c 'act "$1"; [ "$1" != a ] || seq 100000' >pipe 2>errors 3>&- &
	wait_until 60 items_are a:done b:running # the output of a keeps c from being chosen
	any_store_signal STOP
	head -n 100000 <&"$reader" >/dev/null
	wait_until 60 grep -q 'waiting for the store' errors
	await_held b
	rm b.hold
	wait_until 60 sh -c '[ "$(grep -c flush-start errors)" = 2 ]'
	any_store_signal CONT
	assert_job_status $! 1
	exec {reader}>&-
	items_are a:done b:failed
}

# bats test_tags=slow,ci
@test "each: after SIGTERM, a frozen store does not take one timeout for each job" {
	local before

	any_store_start paxosd
	touch {1..16}.hold
	HOLDFAST_TRACE=1 start_each "$(seq 16)" -j 16 --store-timeout 2s --lost-after 6s
	await_held {1..16}
	any_store_signal STOP
	before=$(grep -c store-request errors)
	kill -TERM "$run_pid"
	assert_job_status "$run_pid" 143
	any_store_signal CONT
	assert_compare $(($(grep -c store-request errors) - before)) -le 8
}
