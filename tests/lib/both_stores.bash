# shellcheck shell=bash
# For tests that run on a file of this host and on a server of the API if there is one:
# `load ../../lib/both_stores` behind common and store. The server is there for all tests of a file.
# shellcheck disable=SC2154 # store_url and store_pid are set by start_store

setup_file()
{
	STORE='' STORE_PID=''
	if [ -n "$(stores)" ]; then
		start_store "$(stores | head -n 1)" || return 1
		STORE=$store_url STORE_PID=$store_pid
	fi
	export STORE STORE_PID
}

teardown_file()
{
	[ -z "$STORE_PID" ] || stop_store "$STORE_PID"
}

# on_each_store FUNCTION: runs the case on both, in a folder of its own. What fails says where.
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
