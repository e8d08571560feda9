#!/usr/bin/env bats
# The decision log of tpc-coord: corruption, full disks and concurrent processes.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator

setup()
{
	setup_directory
	mkdir state
	export HOOK_DIR=$PWD/state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" hook
	printf 'one exec:./hook\n\thello\ntwo exec:./hook\n\tworld\n' >plan
}

teardown()
{
	[ -z "${server:-}" ] || kill "$server" 2>/dev/null || :
	if mountpoint -q small; then
		umount small
	fi
}

# flip TEXT N: corrupt one byte of the Nth occurrence of TEXT in the log.
flip()
{
	local at

	at=$(grep -obUa "$1" log/0/log/*.wal | sed -n "$2s/:.*//p")
	printf '#' | dd of="$(echo log/0/log/*.wal)" bs=1 seek="$at" conv=notrunc status=none
}

@test "tpc-coord: a decision survives one corrupt record; losing both causes no rollback" {
	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id flipped plan
	flip flipped 1
	run_tool tpc-coord check --log log
	assert_status 65
	[[ $output == 0$'\tdamaged\t'* ]] || fail "$output"
	cp -r log copy
	flip flipped 1 # the corrupted first occurrence no longer matches
	run_tool tpc-coord recover --log log
	assert_status 65
	[ "$(find state -name 'tpc.*')" != '' ] || fail "$(ls state)" "$(show_run)"
	rm -r log
	mv copy log
	run_tool tpc-coord recover --log log
	assert_output_is $'flipped\tcommitted\t-'
	assert_equal "$(ls state)" $'one.flipped\ntwo.flipped'
}

@test "tpc-coord: a name that corrupt records may hide causes a warning" {
	tpc-coord run --log log --id flipped plan
	flip flipped 1
	flip flipped 1
	run_tool tpc-coord run --log log --id flipped plan
	assert_stderr_has 'may hide an earlier use of this name'
	start_serve --log log
	run_tool tpc-coord begin --log log --id other plan
	assert_status 0
	assert_stderr_has 'may hide an earlier use of this name'
}

# shellcheck disable=SC2016 # the quoted text is a script
# bats test_tags=slow,ci
@test "tpc-coord: the name of a forgotten transaction stays in use after compaction" {
	local i hook

	HOOK_KILL=prepare:two run_tool tpc-coord run --log log --id payment plan
	tpc-coord forget --unfinished --log log payment
	printf '%s\n' '#!/bin/sh' '[ "$1" = list ] && a=unsupported' \
		'echo "tpc-answer: ${a:-read-only}"' >reader
	chmod +x reader
	hook=$(printf './%.0s' {1..1900})reader
	printf "p%s exec:$hook\n\tx\n" {1..64} >large # takes half a megabyte in the log
	for i in {1..10}; do
		tpc-coord run --log log large >/dev/null
	done
	[ ! -e log/0/log/0000000000000001.wal ] # the log was compacted
	rm -f state/*
	run_tool tpc-coord run --log log --id payment plan
	[ "$(ls state)" = '' ] || fail "it has run again" "$(show_run)"
}

@test "tpc-coord: transactions run concurrently in one log directory" {
	local pids=()

	for i in 1 2 3; do
		HOOK_MEET=6 tpc-coord run --log log --id "g$i" plan &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid"
	done
	assert_equal "$(find state -name '*.g?' | wc -l)" 6
	run_tool tpc-coord list --log log
	assert_output_is ''
}

@test "tpc-coord: no participant is changed if the log cannot be written" {
	mkdir small
	mount -t tmpfs -o size=2m none small 2>/dev/null || skip_denied mounts
	run_tool tpc-coord run --log small/log plan
	assert_status 0
	rm state/*
	cat /dev/zero >small/rest 2>/dev/null || :
	run_tool tpc-coord run --log small/new plan
	assert_status 74
	[[ $stderr == *'no space left on device'* ]] || fail "$stderr"
	assert_no_output ls state
	run_tool tpc-coord run --log small/log plan # a hook must not prepare without its lock
	assert_status 1
	assert_stderr_has 'cannot write a lock in small/log/calls: no space left on device'
	assert_no_output ls state
	mkdir files
	printf '%s\n' 'files file:files' ' put copy plan' >files.plan
	run_tool tpc-coord run --log small/log files.plan # an existing log has preallocated space
	assert_status 0
	mount -o remount,ro small
	run_tool tpc-coord run --log small/log plan
	assert_status 77
	tpc-coord check --log small/log
	mount -o remount,rw small
	rm small/rest
	run_tool tpc-coord run --log small/log plan
	assert_status 0
}

@test "tpc-coord: a transaction needs one sync, and opening the log needs none" {
	needs_strace
	tpc-coord run --log log plan
	strace -f -o trace -e trace=fsync,fdatasync tpc-coord run --log log plan
	[ "$(grep -c 'sync(' trace)" = 1 ] || fail "$(grep 'sync(' trace)"
}

# If the sync of the decision fails, the outcome is unknown until another process reads the log.
@test "tpc-coord: a failed sync leaves an unknown outcome, which recovery resolves" {
	needs_strace
	tpc-coord run --log log plan
	rm state/*
	HOOK_TRACE='prepare:two error=EIO' run_tool tpc-coord run --log log --id lost plan
	assert_status 120
	assert_output_is $'lost\tunknown\tpending:one,two'
	run_tool tpc-coord recover --log log
	assert_status 0
	case $output in
	lost$'\tcommitted\t-') [ "$(ls state)" = $'one.lost\ntwo.lost' ] ;;
	lost$'\taborted\t-') [ "$(ls state)" = '' ] ;;
	*) fail "$output" ;;
	esac
}

@test "tpc-coord: compaction deletes old log files but keeps the retained names" {
	large_plan "$PWD" >large
	for i in $(seq 11); do
		tpc-coord run --log log --id "g$i" large >/dev/null
	done
	[ ! -e log/0/log/0000000000000001.wal ]
	run_tool tpc-coord run --log log --id g1 large
	assert_status 0
	[[ $stderr == *'the transaction already ran'* ]]
	assert_equal "$(tpc-coord list --all --log log | wc -l)" 11
}

# bats test_tags=slow,ci
@test "tpc-coord: a crash during compaction loses nothing" {
	needs_strace
	large_plan "$PWD" >large
	for i in $(seq 6); do
		tpc-coord run --log log --id "g$i" large >/dev/null
	done
	cat plan >>large
	for i in $(seq 7 11); do
		HOOK_TRACE='prepare:two signal=KILL' \
			run_tool tpc-coord run --log log --id "g$i" large
		assert_status 137
	done
	run_tool tpc-coord recover --log log
	assert_status 0
	run_tool tpc-coord check --log log
	assert_status 0
	# A killed process may have started the compaction before its decision.
	tpc-coord list --all --log log | grep '^g[0-9]*.committed' >committed
	assert_equal "$(grep -c '^g[1-6]	' committed)" 6
	assert_equal "$(find state -name '*.g*' | wc -l)" $((2 * $(wc -l <committed) - 12))
}

@test "tpc-coord: a log that was moved still recognizes its branches" {
	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id x plan
	mv log moved
	run_tool tpc-coord recover --log moved
	assert_output_is $'x\tcommitted\t-'
	[ "$(ls state)" = $'one.x\ntwo.x' ] || fail "$(ls state)"
}

is_running()
{
	tpc-coord list --log log -t 0 | grep -q '^long.running'
}

@test "tpc-coord: an earlier outcome can be read while another process uses its log" {
	tpc-coord run --log log --id first plan
	HOOK_MEET=9 tpc-coord run --log log --id long plan >/dev/null 2>&1 &
	wait_until 60 is_running
	run_tool tpc-coord run --log log --id first -t 5 plan
	kill "$!"
	assert_status 0
	assert_output_is $'first\tcommitted\t-'
}

# leave_prepared COUNT: add COUNT orphaned branches of the first participant, modeled on its branch
# in transaction x.
leave_prepared()
{
	local branch i

	branch=$(cd state && echo tpc.*.0.x)
	for i in $(seq "$1"); do
		cp "state/$branch" "state/${branch%x}y$i"
	done
}

# A power failure can lose a begin record while the participants keep their prepared branches.
@test "tpc-coord: orphaned branches are rolled back and reported in one line" {
	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id x plan
	leave_prepared 20
	run_tool tpc-coord recover --log log
	assert_status 0
	assert_output_is $'x\tcommitted\t-'
	assert_stderr_has "/hook: rolled back orphaned branches: 20"
	assert_equal "$(wc -l <<<"$stderr")" 1
	assert_equal "$(ls state)" $'one.x\ntwo.x'
}

@test "tpc-coord: recovery uses rollback-many, and rollback for the branches that it skips" {
	mv hook single
	cat >hook <<-'END'
		#!/bin/sh
		echo "$1" >>"$HOOK_DIR/../calls"
		[ "$1" = rollback-many ] || exec "$HOOK_DIR/../single" "$@"
		while read -r id gid _; do
			[ "${gid%7}" = "$gid" ] || continue
			rm "$HOOK_DIR/$id"
			echo "$id"
		done
	END
	chmod +x hook
	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id x plan
	leave_prepared 100
	rm calls
	run_tool tpc-coord recover --log log
	assert_status 0
	assert_stderr_has 'orphaned branches: 100'
	assert_equal "$(ls state)" $'one.x\ntwo.x'
	[ "$(wc -l <calls)" -lt 30 ] || fail "$(sort calls | uniq -c)"
}

# bats test_tags=slow,ci
@test "tpc-coord: serve still uses rollback-many after the hook could not be started" {
	mv hook single
	cat >hook <<-'END'
		#!/bin/sh
		echo "$1" >>calls
		[ "$1" != list ] || ! rm once 2>/dev/null || chmod -x hook
		exec ./single "$@"
	END
	chmod +x hook
	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id x plan
	leave_prepared 50
	mv state waiting
	mkdir state
	mv waiting/*.x state
	tpc-coord recover --log log
	mv waiting/* state
	touch once
	start_serve --log log 2>served
	wait_until 60 grep -i 'permission denied' served
	chmod +x hook
	wait_until 60 grep rollback-many calls
	stop_serve
}

# The outcome of transaction x depends on an SQLite file that has been deleted.
@test "tpc-coord: resolve and forget work while serve is using the log" {
	needs_strace
	printf 'one exec:./hook\n\thello\nlite sqlite:lite.db\n\tselect 1\n' >asking
	: >lite.db
	tpc-coord run --log log --id first asking
	HOOK_TRACE='prepare:one signal=KILL' run_tool tpc-coord run --log log --id x asking
	assert_status 137
	rm lite.db state/one.first
	run_tool tpc-coord forget --unfinished --log log x
	assert_stderr_has 'the transaction is undecided'
	# shellcheck disable=SC2016
	printf '%s\n' '#!/bin/sh' '[ "$1" != commit ] || exec echo tpc-answer: heuristic-rollback' \
		'exec ./hook "$@"' >rebel
	chmod +x rebel
	printf 'one exec:./rebel\n\thello\n' >plan
	start_serve --log log 2>served
	tpc-coord begin --log log --id y plan
	run -123 tpc-coord commit --log log y
	run -1 tpc-coord resolve y abort --reason no --log log
	tpc-coord forget y --log log
	run -1 tpc-coord forget x --log log
	run_tool tpc-coord resolve x abort --reason 'the file is gone' --log log
	assert_status 0
	assert_output_is $'x\taborted\t-'
	assert_no_output find state -name '*.0.x'
	run_tool tpc-coord list --log log
	assert_output_is ''
	tpc-coord dump --log log | grep 'resolved.*the file is gone'
	grep "transaction resolved .*identity=uid:$UID detail=.x abort: the file is gone" served
	assert_equal "$(grep -c 'audit:' served)" 2 # refused requests have changed nothing
	stop_serve
	run_tool tpc-coord recover --log log
	assert_output_is ''
}

@test "tpc-coord: a name that an unreadable log might contain is not run again" {
	HOOK_MEET=9 tpc-coord run --log log --id long plan >/dev/null 2>&1 &
	wait_until 60 is_running
	tpc-coord run --log log --id second plan # uses log 1, because log 0 is busy
	kill "$!"
	wait "$!" || :
	mv log/1/log kept
	: >log/1/log
	run_tool tpc-coord run --log log --id second plan
	[[ $stderr == *'second: cannot search log 1: '* ]] || fail "$(show_run)"
	[ "$status" = 65 ]
	run_tool tpc-coord resolve --log log --reason test second commit
	[[ $stderr == *'cannot search log 1: '* ]] || fail "$(show_run)"
	tpc-coord run --log log plan # a generated name cannot be in use
	rm log/1/log
	mv kept log/1/log
	run_tool tpc-coord run --log log --id second plan
	assert_status 0
	[[ $stderr == *'the transaction already ran'* ]]
}

# on_old_log VERB ARGUMENT...: run tpc-coord on the copy "old", disguised as the original log.
on_old_log()
{
	local status=0

	cp -a log current
	restore_snapshot old
	tpc-coord "$1" --log log "${@:2}" || status=$?
	rm -r old
	cp -a log old
	restore_snapshot current
	rm -r current
	return "$status"
}

@test "tpc-coord: a stale copy of the log rolls nothing back, however often it is used" {
	tpc-coord run --log log --id a --keep-for 90d plan
	cp -a log old
	tpc-coord run --log log --id b plan
	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id c plan
	prepared=$(echo state/tpc.*.0.c)
	run -2 on_old_log orphans
	mv hook away
	for _ in 1 2 3; do
		run_tool on_old_log recover
		assert_status 75
	done
	mv away hook
	for _ in 1 2 3; do
		run_tool on_old_log recover
		assert_status 65
		[ -e "$prepared" ]
		run_tool on_old_log run --id c plan
		assert_status 65
	done
	tpc-coord recover --log log
	# No branch shows any more that the copy is stale. This one is of an epoch that it has.
	prepared=state/$(cd prepared && echo tpc.*.0.a)-later
	touch "$prepared"
	run -65 on_old_log recover
	rm "$prepared"
	on_old_log recover
	on_old_log run plan
}

# assert_copy_keeps_branch NAME: mark the copy "old" as stale, let the real log commit c, and use
# the copy until it has passed the epoch of c. Then let a committed branch of NAME reappear.
assert_copy_keeps_branch()
{
	local branch

	HOOK_KILL=commit:one run -137 tpc-coord run --log log --id c --keep-for 90d plan
	run -65 on_old_log recover
	tpc-coord recover --log log
	on_old_log recover
	for _ in 1 2 3; do
		on_old_log run plan
	done
	branch=$(cd prepared && echo tpc.*.0."$1")
	mv "state/one.$1" "state/$branch"
	run_tool on_old_log recover
	assert_status 65
	[ -e "state/$branch" ]
	on_old_log resolve --reason test --at exec:./hook "$branch" commit
}

@test "tpc-coord: a log that was stale rolls back no commit that it lacks, whatever its retention" {
	tpc-coord run --log log --id a plan
	cp -a log old
	tpc-coord run --log log --id b plan
	assert_copy_keeps_branch c
}

@test "tpc-coord: a log that was stale does not trust the aborts that it has presumed" {
	mv hook plain
	# shellcheck disable=SC2016 # the quoted text is a script
	printf '%s\n' '#!/bin/sh' \
		'[ "$1:$TPC_BRANCH" != prepare:one ] || [ -e old ] || cp -a log old' \
		'exec ./plain "$@"' >hook
	chmod +x hook
	tpc-coord run --log log --id a plan # the copy has its beginning, but not its commit
	on_old_log recover # nothing shows yet that it is a copy
	tpc-coord run --log log --id b plan
	assert_copy_keeps_branch a
}

# restore_with_x_undecided PLAN: leave "log" as an old copy that has x undecided, and a branch of a
# later process in the directory "late".
restore_with_x_undecided()
{
	mkdir late
	# shellcheck disable=SC2016 # the quoted text is a script
	printf '%s\n' '#!/bin/sh' 'HOOK_DIR=$PWD/late exec ./hook "$@"' >other
	chmod +x other
	sed s/hook/other/ plan >other.plan
	tpc-coord run --log log other.plan
	HOOK_LAST=prepare:two run -137 tpc-coord run --log log --id x "$1"
	cp -a log old
	cp -a state saved
	tpc-coord recover --log log
	tpc-coord run --log log other.plan
	HOOK_KILL=commit:one run -137 tpc-coord run --log log other.plan
	restore_snapshot old
	rm -r state
	mv saved state
}

@test "tpc-coord: an old copy of the log aborts a transaction only if an operator says so" {
	restore_with_x_undecided plan
	run -65 tpc-coord run --log log --id x plan
	ls state/tpc.*.1.x
	run tpc-coord list --log log
	assert_output_has $'x\tdamaged\t'
	run_tool tpc-coord resolve --log log --reason test x abort
	assert_status 0
	assert_output_is $'x\taborted\t-'
	assert_no_output ls state
}

@test "tpc-coord: serve lists a participant that has returned before it repeats a rollback" {
	printf '%s\n' 'two exec:./hook' ' world' >x.plan
	restore_with_x_undecided x.plan
	mv late/tpc.* state
	mv hook plain
	# The hook is down until the first attempt at the rollback.
	# shellcheck disable=SC2016 # the quoted text is a script
	printf '%s\n' '#!/bin/sh' '[ ! -e up ] || exec ./plain "$@"' \
		'[ "$1" != rollback ] || touch up' '[ "$1" = status ]' >hook
	chmod +x hook
	start_serve --log log --every 1h
	wait_until 60 is_x_in_doubt
	stop_serve
	ls state/tpc.*.x
}

@test "tpc-coord: no orphan is rolled back before a slow participant shows that the log is old" {
	restore_with_x_undecided plan
	tpc-coord forget --unfinished --log log x # its branches become orphans
	# The listing waits a moment for a wrong rollback.
	sed -i '1a timeout 0.5 sh -c "while ls state/tpc.*; do :; done" >/dev/null' other
	run -65 tpc-coord recover --log log
	ls state/tpc.*.0.x state/tpc.*.1.x
}

# Leave x undecided in a log that also knows the unrelated participant "bystander".
crash_beside_bystander()
{
	cp hook bystander
	sed s/hook/bystander/ plan | tpc-coord run --log log -
	HOOK_LAST=prepare:two run -137 tpc-coord run --log log --id x plan
}

# bats test_tags=slow,ci
@test "tpc-coord: run rolls back a crashed transaction although an unrelated participant hangs" {
	crash_beside_bystander
	printf '%s\n' '#!/bin/sh' 'exec tail -f /dev/null' >bystander
	run_tool tpc-coord run --log log plan
	assert_status 0
	assert_stderr_has 'x: recovered from an earlier process: aborted'
}

# The others may use up the connections of a server that they share.
@test "tpc-coord: recovery contacts the participants of a crashed transaction before the others" {
	needs_strace
	crash_beside_bystander
	strace -f -o trace -e trace=execve tpc-coord run --log log plan
	run grep -m 1 '"list"' trace
	assert_output_has /hook
}

is_x_in_doubt()
{
	tpc-coord outcome --log log x 2>&1 | grep 'its log is a copy'
}

@test "tpc-coord: the sweep of a waiting run does not forget damaged records" {
	needs_strace
	HOOK_KILL=commit:one run -137 tpc-coord run --log log --id flipped plan
	flip flipped 1
	flip flipped 1
	# A power failure leaves an orphan that locks the file, so the next run must sweep.
	mkdir files
	printf '%s\n' 'files file:files' ' put page plan' >files.plan
	cp -a log synced
	run -137 strace -f -o /dev/null -P page -e inject=?renameat,renameat2:signal=KILL \
		tpc-coord run --log log files.plan
	restore_snapshot synced
	run_tool tpc-coord run --log log -t 10m files.plan
	assert_status 0
	assert_stderr_has 'rolled back orphaned branches: 1'
	run tpc-coord list --log log
	assert_output_has $'\tdamaged\t'
}

@test "tpc-coord: serve and recover --every roll back the orphans of a power failure" {
	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id x plan
	leave_prepared 3
	tpc-coord serve --log log 3>&- &
	server=$!
	wait_until 20 is_all_ended
	stop_serve
	rm -r log
	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id x plan
	leave_prepared 3
	tpc-coord run --log log --id x plan
	mv hook away
	tpc-coord recover --every 0.05 --log log 2>printed 3>&- &
	server=$!
	wait_until 20 grep -q hook printed
	mv away hook
	wait_until 20 is_all_ended
}

@test "tpc-coord: serve rolls back the branches of an epoch that a power failure has lost" {
	tpc-coord run --log log plan
	cp -a log synced
	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id x plan
	run -1 is_all_ended
	restore_snapshot synced
	tpc-coord serve --log log 3>&- &
	server=$!
	wait_until 20 is_all_ended
	tpc-coord begin --log log --id y plan
	tpc-coord commit --log log y
}

# shellcheck disable=SC2016 # the quoted text is a script
@test "tpc-coord: a process that syncs no decision syncs its epoch" {
	needs_strace
	printf '%s\n' '#!/bin/sh' '[ "$1" = list ] && a=unsupported' \
		'echo "tpc-answer: ${a:-read-only}"' >hook
	tpc-coord run --log log plan
	strace -f -o trace -e trace=fsync,fdatasync tpc-coord run --log log plan
	[ "$(grep -c 'sync(' trace)" = 1 ] || fail "$(grep 'sync(' trace)"
}

is_all_ended()
{
	assert_no_output find state -name 'tpc.*'
}

@test "tpc-coord: orphans does not trust a log that has lost its records" {
	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id x plan
	rm log/0/log/*.wal
	run_tool tpc-coord orphans --log log
	assert_status 3
}

# The injected error is what a reader sees just before another process creates the log.
@test "tpc-coord: a log that is created while it is being read is not corrupt" {
	needs_strace
	tpc-coord run --log log --id first plan
	run_tool strace -o trace -P "$PWD/log/0/meta" -e inject=openat:error=ENOENT:when=1 \
		tpc-coord dump --log "$PWD/log"
	grep -q INJECTED trace
	assert_status 0
}

@test "tpc-coord: every reader reports a log that has lost its records" {
	local loss verb

	tpc-coord run --log log --id paid plan
	mv log/0 log/1 # so that run opens another log
	rm state/*
	for loss in log/1/log/*.wal log/1/log; do
		rm -r "$loss"
		for verb in 'run --id paid plan' 'outcome paid' list recover dump check; do
			# shellcheck disable=SC2086 # a verb with its arguments
			run_tool tpc-coord $verb --log log
			assert_status 65
			assert_stderr_has 'hint: see DAMAGED LOGS'
		done
		[[ $output == 1$'\tlost\t'* ]]
		run -3 tpc-coord orphans --log log
		run -3 tpc-coord orphans --log log --list
	done
	assert_no_output ls state
	mv log/1 damaged # as the manual says
	tpc-coord recover --log log
	tpc-coord run --log log --id new plan
}

# bats test_tags=slow,ci
@test "tpc-coord: every reader gets the truth while the owner adds or deletes segments" {
	local count verb

	compile_preload during_read
	large_plan "$PWD" >large
	tpc-coord run --log first --id paid plan
	rm state/*
	for count in 2 6; do # 2 start a segment, and 6 also delete the first
		for verb in 'run --id paid plan' 'outcome paid' 'list --all' orphans check dump; do
			rm -rf log written
			cp -a first log
			# shellcheck disable=SC2086 # a verb with its arguments
			run_tool during_read .wal "[ -e written ] || for i in \$(seq $count); do
				'$HOLDFAST_BIN/tpc-coord' run --log log large; done >written" \
				tpc-coord $verb --log log
			assert_status 0
			assert_equal "$(grep -c committed written)" $count
			assert_no_output ls state
			# shellcheck disable=SC2086
			assert_equal "$(cut -f -2 <<<"$output")" \
				"$(tpc-coord $verb --log log | cut -f -2)"
		done
	done
}

@test "tpc-coord: a log that cannot be looked up is not skipped" {
	local branch verb

	needs_strace
	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id x plan
	branch=$(cd state && echo tpc.*.0.x)
	for verb in recover check "resolve $branch abort --at exec:./hook --reason test"; do
		# shellcheck disable=SC2086 # a verb with its arguments
		run_tool strace -o trace -P "$PWD/log/0" -P "$PWD/log/0/meta" \
			-e inject=%file:error=EIO tpc-coord $verb --log "$PWD/log"
		assert_status 74
	done
	[ -e "state/$branch" ]
}

# lose_log_at_rename N [DELETE]: kill a commit before its Nth rename in b, and lose the log.
# Set branch.
lose_log_at_rename()
{
	needs_strace
	mkdir a b
	echo new | tee new >b/old
	printf '%s\n' 'a file:a' ' put x new' 'b file:b' " delete ${2-old}" \
		' put '{x,y}' new' >plan
	run -137 strace -f -o trace -P "$PWD/b" -e "inject=/renameat:signal=KILL:when=$1" \
		tpc-coord run --log log plan
	rm -r log/0
	branch=$(ls b/.tpc)
}

@test "tpc-coord: resolve --at finishes a partial commit of files, and does not abort it" {
	lose_log_at_rename 2
	run_tool tpc-coord resolve --log log --reason test --at file:b "$branch" abort
	assert_status 120
	assert_stderr_has 'commit has begun'
	run -66 tpc-coord resolve --log log --reason test --at file:a "$branch" commit
	tpc-coord resolve --log log --reason test --at file:b "$branch" commit
	assert_equal "$(echo b/*)" 'b/x b/y'
}

@test "tpc-coord: resolve --at aborts a branch that has installed no file, but reports a deletion" {
	local row

	for row in 120:old '120:old missing=ok' '0:absent missing=ok'; do
		lose_log_at_rename 1 "${row#*:}"
		run_tool tpc-coord resolve --log log --reason test --at file:b "$branch" abort
		assert_status "${row%:*}"
		[ -e b/old ] || assert_stderr_has 'old is already deleted'
		assert_no_output ls b/.tpc
		rm -r a b
	done
}

@test "tpc-coord: recover does not blame a participant for a lost log" {
	lose_log_at_rename 2
	run -65 tpc-coord run --log log plan
	run_tool tpc-coord recover --log log
	assert_status 65
	assert_stderr_has 'hint: see DAMAGED LOGS'
	[[ $stderr != *forget* ]]
}

@test "tpc-coord: the error for a corrupt or missing meta file refers to the manual" {
	local damage verb

	tpc-coord run --log log --id paid plan
	for damage in 'truncate -s 9' rm; do
		$damage log/0/meta
		for verb in 'run plan' 'outcome paid' list recover dump check; do
			# shellcheck disable=SC2086 # a verb with its arguments
			run_tool tpc-coord $verb --log log
			assert_status 65
			assert_stderr_has 'hint: see DAMAGED LOGS'
		done
	done
}

@test "tpc-coord: orphans reports a gap in the logs, unless it is given the participants" {
	local branch

	HOOK_KILL=commit:one run_tool tpc-coord run --log log --id x plan
	mkdir -m 700 log/1
	mv log/0 lost
	tpc-coord recover --log log # fills log/1
	run -3 tpc-coord orphans --log log
	run -3 tpc-coord orphans --log log --list
	assert_output_has 'log/0: the log is missing'
	run -0 tpc-coord orphans -t 60 --log log --list exec:./hook
	branch=$(cd state && echo tpc.*.0.x)
	assert_output_has "$branch"
	mkdir -m 700 log/0 # as the manual says
	tpc-coord recover --log log
	tpc-coord orphans --log log
}
