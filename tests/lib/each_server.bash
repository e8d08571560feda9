# shellcheck shell=bash disable=SC2030,SC2031,SC2034 # the tests read the variables
# Runs the same cases against every available API server. Tests share the servers, so each prefixes
# its keys with its test number, $k. Load it after store.

setup_file()
{
	local kind

	STORES='' STORE_PIDS=''
	for kind in $(stores); do
		start_store "$kind" || return 1
		STORES+=" $store_url"
		STORE_PIDS+=" $store_pid"
	done
	export STORES STORE_PIDS
}

teardown_file()
{
	local pid

	for pid in $STORE_PIDS; do
		stop_store "$pid"
	done
}

setup()
{
	setup_directory
	k=$BATS_TEST_NUMBER
}

# on_each_server FUNCTION: run the case once per server. The output names the server, so that a
# failure can be attributed.
on_each_server()
{
	on_each_of "$STORES" "$@"
}

# on_each_store FUNCTION: like on_each_server, but also run the case on a local store.
on_each_store()
{
	on_each_of "$STORES local:$BATS_TEST_TMPDIR/store.db" "$@"
}

on_each_of()
{
	local all=$1

	shift
	for HOLDFAST_STORE in $all; do
		export HOLDFAST_STORE
		echo "store: $HOLDFAST_STORE"
		"$@"
	done
}

ctl()
{
	run --separate-stderr paxosctl "$@"
}
