# Runs the recipes in examples/ that have no test elsewhere, and checks that every recipe has a
# test.
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store

@test "examples: every runbook has a test" {
	for file in "$HOLDFAST_SOURCE"/examples/*.sh; do
		grep -q "^@test \"examples: ${file##*/} " "$BATS_TEST_DIRNAME"/../*/*.bats ||
			fail "no test of ${file##*/}" || return 1
	done
}

@test "examples: a copy runs no program from a neighboring directory" {
	mkdir -p copy build/bin
	printf '#!/bin/sh\n: >planted\n' >build/bin/dlock
	chmod +x build/bin/dlock
	cp "$HOLDFAST_SOURCE/examples/one-at-a-time.sh" copy
	env -u HOLDFAST_BIN HOLDFAST_STORE="local:$PWD/store" copy/one-at-a-time.sh true
	[ ! -e planted ]
	run -1 grep -rw PATH= "$HOLDFAST_SOURCE/examples"
}

@test "examples: quickstart.sh resumes a script, runs a job once, finds damage, moves few keys" {
	mkdir -p tree/sub
	for i in $(seq 1 60); do echo "$i" >"tree/sub/$i"; done
	mkdir tmp
	TMPDIR=$PWD/tmp run -0 "$HOLDFAST_SOURCE/examples/quickstart.sh" tree
	assert_output_has 'in this order: migrate build build deploy'
	assert_output_has 'the job ran 1 time; hosts that have its result: 3'
	assert_output_has $'FAILED\tcopy'
	assert_output_has "keys that moved between other nodes: 0"
	[ "$(ls tmp)" = "" ]
}

@test "examples: quickstart.sh cleans up when its reader exits" {
	mkdir tmp
	exec 5> >(true)
	wait "$!"
	TMPDIR=$PWD/tmp "$HOLDFAST_SOURCE/examples/quickstart.sh" >&5 || true
	exec 5>&-
	[ "$(ls tmp)" = "" ]
}

@test "examples: quickstart.sh refuses a missing or empty directory" {
	run -66 "$HOLDFAST_SOURCE/examples/quickstart.sh" gone
	mkdir empty
	run -66 "$HOLDFAST_SOURCE/examples/quickstart.sh" empty
}

@test "examples: verify-mirror.sh lists the files to copy again" {
	local recipe=$HOLDFAST_SOURCE/examples/verify-mirror.sh

	mkdir -p origin/sub mirror tmp
	export TMPDIR=$PWD/tmp
	echo one >origin/a
	run -1 --separate-stderr "$recipe" origin mirror
	assert_output_is ./a
	echo two >origin/sub/b
	echo three >origin/sub/c
	cp -R origin/. mirror
	run -0 "$recipe" origin mirror
	assert_output_is ''

	echo twp >mirror/sub/b
	rm mirror/sub/c
	run -1 --separate-stderr "$recipe" origin mirror
	assert_output_is $'./sub/b\n./sub/c'

	# A mirror that cannot be checked must not look like one that only needs some files.
	run -66 "$recipe" origin unmounted
	run -64 "$recipe"
	[ "$(ls tmp)" = "" ]
}

@test "examples: keep-backup.sh detects damage in three files, and repairs it" {
	local recipe=$HOLDFAST_SOURCE/examples/keep-backup.sh backup=$PWD/monday

	mkdir monday
	seq 100000 >monday/orders
	seq 200000 >monday/customers
	echo 'workers = 8' >monday/settings
	"$recipe" write "$backup"
	run -0 "$recipe" scrub "$backup"
	assert_output_is '' # cron sends no mail

	# Simulate a bad sector, a truncated file and a lost file. Real damage preserves mtimes.
	touch -r monday/orders mtime
	dd if=/dev/urandom of=monday/customers bs=512 seek=100 count=1 conv=notrunc status=none
	truncate -s -1000 monday/orders
	touch -r mtime monday/customers monday/orders
	rm monday/settings
	for _ in 1 2 3; do
		run -1 "$recipe" scrub "$backup"
	done
	run -0 --separate-stderr "$recipe" repair "$backup"
	for file in settings orders customers; do
		assert_output_has $'REPAIRED\tmonday/'"$file"
	done
	BUDGET=100% run -0 "$recipe" scrub "$backup"
	assert_output_is ''
	run -64 "$recipe"
}

