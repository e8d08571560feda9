#!/usr/bin/env bats
# The rollback of steps that have --undo.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common
load ../../lib/runbook

# order [LINE]: write a runbook with two steps that can be undone, and a last line that fails.
order()
{
	runbook <<-END
		once step charge --undo 'act refund' -- act charge
		once step reserve --undo 'act release' -- act reserve
		${1:-once step ship -- act ship}
	END
	touch ship.fail
}

@test "undo: a failure undoes the steps in reverse order, and the next call starts afresh" {
	order
	call 1 --keep-for 1d
	effects_are charge reserve release refund
	assert_stderr_has $'<== reserve\n ok reserve: undone'
	run_is undone
	once steps r | grep $'^charge\tundone'
	[ "$(once status -j r | jq .until)" != null ]
	rm ship.fail
	call 0
	effects_are charge reserve release refund charge reserve ship
	ids_count 8 ./*.ids
}

@test "undo: an undo gets the value, directory and environment of its step, and no input" {
	mkdir place
	runbook <<-'END'
		cd place
		v=$(WORD=$CALL once step a --value --undo 'echo "$1 $WORD$(cat)." >seen' -- echo 17)
		cd ..
		[ "$CALL" = second ]
		once step b -c 'exit 5'
	END
	CALL=first call 1
	CALL=second call 5 <<<input
	assert_file_is place/seen '17 second.'
}

@test "undo: a step without --undo stops the rollback" {
	order 'once step mail -- act mail
		once step pack --undo "act unpack" -- act pack
		once step look --undo : -- true
		once step ask --may-fail --undo "act wrong" -- false || :
		once step ship -- act ship'
	call 1
	effects_are charge reserve mail pack unpack
	rm ship.fail
	call 0
	effects_are charge reserve mail pack unpack pack ship
}

@test "undo: an approval stops the rollback" {
	order 'once step approve --manual; once step ship -- act ship'
	start_call
	wait_until 60 once mark r approve --note ok
	assert_job_status "$run_pid" 1
	effects_are charge reserve
}

@test "undo: an inner step takes no --undo, and stops the rollback if it has finished" {
	order 'once step outer -- once step inner --undo : -- act inner'
	call 64
	effects_are charge reserve
	order 'once step outer -c "once step inner -- act inner; false"'
	call 1
	effects_are charge reserve inner
}

@test "undo: only the failure of a step's own command starts a rollback" {
	local case

	for case in '3 exit 3' '64 once step a -- true >file' '122 once step charge -- true' \
		'124 once step a --time-limit 1ms -- tail -f /dev/null' \
		'120 once step a -c "exit 120"' '120 once step a -c "exit 255"'; do
		order "${case#* }"
		call "${case%% *}"
		effects_are charge reserve
		start_over
	done
	order
	interrupt_at ship
	effects_are charge reserve
}

@test "undo: the rollback starts after the last attempt of the run" {
	order 'once step ship -c "act try; false"'
	call 1 --retries 1 --retry-delay 0
	effects_are charge reserve try try release refund
}

# Start a call in which the first step is still running when the third has failed.
fail_beside_slow_step()
{
	runbook <<-'END'
		once step slow --undo 'act undo-slow' -- act slow &
		await test -e slow.held
		once step fast --undo 'act undo-fast' -- act fast
		once step bad -- false
	END
	hold_at slow
	wait_until 60 steps_are slow:running fast:done bad:failed
}

@test "undo: the rollback waits for running steps, and reverses the order of completion" {
	fail_beside_slow_step
	rm slow.hold
	assert_job_status "$run_pid" 1
	effects_are fast slow undo-slow undo-fast
}

@test "undo: no rollback starts while the outcome of a step is unknown" {
	fail_beside_slow_step
	kill -KILL "$(<slow.held)"
	wait "$run_pid" || :
	steps_are slow:crashed fast:done bad:failed
	effects_are fast
}

@test "undo: after a crash in each undo, the next call only finishes the rollback" {
	order
	crash_at release
	once steps r | grep $'^reserve\tundoing'
	rm ship.fail
	crash_at refund
	run ! once r -- ./runbook
	effects_are charge reserve release refund
	run_is undone
	ids_count 2 release.ids refund.ids
	call 0
	effects_are charge reserve release refund charge reserve ship
	ids_count 2 ship.ids
}

@test "undo: a failed undo stops the rollback, and the next call supplies its text" {
	order
	touch release.fail
	call 123 --keep-for 1d
	effects_are charge reserve
	[ "$(once status -j r | jq .until)" = null ]
	rm ./*.fail
	runbook <<<true
	call 123
	effects_are charge reserve
	order
	sed -i 's/act release/act corrected/' runbook
	run ! once r -- ./runbook
	effects_are charge reserve corrected refund
}

@test "undo: forget records that an undo was done by hand" {
	order
	touch release.fail
	call 123
	once forget r reserve
	run ! once r -- ./runbook
	effects_are charge reserve refund
	run_is undone
}

@test "undo: an undo has the time limit of its step, and no retries" {
	runbook <<-'END'
		once step a --time-limit 100ms --retries 3 --undo 'act undo' -- true
		once step b -- false
	END
	touch undo.hold
	hold_clock_until undo.held call 123
	has_exited undo.held
	[ "$(wc -l <undo.ids)" = 1 ]
}

@test "undo: a step that was done and forgotten stops a rollback, however its repetition ends" {
	local forgotten failing

	for forgotten in 'deploy live' deploy live/switch; do
		for failing in $forgotten last; do
			runbook <<-'END'
				once step db --undo 'act drop' -- act db
				once step deploy --undo 'act remove' -- act deploy
				once step live --undo 'act hide' -- once step switch -- act switch
				once step last -- act last
			END
			# The first call stops before the last step, without a failure.
			sed -i '$i test -e resumed' runbook
			call 1
			for step in $forgotten; do once forget r "$step"; done
			name=${failing/#live*/switch}
			touch resumed "$name.fail"
			call 1
			assert_stderr_has 'not undone, because it was forgotten after it had taken'
			run ! grep -E 'drop|remove|hide' effects
			rm resumed "$name.fail"
			start_over
		done
	done
}

