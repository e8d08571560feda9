# shellcheck shell=bash
# Runs test cases on a local store and on a paxosd that all tests of a file share. Load it after
# common and store: `load ../../lib/both_stores`.
# shellcheck disable=SC2154 # store_url and store_pid are set by start_store

setup_file()
{
	start_store paxosd || return 1
	export STORE=$store_url STORE_PID=$store_pid
}

teardown_file()
{
	[ -z "$STORE_PID" ] || stop_store "$STORE_PID"
}

# on_each_store FUNCTION: run the case on each store, in a separate directory. The output names the
# store, so that a failure can be attributed.
on_each_store()
{
	for HOLDFAST_STORE in "local:$BATS_TEST_TMPDIR/store.db" $STORE; do
		export HOLDFAST_STORE
		echo "store: $HOLDFAST_STORE"
		mkdir "case$((++case))" && cd "case$case" || return 1
		"$@"
		cd ..
	done
}