# log_event PROCESS TYPE OPERATION VALUE: append one event to the history with an atomic write.
log_event() {
	printf '%s\t%s\t%s\tregister\t%s\n' "$@" >>history
}

# register_client NUMBER locked|cached: alternate ten writes of unique values with ten reads.
register_client() {
	local i seen=
	for i in {1..10}; do
		log_event "$1" invoke write "$1.$i"
		flock lock sh -c "echo $1.$i >register"
		log_event "$1" ok write "$1.$i"
		log_event "$1" invoke read nil
		if [ "$2" = locked ] || [ -z "$seen" ]; then
			seen=$(flock -s lock cat register)
		fi
		log_event "$1" ok read "$seen"
	done
}

# record_history locked|cached: run five clients concurrently.
record_history() {
	local number pid clients=()
	rm -f history register
	for number in {1..5}; do
		register_client "$number" "$1" 3>&- &
		clients+=("$!")
	done
	for pid in "${clients[@]}"; do
		wait "$pid"
	done
}

@test "examples: check-history.sh detects stale cached reads, and accepts locked reads" {
	record_history locked
	run -0 "$HOLDFAST_SOURCE/examples/check-history.sh" history
	assert_output_is $'linearizable\t1 keys\t100 operations'
	record_history cached
	run -1 "$HOLDFAST_SOURCE/examples/check-history.sh" history register window.svg
	assert_output_has 'not linearizable'
	assert_output_has 'are drawn in window.svg'
	[ -s window.svg ]
	printf '0\tinvoke\tinc\tc\n0\tok\tinc\tc\n' >history
	run -0 "$HOLDFAST_SOURCE/examples/check-history.sh" history counter drawing.svg
	[ -s drawing.svg ]
	run -65 "$HOLDFAST_SOURCE/examples/check-history.sh" history
}

@test "examples: drain-node.sh lists the keys of the node, and refuses an unknown node" {
	printf 'hashring 1\nnode a weight=2\nnode b\nnode c\nnode d\n' >ring
	seq -f 'user:%g' 10000 >keys
	"$HOLDFAST_SOURCE/examples/drain-node.sh" ring c <keys >moves
	hashring grep --ring ring c <keys | cmp - <(cut -f 1 moves)
	[ "$(cut -f 2 moves | sort -u)" = c ]
	printf 'hashring 1\nnode a\nnode b\n' >ring
	run -64 "$HOLDFAST_SOURCE/examples/drain-node.sh" ring c </dev/null
	seq 1 100 >keys
	run -0 --separate-stderr "$HOLDFAST_SOURCE/examples/drain-node.sh" ring a <keys
	[ "$(cut -f 2,3 <<<"$output" | sort -u)" = $'a\tb' ]
}

@test "examples: one-at-a-time.sh continues when a host dies while it deploys" {
	local recipe=$HOLDFAST_SOURCE/examples/one-at-a-time.sh pids=() dying
	export HOLDFAST_STORE=local:$PWD/store.db
	"$recipe" sh -c ': >started; exec tail -f /dev/null' 2>/dev/null 3>&- &
	dying=$!
	wait_until 60 test -e started
	for host in b c; do
		# mkdir fails if another host is deploying.
		"$recipe" sh -c 'mkdir busy && rmdir busy && echo deployed' >"$host" &
		pids+=($!)
	done
	kill -KILL "$dying"
	for pid in "${pids[@]}"; do wait "$pid"; done
	[ "$(cat b c)" = $'deployed\ndeployed' ]
	run -7 "$recipe" sh -c 'exit 7'
}
