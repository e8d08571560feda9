#!/usr/bin/env bats
# A copy of the log, such as a restored backup, presumes no abort for an earlier transaction.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator

setup()
{
	setup_directory
	needs_stable_inodes
	mkdir state
	export HOOK_DIR=$PWD/state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" hook
	printf '%s\n' 'one exec:./hook' ' hello' 'two exec:./hook' ' world' >plan
}

teardown()
{
	end_jobs
}

# Restore a backup that lacks x, which has committed in "one" and is prepared in "two".
restore_without_x()
{
	tpc-coord run --log log plan
	tar -cf backup.tar log
	HOOK_KILL=commit:two run -137 tpc-coord run --log log --jobs 1 --id x plan
	rm -r log
	tar -xf backup.tar
}

copy_with_x_undecided()
{
	HOOK_LAST=prepare:two run -137 tpc-coord run --log log --jobs 1 --id x plan
	cp -a log copy
}

@test "copied log: a restored log does not roll back the only transaction that it lacks" {
	restore_without_x
	for _ in 1 2; do
		run_tool tpc-coord recover --log log
		ls state/tpc.*.1.x
		assert_status 65
	done
	tpc-coord resolve --log log --reason test --at exec:./hook "$(basename state/tpc.*)" commit
	tpc-coord recover --log log
}

@test "copied log: a retry does not run twice a transaction that is still prepared" {
	restore_without_x
	rm -f state/one.x
	run_tool tpc-coord run --log log --id x plan
	assert_status 65
	[ ! -e state/one.x ]
	ls state/tpc.*.1.x
}

@test "copied log: a copy of the log presumes no abort, although no participant shows its age" {
	copy_with_x_undecided
	run -1 tpc-coord forget --log copy --unfinished x
	run -120 tpc-coord outcome --log copy x
	assert_output_has 'its log is a copy'
	run_tool tpc-coord run --log copy --id x plan
	assert_status 120
	assert_output_is $'x\topen\tpending:one,two'
	assert_stderr_has 'its log is a copy'
	for _ in 1 2; do
		run_tool tpc-coord recover --log copy
		ls state/tpc.*.0.x state/tpc.*.1.x
		assert_status 65
	done
	tpc-coord resolve --log copy --reason test x abort
	assert_no_output ls state
	tpc-coord recover --log copy
	tpc-coord run --log copy plan
}

@test "copied log: a renamed log is no copy, and a copy recovers the crashes that it has seen" {
	HOOK_LAST=prepare:two run -137 tpc-coord run --log log --jobs 1 --id x plan
	mv log renamed
	tpc-coord recover --log renamed
	assert_no_output ls state
	HOOK_KILL=commit:two run -137 tpc-coord run --log renamed --jobs 1 --id y plan
	cp -a renamed copy
	HOOK_LAST=prepare:two run -137 tpc-coord run --log copy --jobs 1 --id z plan
	tpc-coord recover --log copy
	assert_equal "$(ls state)" $'one.y\ntwo.y'
}

@test "copied log: the recovery service returns a copy to use after the last decision" {
	copy_with_x_undecided
	tpc-coord recover --log copy --every 0.05 2>printed 3>&- &
	wait_until 60 grep 'its log is a copy' printed
	tpc-coord resolve --log copy --reason test x abort
	wait_until 60 is_copy_usable
}

# While the service has locked log 0, run takes another one, which proves nothing.
is_copy_usable()
{
	tpc-coord run --log copy plan && tpc-coord dump --log copy | grep -P '^0\t\d+\tcommit'
}

@test "copied log: a copy recovers from a later power failure, however short the retention" {
	tpc-coord run --log first plan
	cp -a first log
	tpc-coord recover --log log
	cp -a log synced
	wait_until 60 is_later_than "$EPOCHSECONDS"
	HOOK_LAST=prepare:two run -137 tpc-coord run --log log --jobs 1 --keep-for 1d plan
	restore_snapshot synced
	tpc-coord recover --log log
	run ! ls state/tpc.*
}

is_later_than()
{
	((EPOCHSECONDS > $1))
}

@test "copied log: a branch that is rolled back during its listing is not taken for a lost one" {
	HOOK_LAST=prepare:two run -137 tpc-coord run --log log --jobs 1 --dry-run plan
	cp -a log copy
	mv hook plain
	# The listing prints what it has found only after the transaction has ended.
	# shellcheck disable=SC2016 # the quoted text is a script
	printf '%s\n' '#!/bin/sh' '[ "$1" = list ] || exec ./plain "$@"' \
		'until tpc-coord dump --log copy | grep -qw end; do :; done' 'cat listed' >hook
	chmod +x hook
	ls state >listed
	tpc-coord recover --log copy -t 10m
	assert_no_output ls state
}
