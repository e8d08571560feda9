#!/usr/bin/env bats
# The status page gives a true account of what has happened, also after a crash or a freeze.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and the library; each test has its own page
# shellcheck disable=SC2016 # eval expands its own arguments

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load journal
load page

# incident STATE FIELD: print a field of the incident with this state.
incident()
{
	curl -sf "$page/status.json" | jq -r ".incidents[] | select(.state == \"$1\") | .$2"
}

@test "hbmon: a warning ends where the outage begins, but is resolved only by the recovery" {
	local began

	degrade_then_fail '[receiver log]' 'type = command' 'group-wait = 0s' \
		"command = jq -c '[.status] + (.incidents[] | [.state, .ended])' >>$PWD/sent"
	began=$(incident down started)
	assert_equal "$(incident degraded ended)" "$began"
	grep -q 'name>Probe web was degraded for .*went down <time>' page.html
	assert_equal "$(grep -c 'open for' page.html)" 1
	curl -sf "$page/metrics" | grep -qxF 'hbmon_incidents_open{severity="warning"} 0'
	wait_until 60 grep -qsF '"down",null' sent
	run -1 grep resolved sent
	answer true
	wait_until 60 grep -qF '"resolved","degraded"' sent
	grep -qxF "[\"resolved\",\"degraded\",\"$began\"]" sent
	assert_equal "$(incident degraded ended)" "$began"
}

# bats test_tags=slow,ci
@test "hbmon: a warning that outlasts an outage stays one incident, without the outage's time" {
	local id

	degrade_then_fail
	id=$(incident degraded id)
	answer_slowly
	wait_until 60 shows '' 'name>Probe web was down'
	assert_equal "$(incident degraded id) $(incident degraded ended)" "$id null"
	pass 6 # longer than the monitors' clocks may differ
	answer true
	wait_until 60 shows '' 'name>Probe web was degraded for [0-9ms ]* in total<'
}

@test "hbmon: the incident of a job says which failures its cause and its time belong to" {
	fail_twice
	grep -q 'last failure: it exited with status 2.*>first failure <time>' page.html
}

@test "hbmon: after a crash, the page tells lost output from a run that has printed nothing" {
	crash_after_successes
	hbmon run -n backup --to "$monitor" --spool . -- true
	for _ in crashed stopped; do
		shows job=backup id=runs
		assert_equal "$(sed -n '/id=runs/,$p' page.html |
			grep -o '<pre>.*\|output was lost' | paste -sd ,)" \
			'<pre>three,output was lost,<pre>one'
		assert_equal "$(grep -c 'it succeeded' page.html)" 4
		kill "$watcher"
		wait "$watcher"
		serve --state state
	done
}

# has_downtime NAME: succeed if the page's bar, its percentage and the report show a failure.
has_downtime()
{
	shows "sender=$1&range=1h" "<i class=down title='down in the"
	run -1 grep 'percent>100%' page.html
	wait_until 60 eval "hbmon report --state state -j $1 | jq -e '.down_ms > 0' >/dev/null"
}

@test "hbmon: a failure just before a freeze of the monitor stays in the history" {
	freeze_after_failure
	has_downtime web
	wait_until 60 eval 'grep -aE "^.{8}U" state/events | cut -c 10- |
		awk "\$2 - \$1 > 299000 { found = 1 } END { exit !found }"'
}

@test "hbmon: a failure just before a crash of the monitor stays in the history" {
	local now

	now=$(date +%s)000
	mkdir state
	store "$(event $((now - 1200000)) up 1)" "$(event $((now - 600000)) down 2)"
	: >hbmon.conf
	serve --state state
	shows 'sender=db&range=1h' 'class=bar'
	grep -qE "<i></i><i class=down title='[^']*'></i><i class=unknown>" page.html
}