@test "undo: steps that finish after a repeated step are undone" {
	order 'test -e resumed; once step pack --undo "act unpack" -- act pack
		once step ship -- act ship'
	call 1
	once forget r charge
	touch resumed
	call 1
	effects_are charge reserve charge pack unpack
	rm ship.fail
	call 0
	effects_are charge reserve charge pack unpack pack ship
}

@test "undo: a step that answers no after its inner steps have run stops the rollback" {
	order 'once step try --may-fail --undo : -c "once step pack -- act pack; exit 1" || :
		once step ship -- act ship'
	call 1
	assert_stderr_has 'step try and the steps that ran before it are not undone'
	rm ship.fail
	call 0
	effects_are charge reserve pack ship
}

@test "undo: after a partial rollback, the script must come back to the failed step" {
	runbook <<-'END'
		if [ -e made ]; then fresh=; else fresh=yes; fi
		once step make -- touch made
		once step lock --undo 'act unlock' -- act lock
		if [ "$fresh" ]; then once step check -- act check; fi
	END
	touch check.fail
	call 1
	rm check.fail
	call 123
	assert_stderr_has 'has not come back to step check'
	echo 'once step publish -- act publish' >>runbook
	call 123
	effects_are lock unlock lock
	sed -i '$d' runbook
	once forget r make
	call 123
	once forget r check
	call 123
	rm made
	call 0
	effects_are lock unlock lock check
}

@test "undo: after a partial rollback, the failed step waits for the undone ones" {
	runbook <<-'END'
		if [ -e made ]; then fresh=; else fresh=yes; fi
		once step make -- touch made
		if [ "$fresh" ]; then once step fill --undo 'act empty' -- act fill; fi
		once step check -- act check
	END
	touch check.fail
	call 1
	rm check.fail
	call 123
	assert_stderr_has 'has not come back to step fill, which a rollback has undone'
	effects_are fill empty
	call 0 --diverge
	assert_stderr_has 'step fill stays undone'
}

