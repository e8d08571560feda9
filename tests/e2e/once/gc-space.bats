#!/usr/bin/env bats
# `once gc` gives the space of a local store back to the disk.

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	mkdir disk
	export HOLDFAST_STORE=local:$PWD/disk/store.db
}

teardown()
{
	end_jobs
	! mountpoint -q disk || umount --lazy disk # a killed batch leaves processes for a moment
}

used_kib()
{
	du -ck disk/store.db* | tail -n 1 | cut -f 1
}

# store_results PREFIX COUNT BYTES
store_results()
{
	seq "$2" | once each -q -j 8 --no-sync "$1" -- printf "%0$3d" >/dev/null
}

@test "gc: the store shrinks, and a lock, a watch and other results last" {
	local watcher holder

	once kept -- echo result
	store_results old 100 40000
	mkfifo gate
	dlock job -- sh -c 'touch held; cat gate' 3>&- &
	holder=$!
	paxosctl watch --now --count 2 color >seen 3>&- &
	watcher=$!
	paxosctl put color red
	wait_until 60 test -e held -a -s seen
	assert_compare "$(used_kib)" -gt 4000
	assert_equal "$(once gc --older 0 old/ 2>errors | wc -l)" 100
	[ ! -s errors ]
	assert_compare "$(used_kib)" -lt 1000
	assert_compare "$(stat -c %s disk/store.db)" -lt 100000
	run -75 dlock -n job -- true
	assert_equal "$(once kept -- echo result)" result
	paxosctl put color green
	wait "$watcher"
	echo >gate
	wait "$holder"
}

@test "gc: a few deletions leave the history for watches" {
	paxosctl put color red
	store_results old 3 10
	once gc --older 0
	assert_equal "$(paxosctl watch --from-rev 1 --count 1 color | cut -f 4)" red
}

@test "gc: it frees a disk that the store has filled" {
	mount -t tmpfs -o size=3m none disk 2>/dev/null || skip_denied mounts
	once kept -- echo result
	store_results small 300 10
	run ! store_results large 300 20000
	run ! sh -c 'cat /dev/zero >disk/rest'
	once gc --older 0 --crashed small/ >deleted
	assert_equal "$(wc -l <deleted)" 300
	once gc --older 0 --crashed large/
	assert_compare "$(used_kib)" -lt 1200
	assert_equal "$(once kept -- echo result)" result
	assert_equal "$(once new -- echo works)" works
}

@test "gc: it frees a full disk on which the store was offered a large value" {
	local bytes

	for bytes in 131000 255000; do
		mount -t tmpfs -o size=8m none disk 2>/dev/null || skip_denied mounts
		for key in old/{1..20}; do
			once --no-sync "$key" -- printf %060000d >/dev/null
		done
		# The first value causes a checkpoint, and the second almost causes another.
		printf %0135000d 1 | paxosctl put first
		printf %0100000d 1 | paxosctl put second
		run ! sh -c 'cat /dev/zero >disk/rest'
		printf "%0${bytes}d" 1 | paxosctl put third || assert_equal $? 74
		once gc --older 0 old/ >deleted
		assert_compare "$(used_kib)" -lt 1200
		umount disk
	done
}

# A store of more than 8 MiB is not rebuilt, but gets holes.
# bats test_tags=slow,ci
@test "gc: it frees a disk that has become full while a batch was filling the store's holes" {
	local batch

	mount -t tmpfs -o size=32m none disk 2>/dev/null || skip_denied mounts
	store_results kept 150 60000
	store_results old 50 60000
	once gc --older 0 old/ >deleted
	mkfifo gate
	# shellcheck disable=SC2016 # the item's shell expands it
	once each -q --no-sync new -c 'printf %060000d; [ "$1" != 12 ] || cat >held <>gate' \
		< <(seq 12) >/dev/null 3>&- &
	batch=$!
	wait_until 60 test -e held
	run ! sh -c 'cat /dev/zero >disk/rest'
	kill -KILL "$batch"
	once gc --older 0 kept/ >deleted
	assert_compare "$(used_kib)" -lt 3000
}

# A disk whose last blocks are reserved for root reports the same.
@test "gc: a disk that reports no free space, but has some, accepts writes to a long log" {
	needs_program sqlite3
	mount -t ramfs none disk 2>/dev/null || skip_denied mounts
	once kept -- echo result
	# The open transaction holds up the checkpoint.
	sqlite3 -readonly disk/store.db BEGIN 'SELECT count(*) FROM entries' \
		'.shell printf %0200000d 1 | paxosctl put large'
	assert_compare "$(paxosctl get large | wc -c)" -ge 200000
	assert_equal "$(once new -- echo works)" works
}

@test "gc: a disk that reports no free space, but has some, takes large values and keeps history" {
	mount -t ramfs none disk 2>/dev/null || skip_denied mounts
	paxosctl put color red
	store_results old 3 10
	once gc --older 0
	assert_equal "$(paxosctl watch --from-rev 1 --count 1 color | cut -f 4)" red
	printf %0400000d 1 | paxosctl put large
}
