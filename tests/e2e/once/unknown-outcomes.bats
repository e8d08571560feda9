#!/usr/bin/env bats
# A timeout, a probe's error and a lost write leave the outcome unknown, and do not mean "no".
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others

load ../../lib/common
load ../../lib/runbook

@test "status 124: wherever the timeout is written, the work does not run again" {
	local job

	printf '%s\n' '#!/bin/sh' 'act pay; exit 124' >bin/late
	chmod +x bin/late
	run -124 once r -- late
	assert_output_has 'harmless, add --on-crash rerun'
	run -120 once r -- late
	assert_output_has 'harmless, add --on-crash rerun'
	run -120 once each b -- late <<<item
	run -120 once each b -- late <<<item
	run -124 once s -- once step a -- late
	assert_output_has 'harmless, add --on-crash rerun'
	run -120 once s -- once step a -- late
	effects_are pay pay pay
	for job in 'timeout 60 late' 'once try --retries 0 -- late' 'once inner -- late' \
		'hbmon wait --probe exec:true db -- late' \
		"hbmon run --spool . --retry-for 0 --to 127.0.0.1:$(free_port) job -- late"; do
		once forget r
		# shellcheck disable=SC2086 # the words of a command
		run -124 once r -- $job
		run_is crashed
	done
}

@test "status 124: a command's own status is not blamed on a time limit of once" {
	run -120 once each b -c 'exit "$1"' <<<124
	[[ $output != *'its time limit'* ]]
	assert_output_has 'harmless, add --on-crash rerun'
	run -120 once each b -c 'exit "$1"' <<<124
	assert_output_has 'harmless, add --on-crash rerun'
	run -124 once s -- once step --time-limit 1h a -c 'exit 124'
	[[ $output != *'its time limit'* ]]
	run -124 once t -- once step --time-limit 10ms a -- tail -f /dev/null
	assert_output_has 'terminated at its time limit'
}

@test "status 124: --retries does not repeat a key, a step or an item that has timed out" {
	local retries=(--retries 2 --retry-delay 0) pay=(-- sh -c 'act pay; exit 124') text

	for text in '' --retry-if-output=refused; do
		run -124 once "${retries[@]}" $text r "${pay[@]}" </dev/null
		run_is crashed
		start_over
		run -124 once r -- once step "${retries[@]}" $text a "${pay[@]}" </dev/null
		steps_are a:crashed
		run -120 once each "${retries[@]}" $text "b$text" "${pay[@]}" <<<item
		effects_are pay pay
		start_over
	done
}

@test "status 124: it is retried with --retry-on 124 or --on-crash rerun" {
	local job=(--retries 1 --retry-delay 0 r -c 'act a; exit 124')

	run -124 once --retry-on 124 r -- timeout 60 sh -c 'exit 124'
	run_is failed
	run -124 once --retry-on 124 "${job[@]}" </dev/null
	run_is failed
	run -124 once --on-crash rerun "${job[@]}" </dev/null
	run_is crashed
	effects_are a a a a
}

@test "a wait that gives up exits with 1, and blocks neither a script's key nor its step" {
	local wait

	for wait in 'hbmon until -w 10ms -- false' 'hbmon wait -w 10ms --probe exec:false db' \
		'dcount watch -w 10ms --until "ge 1" ready' 'paxosctl decide -w 10ms color'; do
		run -1 once r -c "$wait; act deploy"
		run_is failed
		run -1 once r -- once step a -c "$wait; act deploy"
		steps_are a:failed
		once forget r
	done
	effects_are
}

@test "status 124: a timeout is no answer for --may-fail, but a wait that runs out is" {
	runbook <<-'END'
		once step wait --may-fail -- hbmon until --wait 10ms -- false || :
		once step test --may-fail -- timeout .01 tail -f runbook ||
			once step repair -- act repair
	END
	run ! once r -- ./runbook
	steps_are wait:answered test:crashed
	effects_are
}

