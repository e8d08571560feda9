#!/usr/bin/env bats
# A tool loads the libraries that it cannot do without before it changes anything, and a daemon
# before it is ready.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db STATE_DIRECTORY=$PWD/state
}

teardown()
{
	end_jobs
}

# refuses_without PATTERN TOOL ARG...: assert that the call fails with 69 and creates no file if the
# libraries whose names start with PATTERN cannot be loaded.
refuses_without()
{
	local hidden name before

	hidden=$(mktemp -d "$BATS_FILE_TMPDIR/lib.XXXXXX")
	grep -aoE "$1[-_a-z0-9]*\.so\.[0-9.]+" "$HOLDFAST_BIN/$2" | while read -r name; do
		: >"$hidden/$name" # the loader stops at a file that it cannot load
	done
	before=$(find . ! -name 'separate-stderr*' | sort)
	run_tool timeout 60 env LD_LIBRARY_PATH="$hidden" "${@:2}" </dev/null 3>&- 4>&-
	assert_status 69
	[[ $stderr =~ $1.*'is not installed (Debian: ' ]] || fail "$(show_run)"
	assert_equal "$(find . ! -name 'separate-stderr*' | sort)" "$before"
}

@test "without a required library, ckcheck and hashring write no file" {
	local library

	mkdir tree
	echo data >tree/file
	for library in libisal libnettle libunistring libz; do
		refuses_without $library ckcheck sum -r -o SUMS tree
		refuses_without $library ckcheck update SUMS tree
		refuses_without $library ckcheck protect tree/file
	done
	refuses_without libisal ckcheck sum -a crc32 tree/file
	refuses_without libnettle hashring node --ring ring add a
}

@test "without a required library, no command runs and no store is created" {
	refuses_without libnettle once key -- touch ran
	refuses_without libnettle once each key -- touch ran
	refuses_without libuv hbmon run --spool spool --to "127.0.0.1:$(free_port)" job -- touch ran
	refuses_without 'lib(ll)?http' dlock -s "http://127.0.0.1:$(free_port)" name -- touch ran
}

@test "without ISA-L, dcount reserves no block and rpc sends no call" {
	dcount incr first 2>/dev/null
	refuses_without libisal dcount next --block 10 --file block name
	assert_equal "$(dcount next name)" 1
	echo "touch '$PWD/ran'; echo done" >run
	mkfifo ready
	rpc serve --config /dev/null --listen unix:socket -m run="sh '$PWD/run'" \
		--ready-fd 9 9>ready 3>&- 4>&- &
	read -r _ <ready
	refuses_without libisal rpc call unix:socket run
	assert_equal "$(rpc call unix:socket run)" 'done'
}

@test "a daemon does not start without a library that only a later request would need" {
	refuses_without libpcre2 rpc serve --config /dev/null --listen unix:socket -m run=true
	refuses_without libpcre2 hbmon watch --config /dev/null --listen "127.0.0.1:$(free_port)"
	refuses_without libnettle tpc-coord serve --config /dev/null --log log
	TMPDIR=$PWD refuses_without libcrypt paxosd --dev 1
}
