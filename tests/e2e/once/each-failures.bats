#!/usr/bin/env bats
# once each with several hosts, signals, crashes, slow readers and outages of the store.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others

load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store
load ../../lib/runbook
load ../../lib/batch

@test "each: a host on which everything fails stops early, and another redoes its failures" {
	seq 50 >items
	BAD=1 run -1 once each b -- sh -c '! printenv BAD && act "$0"' <items
	assert_output_has 'stopped after 20 failures in a row'
	assert_output_has '0 of 50 done, 20 failed, 30 not started'
	assert_output_has ', 10 more'
	once each -j 4 b -- sh -c '! printenv BAD && act "$0"' <items
	all_effects_are {1..50}
}

@test "each: --max-failures counts only new items in a row, so that each call advances" {
	touch a.fail c.fail d.fail
	each 1 'a b c d e' --max-failures 1
	items_are a:failed
	each 1 'a b c d e' --max-failures 2
	items_are a:failed b:done c:failed d:failed
	each 1 'a b c d e' --max-failures 2
	assert_stderr_has '2 of 5 done (1 by this call), 3 failed'
	run -1 once each --max-failures 0 never -- false < <(seq 25)
	assert_output_has '25 failed'
}

@test "each: a program that cannot be started stops the call at once" {
	run -1 once each b -- ./missing < <(seq 5)
	assert_output_has '1 failed, 4 not started'
	run -1 once each programs -- {} <<<$'./missing\ntrue'
	assert_output_has '1 of 2 done'
}

@test "each: it waits for an item that runs elsewhere, and runs it if it fails there" {
	touch a.hold a.fail
	start_each a
	await_held a
	each 75 'a b' --wait 0
	assert_stderr_has '1 running elsewhere'
	printf 'a\nc\n' | once each b -- sh -c 'act "$0"' 2>refused && false
	grep 'different command' refused
	mkdir -p other/bin
	cp bin/act other/bin
	printf 'a\nc\n' | PATH=$PWD/other/bin:$PATH once each b -- act 3>&- &
	wait_until 60 test -s other/effects
	rm a.hold
	wait $!
	assert_file_is other/effects $'c\na'
	wait "$run_pid" || :
}

@test "each: the first Ctrl-C lets the running items finish, and leaves nothing crashed" {
	touch a.hold b.hold
	start_each 'a b c' -j 2
	await_held a b
	kill -INT -- "-$run_pid"
	wait_until 60 grep -q 'Ctrl-C again' errors
	rm a.hold b.hold
	assert_job_status "$run_pid" 130
	items_are a:done b:done
	grep '2 of 3 done, 1 not started' errors
}

@test "each: a second Ctrl-C or SIGTERM terminates the running items, which count as crashed" {
	touch a.hold b.hold
	start_each 'a c'
	await_held a
	kill -INT -- "-$run_pid"
	wait_until 60 grep -q 'Ctrl-C again' errors
	kill -INT -- "-$run_pid"
	assert_job_status "$run_pid" 130
	start_each 'b c'
	await_held b
	kill -TERM "$run_pid"
	assert_job_status "$run_pid" 143
	has_exited a.held
	has_exited b.held
	items_are a:crashed b:crashed
}

@test "each: a signal ends the pause before a retry, and the item has only failed" {
	touch a.fail
	start_each a --retries 1 --retry-delay 1h
	wait_until 60 grep -q 'retry 1 of 1' errors
	kill -INT -- "-$run_pid"
	assert_job_status "$run_pid" 130
	items_are a:failed
}

