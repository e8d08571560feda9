#!/usr/bin/env bats
# How long results and their output are kept.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; helpers set others

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/runbook

@test "once: a result is kept until it is deleted, unless an option limits it" {
	once invoice -- sh -c 'echo sent | tee -a log'
	once --keep-for 1h limited -- true
	once --slot day nightly -- true
	expire_leases
	assert_equal "$(once list | cut -f 1)" invoice
	assert_equal "$(once invoice -- sh -c 'echo sent | tee -a log')" sent
	assert_file_is log sent
}

# age DAYS: move the times in all records back. The leases stay, as if the store had been restarted.
age()
{
	local key words lease seconds=$(($1 * 86400))

	while read -r key lease; do
		read -ra words <<<"$(paxosctl get "$key")"
		((words[3] -= seconds))
		[ "${#words[6]}" != "${#words[3]}" ] || ((words[6] -= seconds))
		paxosctl put ${lease:+--lease "$lease"} "$key" "${words[*]}"
	done < <(paxosctl get -j --prefix holdfast/once/ | jq -r '[.key, .lease] | @tsv')
}

@test "once: large output lasts as long as its result" {
	once k -- seq 5000 >/dev/null
	once r -- once step large --value -- seq 5000 >/dev/null
	expire_leases
	once k -- seq 5000 | cmp - <(seq 5000)
	once show r large | cmp - <(seq 5000)
}

@test "once: a result past its time is absent, even if its lease has been extended" {
	local job=(sh -c 'echo "$ONCE_ATTEMPT" >>log')

	once --keep-for 90d k -- "${job[@]}"
	once --keep-for 90d r -- once step a -- "${job[@]}"
	age 89
	once k -- "${job[@]}"
	assert_file_is log $'1\n1'
	age 2
	run -1 once status k
	run -1 once show r a
	assert_no_output once list
	once k -- "${job[@]}" changed
	once r -- once step a -- "${job[@]}"
	assert_file_is log $'1\n1\n1\n1'
	assert_no_output leases
}

@test "once: crashed runs and unfinished runbooks never expire" {
	run -120 once --keep-for 1d k -- sh -c 'kill -KILL $$'
	run -1 once --keep-for 1d r -- once step a -- false
	age 400
	once gc
	assert_equal "$(once list | cut -f 2 | xargs)" 'crashed failed'
}

@test "once: gc deletes a result that has not expired only with --older" {
	once plain -- true
	run -3 once --keep 3 answered -c 'exit 3'
	run -1 once failed -- false
	once --keep-for 0 forever -- true
	run -1 once --keep-for 0 forever-failed -- false
	once --keep-for 90d limited -- once step a -- true
	run -1 once --keep-for 90d limited-failed -- false
	once --slot month billing -- true
	age 29
	assert_no_output once gc
	age 2
	assert_equal "$(once gc)" failed
	[[ $(once gc --older 30d billing) = billing.* ]]
	age 60
	assert_equal "$(once gc | xargs)" 'limited limited-failed'
	assert_equal "$(once status -j forever | jq .until)" null
	assert_equal "$(once gc --older 30d | xargs)" 'answered forever forever-failed plain'
	assert_no_output -1 paxosctl get --prefix holdfast/once
}

@test "once: gc waits for 30 full days, although a record's time is rounded down" {
	local now

	now=$(date +%s)
	FIXED_CLOCK=$now with_clock fixed_clock run -1 once plain -- false
	FIXED_CLOCK=$((now + 30 * 86400)) assert_no_output with_clock fixed_clock once gc
	assert_equal "$(FIXED_CLOCK=$((now + 30 * 86400 + 1)) with_clock fixed_clock once gc)" plain
}

@test "once: the hint that resumes a slot keeps the lifetime of its result" {
	runbook <<<'once step a -- act a'
	for case in '25 --slot day' '24 --slot=1h' '745 --slot month --keep-for 1h' \
		'72 --keep-for=3d --slot day' '0 --slot day --keep-for 0'; do
		read -ra words <<<"$case"
		touch a.fail
		call 1 "${words[@]:1}"
		rm a.fail
		follow 0 ./runbook
		run -0 jq '((.until // .time | fromdate) - (.time | fromdate)) / 3600' \
			<(once list -j)
		assert_output_is "${words[0]}"
		once gc --older 0
	done
}

@test "once: list and gc report a record that they cannot read, and continue" {
	once a -- true
	run -1 once c -- once step last -- false
	paxosctl put holdfast/once/b "$(paxosctl get holdfast/once/a | sed s/^done/undone/)"
	run -65 --separate-stderr once list
	assert_equal "$(cut -f 1,7 <<<"$output")" $'a\t-\nc\tlast'
	assert_stderr_has 'once: b: '
	run -65 --separate-stderr once gc --older 0 --crashed
	assert_output_is $'a\nc'
	assert_stderr_has 'once: b: '
	paxosctl get holdfast/once/b
}

@test "once: gc never deletes the record of a command that is running" {
	runbook <<<'act a'
	hold_at a
	assert_no_output once gc --older 0 --crashed
	call 75 -n
	rm a.hold
	assert_job_status "$run_pid" 0
	effects_are a
}
