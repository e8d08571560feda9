#!/usr/bin/env bats
# Going back to a step: which later steps `once forget KEY STEP` forgets, with and without --onward.
# shellcheck disable=SC2154 # stderr is set by run
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common
load ../../lib/runbook

# forget STATUS [ARG...]: run `once forget r`, and assert its exit status.
forget()
{
	run_tool once forget r "${@:2}"
	assert_status "$1"
}

# forgot [STEP...]: succeed if the last `forget` has named exactly these later steps.
forgot()
{
	assert_equal "$(sed -n 's/.*also forgot step //p' <<<"$stderr" | xargs)" "$*"
}

# approve STEP: let the runbook stop at this manual step, and mark the step.
approve()
{
	call 124
	once mark --no-sync r "$1" --note ok
}

@test "forget: a new build is not published under the old approval" {
	runbook <<-'END'
		once step plan --manual --time-limit 1ms
		once step build -- act build
		once step test -- act test
		once step approve --manual --time-limit 1ms
		once step publish -- act publish
	END
	approve plan
	approve approve
	touch publish.fail
	call 1
	rm publish.fail
	forget 0 build
	forgot approve
	steps_are plan:done build:pending test:done approve:pending publish:failed
	approve approve
	effects_are build test build
	call 0
	effects_are build test build publish
}

@test "forget: --onward repeats all later steps with new IDs, also from the hint" {
	runbook <<-'END'
		once step first -- act first
		once step build -- act build
		once step ship -- once step push -c 'echo old log; act push'
	END
	call 0 --keep-for 1h
	forget 64 --onward
	forget 0 build
	forgot
	follow 0 --onward
	forgot ship ship/push
	[[ $stderr != *'stay done'* ]]
	steps_are first:done build:pending ship:pending ship/push:pending
	[[ $(once show r ship/push) != *'old log'* ]]
	call 0
	effects_are first build push build push
	ids_count 4 build.ids push.ids
}

@test "forget: --onward needs only a few commits for many steps" {
	local before

	revision()
	{
		paxosctl put --json probe 1 | jq .revision
	}
	runbook <<<'for i in $(seq 90); do once step "s$i" -- true; done'
	call 0
	before=$(revision)
	forget 0 --onward s2
	assert_equal "$(once steps r | grep -cw pending)" 89
	(($(revision) - before <= 5))
}

@test "forget: --onward leaves a later crashed step in doubt" {
	runbook <<-'END'
		once step build -- act build
		once step ship -c 'once step tag -- act tag; once step pay -- act pay'
	END
	crash_at pay
	forget 0 build --onward
	forgot ship/tag
	call 120
	effects_are build tag build tag
	steps_are build:done ship:failed ship/tag:done ship/pay:crashed
}

@test "forget: an approval inside a later done step is kept without --onward" {
	runbook <<-'END'
		once step build -- act build
		once step pay -c 'once step ok --manual --time-limit 1ms; act pay'
	END
	approve pay/ok
	call 0
	forget 0 build
	forgot
	call 0
	effects_are build pay build
	forget 0 build --onward
	forgot pay pay/ok
}

@test "forget: an inner step takes the later approvals inside and after its outer step" {
	runbook <<-'END'
		once step make -c 'once step build -- act build
			once step ok --manual --time-limit 1ms'
		once step ship -c 'once step ok --manual --time-limit 1ms; act ship'
	END
	approve make/ok
	approve ship/ok
	forget 0 make/build
	forgot make/ok ship/ok
}

@test "forget: --onward spares the parallel group of the step, and of the steps around it" {
	local step

	runbook <<-'END'
		once step a --parallel p -- once step inner -- act a
		once step b --parallel p -- once step inner -- act b
		once step c --parallel q -- act c
	END
	for step in a a/inner; do
		call 0
		forget 0 "$step" --onward
		forgot c
	done
	call 0
	effects_are a b c a c a c
}

@test "forget: a step that was inserted with --diverge has its true position" {
	runbook <<-'END'
		once step build -- act build
		once step approve --manual --time-limit 1ms
		once step ship -- act ship
	END
	approve approve
	touch ship.fail sign.fail
	call 1
	sed -i -e '/step build/a once step scan -- act scan' \
		-e '/step build/a once step pack -- once step sign -- act sign' runbook
	# The order must be true even though this call never reaches the steps after the new ones.
	call 1 --diverge approve --diverge ship
	steps_are build:done scan:done pack:failed pack/sign:failed approve:done ship:failed
	rm ./*.fail
	call 0
	forget 0 approve --onward
	forgot ship
	approve approve
	call 0
	forget 0 scan
	forgot approve
	effects_are build scan sign ship ship
}

@test "forget: a step that was removed with --diverge stays before the steps that followed it" {
	runbook <<<'once step old -- act old; once step b -- act b; false'
	call 1
	runbook <<<'once step b -- act b; once step c -- act c'
	call 0 --diverge old
	steps_are old:done b:done c:done
}
