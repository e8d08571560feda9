#!/usr/bin/env bats
# Files that are removed, replaced or corrupted while they are in use, for example by a /tmp
# cleaner.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member

teardown()
{
	kill_all
}

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
}

# Hold the lock x with a command that runs until it is terminated.
holder()
{
	dlock x -- sh -c 'echo >held; exec tail -f /dev/null' 2>err &
	holder=$!
	wait_until 30 test -s held
}

# ends PID STATUS: assert that the process soon exits with STATUS.
ends()
{
	local code=0

	wait_until 30 has_ended "$1"
	wait "$1" || code=$?
	[ "$code" = "$2" ] || fail "expected status $2, not $code"
}

has_ended()
{
	! kill -0 "$1" 2>/dev/null
}

# bats test_tags=slow,ci
@test "lost store: a lock holder terminates its command when a store file is removed" {
	local file

	for file in store.db store.db-wal store.db-shm store.db-made; do
		rm -f held store.db*
		holder
		rm "$file"
		ends "$holder" 121
		grep -q "lock was lost, and the command was terminated: $PWD/$file was removed" err
	done
}

@test "lost store: a waiter does not get the lock, and reports why" {
	holder
	dlock x -- touch entered 2>waiter &
	pid=$!
	wait_until 30 sh -c 'dlock list x | grep -q wait'
	mkdir old
	mv store.db* old
	ends "$pid" 74
	[ ! -e entered ]
	grep -q 'store.db was removed while in use' waiter
	ends "$holder" 121
}

@test "lost store: creating a store in a directory that the system cleans causes a warning" {
	local dir=/tmp/holdfast-test-$BASHPID

	mkdir -m 755 "$dir"
	run_tool dcount incr -s "local:$dir/store.db" x
	rm -r "$dir"
	assert_status 0
	assert_stderr_has 'the system cleans /tmp periodically'
	run_tool dcount incr x
	assert_stderr_is ''
}

@test "lost store: a guard that waited on a removed file switches to the new file" {
	mkfifo go
	dlock guard seen 5 -- sh -c 'echo >held; cat go' &
	pid=$!
	wait_until 30 test -s held
	dlock guard seen 6 -- true &
	other=$!
	# Wait until the second guard is blocked in flock(2).
	wait_until 30 grep -q -- '-> FLOCK .*'" $other " /proc/locks
	rm seen
	echo >go
	wait "$pid"
	wait "$other"
	run -121 dlock guard seen 5 -- true
}

@test "lost store: a member exits if its data directory is moved away" {
	start -d data
	mv data old
	ends "$pid" 74
	grep -q 'the data directory was removed or replaced' log
}

# flip FILE OFFSET: flip the lowest bit of one byte.
flip()
{
	local old

	old=$(od -An -tu1 -j "$2" -N 1 "$1")
	# shellcheck disable=SC2059 # the format is the byte to print
	printf "\\x$(printf %x $((old ^ 1)))" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}

@test "lost store: a corrupt store is refused until the suggested command repairs it" {
	local file

	for file in store.db-wal store.db; do
		dcount incr x
		dcount incr x
		if [ "$file" = store.db ]; then
			sqlite3 store.db 'PRAGMA wal_checkpoint(TRUNCATE)'
			flip store.db 2000 # the root page of the rows, which every call reads
		else
			flip store.db-wal 1200
		fi
		run_tool once x -- touch ran
		assert_status 74
		run_tool dlock x -- touch ran
		assert_status 74
		run_tool dcount incr x
		assert_status 74
		assert_stderr_has 'corrupt: '
		[ ! -e ran ]
		eval "${stderr##*part with: }"
		dcount incr x
	done
}

@test "lost store: a guard refuses a file with a flipped bit" {
	dlock guard seen 5 -- true
	flip seen 19
	run_tool dlock guard seen 5 -- touch ran
	assert_status 65
	assert_stderr_has 'corrupt'
	[ ! -e ran ]
}
