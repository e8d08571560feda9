#!/usr/bin/env bats
# What a call may change, and the hints that lead on from a refusal.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common
load ../../lib/runbook

@test "order: neither a run nor an outer step succeeds without its recorded steps" {
	for prefix in '' 'once step outer --'; do
		runbook <<<"$prefix sh -e steps"
		echo 'once step a -- act a; once step "b[1]" -- act b; false' >steps
		call 1
		echo 'once step a -- act a' >steps
		call 123
		follow 0 --diverge
		effects_are a b
		start_over
	done
}

@test "changes: correcting the command or input of a failed step needs no option" {
	runbook <<<'once step a -- act a; once step b --stdin -c "act b; grep rigth" <<<wrong'
	call 1
	sed -i s/rigth/right/ runbook
	follow 1 'once --no-sync r -- ./runbook'
	assert_stderr_has 'step b: its command or input has changed'
	sed -i s/wrong/right/ runbook
	follow 0 'once --no-sync r -- ./runbook'
	effects_are a b b b
	ids_count 1 b.ids
}

@test "changes: the hints for a changed done step accept the change, or repeat the step" {
	runbook <<<'once step a -- act old; exit 3'
	call 3
	sed -i s/old/new/ runbook
	call 122
	follow 3 --diverge
	effects_are old
	call 122
	follow 0 'once forget'
	call 3
	effects_are old new
}

@test "changes: a crashed step keeps its command, unlike a failed one" {
	runbook <<<'once step a --on-crash rerun -c "exit $CODE"'
	CODE=1 call 1
	CODE=255 call 120
	CODE=0 call 122
}

@test "changes: the variables of functions count, but secrets do not" {
	runbook <<-'END'
		inner() { : "${DEEP-}"; }
		outer() { inner; }
		export -f inner outer
		once step a -c 'outer "${db_pass-}${A_TOKEN-}$ONCE_ATTEMPT"'
		exit 3
	END
	call 3
	DEEP='' call 122
	db_pass=1 A_TOKEN=1 UNNAMED=1 call 3
}

@test "changes: a hint requires the inherited variables, and does not show their values" {
	runbook <<<"once step a -c 'test -e ready; act \${TARGET:-production}'"
	TARGET=staging call 1
	[[ $stderr != *staging* ]]
	touch ready
	sh -c "$(hint TARGET=)" 2>&1 | grep 'TARGET: parameter'
	TARGET=staging follow 0 'TARGET=${TARGET?} once --no-sync r'
	effects_are staging
}

@test "overrides: each exempts one difference for one call, and the hints collect them" {
	runbook <<<"cd \$PLACE; once step a -c 'act \$WORD'; exit 3"
	PLACE=. WORD=one call 3
	export PLACE=bin WORD=two
	call 122
	assert_stderr_has 'its directory differs'
	follow 122 PWD=
	assert_stderr_has '$WORD differs'
	follow 3 --diverge
	follow 3 --diverge
	call 122 --diverge 'b*'
	effects_are one
}

