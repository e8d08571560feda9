#!/usr/bin/env bats
# How long tpc-coord retains decisions, and what it does with a branch that reappears. The
# participants are hooks, whose state can be restored from a copy.
# shellcheck disable=SC2154 # set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator

setup()
{
	setup_directory
	mkdir state
	export HOOK_DIR=$PWD/state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" participant
	cat >hook <<-'END'
		#!/bin/sh
		cd "$HOOK_DIR/.." || exit 1
		[ "$1:$TPC_BRANCH" != commit:one ] || echo "$2" >branch
		exec ./participant "$@"
	END
	chmod +x hook
	printf 'one exec:./hook\n\thello\ntwo exec:./hook\n\tworld\n' >plan
}

teardown()
{
	[ -z "${server:-}" ] || kill "$server"
}

# The last branch that participant "one" has committed is prepared again.
reappear()
{
	branch=$(cat branch)
	mv state/one.* restored
	mv restored "state/$branch"
}

is_committed()
{
	[ ! -e "state/$branch" ] && [ "$(cat state/one.*)" = hello ]
}

# days_later DAYS COMMAND...
days_later()
{
	[ -e fixed_clock.so ] || compile_preload fixed_clock
	FIXED_CLOCK=$((EPOCHSECONDS + $1 * 86400)) LD_PRELOAD=$PWD/fixed_clock.so "${@:2}"
}

# Writes enough for two compactions, so that no record from before is left in the log.
compact_log()
{
	mkdir -p papers
	large_plan "$PWD/papers" >large
	for _ in {1..20}; do
		tpc-coord run --log log large >/dev/null
	done
	tpc-coord dump --log log >records
	run -1 grep one,two records
}

assert_orphan()
{
	run_tool tpc-coord recover --log log
	assert_status 65
	[ -e "state/$branch" ]
	run_tool tpc-coord orphans --log log
	assert_status 2
	assert_output_has "$branch"
}

# bats test_tags=ci
@test "tpc-coord: a commit decision outlives compaction; a lost one is not presumed aborted" {
	tpc-coord run --log log plan
	compact_log
	reappear
	run -1 tpc-coord resolve "$branch" abort --at exec:./hook --reason test --log log
	mkdir away
	mv log/0/archive.* away
	assert_orphan
	run -65 tpc-coord check --log log
	mv away/* log/0
	days_later 29 tpc-coord recover --log log
	is_committed

	# An expired decision is deleted, and stays unknown even if the clock was wrong.
	days_later 31 compact_log
	[ ! -e log/0/archive.0 ]
	reappear
	assert_orphan
	tpc-coord check --log log
}

# bats test_tags=ci
@test "tpc-coord: a name is archived by compaction, and does not run again if that is corrupt" {
	tpc-coord run --log log --id paid plan
	printf 'one exec:false\n\tx\n' >failing
	run -1 tpc-coord run --log log --id refused failing
	compact_log
	rm state/*
	run_tool tpc-coord run --log log --id paid plan
	assert_output_is $'paid\tcommitted\t-'
	run -1 tpc-coord outcome --log log refused
	run -122 tpc-coord run --log log --id paid failing
	tpc-coord list --all -t 0 --log log | cut -f 1,2 >names
	assert_equal "$(cat names)" $'paid\tcommitted\nrefused\treleased'
	sed -i 's/paid/pa1d/' log/0/archive.0
	run -65 tpc-coord run --log log --id paid plan
	assert_no_output ls state
}

# bats test_tags=ci
@test "tpc-coord: an aborted attempt does not answer for a later commit that has expired" {
	printf 'one exec:false\n\tx\n' >failing
	start_serve --log log # occupies log 0, so that the first attempt uses log 1
	run -1 tpc-coord run --log log --id paid failing
	stop_serve
	unset server
	days_later 29 run -1 tpc-coord outcome --log log paid
	tpc-coord run --log log --id paid plan
	compact_log
	days_later 31 compact_log
	days_later 31 run -66 tpc-coord outcome --log log paid
}

# bats test_tags=ci
@test "tpc-coord: an archive file does not expire because it cannot be read" {
	compile_preload during_read
	compile_preload fixed_clock
	tpc-coord run --log log --keep-for 90d --id paid plan
	compact_log
	FIXED_CLOCK=$((EPOCHSECONDS + 31 * 86400)) DURING_PATH=archive.0 DURING_COMMAND=false \
		LD_PRELOAD=$PWD/fixed_clock.so:$PWD/during_read.so compact_log
	tpc-coord outcome --log log paid
}

# bats test_tags=ci
@test "tpc-coord: a commit is not presumed aborted after its lost archive file has expired" {
	tpc-coord run --log log --keep-for 90d plan
	compact_log
	rm log/0/archive.0
	days_later 31 compact_log
	tpc-coord check --log log
	reappear
	days_later 31 assert_orphan
}

# bats test_tags=ci
@test "tpc-coord: an unreadable archive refuses a name, but is not called damaged" {
	strace -o trace true 2>/dev/null || skip 'needs ptrace'
	tpc-coord run --log log --id paid plan
	compact_log
	for call in openat pread64:when={1,2,3}; do
		ASAN_OPTIONS=detect_leaks=0 run_tool strace -o trace -P "$PWD/log/0/archive.0" \
			-e "inject=$call:error=EIO" tpc-coord run --log "$PWD/log" --id paid plan
		assert_status 74
		assert_stderr_has 'cannot read the archive: input/output error'
	done
}

@test "tpc-coord: a compacted log is not compacted again by each call" {
	compact_log
	compact_log
	(($(find log/0 -name 'archive.*' | wc -l) <= 24)) # one for each MiB
}

# bats test_tags=ci
@test "tpc-coord: abort is presumed only during the retention period" {
	tpc-coord run --log log --keep-for 40d --id x plan
	branch=$(cat branch)-undecided
	echo hello >"state/$branch"
	days_later 41 assert_orphan
	days_later 39 tpc-coord recover --log log
	[ ! -e "state/$branch" ]
}

# bats test_tags=ci
@test "tpc-coord: a branch that an operator has dealt with is not committed when it reappears" {
	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id x plan
	tpc-coord forget --unfinished --log log x
	branch=$(cat branch)
	assert_orphan
}

# bats test_tags=ci
@test "tpc-coord: recover --every commits a branch that reappears between two passes" {
	tpc-coord run --log log --id x plan
	tpc-coord recover --every 0.05 --log log 3>&- &
	server=$!
	wait_until 60 test -s log/next
	reappear
	wait_until 60 is_committed
}

# bats test_tags=ci
@test "tpc-coord: serve commits a branch that reappears while it runs" {
	start_serve --log log --every 0.05
	tpc-coord commit --log log "$(tpc-coord begin --log log plan)"
	reappear
	wait_until 60 is_committed
}
