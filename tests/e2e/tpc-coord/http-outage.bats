#!/usr/bin/env bats
# Outages of the HTTP services of a saga. The service records which requests really took effect.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common

teardown()
{
	end_jobs
}

# Start the service, which refuses connections while the file `down` exists.
start_service()
{
	"$HOLDFAST_SOURCE/tests/lib/saga_service.py" 2>service.log 3>&- &
	wait_until 60 test -e port
	touch requests effects
	printf '%s\n' "charge http://127.0.0.1:$(cat port)" ' run POST /charge' \
		' undo POST /refund/:charge.id' >plan
}

has_reached_step()
{
	tpc-coord dump --log log | grep -q 'input'
}

# run_to_step: run with the shortest timeout within which the host reaches the plan's last step.
run_to_step()
{
	local seconds

	for seconds in 1 4 16; do
		rm -rf log
		: >effects
		run_tool tpc-coord run --log log --gid order -t "$seconds" plan
		[[ $stderr != *"$1"* ]] || return 0
	done
	fail "$(show_run)"
}

effects_are()
{
	[ "$(jq -r .request effects | xargs)" = "$1" ] || fail "$(cat effects; show_run)"
}

@test "tpc-coord: an HTTP step outlasts any number of failures before the deadline" {
	start_service
	printf '%s\n' 503 502 429 500 lose >charge.faults
	run_tool tpc-coord run --log log -t 100s plan
	assert_status 0
	effects_are 'POST /charge'
}

@test "tpc-coord: a service that was never reached gives status 75, and frees the name" {
	touch down
	start_service
	run_to_step 'POST http'
	assert_status 75
	assert_output_is $'order\taborted\t-'
	rm down
	tpc-coord run --log log --gid order -t 100s plan
	effects_are 'POST /charge'
}

@test "tpc-coord: a name stays in use once a request has reached a service" {
	local fault

	start_service
	for fault in '429 later' '503 later' $'lose\n429 later'; do
		echo "$fault" >charge.faults
		rm -rf log
		run_tool tpc-coord run --log log --gid order --retries 1 -t 100s plan
		assert_status 1
		run_tool tpc-coord run --log log --gid order plan
		assert_status 1
		assert_stderr_has 'already ran'
	done
}

@test "tpc-coord: an unreachable later step needs no compensation, and uses up the name" {
	start_service
	printf '%s\n' 'ship http://127.0.0.1:1' ' run POST /ship' ' undo POST /cancel' >>plan
	run_to_step 'ship: POST http'
	assert_status 124
	assert_output_is $'order\taborted\t-'
	[[ $(jq -r .request effects | xargs) == *'POST /refund/charge-1' ]]
	run_tool tpc-coord run --log log --gid order plan
	assert_status 124
	assert_stderr_has 'already ran'
}

# The backoff between these attempts adds up to more than the grace period of 2 seconds.
@test "tpc-coord: a compensation is retried until the deadline" {
	start_service
	echo 'ship saga:./refuse' >>plan
	printf '%s\n' '#!/bin/sh' 'echo "tpc-answer: refused"' >refuse
	chmod +x refuse
	printf '%s\n' 503 503 503 503 503 503 503 >refund.faults
	run_tool tpc-coord run --log log --gid order -t 100s plan
	assert_status 1
	assert_output_is $'order\taborted\t-'
	effects_are 'POST /charge POST /refund/charge-1'
}

@test "tpc-coord: a step that is interrupted during an outage is not sent in order to undo it" {
	local code=143

	touch down
	start_service
	while ((code == 143)); do # a signal that precedes its handler is a crash
		rm -rf log
		tpc-coord run --log log -t 100s plan >out 3>&- &
		wait_until 60 has_reached_step
		kill -TERM "$!"
		code=0
		wait "$!" || code=$?
	done
	rm down
	wait_until 60 tpc-coord recover --log log
	[ ! -s requests ]
}

@test "tpc-coord: after a crash, a name is free only if its step is never sent" {
	local at code=137 freed=0 kept=0

	compile_preload die_at
	for ((at = 1; code == 137; at++)); do
		mkdir "$BATS_TEST_TMPDIR/$at"
		cd "$BATS_TEST_TMPDIR/$at"
		touch down
		start_service
		code=0
		DIE_AT=$at DIE_OF=tpc-coord LD_PRELOAD=$OLDPWD/die_at.so \
			tpc-coord run --log log --gid order -t 0.5 plan >out 2>&1 3>&- 4>&- ||
			code=$?
		rm down
		[ ! -e log/names ] || wait_until 60 tpc-coord recover --log log
		run_tool tpc-coord run --log log --gid order -t 100s plan
		if ((status == 0)); then
			effects_are 'POST /charge'
			freed=$((freed + 1))
		else
			[ ! -s effects ] || effects_are 'POST /charge POST /refund/charge-1'
			kept=$((kept + 1))
		fi
		kill "$!"
		cd "$OLDPWD"
	done
	((freed > 0 && kept > 0))
}

# The outcome of each run depends on the host's speed, but must agree with the service's records.
@test "tpc-coord: outages of every length end in one charge or none, and never early" {
	local tenths runs=()

	for tenths in 0 5 10 15 20 25 30 35 38 39 40 41 50; do
		(
			mkdir "$tenths" && cd "$tenths" && touch down
			start_service
			trap 'kill $(jobs -p)' EXIT
			{ timeout "$((tenths * 100 + 1))e-3" tail -f /dev/null || rm down; } &
			code=0 begun=${EPOCHREALTIME/./}
			tpc-coord run --log log --gid order -t 4s plan >out 2>&1 || code=$?
			((code == 0 || ${EPOCHREALTIME/./} - begun >= 3990000)) || fail "$(cat out)"
			wait "$!"
			wait_until 60 tpc-coord recover --log log
			((code != 75)) || tpc-coord run --log log --gid order -t 100s plan
			case $code:$(jq -r .request effects | xargs) in
			'0:POST /charge' | '75:POST /charge') ;;
			124: | '124:POST /charge POST /refund/charge-1') ;;
			*) fail "outage of $tenths tenths: status $code: $(cat out effects)" ;;
			esac
		) 3>&- &
		runs+=("$!")
	done
	for tenths in "${runs[@]}"; do
		wait "$tenths"
	done
}
