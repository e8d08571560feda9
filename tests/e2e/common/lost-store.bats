#!/usr/bin/env bats
# What is held open and found by its name: somebody removes or replaces it, as cleaners of /tmp do.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the shell that reads them

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member

teardown()
{
	kill_all
}

setup()
{
	setup_folder
	export HOLDFAST_STORE=local:$PWD/store.db
}

# holder: takes the lock x, and goes on until it is ended.
holder()
{
	dlock x -- sh -c 'echo >held; exec tail -f /dev/null' 2>err &
	holder=$!
	wait_until 10 test -s held
}

# ends PID STATUS: soon, and so.
ends()
{
	local code=0

	wait_until 10 has_ended "$1"
	wait "$1" || code=$?
	[ "$code" = "$2" ] || fail "expected status $2, not $code"
}

has_ended()
{
	! kill -0 "$1" 2>/dev/null
}

@test "lost store: whoever holds a lock ends its command when a file of the store is removed" {
	local file

	for file in store.db store.db-wal store.db-shm store.db-made; do
		rm -f held store.db*
		holder
		rm "$file"
		ends "$holder" 121
		grep -q "lock was lost, and the command was terminated: $PWD/$file was removed" err
	done
}

@test "lost store: who waits for a lock does not enter, and says why" {
	holder
	dlock x -- touch entered 2>waiter &
	pid=$!
	wait_until 10 sh -c 'dlock list x | grep -q wait'
	mkdir old
	mv store.db* old
	ends "$pid" 74
	[ ! -e entered ]
	grep -q 'store.db was removed while in use' waiter
	ends "$holder" 121
}

@test "lost store: one that is made in a folder that the system empties gets a warning" {
	local dir=/tmp/holdfast-test-$BASHPID

	mkdir -m 755 "$dir"
	run_tool dcount incr -s "local:$dir/store.db" x
	rm -r "$dir"
	assert_status 0
	assert_stderr_has 'the system cleans /tmp periodically'
	run_tool dcount incr x
	assert_stderr_is ''
}

@test "lost store: a guard that waited for a removed file takes the new one" {
	mkfifo go
	dlock guard seen 5 -- sh -c 'echo >held; cat go' &
	pid=$!
	wait_until 10 test -s held
	dlock guard seen 6 -- true &
	other=$!
	# It sleeps in flock(2): the file is locked, and somebody waits.
	wait_until 10 grep -q -- '-> FLOCK .*'" $other " /proc/locks
	rm seen
	echo >go
	wait "$pid"
	wait "$other"
	run -121 dlock guard seen 5 -- true
}

@test "lost store: a member whose folder was moved away ends" {
	start -d data
	mv data old
	ends "$pid" 74
	grep -q 'the data directory was removed or replaced' log
}

# flip FILE BYTE: its lowest bit.
flip()
{
	local old

	old=$(od -An -tu1 -j "$2" -N 1 "$1")
	# shellcheck disable=SC2059 # the format is the byte
	printf "\\x$(printf %x $((old ^ 1)))" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}

@test "lost store: a damaged one is refused until its command mends it" {
	local file

	for file in store.db-wal store.db; do
		dcount incr x
		dcount incr x
		if [ "$file" = store.db ]; then
			sqlite3 store.db 'PRAGMA wal_checkpoint(TRUNCATE)' || skip 'no sqlite3 here'
			flip store.db $(($(stat -c %s store.db) - 30))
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
	printf '%020d\n' 7 >seen # as it was written before it had a sum
	run -121 dlock guard seen 6 -- touch ran
	dlock guard seen 7 -- true
}
