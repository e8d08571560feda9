#!/usr/bin/env bats
# The data that hooks receive, and the serialization of their calls across a coordinator's crash.
# shellcheck disable=SC2154,SC2016 # set by run; scripts are quoted

bats_require_minimum_version 1.5.0
load ../../lib/common

# The hook saves what it receives in seen/NAME.VERB, and then runs ./on-NAME-VERB if that exists.
setup()
{
	setup_directory
	mkdir seen
	cat >hook <<-'END'
		#!/bin/bash
		case $1 in list | status) exec echo tpc-answer: unsupported ;; esac
		saved=seen/$TPC_BRANCH.$1
		rm -rf "$saved"
		mkdir "$saved"
		cat >"$saved/input"
		env | grep ^TPC_VAR_ >"$saved/variables"
		[ ! -e "on-$TPC_BRANCH-$1" ] || . "./on-$TPC_BRANCH-$1"
	END
	chmod +x hook
	printf '%s\n' 'ship exec:./hook' ' send' >plan
}

teardown()
{
	touch release
	end_jobs
}

# crash [OPTION...]: run the plan, whose hook must kill the coordinator. The hook may outlive it.
crash()
{
	local code=0

	tpc-coord run --log log "$@" plan >out 2>&1 3>&- 4>&- || code=$?
	[ "$code" = 137 ] || fail "status $code: $(cat out)"
}

# A line of a hook that waits until the test releases it or ends.
WAIT='until [ -e release ] || [ ! -e hook ]; do timeout 0.02 tail -f /dev/null; done'

@test "tpc-coord: only prepare gets the work and the parameters, and none is inherited" {
	echo 'echo out of stock; exit 1' >on-ship-prepare
	TPC_VAR_leak=1 run_tool tpc-coord run --log log -v "who=it's \$me" plan
	assert_status 1
	assert_stderr_has 'out of stock'
	assert_file_is seen/ship.prepare/input send
	assert_file_is seen/ship.prepare/variables "TPC_VAR_who=it's \$me"
	cmp /dev/null seen/ship.rollback/input
	cmp /dev/null seen/ship.rollback/variables
	assert_no_output ls log/calls
}

@test "tpc-coord: data that exceeds a limit is an error" {
	printf 'a\0b' >nul
	head -c 65537 /dev/zero | tr '\0' x >long
	run_tool tpc-coord run --log log -v key@nul plan
	assert_status 1
	assert_stderr_has 'cannot set TPC_VAR_key: the value contains a NUL byte'
	run_tool tpc-coord run --log log -v key@long plan
	assert_stderr_has 'cannot set TPC_VAR_key: the value exceeds 65536 bytes'
	assert_no_output ls seen
}

