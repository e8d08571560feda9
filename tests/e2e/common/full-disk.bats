#!/usr/bin/env bats
# A local store on a full disk. Operations that add data must fail with a clear error, and
# operations that free space must succeed.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	mkdir small
	mount -t tmpfs -o size=2m none small 2>/dev/null || skip_denied mounts
	export HOLDFAST_STORE=local:$PWD/small/store.db
}

teardown()
{
	if mountpoint -q small; then
		umount small
	fi
}

fill()
{
	! cat /dev/zero >small/rest 2>/dev/null
}

# Fill the disk, then write until the store refuses. The last block may have room for a few writes.
fill_store()
{
	local count=0

	fill
	while paxosctl put filled "$((++count))" 2>/dev/null; do
		((count < 100)) || fail 'it takes everything' || return 1
	done
}

@test "full: an operation that adds data exits 74 and has no effect" {
	paxosctl put color red
	fill_store
	for _ in 1 2 3; do
		run_tool paxosctl put color blue
		assert_status 74
		assert_stderr_has 'no space left on device'
	done
	run_tool dlock lock -- touch ran
	assert_status 74
	run_tool once key -- touch ran
	assert_status 74
	run_tool dcount incr counter
	assert_status 74
	[ ! -e ran ]
	rm small/rest
	paxosctl put color green
	paxosctl watch --from-rev 2 --count 2 color >seen
	assert_equal "$(cut -f 4 seen | paste -s)" $'red\tgreen'
}

# fails_as_full FILE ERROR: inject ERROR into writes to this file of the store, and assert that it
# is reported as a full disk.
fails_as_full()
{
	needs_strace
	paxosctl put color red
	run_tool strace -o trace -P "$PWD/small/$1" -e "inject=pwrite64:error=$2" \
		paxosctl put color blue
	assert_status 74
	assert_stderr_has 'no space left on device'
}

@test "full: an exceeded quota is reported as a full disk" {
	fails_as_full store.db-wal EDQUOT
	assert_equal "$(paxosctl get color)" red
}

# Another process can fill the disk before SQLite has recreated its WAL index.
@test "full: no space for the WAL index is reported as a full disk" {
	fails_as_full store.db-shm ENOSPC
}

@test "full: creating a store exits 74 on a full disk, and 77 on a read-only one" {
	local tool

	for tool in 'paxosctl get a' 'dcount incr a' 'dlock a -- true' 'dlock who a' \
		'once a -- true'; do
		rm -rf small/*
		fill
		# shellcheck disable=SC2086
		run_tool $tool
		assert_status 74
		rm small/rest
		mount -o remount,ro small
		# shellcheck disable=SC2086
		run_tool $tool
		assert_status 77
		mount -o remount,rw small
	done
}

# bats test_tags=slow
@test "full: keys, locks and results can still be deleted" {
	local key token

	for key in $(seq 40); do
		paxosctl put "k$key" "$key"
	done
	once key -- true
	token=$(dlock acquire --ttl 1h lock)
	fill_store
	for key in $(seq 40); do
		assert_equal "$(paxosctl del "k$key")" 1
	done
	dlock release lock "$token"
	once gc --older 0s
	assert_no_output once list
	assert_no_output -1 paxosctl get --prefix k
}

# bats test_tags=slow,ci
@test "full: a deletion that finally fails for lack of space has no effect" {
	local count=0 status=0

	seq 1000 1399 | xargs -P 2 -I {} paxosctl put k{} red
	fill_store
	while [ "$status" = 0 ]; do
		((++count < 400)) || fail 'it takes everything' || return 1
		paxosctl del "k$((999 + count))" >/dev/null 2>printed || status=$?
	done
	[ "$status" = 74 ]
	grep -q 'no space left on device' printed
	((count > 60)) || fail "the reserved space lasted for only $count deletions"
	assert_equal "$(paxosctl get "k$((999 + count))")" red
	rm small/rest
	assert_equal "$(paxosctl del "k$((999 + count))")" 1
}

@test "full: a small write succeeds after a large one has failed" {
	head -c 1000000 /dev/zero | tr '\0' x >large
	paxosctl put color red
	head -c 900000 /dev/zero >small/rest
	run_tool paxosctl put color <large
	assert_status 74
	paxosctl put color blue
}

@test "full: a store that is larger than the free space accepts the writes that fit" {
	local key

	head -c 100000 /dev/urandom | base64 -w 0 >large
	for key in 1 2 3 4; do
		paxosctl put "k$key" <large
	done
	for key in $(seq 40); do
		paxosctl put small "$key"
	done
	assert_equal "$(paxosctl get small)" 40
}