@test "parallel steps: only those of one group may overlap" {
	runbook <<-'END'
		trap 'rm a.hold; wait' EXIT
		rm -f a.held; touch a.hold
		once step a ${A:+--parallel $A} -- act a &
		await test -e a.held
		once step b ${B:+--parallel $B} -- act b
	END
	for pair in : p: :p p:q; do
		A=${pair%:*} B=${pair#*:} call 64
		assert_stderr_has '--parallel GROUP'
		effects_are a
		start_over
	done
	A=p B=p call 0
	effects_are b a
}

@test "parallel steps: they arrive in any order, but all before the next step" {
	runbook <<<'for n in $ALL; do once step $n --parallel p -- act $n; done
		once step z -- act z'
	touch b.fail
	ALL='a b' call 1
	rm b.fail
	ALL='c b' call 123
	ALL='b c a' call 0
	effects_are a c b z
}

@test "unknown outcomes: a step that is cut short has crashed, even with status 0" {
	runbook <<<"once step a \${LIMIT-} -- sh -c 'trap \"exit 0\" TERM; act a'"
	touch a.hold
	LIMIT='--time-limit 100ms --retries 1' hold_clock_until a.held call 124
	assert_stderr_has '--on-crash rerun'
	steps_are a:crashed
	follow 0 'once forget'
	rm a.held
	hold_clock_until a.held call 124 --time-limit 100ms
	steps_are a:crashed
	once forget r a
	hold_at a
	kill "$run_pid"
	assert_job_status "$run_pid" 143
	call 120
	assert_equal "$(wc -l <a.ids)" 3
	ids_count 1 a.ids
}

@test "unknown outcomes: a time limit leads to a retry with --on-crash rerun" {
	runbook <<-'END'
		once step a --time-limit 1ms --retries 1 --retry-delay 0 --on-crash rerun \
			-- tail -f /dev/null
	END
	call 124
	assert_equal "$(once steps -j r | jq .attempts)" 2
}

@test "unknown outcomes: timeout inside a step is a crash, and a manual step stays waiting" {
	runbook <<<'once step b -- timeout .01 tail -f runbook'
	call 124
	steps_are b:crashed
	start_over
	runbook <<<'once step approve --manual --time-limit 1ms'
	call 124
	steps_are approve:waiting
	follow 0 'once mark'
	call 0
}

@test "shell: a pipe is a log if it is the standard error of the script" {
	runbook <<<'exec > >(tee log) 2>&1; once step a -- echo line; await grep -x line log'
	call 0
	for line in 'exec > >(cat); once step a -- act a' 'once step a -- act a 2>&1 | cat'; do
		start_over
		runbook <<<"$line"
		call 64
	done
}

@test "shell: a function after -- gets a hint" {
	runbook <<<'deploy() { act deploy; }; once step a -- deploy'
	run -127 --separate-stderr once r -- ./runbook
	assert_stderr_has 'export -f'
	sed -i 's/once step a --/export -f deploy; once step a -c/' runbook
	call 0
	effects_are deploy
}

@test "rehearsal: the second call runs no step, and succeeds only if the script can resume" {
	for case in '122 once step a -- act a "$(date +%s%N)"' \
		'0 t=$(once step t --value -- date +%s%N); once step a -- act a "$t"' \
		'123 test -s effects || once step a -- act a' \
		'0 once step t --may-fail -- test -s effects || once step a -- act a'; do
		runbook <<<"${case#* }"
		for expected in 1 "${case%% *}"; do
			run "-$expected" once r -- sh -c './runbook && [ $ONCE_ATTEMPT -gt 1 ]'
		done
		effects_are a
		start_over
	done
}

@test "options: a script that starts its own run takes them from an enclosing once" {
	runbook <<-'END'
		[ "${ONCE_RUN:-}" ] || exec once r -- "$(realpath "$0")" "$@"
		once step a -- act a
		test -e ready
	END
	cp runbook other
	run -1 ./runbook 812
	run -122 once r -- ./runbook 812
	run -122 once --diverge PWD= r -- ./runbook 813
	run -122 once --diverge PWD= r -- ./other 812
	run -1 --separate-stderr once --diverge PWD= r -- ./runbook 812
	follow 1 ./runbook
	touch ready
	./runbook 812
	effects_are a
}

@test "unknown outcomes: one call reports every crashed parallel step, whether or not it arrives" {
	for prefix in '' 'once step "outer-$name" --parallel p --'; do
		rm -f ./*.ids
		runbook <<-END
			for name in a b c; do
				$prefix once step \$name --parallel p -c '
					act \$1; await ls a.ids b.ids c.ids; exit 120' \$name &
				[ \$ONCE_ATTEMPT = 1 ] || wait
			done
			wait
		END
		call 123
		call 123
		for name in a b c; do
			pattern="reverse any partial work and run: once forget r .*$name"
			pattern+=' --if-process '
			[ "$(grep -c "$pattern" <<<"$stderr")" = 1 ] || fail "$stderr"
		done
		start_over
	done
}

@test "unknown outcomes: the hint for a crashed run says to reverse partial work" {
	runbook <<<'exit 120'
	call 120
	call 120
	assert_stderr_has 'reverse any partial work and run: once forget r'
}

@test "hints: a second hint for the same crash spares a later success" {
	for prefix in '' 'once step pay --'; do
		runbook <<<"$prefix sh -c '[ -e up ] || exit 120; echo paid >>ledger'"
		call 120
		call 120
		first=$stderr
		call 120
		second=$stderr
		touch up
		stderr=$first
		follow 0 'once forget'
		call 0
		stderr=$second
		follow 1 'once forget'
		call 0
		assert_equal "$(cat ledger)" paid
		rm up ledger
		start_over
	done
}

@test "hints: giving up a run is refused after it has been resumed" {
	runbook <<<'once step a -- true; once step b -- test -e up'
	for command in 'once gc --older 0' 'once other -- ./runbook'; do
		call 1
		run_tool sh -c "$command"
		follow 0 'once forget r '
		call 1
		once forget other --unfinished || true
		run_tool sh -c "$command"
		old=$stderr
		touch up
		call 0
		stderr=$old
		follow 1 'once forget r '
		rm up
		start_over
	done
}

@test "hints: a later step is repeated only once" {
	runbook <<<'once step a -- true; once step b -- true'
	call 0
	run_tool once forget r a
	old=$stderr
	follow 0 --onward
	steps_are a:pending b:pending
	call 0
	stderr=$old
	follow 1 --onward
}

@test "unknown outcomes: the hints lead to a new ID for work that was reversed" {
	echo '[ -e "seen-$ONCE_ID" ] || touch "seen-$ONCE_ID" paid; [ -e up ] || exit 120' >pay
	for outer in '' outer; do
		runbook <<<"${outer:+once step outer --} once step pay -- sh pay"
		run ! once r -- ./runbook
		rm paid
		touch up
		run -0 --separate-stderr once forget r "${outer:-pay}"
		assert_stderr_has 'keeps its ONCE_ID'
		renew=${stderr##*run: }
		run -0 sh -c "$renew"
		[ -z "$output" ]
		call 0
		run ! sh -c "$renew"
		rm paid up
		start_over
	done
}

@test "states: status and list do not show a kept failure as done" {
	run -99 once --keep 99 r -- sh -ec 'once step a -- true; exit 99'
	run -3 once --keep always s -- sh -c 'exit 3'
	assert_equal "$(once status r | cut -f 2,3)" $'answered\t99'
	assert_equal "$(once list | cut -f 2,3)" $'answered\t99\nanswered\t3'
}
