#!/usr/bin/env bats
# Requests that reach the store after their connection has failed, and failures of the store after a
# write that has taken effect. The calls use a proxy; $store_url leads directly to the store.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common
load ../../lib/store
load ../../lib/late_proxy
load ../../lib/runbook

put='"request_put":\{"key":"holdfast/'

use_proxy()
{
	start_store paxosd
	start_late_proxy "$store_url"
	export HOLDFAST_STORE=$late_url
}

# times_out COMMAND...: run_tool, on a clock that stands still until the proxy refuses a request.
times_out()
{
	touch_when refused grep -q '^refuse' "$late_log"
	run_tool hold_clock_until refused "$@"
}

# start_delayed PATTERN SKIP ARG...: start once, and wait until the proxy refuses a request that
# matches. That request is repeated until late_reset.
start_delayed()
{
	late_rule refuse "$1" "$2" 100000
	once "${@:3}" 3>&- &
	wait_until 60 grep -q '^refuse' "$late_log"
}

@test "late: the start of a step does not replace its result" {
	use_proxy
	runbook <<<'once step a --on-crash rerun -- act a; once step b -- act b'
	late_rule hold "${put}once-step/r.ta"
	hold_at b
	late_deliver
	touch b.fail
	rm b.hold
	assert_job_status "$run_pid" 1
	rm b.fail
	call 0
	effects_are a b
}

@test "late: a claim does not bring back the variables of its attempt" {
	local text=': "$DB"; once step a -- act a; once step b -- act b'

	use_proxy
	touch b.fail
	late_rule hold "${put}once-var/"
	DB=a run -1 once --no-sync r -c "$text"
	DB=b run -1 once --no-sync --diverge DB= r -c "$text"
	late_deliver
	DB=a run -122 once r -c "$text"
}

@test "late: a live log does not replace a newer one" {
	use_proxy
	runbook <<<'once step a -c "echo one >&2; await test -e go; echo two >&2; act a"'
	late_rule hold "${put}once-step-log/"
	touch a.hold
	start_call
	wait_until 60 sh -c 'once show r a 2>&1 | grep -qx one'
	touch go
	wait_until 60 sh -c 'once show r a 2>&1 | grep -qx two'
	late_deliver
	once show r a 2>&1 | grep -qx two
}

@test "late: the withdrawal of a binding does not cancel a later use" {
	use_proxy
	echo 'dcount limit -s "local:$AT" --id "$ONCE_ID" n "$1"' >work
	runbook <<<'once step s -c "sh work 1 || sh work 9; act end"'
	dcount incr -s local:a n
	late_rule hold "${put}once-step-binding/" 1
	AT=a hold_at end
	late_deliver
	touch end.fail
	rm end.hold
	assert_job_status "$run_pid" 1
	rm end.fail
	AT=b call 122
}

@test "late: a finished run does not return to the index of unfinished runs" {
	use_proxy
	runbook <<<'once step a -- act a'
	late_rule hold "${put}once-open/"
	call 0
	late_deliver
	run_tool paxosctl get holdfast/once-open/r
	assert_status 1
}

@test "late: the steps of a reopened run do not expire with its former result" {
	use_proxy
	runbook <<<'once step a -- act a; once step b -- act b'
	late_rule hold "${put}once-step/.*ignore_value"
	call 0 --keep-for 1h
	# Deliver the request after forget has detached the steps, and before it reopens the run.
	late_rule refuse '"value":"pending' 0 100000
	once forget --store-timeout 60s r b 3>&- &
	wait_until 60 grep -q '^refuse' "$late_log"
	late_deliver
	late_reset
	assert_job_status $! 0
	expire_leases
	call 0 --keep-for 1h
	effects_are a b b
}

@test "late: forget and gc succeed if only the removal of the steps fails" {
	local verb

	use_proxy
	runbook <<<'once step a -- act a'
	for verb in 'forget r' 'gc --older 0'; do
		call 0
		late_rule lose '"request_delete_range":\{"key":"holdfast/once-open/' 0 100000
		# shellcheck disable=SC2086 # a verb and its arguments
		run_tool once $verb
		assert_status 0
		[[ $stderr == *'its steps remain'* ]]
		late_reset
	done
	call 0
	effects_are a a a
}

# bats test_tags=slow,ci
@test "late: gc does not exit with 69 after it has deleted a key" {
	use_proxy
	once a -- true
	once b -- once step c -- true
	late_rule refuse '"request_range":\{"key":"holdfast/once-run/b' 0 100000
	run_tool once gc --older 0
	assert_status 120
	[ "$output" = a ]
}

@test "late: gc names the keys that it has deleted, although the response was lost" {
	use_proxy
	once each b -- true <<<$'x\ny'
	late_rule lose '"request_delete_range":\{"key":"holdfast/once/b/x'
	assert_equal "$(once gc --older 0 | xargs)" 'b/x b/y'
	grep '^lose' "$late_log"
}

@test "late: a batch recognizes its claims and results, whose requests are lost or late" {
	local fault key

	use_proxy
	for fault in lose hold; do
		for key in run out; do
			late_rule "$fault" "${put}once-$key/.*${put}once-$key/"
			: >effects
			once each -j 50 "$fault-$key" -- act < <(seq 50)
			[ "$fault" = lose ] || late_deliver
			sort -n effects | cmp - <(seq 50)
			assert_no_output once status "$fault-$key/"
		done
	done
	assert_equal "$(grep -c '^lose' "$late_log")" 2
}

