#!/usr/bin/env bats
# Transactions over a folder and two hooks, while somebody dies or hangs: all of it happens or
# nothing, and the exit status says which.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/dies

setup()
{
	setup_folder
	mkdir state papers
	echo new >source
	export HOOK_DIR=$PWD/state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" hook
	printf '%s\n' 'one exec:./hook' ' hello' 'papers file:papers' ' put page source' \
		'two exec:./hook' ' world' >plan
}

# outcome GID: what the participants have; a mixture is a failure.
outcome()
{
	local there

	there=$(cd state && ls)
	case "$(ls papers)/$there" in
	page/one."$1"$'\n'two."$1") echo committed ;;
	/) echo aborted ;;
	*) fail "a mixture: $(ls papers state)" ;;
	esac
	rm -f state/* papers/page
}

# recovers GID OUTCOME: what is left after a crash ends so, and a second recovery finds nothing.
recovers()
{
	run_tool tpc-coord recover --log log
	assert_status 0
	assert_output_is "$1"$'\t'"$2"$'\t-'
	[ "$(outcome "$1")" = "$2" ]
	run_tool tpc-coord recover --log log
	assert_output_is ''
}

# run_with FAULT GID: under HOOK_FAULT
run_with()
{
	run_tool env "HOOK_$1" tpc-coord run --log log --gid "$2" plan
}

@test "tpc-coord: a coordinator that dies leaves all or nothing, wherever that is" {
	local fault gid

	tpc-coord run --log log --gid first plan # from now on the log knows the participants
	[ "$(outcome first)" = committed ]
	for fault in KILL=prepare:one KILL=list: LAST=prepare:two \
		KILL=commit:one LAST=commit:two; do
		gid=${fault/=/-}
		run_with "$fault" "$gid"
		assert_status 137
		case $fault in
		*commit*) recovers "$gid" committed ;;
		*) recovers "$gid" aborted ;;
		esac
	done
	# And one that dies while it recovers.
	run_with KILL=commit:one again
	run_tool env HOOK_KILL=commit:two tpc-coord recover --log log
	assert_status 137
	recovers again committed
}

# has_all COUNT: the hooks have done it so often, and the folder if the last one has committed.
has_all()
{
	local page=

	[ "$status" != 0 ] || page=papers/page
	[ "$(find state -name 'one.*' | wc -l)/$(find state -name 'two.*' | wc -l)" = "$1/$1" ] ||
		fail "$1 expected" "$(ls state)"
	[ -z "$(find state papers -name 'tpc.*')" ]
	[ "$(find papers -name page)" = "$page" ]
	rm -f papers/page
}

@test "tpc-coord: killed at any moment, a folder and two hooks agree" {
	dies_everywhere 5 x has_all
}

@test "tpc-coord: a decision that was written and not synced counts if it is whole" {
	strace -o trace true 2>/dev/null || skip 'nothing can be traced here'
	[ "$HOLDFAST_MODE" = release ] || skip 'sanitizers do not want to be traced'
	tpc-coord run --log log --gid first plan
	[ "$(outcome first)" = committed ]
	run_with 'TRACE=prepare:two signal=KILL' whole
	assert_status 137
	recovers whole committed
	run_with 'TRACE=prepare:two signal=KILL' torn
	assert_status 137
	at=$(grep -obUa torn log/0/log/*.wal | tail -n 1 | cut -d : -f 1)
	printf X | dd of="$(echo log/0/log/*.wal)" bs=1 seek="$at" conv=notrunc status=none
	recovers torn aborted
}

@test "tpc-coord: a vote that is lost is none, and a commit is asked for until it is done" {
	run_with LOSE=prepare:two vote
	assert_status 1
	[ "$(outcome vote)" = aborted ]
	rm lost
	run_with LOSE=commit:two commit
	assert_status 0
	[ "$(outcome commit)" = committed ]
	touch state/down
	run_tool tpc-coord run --log log --gid down -t 2 plan
	assert_status 0
	[[ $output == down$'\tcommitted\t'*one* ]] || fail "$(show_run)"
	run_tool tpc-coord recover --log log -t 0.1
	assert_status 75
	rm state/down
	recovers down committed
}

@test "tpc-coord: what a participant has lost behind its vote is a mixed outcome" {
	printf '#!/bin/sh\nrm papers/.tpc/tpc.*\n' >thief
	chmod +x thief
	printf 'thief saga:./thief\n x\n' >>plan
	run_tool tpc-coord run --log log --gid x plan
	assert_status 123
	assert_stderr_has 'did not follow the decision: papers'
}

# start_one N: a transaction with names of its own, killed after a random time or never.
start_one()
{
	local code=0 after

	after=$(printf '0.%03d' $((RANDOM % 400 + 5)))
	printf '%s\n' 'one exec:./hook' ' hello' 'papers file:papers' " put page.$1 source" \
		'two exec:./hook' ' world' >"plan.$1"
	{
		timeout -s KILL "$after" tpc-coord run --log log --gid "$1" "plan.$1" || code=$?
		echo "$code" >"status.$1"
	} >"out.$1" 2>&1 &
}

# COUNT=500 runs more of them, and SEED repeats the times.
@test "tpc-coord: coordinators that are killed at any time leave no mixture" {
	local count=${COUNT:-30} i there

	RANDOM=${SEED:-$$}
	for ((i = 0; i < count; i++)); do
		start_one "$i"
		((i % 4 < 3)) || wait
	done
	wait
	run_tool tpc-coord recover --log log
	assert_status 0
	[ "$(find state papers -name 'tpc.*')" = '' ]
	for ((i = 0; i < count; i++)); do
		there=$(find state papers -name "*.$i" | wc -l)
		case "$(cat "status.$i")/$there" in
		0/3 | 1/0 | 137/0 | 137/3) ;;
		*) fail "SEED=${SEED:-$$}, $i: $there of 3" "$(cat "out.$i" "status.$i")" ;;
		esac
	done
	run_tool tpc-coord orphans --log log
	assert_status 0
}

@test "tpc-coord: the next transaction finishes what a dead process has left" {
	run_with KILL=commit:one left
	assert_status 137
	rm -f papers/page
	run_tool tpc-coord run --log log --gid next plan
	assert_status 0
	assert_stderr_has 'left: recovered from an earlier process: committed'
	[ "$(ls state)" = $'one.left\none.next\ntwo.left\ntwo.next' ] || fail "$(ls state)"
}

@test "tpc-coord: a terminal shows who is waited for" {
	touch state/down
	script -qec 'tpc-coord run --log log --gid slow -t 1.2 plan' /dev/null >shown </dev/null
	grep -q 'slow: waiting for .*one commit' shown || fail "$(cat -v shown)"
}

# with_clock COMMAND...: its clock stands an hour earlier once the file `old` exists.
with_clock()
{
	OLD_CLOCK=$PWD/old LD_PRELOAD=$PWD/old_clock.so run_tool "$@"
}

@test "tpc-coord: a clock that is set back changes no outcome" {
	compile_preload old_clock
	run_with KILL=commit:one x
	assert_status 137
	touch old
	with_clock tpc-coord list --log log
	[[ $output == x$'\tcommitting\t0\t'* ]] || fail "$(show_run)"
	with_clock tpc-coord recover --log log
	assert_output_is $'x\tcommitted\t-'
	[ "$(outcome x)" = committed ]
	with_clock tpc-coord run --log log --gid x plan
	assert_output_is $'x\tcommitted\t-'
	# And in the middle of a transaction.
	rm old
	printf '#!/bin/sh\ntouch old\n' >set_back
	chmod +x set_back
	printf 'clock saga:./set_back\n x\n' >>plan
	with_clock tpc-coord run --log log --gid y -t 20s plan
	assert_status 0
	[ -e old ]
	[ "$(outcome y)" = committed ]
}

@test "tpc-coord: a hook that knows what became of its part is believed after a crash" {
	run_with KILL=commit:one x
	rm state/tpc.*.0.x
	echo aborted >state/said.one
	run_tool tpc-coord recover --log log
	assert_status 123
	assert_output_is $'x\tmixed\t-'
	assert_stderr_has 'did not follow the decision: one'
}

@test "tpc-coord: a participant that is gone does not keep the others waiting" {
	printf '%s\n' 'one exec:./hook' ' hello' 'gone exec:./other' ' world' >plan
	cp hook other
	run_with KILL=commit:one x
	assert_status 137
	rm other
	run_tool tpc-coord recover --log log
	assert_status 75
	assert_output_is $'x\tcommitted\tpending:gone'
	[ -e state/one.x ]
	tpc-coord forget x --unfinished --log log
	run_tool tpc-coord list --log log
	assert_output_is ''
}
