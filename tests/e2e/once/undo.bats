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

@test "undo: a failure undoes the steps in reverse order, and closes the run" {
	order
	call 1 --keep-for 1d
	effects_are charge reserve release refund
	assert_stderr_has $'<== reserve\n ok reserve: undone'
	run_is undone
	once steps r | grep $'^charge\tundone'
	[ "$(once status -j r | jq .until)" != null ]
	rm ship.fail
	call 123 --retries 1 --status-fd 5 5>outcome
	[ "$(jq -r .result outcome)" = closed ]
	run ! once forget r charge
	run ! once mark r ship --note shipped
	effects_are charge reserve release refund
	call 0 --again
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
	CALL=second call 5 --diverge WORD= <<<input
	assert_file_is place/seen '17 second.'
}

@test "undo: a done step without --undo prevents the rollback, until it gains one" {
	order 'once step mail -- act mail; once step ship -- act ship'
	call 1
	assert_stderr_has 'step mail is done and has no --undo'
	effects_are charge reserve mail
	sed -i 's/step mail/& --undo "act recall"/' runbook
	follow 123 --rollback
	effects_are charge reserve mail recall release refund
}

@test "undo: a step that has answered no is not undone" {
	order 'once step ask --may-fail --undo "act wrong" -- false || once step ship -- act ship'
	call 1
	effects_are charge reserve release refund
}

@test "undo: a rollback needs an undo command, which may be that of the failed step" {
	runbook <<<'once step backup --undo : -- true; once step migrate -- false'
	call 1
	run_is failed
	sed -i 's/step migrate/& --undo "act restore"/' runbook
	call 1
	run_is undone
	effects_are
}

@test "undo: an approval without --undo prevents the rollback" {
	order 'once step approve --manual; once step ship -- act ship'
	start_call
	wait_until 60 once mark r approve --note ok
	assert_job_status "$run_pid" 1
	effects_are charge reserve
}

