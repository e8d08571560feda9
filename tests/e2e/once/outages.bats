#!/usr/bin/env bats
# A runbook's connections to its store, and outages of the store.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/any_store
load ../../lib/runbook

# bats file_tags=slow

# bats test_tags=ci
@test "outages: a step does not start before the store has its claim" {
	any_store_start paxosd
	runbook <<<'act pause; once step a -- act a'
	hold_at pause --lost-after 1h --store-timeout 500ms --wait 5m
	any_store_signal STOP
	rm pause.hold
	wait_until 60 grep -q 'waiting for the store' errors
	effects_are pause
	any_store_signal CONT
	assert_job_status "$run_pid" 0
	effects_are pause a
}

# bats test_tags=ci
@test "outages: the script does not continue before the store has the result of a step" {
	any_store_start paxosd
	runbook <<<'once step a -- act a; act next'
	hold_at a --lost-after 1h --store-timeout 500ms --wait 5m
	any_store_signal STOP
	rm a.hold
	wait_until 60 grep -q 'waiting for the store' errors
	effects_are a
	any_store_crash
	assert_job_status "$run_pid" 0
	effects_are a next
	steps_are a:done
}

# bats test_tags=ci
@test "outages: a signal ends a step's wait for the store, and its command does not run" {
	any_store_start paxosd
	runbook <<<'act pause; once step a -- act a'
	hold_at pause --lost-after 2s
	any_store_kill
	rm pause.hold
	wait_until 60 grep -q 'waiting for the store' errors
	kill "$run_pid"
	assert_job_status "$run_pid" 143
	effects_are pause
}

# bats test_tags=ci
@test "outages: an approval and a running step survive restarts of the store" {
	any_store_start paxosd
	runbook <<-'END'
		once step approve --manual
		once step a -- act a
		once step b -- false
	END
	touch a.hold
	start_call --lost-after 1h --wait 5m
	wait_until 60 steps_are approve:waiting
	any_store_crash
	once mark --store-timeout 60s r approve --note ok
	wait_until 60 test -e a.held
	any_store_crash
	rm a.hold
	assert_job_status "$run_pid" 1
	effects_are a
	once steps --store-timeout 60s r | grep $'^a\tdone'
}

# bats test_tags=ci
@test "outages: a run that was taken over while it was stopped starts no further step" {
	any_store_start paxosd
	runbook <<<'once step a -- act a; act "$CALL"; once step b -- act b'
	CALL=first hold_at first --lost-after 2s --wait 5m
	kill -STOP "$run_pid"
	wait_until 60 run_is crashed
	CALL=second call 0 --wait 5m
	rm first.hold
	kill -CONT "$run_pid"
	wait "$run_pid" || :
	assert_equal "$(wc -l <b.ids)" 1
	steps_are a:done b:done
	run_is 'done'
}

# bats test_tags=ci
@test "connections: twenty parallel steps and an approval use at most two of PostgreSQL" {
	any_store_start postgres
	runbook <<-'END'
		once step approve --manual --parallel p &
		for n in {1..20}; do once step "$n" --parallel p -- flock -s gate true & done
		wait
	END
	exec 5>gate
	flock 5
	start_call --wait 5m 5>&-
	wait_until 60 sh -c '[ "$(grep -c "^==>" errors)" = 21 ]'
	run -0 postgres_sql "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'"
	((output == 1 || output == 2))
	flock -u 5
	once mark --store-timeout 60s r approve --note ok
	assert_job_status "$run_pid" 0
}

@test "outages: a second Ctrl-C ends the wait for a store that a step has stopped" {
	any_store_start paxosd
	mkfifo keys stopped
	exec 7<>keys
	cat >stop <<-'END'
		trap : INT
		once step a -c 'touch began; cat stopped' && touch next
	END
	env --default-signal=INT script -qec 'exec once --no-sync --wait 1h k -- bash stop' \
		/dev/null <keys >screen 3>&- &
	run_pid=$!
	wait_until 60 test -e began
	any_store_kill
	: >stopped
	wait_until 60 grep -q 'stop and start it in one step' screen
	# Presses that arrive together count as one.
	wait_until 60 sh -c 'printf "\3" >keys; grep -q "k: stopped" screen'
	grep 'step a: exited with status 0, but the result could not be stored' screen
	assert_job_status "$run_pid" 120
	[ ! -e next ]
}

# bats test_tags=ci
@test "outages: a step whose wait for the store is ended by a second Ctrl-C exits with 69" {
	any_store_start paxosd
	mkfifo keys stopped
	exec 7<>keys
	# In a session of its own, the step does not receive the signals of the terminal.
	cat >stop <<-'END'
		trap '' INT
		once step a -- true
		touch began
		cat stopped
		setsid -w once step b -- act b
		echo $? >step.status
	END
	env --default-signal=INT script -qec \
		'exec once --no-sync --store-timeout 1s --wait 1h k -- bash stop' \
		/dev/null <keys >screen 3>&- &
	run_pid=$!
	wait_until 60 test -e began
	any_store_kill
	: >stopped
	wait_until 60 grep -q 'waiting for the store' screen
	wait_until 60 sh -c 'printf "\3" >keys; test -s step.status'
	assert_job_status "$run_pid" 120
	assert_file_is step.status 69
	effects_are
}

# bats test_tags=ci
@test "outages: the status is 120 if Ctrl-C ends the wait for the store after the script's exit" {
	any_store_start paxosd
	mkfifo keys stopped
	exec 7<>keys
	cat >stop <<-'END'
		setsid once step a -c 'touch began; cat stopped' &
		await test -e began
		echo $$ >script.pid
	END
	env --default-signal=INT script -qec \
		'exec once --no-sync --store-timeout 1s --wait 1h k -- bash stop' \
		/dev/null <keys >screen 3>&- &
	run_pid=$!
	wait_until 60 test -s script.pid
	wait_until 60 has_exited script.pid
	any_store_kill
	: >stopped
	wait_until 60 grep -q 'stop and start it in one step' screen
	wait_until 60 sh -c 'printf "\3" >keys; grep -q "k: the command exited" screen' ||
		fail "$(<screen)"
	assert_job_status "$run_pid" 120
	grep 'k: the command exited .* could not be stored' screen
}

@test "outages: one Ctrl-C and its forwarded copy do not end the wait to record a step" {
	any_store_start paxosd
	mapfile -d '' -t server <"/proc/$store_pid/cmdline"
	mkfifo keys stopped
	exec 7<>keys
	cat >stop <<-'END'
		trap : INT
		once step a -c 'touch began; cat stopped'
	END
	env --default-signal=INT script -qec \
		'echo $$ >pid; exec once --no-sync --wait 1h k -- bash stop' \
		/dev/null <keys >screen 3>&- &
	run_pid=$!
	wait_until 60 test -e began
	any_store_kill
	: >stopped
	wait_until 60 grep -q 'stop and start it in one step' screen
	printf '\3' >keys
	wait_until 60 grep -qF '^C' screen
	# Pending signals merge, so each must be read before the test continues.
	wait_until 60 grep -q '^ShdPnd:.*0$' "/proc/$(cat pid)/status"
	kill -INT "$(cat pid)"
	wait_until 60 grep -q '^ShdPnd:.*0$' "/proc/$(cat pid)/status"
	"${server[@]}" >/dev/null 2>&1 3>&- 4>&- &
	store_pid=$!
	wait "$run_pid" || :
	[[ $(cat screen) != *'could not be stored'* ]]
	once steps k | grep -w a | grep -w 'done'
}