@test "tpc-coord: recovery waits for a call that outlives its coordinator, even without the lock" {
	local close

	for close in : 'for fd in {10..30}; do eval "exec $fd>&-"; done'; do
		rm -rf release seen/*
		printf '%s\n' "$close" 'kill -KILL $PPID' "$WAIT" >on-ship-prepare
		crash -t 1h
		run_tool tpc-coord recover --log log -t 0.2
		assert_status 75
		assert_stderr_has 'an earlier call is still running'
		[ ! -e seen/ship.rollback ]
		touch release
		tpc-coord recover --log log
		[ -e seen/ship.rollback ]
	done
}

@test "tpc-coord: recovery waits for the children of a call that has died" {
	printf '%s\n' 'kill -KILL $PPID' "($WAIT) &" >on-ship-prepare
	crash -t 1h
	run_tool tpc-coord recover --log log -t 0.2
	assert_status 75
	touch release
	tpc-coord recover --log log
}

@test "tpc-coord: recovery waits for a call that is locked but has not started yet" {
	echo 'echo "$2" >id; rm "log/calls/$2"; kill -KILL $PPID' >on-ship-prepare
	crash
	exec 9>"log/calls/$(cat id)"
	flock 9
	run_tool tpc-coord recover --log log -t 0.2
	assert_status 75
	[ ! -e seen/ship.rollback ]
	exec 9>&-
	tpc-coord recover --log log
}

# crash_soon: crash with the shortest timeout within which the host reaches the hook.
crash_soon()
{
	local seconds

	for seconds in 0.5 2 8 32; do
		tpc-coord run --log log -t "$seconds" plan >out 2>&1 3>&- 4>&- ||
			[ $? != 137 ] || return 0
	done
	fail "$(cat out)"
}

@test "tpc-coord: recovery terminates an overdue call before it starts the next" {
	printf '%s\n' 'trap "" TERM' 'exec 9>held; flock 9' 'kill -KILL $PPID' "($WAIT) & wait" \
		>on-ship-prepare
	echo 'flock -n held true || touch overlap' >on-ship-rollback
	crash_soon
	tpc-coord recover --log log -t 1m
	[ -e seen/ship.rollback ]
	[ ! -e overlap ]
}

# prepare_as_with_sudo [LINE...]: let the prepare start a command that $without_kill cannot signal,
# and that ends after a line on descriptor 8. As under sudo, the command has its own session and no
# lock, and its parent can be killed. The lines run once it has started.
prepare_as_with_sudo()
{
	without_kill=(setpriv --bounding-set=-kill --inh-caps=-kill)
	needs_root
	"${without_kill[@]}" setpriv --reuid=65533 true || skip_denied capabilities
	mkfifo gate
	exec 8<>gate
	cat >on-ship-prepare <<-'END'
		for fd in 8 {10..30}; do eval "exec $fd>&-"; done
		rm -f started
		setsid setpriv --reuid=65533 sh -c 'echo $$; read -r line' <gate >started &
		until [ -s started ]; do timeout 0.02 tail -f /dev/null; done
	END
	printf '%s\n' "$@" wait >>on-ship-prepare
}

# bats test_tags=slow,ci
@test "tpc-coord: no rollback overlaps a prepare that cannot be terminated, as under sudo" {
	prepare_as_with_sudo
	echo 'until [ -s started ]; do timeout 0.02 tail -f /dev/null; done; exit 1' >on-pay-prepare
	printf '%s\n' 'pay exec:./hook' ' send' >>plan
	"${without_kill[@]}" tpc-coord run --log log -t 1m plan >out 2>&1 3>&- 4>&- 8>&- &
	coordinator=$!
	wait_until 60 grep -q 'cannot terminate' out
	kill -KILL "$coordinator" || :
	wait "$coordinator" || :
	run -75 tpc-coord recover --log log -t 0.2
	[ ! -e seen/ship.rollback ]
	echo >&8
	tpc-coord recover --log log -t 1m
	[ -e seen/ship.rollback ]
}

# bats test_tags=slow,ci
@test "tpc-coord: recovery remembers the part of an overdue call that it could not terminate" {
	prepare_as_with_sudo 'kill -KILL $PPID'
	crash_soon
	"${without_kill[@]}" tpc-coord recover --log log -t 1m >out 2>&1 3>&- 4>&- 8>&- &
	coordinator=$!
	wait_until 60 grep -q -e "still running" -e aborted out
	kill -KILL "$coordinator" || :
	wait "$coordinator" || :
	run -75 tpc-coord recover --log log -t 0.2
	assert_output_has "still running (process $(cat started))"
	[ ! -e seen/ship.rollback ]
	echo >&8
	tpc-coord recover --log log -t 1m
	[ -e seen/ship.rollback ]
}

@test "tpc-coord: a daemon that a hook leaves behind neither blocks recovery nor is killed" {
	printf '%s\n' "setsid -f bash -c '$WAIT' >/dev/null" >on-ship-rollback
	printf '%s\n' "setsid -f bash -c 'touch started; $WAIT; touch survived' >/dev/null" \
		'until [ -e started ]; do :; done' 'kill -KILL $PPID' >on-ship-prepare
	crash_soon
	tpc-coord recover --log log -t 1m
	[ -e seen/ship.rollback ]
	touch release
	wait_until 60 test -e survived
}

# bats test_tags=slow,ci
@test "tpc-coord: calls of a branch stay in order when the coordinator is killed at any step" {
	local at code file

	cat >hook <<-'END'
		#!/bin/bash
		case $1 in list | status) exec echo tpc-answer: unsupported ;; esac
		echo "$1" >>"seen/$2"
		[ "$1" = rollback ] || [ "$(cat)$TPC_VAR_x" = work1 ] || echo lost >>"seen/$2"
		# Linger as an orphan, so that a recovery that did not wait would overlap this call.
		if [ "$1:$TPC_BRANCH" = "${KILL_IN-}" ]; then
			kill -KILL "$PPID"
			timeout 0.3 tail -f /dev/null
		fi
		echo end >>"seen/$2"
		[ "$1$TPC_BRANCH" != prepareh.b ]
	END
	printf '%s\n' a b >list
	printf '%s\n' 'h@list exec:env MEMBER={} ./hook' ' work' >plan
	compile_preload die_at
	for ((at = 1, code = 137; code == 137; at += ${EVERY:-1})); do
		code=0
		DIE_AT=$at DIE_OF=tpc-coord LD_PRELOAD=$PWD/die_at.so \
			tpc-coord run --log log --jobs 1 -v x=1 plan >out 2>&1 3>&- 4>&- || code=$?
		[ ! -e log/names ] || tpc-coord recover --log log >out
	done
	((code == 1 && at > 15)) || fail "status $code at step $at: $(cat out)"
	for at in {prepare,rollback}:h.{a,b}; do
		KILL_IN=$at crash --jobs 1 -v x=1
		tpc-coord recover --log log >out
	done
	for file in seen/*; do
		[[ "$(xargs <"$file") " =~ ^(prepare\ end\ )?(rollback\ end\ )+$ ]] ||
			fail "$file: $(xargs <"$file")"
	done
	assert_no_output ls log/calls
}

@test "tpc-coord: root checks before each call that no other user can change the hook" {
	needs_root
	echo 'chmod g+w hook; touch changed' >on-ship-prepare
	hold_clock_until changed run_tool tpc-coord run --log log -t 0.5 plan
	assert_stderr_has 'cannot trust the command'
	assert_equal "$(ls seen)" ship.prepare
}