@test "undo: an inner step has no undo command, and prevents a rollback if it is done" {
	order 'once step outer -- once step inner --undo true -- act inner'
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

@test "undo: the rollback follows the retries of the step, and ends those of the run" {
	order 'once step ship --retries 1 --retry-delay 0 -c "act try; exit 7"'
	call 7 --retries 1 --retry-delay 0
	effects_are charge reserve try try release refund
}

@test "undo: a parallel step starts no rollback, but the step that encloses it does" {
	order 'once step ship --parallel p -- act ship'
	call 1
	effects_are charge reserve
	start_over
	order 'once step all -- once step ship --parallel p -- act ship'
	call 1
	effects_are charge reserve release refund
}

@test "undo: no rollback starts while the outcome of a step is unknown" {
	order
	crash_at reserve
	run_tool once --rollback r -- ./runbook
	[ "$status" != 0 ]
	effects_are charge
	follow 0 'mark r reserve'
	call 123 --rollback
	effects_are charge release refund
}

@test "undo: after a crash in each undo, the next call only finishes the rollback" {
	order
	crash_at release
	once steps r | grep $'^reserve\tundoing'
	rm ship.fail
	crash_at refund
	call 123
	effects_are charge reserve release refund
	run_is undone
	ids_count 2 release.ids refund.ids
	call 0 --again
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
	call 122
	follow 123 --diverge
	effects_are charge reserve corrected refund
}

@test "undo: forget records that an undo was done by hand" {
	order
	touch release.fail
	call 123
	run ! once forget r charge
	call 123
	follow 0 'forget r reserve'
	call 123
	effects_are charge reserve refund
	run_is undone
}

@test "undo: by hand, the latest step without --undo comes first" {
	order 'once step pack -- true; once step mail -- true; once step ship -- false'
	call 1
	call 123 --rollback
	follow 0 'forget r mail'
	call 123 --rollback
	follow 0 'forget r pack'
	call 123 --rollback
	run_is undone
}

@test "undo: by hand, a skipped step comes after the later ones" {
	order
	sed -i 's/^once step charge/[ -e charge.ids ] || &/' runbook
	touch release.fail
	call 123
	call 123
	follow 0 'forget r reserve'
	call 123
	follow 0 'forget r charge'
	call 123
	run_is undone
}

@test "undo: by hand is the only way offered for an inner step" {
	order "once step ship -c 'once step pack -- true; false'"
	call 1
	[[ $stderr != *'give it one'* ]]
	follow 0 'forget r ship/pack'
	call 123 --rollback
	run_is undone
}

@test "undo: by hand or with its value, a step is undone and not just forgotten" {
	order "once step label --value --max-out 1 --undo 'act void' -- echo long"
	call 74
	call 74 --rollback
	assert_stderr_has 'undo it by hand and run: once forget r label'
	once mark r label --note found --result long
	call 123 --rollback
	effects_are charge reserve void release refund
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

@test "undo: a step that answers no after its inner steps have run prevents the rollback" {
	echo 'once step pack -- act pack; exit 1' >try
	order 'once step try --may-fail --undo "act unpack" -- sh try || once step ship -- act ship'
	call 1
	rm ship.fail
	call 0
	effects_are charge reserve pack ship
}

@test "undo: the hint for a changed step does not skip its pending undo" {
	order
	touch release.fail
	call 123
	sed -i 's/-- act reserve/& changed/' runbook
	call 122
	assert_stderr_has 'it has run with a different command'
	[[ $stderr != *'to run the step again'* ]]
}

@test "undo: an undo fails if it lacks a variable or contains a step" {
	for text in 'act "delete-$id"' 'once step inner -- act inner'; do
		runbook <<<"id=7; once step a --undo '$text' -- act a; once step b -- false"
		call 123
		steps_are a:undoing b:failed
		effects_are a
		start_over
	done
}

@test "undo: the summary says that the failed step is not undone" {
	order
	call 1
	assert_stderr_has 'rolled back, except for any work of the failed step ship'
}

@test "--rollback: starts no step, and returns from the last one that has an undo command" {
	order 'act script; test -e ready; once step ship -- act ship'
	call 1
	mv ship.fail ready
	call 123 --rollback
	effects_are charge reserve script release refund
	run_is undone
}

@test "--rollback: does not start the script if no undo command remains" {
	runbook <<<'act script; once step a --undo : -- true; false'
	call 1
	call 123 --rollback
	run_is undone
	effects_are script
}

@test "--rollback: refuses an unknown or a done run, whereas --again is ignored" {
	order 'once step last --undo : -- true; test -e ready'
	call 1 --rollback
	effects_are
	call 1 --again
	touch ready
	call 0 --again
	call 1 --rollback
	call 0 --again
	effects_are charge reserve
}

@test "--again: keeps the permanent steps, which the refusal lists, and the ID of the run" {
	runbook <<-'END'
		echo "$ONCE_ID" >>run.ids
		once step migrate --permanent -- once step table -- act table
		once step switch --undo 'act back' -- act switch
		once step check -- act check
	END
	touch check.fail
	call 1
	rm check.fail
	call 123
	assert_stderr_has 'a new key would repeat these permanent steps: migrate ('
	follow 0 --again
	effects_are table switch back switch check
	ids_count 1 run.ids
	ids_count 4 switch.ids check.ids
}

@test "--again: a run expires with its steps while it is closed, but not once it is reopened" {
	runbook <<-'END'
		once step migrate --permanent -- act migrate
		once step switch --undo 'act back' -- act switch
		[ ! -e stop ]
		once step check -- false
	END
	call 1 --keep-for 1d
	touch stop
	call 1 --again --keep-for 1d
	[ "$(once status -j r | jq .until)" = null ]
	expire_leases
	rm stop
	call 1 --keep-for 1d
	effects_are migrate switch back switch back
	expire_leases
	[ -z "$(paxosctl get --prefix holdfast/once)" ]
}

@test "undo: the time limit of a manual step applies only to its wait" {
	order "once step sign --manual --time-limit 1ms --undo 'act revoke'"
	call 124
	once mark r sign --note signed
	call 123 --rollback
	effects_are charge reserve revoke release refund
}

@test "undo: a missing program starts a rollback" {
	runbook <<<"once step a --undo 'act undo' -- act a; once step check -- ./missing"
	run -127 once r -- ./runbook
	effects_are a undo
}
