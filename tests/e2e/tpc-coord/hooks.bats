#!/usr/bin/env bats
# How tpc-coord interprets the exit status and the output of a hook.
# shellcheck disable=SC2154,SC2016 # set by run; eval expands
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator

# The hook "subject" records each call in ./calls, and runs the script ./on-VERB if it exists.
# The plan also replaces files/data, which shows whether the transaction committed.
setup()
{
	setup_directory
	mkdir files prepared
	echo old >files/data
	echo new >source
	cat >hook <<-'END'
		#!/bin/sh
		echo "$1" >>calls
		[ ! -e "on-$1" ] || exec sh "on-$1" "$2"
		case $1 in
		prepare) touch "prepared/$2" ;;
		commit | rollback) rm -f "prepared/$2" ;;
		list) ls prepared ;;
		esac
	END
	chmod +x hook
}

teardown()
{
	end_jobs
}

# run_plan [OPTION...]
run_plan()
{
	rm -f calls
	printf 'files file:files\n\tput data source\nsubject exec:./hook\n\twork\n' >plan
	run_tool tpc-coord run --log log "$@" plan
}

assert_calls()
{
	[ "$(grep -vx -e list -e status calls | xargs)" = "$1" ] || fail "calls: $(xargs <calls)"
}

# bats test_tags=ci
@test "tpc-coord: any non-zero status of prepare aborts and is rolled back" {
	for code in 2 3 4 7 64; do
		echo "exit $code" >on-prepare
		run_plan
		assert_status 1
		assert_stderr_has "subject: exit status $code"
		assert_calls 'prepare rollback'
		assert_file_is files/data old
	done
}

# bats test_tags=ci
@test "tpc-coord: commit and rollback are retried after any non-zero status" {
	for code in 4 5 6 7; do
		echo "rm \"\$0\"; exit $code" | tee on-commit >on-rollback
		run_plan
		assert_status 0
		assert_calls 'prepare commit commit'
		echo 'exit 1' >on-prepare
		run_plan
		assert_status 1
		assert_calls 'prepare rollback rollback'
		rm on-prepare
	done
}

# bats test_tags=ci
@test "tpc-coord: a failed list is treated as an outage, not as an unsupported verb" {
	run_plan
	for code in 1 2 64; do
		echo "exit $code" >on-list
		run_tool tpc-coord recover --log log
		assert_status 75
		run_plan
		assert_status 1
		assert_stderr_has "subject: list failed: exit status $code"
	done
	echo 'echo tpc-answer: unsupported' >on-list
	run_plan
	assert_status 0
}

@test "tpc-coord: the last line of a hook's output gives a special answer" {
	echo 'echo checked; echo tpc-answer: refused' >on-prepare
	run_plan
	assert_status 1
	assert_calls prepare
	assert_file_is files/data old
	printf '%s\n' 'echo checked; printf "tpc-answer: read-only\r\n\n"' >on-prepare
	run_plan --id reader
	assert_status 0
	assert_output_is $'reader\tcommitted\t-'
	assert_stderr_is checked
	assert_calls prepare
	rm on-prepare
	for word in rollback mixed hazard; do
		echo "echo tpc-answer: heuristic-$word" >on-commit
		run_plan
		assert_status 123
	done
}

# bats test_tags=ci
@test "tpc-coord: an invalid answer counts as a failure" {
	while read -r script; do
		echo "$script" >on-prepare
		run_plan </dev/null
		assert_status 1
		assert_calls 'prepare rollback'
	done <<-'END'
		echo tpc-answer: read-only; exit 3
		echo tpc-answer: readonly
		echo tpc-answer: unsupported
		echo tpc-answer:
		echo tpc-answer: refused; echo cleaning up
		printf '{"ok":false}'; echo tpc-answer: refused
	END
	assert_file_is files/data old
}

@test "tpc-coord: run, recover and list report why a participant is pending" {
	echo 'exit 7' >on-commit
	touch_when failed eval 'grep -r failed log/pending && [ -z "$(find files -name ".tpc?*")" ]'
	hold_clock_until failed run_plan --id stuck -t 1s
	assert_output_is $'stuck\tcommitted\tpending:subject'
	assert_stderr_has 'stuck: subject: commit failed: exit status 7'
	echo 'exit 6' >on-commit
	run_tool tpc-coord recover --log log
	assert_status 75
	assert_stderr_has 'stuck: subject: commit failed: exit status 6'
	assert_equal "$(tpc-coord list --log log --json | jq -r .reason)" \
		'subject: commit failed: exit status 6'
	rm on-commit
	tpc-coord recover --log log
	assert_no_output ls log/pending
}

@test "tpc-coord: serve and commit report why a participant is pending" {
	echo 'exit 7' >on-commit
	start_serve --log log 2>serve.log
	printf 'subject exec:./hook\n\twork\n' | tpc-coord begin --log log --id stuck -
	wait_until 60 sh -c 'tpc-coord commit --log log stuck 2>&1 | grep "failed: exit status 7"'
	assert_equal "$(grep -c 'stuck: subject: commit failed: exit status 7' serve.log)" 1
	rm on-commit
	kill -KILL "$!"
}

@test "tpc-coord: the reason omits a participant that committed after another failed" {
	cat >late <<-'END'
		#!/bin/bash
		case $1 in
		list | status) echo tpc-answer: unsupported ;;
		commit) until grep -qs failed log/pending/*; do :; done; echo $$ >pid ;;
		esac
	END
	chmod +x late
	echo 'exit 7' >on-commit
	printf 'late exec:./late\n\twork\nsubject exec:./hook\n\twork\n' >plan
	touch_when committed eval '[ -s pid ] && [ ! -e "/proc/$(<pid)" ]'
	hold_clock_until committed run_tool tpc-coord run --log log -t 1s plan
	[ "$(tpc-coord list --log log --json | jq -r .reason)" = \
		'subject: commit failed: exit status 7' ] || fail "$(cat log/pending/*)"
}

@test "tpc-coord: a hook takes quoted arguments, and recovery finds it from another directory" {
	mkdir "it's here"
	cd "it's here"
	cat >hook <<-'END'
		#!/bin/sh
		[ "$4" != list ] || exec echo tpc-answer: unsupported
		[ "$4" != commit ] || [ -d log ] || exit 1
		printf '<%s>' "$1" "$2" "$3" "$4" >seen
	END
	chmod +x hook
	printf '%s\n' "one exec:./hook 'a  b' \"c\\\"\"\\ \$HOME* ''" ' work' >plan
	tpc-coord run --log ../log plan 2>errors 3>&- 4>&- &
	wait_until 60 grep -qs 'commit failed' -r ../log/pending
	kill -KILL "$!" || :
	wait "$!" || :
	cd "$OLDPWD"
	tpc-coord recover --log log
	assert_equal "$(cat seen)" "<a  b><c\" \$HOME*><><commit>"
	echo "one exec:./hook 'open" >plan
	run_tool tpc-coord run --log log plan
	assert_stderr_has 'unclosed quote'
}

# MariaDB does this if two XIDs divide the same text differently between their two parts.
# bats test_tags=ci
@test "tpc-coord: a reappeared branch that is listed twice is committed once" {
	echo 'touch "prepared/$1"; echo "$1" >id' >on-prepare
	echo 'ls prepared; ls prepared' >on-list
	run_plan --id twice
	assert_status 0
	touch "prepared/$(cat id)"
	run_tool tpc-coord recover --log log
	assert_status 0
	assert_stderr_has 'committed branches that reappeared after their commit: 1'
}
