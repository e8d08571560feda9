#!/usr/bin/env bats
# The patterns of --assume-done reach the calls inside a script intact, and only while it runs.
# shellcheck disable=SC2154,SC2016 # set by run; the scripts expand their own variables

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db PATH=$PWD:$PATH
	touch ledger
	printf '%s\n' '#!/bin/sh' 'echo "$1" >>ledger' >work
	chmod +x work
}

# script LINE...: write a runbook. A line that is a single word is a step of that name.
script()
{
	printf '%s\n' "$@" | sed -E 's/^[a-z]+$/once step & -- work &/' >script
}

assert_ledger()
{
	assert_equal "$(xargs <ledger)" "$*"
}

@test "assume-done: a script that goes on after a refused key or batch does not finish" {
	local line n=0

	echo 'once step seen -- work seen; once step new -- work new' >inner
	for line in 'once "mail$N" -- work new || true' \
		'echo new | once each "pay$N" -- work | cat' \
		'once "inner$N" -- sh inner || true' \
		"once step pay --on-crash rerun -c 'once \"mail\$N\" -- work new || true'"; do
		export N=$((++n))
		script first "$line" 'once step last --on-crash rerun -- work last'
		: >ledger
		run ! once --assume-done "r$N/first" --assume-done "inner$N/seen" "r$N" -- sh script
		assert_ledger
		once "r$N" -- sh script
		assert_ledger new last
	done
}

@test "assume-done: a pattern with a newline names one item" {
	printf 'a\0a\nb\0' >list
	run -69 once each -0 --assume-done $'pay/a\nb' pay -- work <list
	once each -0 pay -- work <list
	assert_ledger a
}

@test "assume-done: a process that outlives the script records no new work as done" {
	mkfifo go
	echo 'read -r _ <go; once job/9 -- work new; echo $? >code' >daemon
	script first 'setsid sh daemon >log 2>&1 &'
	once --assume-done r/first --assume-done 'job/*' r -- sh -e script 3>&- 4>&-
	echo >go
	wait_until 60 test -s code
	assert_file_is code 69
	once job/9 -- work new
	assert_ledger new
}