@test "each: after kill -9, only the running items are in doubt, and their commands are gone" {
	touch b.hold c.hold
	start_each 'a b c d' -j 2
	await_held b c
	kill -KILL "$run_pid"
	wait_until 60 items_are a:done b:crashed c:crashed
	has_exited b.held
	has_exited c.held
	rm ./*.hold
	each 120 'a b c d'
	assert_stderr_has 'not done: b (crashed), c (crashed)'
	follow 0 'once forget b/b'
	each 0 c --on-crash rerun
	each 0 'a b c d'
	effects_are a d c b
}

@test "each: a command that outlives its killed batch keeps the item from running again" {
	echo a | once each b -c 'trap "touch terminated" TERM; echo $$ >pid
		until [ -e "$1.go" ] || [ ! -e bin/await ]; do await test -e "$1.go" || :; done' \
		3>&- &
	wait_until 60 test -s pid
	pgrep -P "$(pgrep -P $! holdfast-place)" >guard
	pgrep -P "$(<guard)" >parent
	kill -STOP "$(<guard)"
	wait_until 60 grep -q '^State:.T' "/proc/$(<guard)/status"
	kill -STOP "$(<parent)"
	kill -KILL $!
	wait $! || :
	items_are a:running
	kill -CONT "$(<guard)" "$(<parent)"
	touch a.go
	wait_until 60 items_are a:crashed
}

@test "each: a crash stops no other item, and has the causes that it has for once KEY" {
	run -120 once each b -c 'eval "$1"' <<-'END'
		exit 255
		kill -KILL $$
		exit 137
		timeout 60 sh -c "exit 124"
		exit 124
		true
	END
	assert_output_has '1 of 6 done, 5 crashed'
	run -1 once each --retry-on 255 c -c 'exit "$1"' <<<255
	run -120 once each --time-limit 10ms d -- tail -f <<</dev/null
	assert_output_has 'terminated at its time limit'
}

@test "each: a probe decides for each crashed item" {
	local job=(b -c 'act "$1"; ((ONCE_ATTEMPT > 1)) || exit 120')

	printf '%s\n' yes no error >items
	run -120 once each "${job[@]}" <items
	run -120 once each --on-crash 'ask:case $ONCE_KEY in
		b/yes) ;; b/no) exit 1 ;; *) echo unreachable >&2; exit 1 ;; esac' \
		"${job[@]}" <items
	items_are error:crashed no:done yes:done
	effects_are yes no error no
	run_tool once each --on-crash ask:true "${job[@]}" <items
	assert_status 74
	items_are error:done no:done yes:done
}

@test "each: a failure is stored only after the processes that it has left" {
	touch left.hold
	echo a | once each b -c 'act left >/dev/null 2>&1 & false "$1"' 2>errors 3>&- &
	wait_until 60 grep -q 'waiting for processes' errors
	items_are a:running
	rm left.hold
	assert_job_status $! 1
	items_are a:failed
}

@test "each: a result is stored only after a flush, and a lost write is a crash" {
	compile_preload hung_sync
	compile_preload failing_sync
	touch hung
	HUNG_SYNC=$PWD/hung LD_PRELOAD=$PWD/hung_sync.so start_each a
	wait_until 60 test -s hung
	items_are a:running
	HUNG_SYNC=$PWD/hung LD_PRELOAD=$PWD/hung_sync.so each 0 b --no-sync
	rm hung
	assert_job_status "$run_pid" 0
	LD_PRELOAD=$PWD/failing_sync.so FAILING_SYNC_DIR=/ FAILING_SYNC_COUNT=1 each 120 c
	items_are a:done b:done c:crashed
}

@test "each: a stalled reader delays neither another item's result nor the exit after SIGTERM" {
	mkfifo pipe
	exec {reader}<>pipe
	touch b.hold
	printf 'a\nb\nc\n' | once each -j 2 b -c 'act "$1"; seq 100000' >pipe 3>&- &
	wait_until 60 items_are a:done b:running
	rm b.hold
	wait_until 60 items_are a:done b:done
	kill -TERM $!
	assert_job_status $! 143
	exec {reader}>&-
	effects_are a b
}

@test "each: claims survive the loss of their lease" {
	touch a.hold b.hold
	start_each 'a b c' -j 2 --lost-after 2s
	await_held a b
	expire_leases
	wait_until 60 sh -c '[ "$(grep -c restored errors)" = 2 ]'
	rm ./*.hold
	assert_job_status "$run_pid" 0
	all_effects_are a b c
}

# bats test_tags=slow,ci
@test "each: if the store loses data during a batch, it goes on only with --on-crash rerun" {
	local policy

	any_store_start redis
	for policy in rerun refuse; do
		rm -f a.held
		touch a.hold
		start_each 'a b' --store-timeout 60s --on-crash "$policy"
		await_held a
		kill -STOP "$run_pid"
		redis_cli primary flushdb
		paxosctl failover-wait --store-timeout 60s # this request starts the recovery period
		redis_cli primary hset '{holdfast}:head' recovery_end_ms 0
		kill -CONT "$run_pid"
		rm a.hold
		wait "$run_pid" || :
		echo "$policy" >>effects
		redis_cli primary flushdb
		paxosctl accept-loss --store-timeout 60s
		redis_cli primary hset '{holdfast}:head' recovery_end_ms 0
	done
	grep accept-loss errors
	effects_are a b rerun a refuse
}

# bats test_tags=slow,ci
@test "each: it waits out an outage of the store, and starts nothing meanwhile" {
	any_store_start paxosd
	touch a.hold
	start_each 'a b' --store-timeout 1s --lost-after 1h
	await_held a
	any_store_signal STOP
	rm a.hold
	wait_until 60 grep -q 'waiting for the store' errors
	effects_are a
	any_store_crash
	assert_job_status "$run_pid" 0
	effects_are a b
}

# bats test_tags=slow,ci
@test "each: a result that cannot be stored within --wait is unknown" {
	any_store_start paxosd
	touch a.hold
	start_each 'a b' --store-timeout 1s --wait 1s
	await_held a
	any_store_kill
	rm a.hold
	assert_job_status "$run_pid" 120
	grep 'could not be stored' errors
	each 69 b --store-timeout 100ms
	effects_are a
}

# bats test_tags=slow,ci
@test "each: three hosts divide a list on each kind of store" {
	local kind host pids

	seq 60 >items
	for kind in local paxosd postgres redis; do
		any_store_start "$kind"
		: >effects
		pids=()
		for host in 1 2 3; do
			once each -j 4 --store-timeout 60s b -c 'act "$1"; echo "$1"' \
				<items >"results$host" 3>&- &
			pids+=($!)
		done
		for host in 1 2 3; do
			wait "${pids[host - 1]}"
			sort -n "results$host" | cmp - items
		done
		all_effects_are {1..60}
		any_store_stop
	done
	# shellcheck disable=SC2034 # read by teardown
	any_store_kind=
}