# Two containers can have the same host name and process ID, and can claim in the same second.
@test "late: a batch does not mistake another call's equal claim for its own" {
	local fault claim

	use_proxy
	for fault in refuse hold; do
		late_rule "$fault" "${put}once-run/"
		late_rule refuse "${put}once-run/" 0 100000
		once each -j 2 --wait 0 --store-timeout 60s "$fault" -- act <<<$'x\ny' 3>&- &
		wait_until 60 grep -q "^$fault" "$late_log"
		claim=$(grep -m 1 -oP "/once/$fault/x\",\"value\":\K\"[^\"]*\"" "$late_log")
		paxosctl put -s "$store_url" "holdfast/once/$fault/x" "$(jq -r . <<<"$claim")"
		paxosctl put -s "$store_url" "holdfast/once-run/$fault/x" 1
		late_reset
		assert_job_status $! 75
	done
	effects_are y y
}

@test "late: forget does not exit with 69 after it has reopened a run" {
	use_proxy
	runbook <<<'once step a -- act a'
	call 0
	late_rule refuse "${put}once-step/" 0 100000
	times_out once forget --store-timeout 500ms r a
	assert_status 120
	late_reset
	once forget r a
	call 0
	effects_are a a
}

@test "late: the steps that forget writes together do not undo a mark" {
	use_proxy
	runbook <<<'once step a -- act a; once step b -- act b'
	call 0 --keep-for 1h
	late_rule hold 'request_delete_range":\{"key":"holdfast/once-step-value/'
	once forget --onward r a
	once mark --no-sync r a --note ok
	late_deliver
	steps_are a:done b:pending
}

@test "late: forget succeeds if the response to the write of its steps is lost" {
	use_proxy
	runbook <<<'once step a -- act a; once step b -- act b'
	call 0
	late_rule lose "${put}once-step/"
	once forget --onward r a
	grep -q '^lose' "$late_log"
	call 0
	effects_are a b a b
}

@test "late: mark does not exit with 69 after it has fenced a crashed run" {
	use_proxy
	runbook <<<'once step a -- act a; once step b -- act b'
	hold_at a
	kill -KILL "$run_pid"
	expire_leases
	wait_until 60 has_exited a.held
	late_rule refuse "${put}once-step/" 0 100000
	times_out once mark --store-timeout 500ms --no-sync --note checked r a
	assert_status 120
	late_reset
	once mark --no-sync --note checked r a
	call 0
	effects_are b
}

@test "late: the write of a result is repeated until the wait ends, if no response arrives" {
	use_proxy
	late_rule hold '"value":"done' 0 7
	run -0 once --wait 1h k -- act k
	assert_output_has 'waiting for the store'
	late_deliver
	late_rule lose '"value":"done' 0 7
	once --keep-for 1h expiring -- act expiring
	once k -- act k
	once --keep-for 1h expiring -- act expiring
	effects_are k expiring
	late_rule hold '"value":"done' 0 100000
	run -120 once --no-wait impatient -- true
	assert_output_has 'could not be stored'
}

@test "late: a call does not exit with 69 after an attempt has run" {
	use_proxy
	late_rule refuse '"request_put".*"value":"running' 1 100000
	times_out once --store-timeout 500ms --no-wait --retries 1 --retry-delay 0 k -- false
	assert_status 120
}

@test "late: a failure that can be neither stored nor deleted has an unknown outcome" {
	use_proxy
	late_rule refuse '"value":"failed|^(?!.*request_put).*request_delete_range' 0 100000
	times_out once --store-timeout 500ms --no-wait k -- false
	assert_status 120
	assert_stderr_has 'exited with status 1, but the result could not be stored'
}

# bats test_tags=slow,ci
@test "late: a script does not succeed if a signal ends the wait to store the start of a step" {
	use_proxy
	runbook <<<'once step a -- act a & await test -e refused; kill -KILL $!; wait $! || :'
	late_rule refuse "${put}once-step/r.ta" 0 100000
	hold_clock_until refused start_call --store-timeout 500ms --lost-after 1h --wait 1h
	wait_until 60 grep -q '^refuse' "$late_log"
	touch refused
	wait_until 60 eval "! pgrep -P $run_pid" # the script and its supervisor have exited
	kill "$run_pid"
	assert_job_status "$run_pid" 69
	effects_are
}

@test "late: a call that loses the race for its claim replays the result of the winner" {
	use_proxy
	start_delayed '"value":"running' 0 --store-timeout 1h k -c 'act k; echo result' >printed
	once -s "$store_url" k -c 'act k; echo result'
	late_reset
	assert_job_status $! 0
	assert_file_is printed result
	effects_are k
}

@test "late: a call whose key is taken over before a retry exits with 121" {
	use_proxy
	touch k.fail
	start_delayed '"value":"running' 1 --store-timeout 1h --retries 1 --retry-delay 0 k -- act k
	rm k.fail
	expire_leases
	once -s "$store_url" k -- act k
	late_reset
	assert_job_status $! 121
	effects_are k
}

@test "late: forget exits with 75, and deletes nothing, if the record has changed meanwhile" {
	use_proxy
	run -1 once k -- false
	start_delayed request_delete_range 0 forget --store-timeout 1h k
	once -s "$store_url" k -- act k
	late_reset
	assert_job_status $! 75
	once k -- act k
	effects_are k
}

@test "late: forget does not ask for a repetition if its own deletion may have been applied" {
	use_proxy
	once k -- act k
	late_rule lose request_delete_range
	late_rule refuse request_delete_range 0 100000
	once forget --store-timeout 60s k 3>&- &
	wait_until 60 grep -q '^refuse' "$late_log"
	once -s "$store_url" k -- act k
	late_reset
	assert_job_status $! 120
	effects_are k k
}