@test "undo: after a partial rollback, an undone step must repeat its inner steps" {
	runbook <<-'END'
		if [ -e made ]; then export fresh=; else export fresh=yes; fi
		once step make -- touch made
		once step base --undo 'act empty' -c '[ ! "$fresh" ] || once step fill -- act fill'
		once step check -- act check
	END
	touch check.fail
	call 1
	rm check.fail
	call 123
	rm made
	call 0
	effects_are fill empty fill check
}

@test "undo: after a partial rollback, a parallel branch does not wait for another" {
	runbook <<-'END'
		once step make -- true
		{ once step a1 --undo : -- act a1 && once step a2 --undo : -- true; } &
		if [ -e a1.hold ]; then await test -e a1.held; else wait; fi
		once step b --undo : -- act b
		wait
		once step check -- act check
	END
	touch check.fail
	call 1
	rm check.fail
	hold_at a1
	wait_until 60 effects_are a1 b b
	rm a1.hold
	assert_job_status "$run_pid" 0
}

@test "undo: after a partial rollback, the script may skip a block that has stayed done" {
	runbook <<-'END'
		[ -e made ] || once step make -- touch made
		once step fill --undo 'act empty' -- act fill
		once step check -- act check
	END
	touch check.fail
	call 1
	rm check.fail
	call 0
	effects_are fill empty fill check
}

@test "undo: a rollback is partial even if the step that stays finishes after the failure" {
	runbook <<-'END'
		[ ! -e started ] || { once step make -- act make; exit; }
		touch started
		once step make -- act make &
		once step fill --undo 'act empty' -- act fill &
		await test -e make.held -a -e fill.held
		once step check -- false
	END
	touch make.hold
	hold_at fill
	wait_until 60 sh -c 'once steps r | grep ^check.failed'
	rm make.hold
	wait_until 60 sh -c 'once steps r | grep ^make.done'
	rm fill.hold
	assert_job_status "$run_pid" 1
	effects_are make fill empty
	call 123
}

@test "undo: a step waits for the earlier steps that any partial rollback has left" {
	runbook <<-'END'
		once step make -- true
		once step lock --undo : -- true
		[ "${SKIP:-}" = drain ] || once step drain --undo : -- act drain
		[ "${SKIP:-}" = check ] || once step check -- act check
		once step publish -- act publish
	END
	touch check.fail
	call 1
	mv check.fail drain.fail
	call 1
	rm drain.fail
	SKIP=drain call 123
	SKIP=check call 123
	effects_are drain drain
}

@test "undo: after a complete rollback, no step is awaited, even after a later forget" {
	runbook <<-'END'
		once step create --undo : -- true
		once step "set-up-$HOST" -- act "$HOST"
		once step notify -- act notify
	END
	touch old.fail
	HOST=old call 1
	HOST=new call 0
	once forget r notify
	HOST=new call 0
	effects_are new notify notify
}

@test "undo: a complete rollback releases the steps that a partial one has left" {
	runbook <<-'END'
		once step create ${UNDO:+--undo :} -- true
		once step lock --undo : -- true
		once step drain --undo : -- act drain
		[ -e skip ] || once step check -- false
	END
	call 1
	touch drain.fail
	UNDO=yes call 1
	run_is undone
	mv drain.fail skip
	UNDO=yes call 0
}

@test "undo: the hint for a changed step does not skip its pending undo" {
	order
	touch release.fail
	call 123
	sed -i 's/-- act reserve/& changed/' runbook
	call 123
	assert_stderr_has 'it has run with a different command'
	[[ $stderr != *'to run the step again'* ]]
}

@test "undo: an undo that lacks a variable says to export it" {
	runbook <<-'END'
		id=7
		once step a --undo 'act "delete-$id"' -- act a
		once step b -- false
	END
	call 123
	assert_stderr_has '--undo sees only exported variables'
}

@test "undo: the summary says that the failed step is not undone" {
	order
	call 1
	assert_stderr_has 'rolled back, except for any work of the failed step ship'
}
