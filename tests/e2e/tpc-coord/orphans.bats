#!/usr/bin/env bats
# Which prepared branches count as orphans if their transactions begin or end during a listing, or
# if their decisions are in doubt. The participants are hooks.
# shellcheck disable=SC2154 # set by run
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/store

# The hook logs each call in the file "calls". If the script "before-VERB" or "after-VERB" exists,
# the next such call deletes it and runs it, before or after it does its own work.
setup()
{
	setup_directory
	mkdir state
	write_await
	export HOOK_DIR=$PWD/state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" participant
	cat >hook <<-'END'
		#!/bin/sh
		cd "$HOOK_DIR/.." || exit 1
		echo "$1 $2" >>calls
		! mv "before-$1" "script.$$" 2>/dev/null || . "./script.$$"
		./participant "$@"
		! mv "after-$1" "script.$$" 2>/dev/null || . "./script.$$"
	END
	chmod +x hook
	printf 'one exec:./hook\n\thello\ntwo exec:./hook\n\tworld\n' >plan
}

teardown()
{
	touch "$BATS_TEST_TMPDIR/ended"
	rm -f "$HOOK_DIR/down"
	end_jobs
}

# has_calls VERB COUNT: succeed if the hook has had at least this many such calls.
has_calls()
{
	assert_compare "$(grep -c "^$1 " calls)" -ge "$2"
}

# Wait until serve has begun two more sweeps, so that every earlier one has ended.
await_sweeps()
{
	wait_until 60 has_calls list $(($(grep -c '^list ' calls) + 2))
}

# Make the next listing wait for the file "list", and then its end for the file "end".
hold_listing()
{
	printf '%s\n' 'echo >held; bash await list; ./participant list' \
		'echo >listed; bash await end; exit' >new
	mv new before-list
	wait_until 60 test -s held
}

# Let serve start to commit the transaction x, and keep its branches prepared.
start_commit()
{
	touch state/down
	tpc-coord begin --log log --id x -t 10m plan
	tpc-coord commit --log log x 3>&- &
	client=$!
	wait_until 60 test -e blocked
}

# Finish that commit after the held listing has shown its branches, but before the listing ends.
# Assert that each branch is committed only once.
finish_commit()
{
	echo >list
	wait_until 60 test -s listed
	rm state/down
	wait "$client" || assert_equal $? 75 # serve replies after two seconds at the latest
	wait_until 60 assert_no_output tpc-coord list --log log
	echo >end
	await_sweeps
	assert_equal "$(grep -c '^commit .*\.x$' calls)" 2
}

@test "tpc-coord serve: a transaction that ends during a sweep is no orphan" {
	start_serve --log log --every 0.05 -t 10m
	start_commit
	await_sweeps
	hold_listing
	finish_commit
}

@test "tpc-coord serve: a transaction that begins and ends during a sweep is no orphan" {
	start_serve --log log --every 0.05 -t 10m
	tpc-coord commit --log log "$(tpc-coord begin --log log -t 10m plan)"
	hold_listing
	ln -s hook alias # a new transaction would wait for the listing of its own address
	sed -i s/hook/alias/ plan
	start_commit
	finish_commit
}

# branch_of NAME: print the ID of the first branch of a transaction that has been prepared.
branch_of()
{
	sed -n "s/^prepare \(.*\.0\.$1\)$/\1/p" calls
}

# Start a transaction, and keep its branches prepared.
start_run()
{
	rm -f blocked
	touch state/down
	tpc-coord run --log log -t 10m plan 3>&- &
	client=$!
	wait_until 60 test -e blocked
}

@test "tpc-coord orphans: a branch that the log lacks is reported, even while the log is in use" {
	local name

	for name in a b; do
		tpc-coord run --log log --id "$name" plan
	done
	for name in a b; do
		touch "state/$(branch_of "$name")-lost"
	done
	run -2 tpc-coord orphans -t 10m --log log
	assert_output_has '2 branches without a transaction'
	start_run
	run -2 tpc-coord orphans -t 10m --log log
	assert_output_has "$(branch_of a)-lost"
}

# finds_no_orphan_while COMMAND...: start a check. After it has read the logs, and before it lists
# the branches, run COMMAND.
finds_no_orphan_while()
{
	local check

	echo 'echo >held; bash await list' >before-list
	tpc-coord orphans -t 10m --older 1h --log log 3>&- &
	check=$!
	wait_until 60 test -s held
	"$@"
	echo >list
	assert_job_status "$check" 0
}

@test "tpc-coord orphans: a transaction that serve begins during the check is no orphan" {
	start_serve --log log --every 1h
	tpc-coord commit --log log "$(tpc-coord begin --log log -t 10m plan)"
	finds_no_orphan_while start_commit
}

@test "tpc-coord orphans: the branches of a log that is created during the check are no orphans" {
	start_serve --log log --every 1h # occupies the first log
	tpc-coord commit --log log "$(tpc-coord begin --log log -t 10m plan)"
	finds_no_orphan_while start_run
	[ -d log/1 ]
}

@test "tpc-coord orphans: a log that loses its records while it is in use explains no branch" {
	start_run
	rm log/0/log/*.wal
	run -2 tpc-coord orphans -t 10m --log log exec:./hook
}

@test "tpc-coord orphans: a new log in its place does not hide the branch of a lost one" {
	local name

	for name in a b; do
		tpc-coord run --log log --id "$name" plan
	done
	mv log/0 lost
	for name in c d; do
		tpc-coord run --log log --id "$name" plan
	done
	touch "state/$(branch_of a)"
	run -2 tpc-coord orphans -t 10m --log log
	assert_output_has "$(branch_of a)"
}

@test "tpc-coord orphans --store: a branch that appears between its two listings is no orphan" {
	start_store paxosd
	tpc-coord run --log log --id a plan
	tpc-coord run --log log --id b plan
	touch "state/$(branch_of a)"
	echo "touch state/$(branch_of b)" >after-list
	run -0 tpc-coord orphans -t 10m --store "$store_url" --older 0s --list exec:./hook
	assert_output_has "$(branch_of a)"
	[[ $output != *"$(branch_of b)"* ]]
	[ ! -e after-list ]
}

@test "tpc-coord orphans --store: a branch whose record would have expired is critical" {
	start_store paxosd
	touch state/tpc.0123456789abcdef.1.1.1.0.x
	run -2 tpc-coord orphans -t 10m --store "$store_url" exec:./hook
	assert_output_has '1 branch without a transaction'
}

@test "tpc-coord: a branch with a heuristic outcome is not committed when it reappears" {
	printf 'one exec:./hook\n\thello\ntwo exec:./participant\n\tworld\n' >plan
	# shellcheck disable=SC2016 # expanded by the hook
	echo './participant rollback "$2"; exec echo "tpc-answer: heuristic-rollback"' \
		>before-commit
	run -123 tpc-coord run --log log --id x plan
	touch "state/$(branch_of x)"
	run -65 tpc-coord recover --log log
	[ -e "state/$(branch_of x)" ]
}
