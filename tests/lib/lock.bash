# shellcheck shell=bash
# Helpers for lock tests. Each test has its own lock, named $k. Load it after common, store and
# both_stores: `load ../../lib/lock`.
# shellcheck disable=SC2016 # the command expands its own variables

setup()
{
	setup_directory
	PATH=$HOLDFAST_BUILD/tests/lib:$PATH
	k=lock$BATS_TEST_NUMBER
}

# Print the number of processes that hold the lock or wait for it.
places()
{
	paxosctl get --prefix "holdfast/lock/$k"$'\t' | grep -c . || true
}

places_are()
{
	[ "$(places)" = "$1" ]
}

# Hold the lock in another process until let_go is called.
hold()
{
	mkfifo wake
	dlock -T 30s "$k" -- sh -c 'echo "$DLOCK_TOKEN" >held; read -r x <wake' &
	holder=$!
	wait_until 60 test -s held
}

let_go()
{
	echo >wake
	wait "$holder"
}
