#!/usr/bin/env bats
# A key is bound to the variables that its command line names; see bin/once/call/call.c.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common
load ../../lib/runbook

# No step names $DB, so only the key can compare it.
STEPS=': "$DB"; once step a -- act a; once step b -- act b'

# deploy STATUS [OPTION...]: call STEPS under the key r, and assert the exit status.
deploy()
{
	run_tool once --no-sync "${@:2}" r -c "$STEPS" 3>&-
	assert_status "$1"
}

has_no_hashes()
{
	assert_no_output -1 paxosctl get --prefix --keys-only holdfast/once-var/
}

@test "variables: a runbook is neither resumed nor skipped for another value" {
	touch b.fail
	DB=staging deploy 1
	assert_stderr_has 'run: DB=${DB?} once'
	rm b.fail
	DB=production deploy 122
	assert_stderr_has 'different value of $DB'
	DB=staging deploy 0
	DB=production deploy 122
	DB=staging deploy 0
	effects_are a b
}

@test "variables: --diverge NAME= excuses only that variable, and only in that call" {
	local text='act dump; : "$DB $URL"'

	DB=a URL=old run -0 once --no-sync r -c "$text"
	DB=a URL=new run -122 once r -c "$text"
	assert_output_has 'add --diverge URL='
	[[ $output != *'$DB'* && $output != *crashed* ]]
	DB=a URL=new run -0 once --diverge URL= r -c "$text"
	DB=a URL=new run -122 once r -c "$text"
	DB=b URL=new run -122 once --diverge URL= --diverge '*' r -c "$text"
	DB=a URL=old run -0 once r -c "$text"
	effects_are dump
}

@test "variables: a first call with --diverge NAME= binds the value too" {
	DB=a deploy 0 --diverge DB=
	DB=b deploy 122
	DB=a deploy 0
}

@test "variables: after an attempt with another value, no value passes without --diverge" {
	touch b.fail
	DB=a deploy 1
	DB=a deploy 1 --diverge DB=
	DB=a deploy 1
	DB=b deploy 1 --diverge DB=
	rm b.fail
	DB=b deploy 122
	DB=a deploy 122
	assert_stderr_has 'several values of $DB'
	[[ $stderr != *restore* ]]
	DB=a deploy 0 --diverge DB=
	DB=a deploy 122
	effects_are a b
}

@test "variables: the refusal mentions a crash, and a probe keeps the stored value" {
	local text=': "$JOB"; act pay; exit 255'

	JOB=1 run -120 once --no-sync r -c "$text"
	JOB=2 run -122 once r -c "$text"
	assert_output_has 'that run crashed'
	JOB=2 once --no-sync --diverge JOB= --on-crash ask:true r -c "$text" >&2
	JOB=2 run -122 once r -c "$text"
	JOB=1 once r -c "$text" >&2
	effects_are pay
}

@test "variables: a call with another value does not wait for a running command" {
	local text=': "$DB"; DB=b once --wait 1h r -c "$(cat text)" || echo "status $?"'

	echo "$text" >text
	DB=a run -0 once --no-sync r -c "$text"
	assert_output_has 'status 122'
}

@test "variables: an attempt that no longer names a variable does not free it" {
	export DB=a
	# shellcheck disable=SC2317 # once calls it
	work() { : "$DB" && once step a -- act a && false; }
	export -f work
	run -1 once --no-sync r -c work
	run -1 env 'BASH_FUNC_work%%=() { false; }' once --no-sync r -c work
	DB=b run -122 once r -c work
}

@test "variables: the hashes are salted, and survive the repair of a step" {
	DB=a deploy 0 --keep-for 1h
	DB=a once --no-sync other -c ': "$DB"'
	run -1 cmp -s <(paxosctl get holdfast/once-var/r) <(paxosctl get holdfast/once-var/other)
	once forget r b
	expire_leases
	DB=b deploy 122
	DB=a deploy 0
	effects_are a b b
}

@test "variables: forget, gc and expiry delete the hashes" {
	export DB=a
	deploy 0
	run ! has_no_hashes
	once forget r
	has_no_hashes
	deploy 0
	once gc --older 0
	has_no_hashes
	deploy 0 --keep-for 1h
	expire_leases
	has_no_hashes
}

@test "variables: paxosctl copy keeps each record with its own hashes" {
	local text='echo "$DB"'

	DB=a once --no-sync --keep-for 1h kept -c "$text"
	DB=a once --no-sync --keep-for 9h replaced -c "$text"
	DB=b once --no-sync --keep-for 5h -s local:new kept -c "$text"
	DB=b once --no-sync --keep-for 5h -s local:new replaced -c "$text"
	paxosctl copy --overwrite "$HOLDFAST_STORE" local:new
	DB=a run -122 once -s local:new kept -c "$text"
	DB=b run -0 once -s local:new kept -c "$text"
	DB=a run -0 once -s local:new replaced -c "$text"
	DB=b run -122 once -s local:new replaced -c "$text"
}

@test "variables: paxosctl copy does not undo an attempt with another value" {
	touch b.fail
	DB=a deploy 1
	paxosctl copy "$HOLDFAST_STORE" local:new
	DB=b deploy 1 -s local:new --diverge DB=
	paxosctl copy --overwrite "$HOLDFAST_STORE" local:new
	DB=a deploy 122 -s local:new
}

@test "variables: a failure after a crash does not free the key" {
	local text=': "$DB"; act pay; exit $(cat status)'

	echo 255 >status
	DB=a run -120 once --no-sync r -c "$text"
	echo 1 >status
	DB=a run -1 once --no-sync --on-crash rerun r -c "$text"
	DB=a run -1 once --no-sync r -c "$text"
	echo 0 >status
	DB=b run -122 once --no-sync r -c "$text"
	assert_output_has 'an earlier run crashed'
	DB=a run -122 once --no-sync r -- act other
	assert_output_has 'an earlier run crashed'
	assert_output_has 'once forget r --if-process'
	DB=a run -0 once --no-sync r -c "$text"
	effects_are pay pay pay pay
}

@test "variables: a retry that fails after a crash does not free the key" {
	local text=': "$DB"; exit $((ONCE_ATTEMPT == 1 ? 137 : 1))'

	DB=a run -1 once --no-sync --on-crash rerun --retries 2 --retry-delay 0 r -c "$text"
	DB=b run -122 once --no-sync r -c "$text"
	once forget r
	DB=b run -1 once --no-sync r -- false
	DB=b run -0 once --no-sync r -- true
}

@test "variables: a step that has run with two values accepts neither without --diverge" {
	runbook <<-'END'
		once step outer -c ': "$DB"; once step a -- act a; once step b -- act b'
		once step c -- act c
	END
	touch b.fail c.fail
	DB=a call 1
	DB=a call 1 --diverge DB=
	DB=a call 1
	rm b.fail
	DB=b call 1 --diverge DB=
	rm c.fail
	DB=a call 122
	DB=b call 122
	[[ $stderr == *'several values of $DB'* && $stderr != *restore* ]] || fail "$stderr"
	DB=b follow 0 --diverge
	effects_are a b c
}

@test "variables: --diverge allows another path of a runbook only in that call" {
	runbook <<<'once step a -- act a; once step b -- act b'
	mkdir other
	cp runbook other
	touch b.fail
	call 1
	run -1 once --no-sync --diverge PWD= r -- other/runbook
	rm b.fail
	run -122 once --no-sync r -- other/runbook
	run -0 once --no-sync --diverge PWD= r -- other/runbook
	run -122 once --no-sync r -- other/runbook
	effects_are a b
}
