#!/usr/bin/env bats
# Limits the system calls, syncs and shared libraries of the calls that scripts make most often.
# call_cost.awk says what is counted. Each limit on system calls is about a fifth above the count on
# Debian 12, which leaves room for other versions of glibc and SQLite.

bats_require_minimum_version 1.5.0
load ../../lib/common

COST=$HOLDFAST_SOURCE/tests/lib/call_cost.awk

setup()
{
	setup_directory
	needs_strace
	export HOLDFAST_STORE=local:$PWD/store.db
	seq 1000 >small
	hold_clock_until never true # compile its library here, where a failure is not ignored
}

teardown()
{
	end_jobs
}

# costs CALLS SYNCS 'LIBRARY...' TOOL ARG...: assert that a call succeeds within these limits, and
# loads no other library than these and libc. No timer expires, however slow the host is.
costs()
{
	local traces cost library

	traces=$(mktemp -d traces.XXXXXX)
	hold_clock_until never strace -ff -y -o "$traces/trace" -E LD_LIBRARY_PATH "${@:4}" \
		</dev/null >>output 2>errors || fail "${*:4} has failed: $(<errors)"
	mapfile -t cost < <(awk -v tool="$4" -f "$COST" "$traces"/*)
	echo "${*:4}: ${cost[0]} system calls, ${cost[1]} syncs, ${cost[*]:2}"
	assert_compare "${cost[0]}" -gt 0
	assert_compare "${cost[0]}" -le "$1"
	assert_compare "${cost[1]}" -le "$2"
	[[ " ${cost[*]:2} " == *' libc '* ]] || fail 'the trace shows no library'
	for library in "${cost[@]:2}"; do
		[[ " libc $3 " == *" $library "* ]] || fail "$library was loaded"
	done
}

create_store()
{
	dcount incr first >/dev/null 2>&1
}

# Without the SHA extensions of the processor, ckcheck also starts libcrypto.
@test "short calls: ckcheck sum and check of a small file" {
	costs 80 0 'libnettle libcrypto' ckcheck sum small
	sha256sum small >SUMS
	costs 120 0 'libnettle libcrypto' ckcheck check SUMS
}

@test "short calls: hashring map" {
	costs 40 0 'libm libyaml' hashring map -N a,b,c small
}

@test "short calls: once try and hbmon until" {
	costs 145 0 '' once try --retries 5 --time-limit 60s -- /bin/echo
	costs 110 0 libm hbmon until --wait 60s -- /bin/echo
}

@test "short calls: small output of once try and hbmon until creates no file" {
	strace -f -o trace -e trace=openat once try --retries 1 -- echo a </dev/null >output
	strace -f -A -o trace -e trace=openat hbmon until -- echo b >>output
	assert_file_is output $'a\nb'
	run -1 grep O_TMPFILE trace
}

@test "short calls: dlock, dcount and paxosctl on a local store" {
	create_store
	costs 300 0 'libm libsqlite' dlock name -- /bin/echo
	costs 195 2 'libm libsqlite' dcount incr name
	costs 190 2 'libm libsqlite' paxosctl put name value
	costs 170 0 'libm libsqlite' paxosctl get name
}

@test "short calls: a first once KEY, and its replay" {
	create_store
	costs 380 4 'libm libsqlite libnettle' once key -- /bin/echo
	costs 180 0 'libm libsqlite libnettle' once key -- /bin/echo
}

@test "short calls: rpc call" {
	mkfifo ready
	STATE_DIRECTORY=$PWD/state rpc serve --config /dev/null --listen unix:socket -m hello=echo \
		--ready-fd 9 9>ready 3>&- 4>&- &
	read -r _ <ready
	costs 115 0 'libuv libisal' rpc call unix:socket hello
}
