#!/usr/bin/env bats
# Repair of a local store with --new-store. No failure may make a sequence repeat a number.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	mkdir z
	export HOLDFAST_STORE=local:$PWD/z/s.db
	dcount set n 5
}

# Damage a large value, so that the counter can still be read.
damage()
{
	head -c 300000 /dev/zero | paxosctl put big
	printf XXXX | dd of=z/s.db bs=1 seek=200000 conv=notrunc status=none
}

set_aside_count()
{
	find z -name 's.db-damaged-*[0-9]' | wc -l
}

@test "local repair: concurrent calls repair the store once" {
	local i pids=()

	damage
	for i in 1 2 3 4; do
		dcount incr --store-timeout 60s --new-store n >"out$i" &
		pids+=($!)
	done
	for i in "${pids[@]}"; do
		wait "$i"
	done
	assert_equal "$(sort out? | xargs)" '6 7 8 9'
	assert_equal "$(set_aside_count)" 1
}

# bats test_tags=slow,ci
@test "local repair: a repair that is killed at any step loses nothing and can be repeated" {
	local call step

	needs_strace
	damage
	cp -a z saved
	for call in '/^rename' '/^unlink' fsync fdatasync; do
		for ((step = 1; ; step++)); do
			rm -r z
			cp -a saved z
			run strace -o trace -e "trace=$call" \
				-e "inject=$call:signal=KILL:when=$step" \
				dcount get --new-store n
			[ "$status" != 0 ] || break
			assert_status 137
			run --separate-stderr dcount get n
			[[ $output = 5 || ($status = 74 && $stderr = *'repair was interrupted'*) ]]
			assert_equal "$(dcount incr --new-store n)" 6
			assert_equal "$(set_aside_count)" 1
		done
		((step > 1))
	done
}

@test "local repair: the directory is synced before the first rename, and around each main file's" {
	needs_strace
	damage
	strace -y -o trace -e 'trace=/^rename,fsync,fdatasync' dcount get --new-store n
	order=$(sed -nE 's|^fsync.*/z>.*|directory|p; s|^fdatasync.*/s.db-made>.*|marker|p
		s|^fdatasync.*/s.db-repair-wal>.*|new|p
		s|^rename[^"]*"[^"]*s.db(-repair)?",.*|main|p; s|^rename.*|other|p' trace | xargs)
	move='other other directory main directory'
	[[ $order = *"new directory marker $move $move marker"* ]] || fail "$order"
}

@test "local repair: calls are refused after a repair has run out of space" {
	head -c 300000 /dev/zero | paxosctl put a
	damage
	head -c 300000 /dev/zero | paxosctl put c
	run bash -c 'trap "" XFSZ; ulimit -f 100; dcount get --new-store n'
	[ "$status" != 0 ]
	run -74 dcount incr n
	assert_equal "$(dcount incr --new-store n)" 6
}

@test "local repair: a main file without the other files is refused" {
	mkdir early late
	cp z/s.db early
	head -c 300000 /dev/zero | paxosctl put big # causes a checkpoint
	cp z/s.db late
	for dir in early late early late; do
		run -74 --separate-stderr dcount incr -s "local:$dir/s.db" n
		assert_stderr_has 'its -wal and -made files are missing'
	done
	assert_equal "$(dcount incr --new-store -s local:late/s.db n)" 6
}

@test "local repair: a store in another format is set aside, but not another program's file" {
	rm z/s.db z/s.db-wal z/s.db-shm
	sqlite3 z/s.db 'CREATE TABLE log (entry)'
	cp z/s.db other.db
	run -65 dcount incr --new-store -s local:other.db n
	run -65 --separate-stderr dcount incr n
	assert_stderr_has '--new-store'
	assert_equal "$(dcount incr --new-store n)" 1
	cmp other.db z/s.db-damaged-*[0-9]
}

@test "local repair: root keeps the owner and mode of the files" {
	needs_root
	damage
	chown -R 65534 z
	chmod 640 z/*
	dcount incr --new-store n
	assert_equal "$(stat -c '%u %a' z/* | sort -u)" '65534 640'
	rm z/s.db
	run -69 --separate-stderr dcount incr n
	assert_stderr_has 'if the store was moved, update the configuration'
	dcount incr --new-store n
	assert_equal "$(stat -c '%u %a' z/* | sort -u)" '65534 640'
}

@test "local repair: a value is kept if reading it fails only once" {
	local step

	needs_strace
	yes kept | head -c 20000 >value
	paxosctl put large <value
	damage
	cp -a z saved
	# Find the last read from that value in a repair, and make it fail in a second one.
	strace -o trace -P "$PWD/z/s.db" -e trace=pread64 dcount get --new-store n
	step=$(grep -n kept trace | tail -n 1 | cut -d : -f 1)
	rm -r z
	mv saved z
	strace -o trace -P "$PWD/z/s.db" -e trace=pread64 -e "inject=pread64:error=EIO:when=$step" \
		dcount get --new-store n
	grep INJECTED trace
	assert_equal "$(paxosctl get large)" "$(<value)"
}