@test "probe: status 1 with a message on standard error is no answer" {
	local job=(r -c 'act pay; ((ONCE_ATTEMPT > 1)) || exit 120')

	run -120 once "${job[@]}"
	run -120 once --max-out 0 --on-crash 'ask:cat missing | grep paid' "${job[@]}"
	assert_output_has 'wrote to standard error'
	effects_are pay
	run -0 once --on-crash 'ask:echo not paid; exit 1' "${job[@]}"
	effects_are pay pay
	run -120 once other -c 'exit 120'
	run -0 once --on-crash 'ask:echo warning >&2' other -c 'exit 120'
}

@test "probe: the same holds for a step, also if standard error is part of its value" {
	runbook <<-'END'
		value=$(once step a --value --on-crash "ask:$(<probe)" \
			-c 'act a; ((ONCE_ATTEMPT > 1)) || exit 120; echo new' 2>&1)
		echo "$value" >value
	END
	echo 'echo error >&2; exit 1' >probe
	call 120
	call 120
	effects_are a
	echo 'echo no; exit 1' >probe
	call 0
	effects_are a a
	assert_file_is value new
}

@test "flush: a write that was lost leaves the outcome unknown" {
	compile_preload failing_sync
	LD_PRELOAD=$PWD/failing_sync.so FAILING_SYNC_DIR=/ FAILING_SYNC_COUNT=1 \
		run -120 once r -- true
	assert_output_has 'a write was lost'
	run_is crashed
}

@test "flush: a file system that keeps failing crashes a run that has no record of it" {
	compile_preload failing_sync
	LD_PRELOAD=$PWD/failing_sync.so FAILING_SYNC_DIR=/ FAILING_SYNC_COUNT=100 \
		run -120 once r -- true
	assert_output_has 'write errors'
	run_is crashed
}

@test "flush: a write that the root has lost is noticed without the table of mounts" {
	needs_strace
	compile_preload failing_sync
	FAILING_SYNC_DIR=/ FAILING_SYNC_COUNT=1 run -120 strace -f -o trace \
		-P /proc/self/mountinfo -e inject=openat:error=EACCES \
		-E "LD_PRELOAD=$PWD/failing_sync.so" once r -- true
	grep -q INJECTED trace
	run_is crashed
}

@test "hints: a runbook under a lock gets no line that would resume it without the lock" {
	runbook <<<'once step a -- act a'
	touch a.fail
	run -1 dlock deploy -- once r -- ./runbook
	assert_output_has 'to resume, repeat the call under the lock deploy'
	[[ $output != *'run: once'* ]]
	call 1
	rm a.fail
	follow 0 ./runbook
}

@test "hints: --on-crash of a run names the crashed step that lacks the option" {
	runbook <<<'once step pay -c "act pay; exit 120"'
	call 120
	[[ $stderr != *'does not apply'* ]]
	call 120 --on-crash rerun
	assert_stderr_has 'add it to step pay'
	effects_are pay
}

@test "hints: a second replica is told to add --wait, unless it has chosen how to wait" {
	runbook <<<'act migrate'
	hold_at migrate
	call 75
	assert_stderr_has 'add --wait'
	call 75 --no-wait
	[[ $stderr != *--wait* ]]
	rm migrate.hold
	call 0 --wait 1m
	effects_are migrate
}

@test "--status-fd: an outcome that cannot be written is an error" {
	run -74 once --status-fd 5 r -- true 5>/dev/full
	run_is 'done'
}

# outcome_is STATUS 'RESULT CODE' ARG...
outcome_is()
{
	run_tool once --status-fd 5 "${@:3}" 5>outcome
	assert_status "$1"
	assert_equal "$(jq -r '"\(.result) \(.code)"' outcome)" "$2"
}

@test "--status-fd: the code is 0 only if the command has succeeded, now or earlier" {
	outcome_is 0 'ran 0' r -- true
	outcome_is 0 'replayed 0' r -- true
	outcome_is 122 'reused null' r -- false
	outcome_is 3 'ran 3' failed -c 'exit 3'
	outcome_is 120 'crashed 120' crashed -c 'exit 120'
	outcome_is 120 'crashed null' crashed -c 'exit 120'
}

@test "--status-fd: a failure to write the outcome does not hide the command's failure" {
	run -3 once --status-fd 5 r -c 'exit 3' 5>/dev/full
}
