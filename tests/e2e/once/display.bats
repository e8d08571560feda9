#!/usr/bin/env bats
# What the operator sees of a runbook, while it runs and afterwards.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common
load ../../lib/runbook

release()
{
	runbook <<-'END'
		once step migrate -c 'echo Applying >&2'
		once step build -- act build
	END
}

# Compare $stderr with standard input, in which TIME and HOST stand for what varies.
display_is()
{
	diff -u - <(sed -E 's/\b([0-9.]+[hms])+\b/TIME/; s/ago on .*/ago on HOST/' <<<"$stderr")
}

on_terminal()
{
	TERM=xterm script -qec "$1" /dev/null </dev/null
}

# shows STEP TEXT: succeed if the stored log of a step ends with this line.
shows()
{
	assert_equal "$(once show r "$1" | tail -n 1)" "$2"
}

@test "display: a failed, a resumed and a finished run" {
	release
	touch build.fail
	call 1
	display_is <<-'END'
		once: r: starting
		==> migrate
		Applying
		 ok migrate (TIME)
		==> build
		FAILED build: status 1 (TIME)
		once: r: stopped at build; 1 done
		hint: to resume, run: once --no-sync r -- ./runbook
	END
	rm build.fail
	call 0
	display_is <<-'END'
		once: r: resuming at build
		--- migrate: done TIME ago on HOST
		==> build (attempt 2)
		 ok build (TIME)
		once: r: done; 1 ran, 1 done earlier
	END
	call 0
	display_is <<<'once: r: nothing ran: finished TIME ago on HOST'
}

@test "display: the command that resumes a run can be pasted" {
	release
	touch build.fail
	run -1 --separate-stderr once -s local:other "it's" -- ./runbook '$(act wrong)' '' '*'
	rm build.fail
	command=$(hint 'run: once ')
	run -0 eval "${command#run: }"
	assert_output_has 'resuming at build'
	effects_are build
}

@test "display: -q prints only failures" {
	release
	touch build.fail
	call 1 -q
	assert_stderr_has 'FAILED build'
	[[ $stderr != *migrate* && $stderr != *starting* ]]
	rm build.fail
	for _ in 1 2; do
		call 0 -q
		assert_stderr_is ''
	done
}

@test "display: many finished steps take one line" {
	runbook <<<'for n in {1..11}; do once step "$n" -- true; done; once step last -- false'
	call 1
	call 1
	assert_equal "$(grep -c '^---' <<<"$stderr")" 1
}

@test "display: a terminal gets color, unless NO_COLOR is set" {
	release
	[[ $(on_terminal 'env -u NO_COLOR once one -- ./runbook') == *$'\e['* ]]
	NO_COLOR=1 run -0 on_terminal 'once two -- ./runbook'
	[[ $output != *$'\e['* ]]
}

@test "display: a prompt appears at once, also with retries" {
	runbook <<<"once step a --retries 1 -c 'printf Continue?; act a'"
	hold_at a --retries 1
	wait_until 60 grep -q Continue out
}

@test "show: prints the end of a log, or else the value" {
	runbook <<-'END'
		once step long -- seq 200000 >/dev/null
		once step error -c 'echo error >&2'
		v=$(once step value --value -c 'echo 17; echo warning >&2')
	END
	call 0
	shows long 200000
	shows error error
	run -0 --separate-stderr once show r value
	assert_output_is 17
	assert_stderr_has warning
}

# bats test_tags=slow,ci
@test "show: has the end of a log while the step runs, and after a crash" {
	runbook <<<"once step a -c 'seq 5000; act a'"
	hold_at a
	wait_until 60 shows a 5000
	kill_call
	steps_are a:crashed
	shows a 5000
}

@test "show: lists the last five attempts with their hosts, statuses and errors" {
	runbook <<-'END'
		once step a --retries 2 --retry-delay 0 \
			-c 'echo "error $ONCE_ATTEMPT" >&2; exit $((10 + ONCE_ATTEMPT))'
	END
	call 13
	call 16
	run -0 --separate-stderr once show r a
	for n in 2 3 4 5 6; do
		grep -F "$(hostname)" <<<"$stderr" | grep "status 1$n.*error $n" || fail "$stderr"
	done
	[[ $stderr != *'status 11'* ]]
}

@test "steps: names the programs, and has a timeline only on a terminal" {
	release
	call 0
	assert_equal "$(once steps -j r | jq -r .program | xargs)" 'bash act'
	once steps r | grep -E $'\t[-0-9]+T[:0-9]+Z\t'
	run -0 on_terminal 'once steps r'
	assert_output_has TIMELINE
	[[ ! $output =~ T[:0-9]+Z ]]
}

@test "list: shows where each unfinished run stands, and which wait for approval" {
	once finished -- once step a -- true
	run -1 once broken -- once step build -- false
	runbook <<<'once step approve --manual; once step deploy -- act deploy'
	touch deploy.hold
	start_call
	wait_until 60 run_is waiting
	once list -j | jq -r '"\(.key) \(.state) \(.step) \(.step_state)"' >listed
	diff - listed <<-'END'
		broken failed build failed
		finished done null null
		r waiting approve waiting
	END
	once mark r approve --note ok
	wait_until 60 test -e deploy.held
	run_is running
	kill_call
	once status -j r | jq -e '[.step, .step_state] == ["deploy", "crashed"]'
}

@test "abandoned runs: another run of the same script warns, but is not blocked" {
	release
	touch build.fail
	run -1 once release-811 -- ./runbook 811
	rm build.fail
	run -0 once -q release-812 -- ./runbook 812
	assert_output_has release-811
	cp runbook unrelated
	run -0 once -q other -- ./unrelated
	assert_output_is Applying
	once release-811 -- ./runbook 811
	run -0 once -q release-813 -- ./runbook 813
	assert_output_is Applying
}

@test "abandoned runs: a run in progress causes no warning" {
	runbook <<<'once step a -- act "${1-first}"'
	hold_at first
	run -0 once -q other -- ./runbook second
	assert_output_is ''
}

@test "abandoned runs: the next --slot warns" {
	runbook <<<'once step a -- false'
	call 1 --slot month
	key=$(once list | cut -f 1)
	run -0 once -q --slot 366d r -- once step a -- true
	assert_output_has "$key"
}

@test "abandoned runs: gc warns, and deletes them only with --crashed" {
	run -1 once nightly -- once step a -- false
	run -0 --separate-stderr once gc --older 0
	assert_output_is ''
	assert_stderr_has nightly
	assert_equal "$(once gc --older 0 --crashed)" nightly
	assert_no_output -1 paxosctl get --prefix holdfast/once
}

@test "once gc: a prefix that is longer than any key matches no record" {
	export HOLDFAST_STORE=local:$PWD/store.db
	once job -- true
	run -0 once gc --older 0 "$(printf '%070000d' 0)"
	[ -z "$output" ]
}
