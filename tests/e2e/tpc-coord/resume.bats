#!/usr/bin/env bats
# Repeating a named transaction after an abort, a crash or an unfinished commit.
# shellcheck disable=SC2154,SC2016 # set by run; expanded by the hook

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator

setup()
{
	setup_directory
	key=0123456789abcdef0123456789abcdef
	mkdir prepared
	touch applied
	# Before each verb, the hook runs the script on-VERB if there is one.
	cat >hook <<-'END'
		#!/bin/sh
		[ ! -e "on-$1" ] || . "./on-$1"
		case $1 in
		prepare) cat >"prepared/$2" ;;
		commit) [ ! -e "prepared/$2" ] || cat "prepared/$2" >>applied; rm -f ./*/"$2" ;;
		rollback) rm -f "prepared/$2" ;;
		list) ls prepared ;;
		*) echo 'tpc-answer: unsupported' ;;
		esac
	END
	chmod +x hook
	printf '%s\n' 'web exec:./hook' ' first' >plan
	printf '%s\n' 'web exec:./hook' ' second' >other
}

teardown()
{
	end_jobs
}

# expect STATUS VERB ARGUMENT...
expect()
{
	run_tool tpc-coord "$2" --log 'the log' "${@:3}"
	assert_status "$1"
}

killed_at()
{
	echo 'echo "$2" >id; kill -KILL $PPID; exit 1' >"on-$1"
	expect 137 run --id "$key" plan
	rm "on-$1"
}

@test "tpc-coord: an abort frees the name for any plan, and a commit binds it" {
	echo 'exit 1' >on-prepare
	expect 1 run --id "$key" plan
	expect 1 outcome "$key"
	rm on-prepare
	expect 0 run --id "$key" other
	expect 0 run --id "$key" other
	expect 122 run --id "$key" plan
	assert_equal "$(cat applied)" second
}

@test "tpc-coord: a killed attempt is replaced, and its late prepare is rolled back" {
	killed_at prepare
	expect 0 run --id "$key" other
	echo first | ./hook prepare "$(cat id)"
	expect 0 recover
	assert_equal "$(cat applied)/$(ls prepared)" second/
}

@test "tpc-coord: no verb exits 0 during an unfinished commit, and its hint finishes it" {
	killed_at commit
	echo 'exit 1' >on-commit
	expect 120 outcome "$key"
	expect 120 resolve -t 0.1 --reason test "$key" commit
	expect 75 recover
	expect 122 run --id "$key" other
	expect 120 run -t 0.1 --id "$key" plan
	assert_stderr_has 'the commit is unfinished'
	rm on-commit
	eval "${stderr##*hint: run }"
	expect 0 outcome "$key"
	expect 0 run --id "$key" plan
	assert_equal "$(cat applied)" first
}

# bats test_tags=slow,ci
@test "tpc-coord: no verb exits 0 during an unfinished rollback, and no attempt starts" {
	killed_at prepare
	echo '[ "$2" = "$(cat id)" ] || touch second-rollback; exit 1' >on-rollback
	expect 75 resolve -t 1 --reason test "$key" abort
	expect 75 run -t 1 --id "$key" plan
	hold_clock_until second-rollback expect 75 run -t 1 --dry-run plan
	[ ! -s applied ]
	rm on-rollback
	expect 0 run --id "$key" plan
	assert_equal "$(cat applied)" first
}

# bats test_tags=slow,ci
@test "tpc-coord: an attempt that resolve has aborted never hides the commit of a retry" {
	local round

	large_plan "$PWD" >large
	killed_at prepare
	expect 0 resolve --reason test "$key" abort
	expect 0 run --id "$key" plan
	for round in {1..12}; do
		expect 0 run large
		expect 0 run --id "$key" plan
		[ "$(grep -c first applied)" = 1 ] || fail "it has run again in round $round"
	done
	[ ! -e 'the log/0/log/0000000000000001.wal' ] # the log was compacted
}

@test "tpc-coord: resolve and forget apply to the latest attempt, in any log" {
	echo 'exit 1' >on-prepare
	expect 1 run --id "$key" plan
	start_serve --log 'the log' 2>serve.log # takes log 0
	killed_at prepare
	expect 1 resolve --reason test "$key" commit
	assert_stderr_has 'web has no prepared branch'
	expect 0 forget --unfinished "$key"
	expect 0 list
	assert_output_is ''
}

@test "tpc-coord: outcome fails for an unknown name, and forget for a healthy transaction" {
	killed_at commit
	expect 66 outcome unknown
	expect 1 forget "$key"
	assert_stderr_has 'the transaction is unfinished'
	expect 0 recover
	expect 1 forget "$key"
	assert_stderr_has 'nothing to forget'
}

@test "tpc-coord: resolve does not commit a dry run" {
	echo 'cat >"prepared/$2"; echo "$2" >id; kill -KILL $PPID; exit 1' >on-prepare
	expect 137 run --dry-run plan
	expect 1 resolve --reason test --at exec:./hook "$(cat id)" commit
	assert_stderr_has 'is a dry run'
	[ ! -s applied ]
}

@test "tpc-coord: resolve does not commit an attempt that began after it checked the votes" {
	echo 'cat >"prepared/$2"; kill -KILL $PPID; exit 1' >on-prepare
	expect 137 run --id "$key" plan
	echo 'kill -KILL $PPID; exit 1' >on-prepare
	cat >on-list <<-END
		rm on-list
		ls prepared
		tpc-coord run --log 'the log' --id $key plan >&2
		exit 0
	END
	expect 1 resolve -t 10m --reason test "$key" commit
	assert_stderr_has 'its latest attempt is not known to be prepared'
	assert_output_is ''
}

@test "tpc-coord: resolve --at has an unknown outcome if it cannot list the branches" {
	killed_at commit
	echo 'exit 1' >on-list
	expect 120 resolve --reason test --at exec:./hook "$(cat id)" commit
	assert_stderr_has 'the list failed'
}

@test "tpc-coord: a participant is not retired while a transaction or serve may need it" {
	killed_at prepare
	expect 1 forget --participant exec:./hook
	assert_stderr_has 'an unfinished transaction may need it'
	expect 0 recover
	touch "prepared/$(cat id)"
	expect 1 forget --participant exec:./hook
	assert_stderr_has 'it has prepared branches'
	rm prepared/*
	start_serve --log 'the log' 2>serve.log
	expect 75 forget --participant exec:./hook
	assert_stderr_has 'is in use'
}

# unsynced N STATUS VERB ARGUMENT...: expect this status if the Nth sync of the log fails. Opening a
# log with an unfinished transaction takes one sync.
unsynced()
{
	run_tool "$HOLDFAST_BUILD/tests/lib/fail_io" \
		"$(dirname "$(realpath "$HOLDFAST_BIN/tpc-coord")")" "$(pwd -P)" \
		'sync ./the log/*/log/*.wal' "$1" calls tpc-coord "$3" --log 'the log' "${@:4}"
	[ "$status" != 125 ] || skip 'needs ptrace on x86-64'
	assert_status "$2"
}

@test "tpc-coord: resolve and forget fail if they cannot sync the log" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	killed_at prepare
	cp -a 'the log' saved
	unsynced 2 120 resolve --reason test "$key" abort
	assert_stderr_has 'cannot write the log'
	cp -a saved/. 'the log'
	unsynced 2 74 forget --unfinished "$key"
	expect 0 recover
	unsynced 1 74 forget --participant exec:./hook
	assert_stderr_has 'cannot write the log'
}
