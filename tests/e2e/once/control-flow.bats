#!/usr/bin/env bats
# Which steps may start: failures, repeated names, and calls that take another path.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common
load ../../lib/runbook

@test "control flow: no step starts after a step has failed in the background" {
	runbook <<<'once step copy -- act copy & wait; once step reload -- act reload'
	touch copy.fail
	call 123
	effects_are
	rm copy.fail
	call 0
	effects_are copy reload
}

@test "control flow: without set -e, a deployment does not start without its approval" {
	runbook sh <<-'END'
		trap 'act trap' EXIT
		once step approve --manual --time-limit 1ms
		once step deploy -- act deploy
	END
	call 123
	effects_are trap
}

# bats test_tags=slow,ci
@test "control flow: a script cannot ignore a step that has failed, or was refused or mistyped" {
	local line

	for line in 'step a -- false' 'step a -- true >file' 'step a --retires 2 -- true' \
		'step "" -- true' 'step a/b -- true' 'step a' 'step a --manual -- true' \
		'step outer -c "once step a -- false || :"'; do
		runbook sh <<<"once $line; once step b -- act b; true"
		call 123 || fail "$line"
		effects_are || fail "$line"
		start_over
	done
}

@test "control flow: a killed once step takes its command with it, and stops the call" {
	runbook sh <<<'once step a -- act a & echo $! >pid; wait; once step b -- act b'
	hold_at a
	wait_until 60 test -s pid
	kill -KILL "$(<pid)"
	assert_job_status "$run_pid" 123
	has_exited a.held
	steps_are a:crashed
	effects_are
}

@test "control flow: a script that exits while a step runs has not succeeded" {
	runbook <<<'once step a -- act a & await test -e a.held; echo $PPID >supervisor'
	hold_at a
	wait_until 60 test -s supervisor
	wait_until 60 has_exited supervisor
	call 75
	rm a.hold
	assert_job_status "$run_pid" 123
}

@test "control flow: a failed runbook keeps its key until its parallel steps have ended" {
	runbook <<-'END'
		once step slow --parallel p -- act slow &
		await test -e slow.held
		once step bad --parallel p -- false
	END
	hold_at slow
	wait_until 60 steps_are slow:running bad:failed
	call 75
	rm slow.hold
	assert_job_status "$run_pid" 1
	steps_are slow:done bad:failed
}

@test "control flow: the status of a --may-fail step is an answer, which is replayed" {
	runbook <<-'END'
		once step ask --may-fail -- sh -c 'act ask; exit 7' || echo "$?"
		once step next -- act next
	END
	touch next.fail
	call 1
	assert_output_is 7
	assert_stderr_has 'ask: answered no, status 7'
	steps_are ask:answered next:failed
	rm next.fail
	call 0
	assert_stderr_has 'ask: answered no (status 7)'
	assert_output_is 7
	effects_are ask next
}

@test "control flow: a crash, a time limit, misuse or a missing program is not an answer" {
	local rest

	for rest in "-- sh -c 'kill -9 \$\$'" "-- sh -c 'exit 255'" '-- no-such-program' \
		'--time-limit 1ms -- tail -f /dev/null' '-- once step inner -- false' \
		'-- sh -c no-such-program' '-- once --no-such-option'; do
		runbook <<<"once step ask --may-fail $rest || once step next -- act next"
		call 123 || fail "$rest"
		effects_are
		start_over
	done
}

@test "control flow: a name that is reached twice is refused, also when it is skipped" {
	mkdir a b
	runbook <<<'for d in a b; do (cd $d; once step m -- touch migrated); done'
	call 122
	call 122
	[ ! -e b/migrated ]
	sed -i 's/step m/step m-$d/' runbook
	call 0 --diverge m
	[ -e b/migrated ]
}

@test "control flow: a name cannot be used again after a failure, or while its step runs" {
	runbook <<<'once step a -- false || once step a -- false'
	call 122
	start_over
	runbook <<-'END'
		once step a -- act a &
		await test -e a.held
		once step a -- act a || echo "$?"
		rm a.hold
		wait
	END
	touch a.hold
	call 123
	assert_output_is 122
	effects_are a
}

@test "control flow: the command of a step may change only if it has failed" {
	runbook <<<'once step a -c "$TEXT"; exit 3'
	TEXT=false call 1
	TEXT='act one' call 3
	TEXT='act two' call 122
	effects_are one
}

@test "control flow: each attempt of a run or of an outer step is a new call" {
	runbook <<-'END'
		once step a -- act a
		once step b -c '[ $ONCE_ATTEMPT = 2 ]'
	END
	call 0 --retries 1 --retry-delay 0
	once nested -- once step outer --retries 1 --retry-delay 0 -- ./runbook
	effects_are a a
}

@test "control flow: a call that skips the place of the last crash does not succeed" {
	runbook <<-'END'
		if [ ! -e new ]; then
			once step create -- touch new
			act between
			once step fill -- act fill
		fi
	END
	crash_at between
	call 123
	assert_stderr_has create
	call 123
	start_over
	rm new
	sed -i 's/if /if once step is-new --may-fail -- /' runbook
	crash_at between
	call 0
	effects_are between fill
}

@test "control flow: a new step before the unfinished one needs --diverge, as the hint says" {
	runbook <<<'once step deploy -- act deploy'
	touch deploy.fail
	call 1
	runbook <<<'once step repair -- rm deploy.fail; once step deploy -- act deploy'
	call 123
	[ -e deploy.fail ]
	follow 0 --diverge
	effects_are deploy
	ids_count 1 deploy.ids
}

@test "control flow: --diverge lets one call drop a failed step" {
	runbook <<<'[ -e dead ] || once step web2 -c "touch dead; false"; act end'
	call 1
	touch end.fail
	call 1 --diverge web2
	rm end.fail
	call 123
	call 0 --diverge 'web*'
	assert_stderr_has web2
	run_is 'done'
}

@test "control flow: a step of a run that was deleted exits with 121, and does not start" {
	runbook <<-'END'
		once step a -- act a
		paxosctl del --prefix holdfast/once
		once step b -- act b || echo $? >step.status
	END
	call 120
	assert_file_is step.status 121
	effects_are a
}

@test "control flow: a step that was marked during the call exits with 75, and does not start" {
	runbook <<<'once step a --manual --time-limit 1ms'
	call 124
	runbook <<<'act pause; once step a -- act a'
	hold_at pause --diverge a
	once mark r a --note checked
	rm pause.hold
	assert_job_status "$run_pid" 75
	grep 'an operator has just marked a step' errors
	effects_are pause
}

@test "control flow: mark and forget exit with 75 while the run is running" {
	runbook <<<'once step a -- act a; once step b -- act b'
	hold_at b
	run -75 once mark r b --note checked
	run -75 once forget r a
	steps_are a:done b:running
}

@test "control flow: a script does not continue after an approval has timed out" {
	runbook <<<'once step approve --manual --time-limit 1ms; act deploy'
	call 124
	effects_are
}
