# shellcheck shell=bash
# What tests of locks share: `load ../../lib/lock` behind common, store and both_stores. Each test
# has a lock $k of its own.
# shellcheck disable=SC2016 # the command reads its variables

setup()
{
	setup_folder
	PATH=$HOLDFAST_BUILD/tests/lib:$PATH
	k=lock$BATS_TEST_NUMBER
}

# How many have a place in the queue, or hold the lock.
places()
{
	paxosctl get --prefix "holdfast/lock/$k"$'\t' | grep -c . || true
}

places_are()
{
	[ "$(places)" = "$1" ]
}

# Somebody else holds the lock until let_go.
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
