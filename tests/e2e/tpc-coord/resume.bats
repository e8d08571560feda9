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

# bats test_tags=slow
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

# bats test_tags=slow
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
