#!/usr/bin/env bats
# The paxosctl verbs that work on the data directories of stopped members.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member
load ../../lib/store

teardown()
{
	kill_all
}

# Write a snapshot of a store with a few keys to the file `saved`, and set revision to its last
# revision.
save()
{
	start --data old
	paxosctl put a 1
	paxosctl put --ttl 1h leased 1
	revision=$(paxosctl put a 2)
	paxosctl snapshot saved
	finish
}

@test "paxosctl snapshot: warns if everyone can read the file" {
	start --data old
	run -0 --separate-stderr paxosctl snapshot saved
	[ -z "$stderr" ]
	chmod 644 saved
	run -0 --separate-stderr paxosctl snapshot saved
	assert_stderr_has 'saved has mode 644'
}

# Assert that no damaged download from HOLDFAST_STORE replaces a backup.
keeps_backup()
{
	local proxy fault

	head -c 1000000 /dev/urandom | paxosctl put --store-timeout 1m large
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/truncating_proxy.py" "$HOLDFAST_STORE" \
		>url 3>&- &
	echo "$!" >>pids
	wait_until 60 test -s url
	proxy=$(cat url)
	echo none >fault
	HOLDFAST_STORE=$proxy paxosctl snapshot saved
	paxosctl restore saved restored
	cp saved before
	for fault in bit empty last-line mid-line error disconnect; do
		echo "$fault" | tee fault
		HOLDFAST_STORE=$proxy run -69 --separate-stderr paxosctl snapshot saved
		assert_output_is ''
		[ -n "$stderr" ]
		cmp before saved
	done
}

# bats test_tags=slow,ci
@test "paxosctl snapshot: a damaged download fails, and does not replace the backup" {
	start --data old
	keeps_backup
}

# bats test_tags=slow,ci
@test "paxosctl snapshot: a damaged download from etcd does not replace the backup" {
	needs_program etcd
	start_store etcd
	echo "$store_pid" >>pids
	HOLDFAST_STORE=$store_url keeps_backup
}

@test "paxosctl restore: a new cluster has the keys, higher revisions, and the leases" {
	save
	run -0 --separate-stderr paxosctl restore saved new/
	IFS=$'\t' read -r name dir start_revision time <<<"$output"
	[ "$name $dir" = 'default new' ]
	assert_compare "$((EPOCHSECONDS - $(date -d "$time" +%s)))" -lt 600
	assert_stderr_has "restored the store as of ${time%Z}"
	[ "$start_revision" -gt $((revision + 1000000000)) ]
	start --data new
	assert_equal "$(paxosctl get --prefix '')" $'a\t2\nleased\t1'
	run -1 paxosctl get --revision "$revision" a
	assert_compare "$(paxosctl put a 3)" -gt "$start_revision"
	# A restored store can be saved and restored again. Each restore starts at a higher
	# revision.
	paxosctl snapshot again
	finish
	first=$(paxosctl restore again x | cut -f 3)
	second=$(paxosctl restore again y | cut -f 3)
	[ "$second" -gt "$first" ]
	start --data y
	assert_equal "$(paxosctl get a)" 3
}

# post PATH BODY [OPTION OF CURL...]
post()
{
	curl -sS -m 30 "$HOLDFAST_STORE/v3/$1" -d "$2" "${@:3}"
}

start_with_users()
{
	start "$@"
	post auth/user/add '{"name":"root","password":"a"}'
	post auth/user/grant '{"user":"root","role":"root"}'
	post auth/enable '{}' | grep -q header
	export HOLDFAST_USER=root:a
}

# bats test_tags=slow,ci
@test "paxosctl restore: users, leases and the results of once are preserved" {
	start_with_users --data old
	paxosctl put --ttl 1h leased 1
	kept=$(once nightly -- mktemp -u)
	HOLDFAST_USER='' run -77 paxosctl compact 2
	paxosctl compact 2
	token=$(post auth/authenticate '{"name":"root","password":"a"}' | jq -r .token)
	member=$(paxosctl member | cut -f 1)
	post maintenance/alarm \
		"{\"action\":\"ACTIVATE\",\"memberID\":\"$member\",\"alarm\":\"NOSPACE\"}" \
		-H "Authorization: $token"
	run -1 paxosctl alarm
	paxosctl snapshot saved
	finish
	paxosctl restore saved new
	paxosctl restore old other
	for dir in new other; do
		start --data "$dir"
		paxosctl alarm
		paxosctl put b 1
		assert_equal "$(paxosctl get leased)" 1
		assert_equal "$(once nightly -- mktemp -u)" "$kept"
		HOLDFAST_USER='' run -77 paxosctl get leased
		finish
	done
}

@test "paxosctl restore: --raise advances the sequences of dcount next" {
	start_with_users --data old
	dcount next invoice
	dcount next --id order orders
	dcount incr visits
	dcount next -s "$HOLDFAST_STORE?namespace=team" invoice
	paxosctl put -s "$HOLDFAST_STORE?namespace=team" plan '1 next'
	paxosctl snapshot saved
	finish
	run -0 --separate-stderr paxosctl restore saved again
	assert_stderr_has 'paxosctl accept-loss'
	run -0 --separate-stderr paxosctl restore --raise 1000 saved new
	run -74 --separate-stderr paxosctl restore --raise 9223372036854775807 saved far
	assert_stderr_has 'would overflow if raised'
	start --data new
	paxosctl accept-loss
	assert_equal "$(dcount next invoice)" 1002
	assert_equal "$(dcount next orders)" 1002
	assert_equal "$(dcount get visits)" 1
	assert_equal "$(dcount next -s "$HOLDFAST_STORE?namespace=team" invoice)" 1002
}

@test "paxosctl restore: --raise advances a sequence that other verbs have changed since" {
	local names=(set incr decr cas limit window reset) name

	start --data old
	for name in "${names[@]}"; do
		dcount next "$name"
	done
	dcount set set 50
	dcount incr incr
	dcount decr decr
	dcount cas cas 1 7
	dcount limit limit 5
	dcount limit --per 1h window 5
	dcount reset reset
	dcount set unused 50
	paxosctl snapshot saved
	finish
	paxosctl restore --raise 100 saved new
	start --data new
	assert_equal "$(printf '%s\n' "${names[@]}" unused | xargs -n 1 dcount get | xargs)" \
		'150 102 100 107 102 102 100 50'
}

@test "paxosctl restore: --raise continues after a key of the maximum size" {
	start --data old
	dcount next invoice
	paxosctl put "holdfast-ns/a/$(head -c 65522 /dev/zero | tr '\0' k)" v
	# The successor of this key is the end of the range of counters.
	paxosctl put "holdfast/count/$(head -c 65521 /dev/zero | tr '\0' '\377')" v
	paxosctl snapshot saved
	finish
	paxosctl restore --raise 100 saved new
	start --data new
	paxosctl accept-loss
	assert_equal "$(dcount next invoice)" 102
}

@test "paxosctl restore: --raise advances a negative sequence" {
	start --data old
	dcount set -- invoice -500
	assert_equal "$(dcount next invoice)" -499
	paxosctl snapshot saved
	finish
	paxosctl restore --raise 100 saved new
	start --data new
	paxosctl accept-loss
	assert_equal "$(dcount next invoice)" -398
}

@test "paxosctl verify and restore: report a quarantine mark with its reason" {
	save
	paxosctl verify old
	echo differs >old/quarantine
	run -1 paxosctl verify old
	[ "$output" = $'quarantine\tstore\t0\tquarantined: differs' ]
	run -0 --separate-stderr paxosctl restore old new
	assert_stderr_has 'old is quarantined, so its data may be wrong: differs'
	paxosctl verify new
	: >old/quarantine
	run -1 paxosctl verify old
	[ "$output" = $'quarantine\tstore\t0\tquarantined: unknown reason' ]
}

# restore_at DATE SOURCE DIR: restore with the clock at DATE, and set restored to the new revision.
restore_at()
{
	FIXED_CLOCK=$(date -d "$1" +%s) LD_PRELOAD=$PWD/fixed_clock.so \
		run -0 --separate-stderr paxosctl restore "$2" "$3"
	restored=$(cut -f 3 <<<"$output")
}

# Lua writes a number of more than 14 digits with an exponent.
@test "paxosctl restore: the revision follows the clock, and has at most 14 digits" {
	compile_preload fixed_clock
	save
	restore_at 2026-01-02 saved first
	[ "$restored" = 8640000000 ]
	restore_at 2057-01-01 first second
	[ "$restored" = 97830720000000 ]
	[[ $stderr != *clock* ]]

	restore_at 2026-01-02 second ahead
	[ "$restored" = 97831720000000 ]
	assert_stderr_has 'ahead of the clock'
	restore_at 2001-01-01 saved early
	[ "$restored" = $((revision + 1000000000)) ]
	assert_stderr_has 'ahead of the clock'
}

# A token that a resource saw after the snapshot must not fence out holders after the restore.
@test "paxosctl restore: fencing tokens exceed those issued after the snapshot" {
	start --data old
	paxosctl snapshot saved
	# shellcheck disable=SC2016 # expanded by the shell that the lock guards
	set -- job -- sh -c 'dlock guard seen "$DLOCK_TOKEN" -- echo "$DLOCK_TOKEN"'
	before=$(dlock "$@")
	finish
	paxosctl restore saved new
	start --data new
	assert_compare "$(dlock "$@")" -gt "$before"
}

@test "paxosctl restore: three members start from their restored directories" {
	save
	# Use a random loopback subnet, so that ports do not conflict.
	host=127.$((RANDOM % 250 + 2)).$((RANDOM % 250 + 2))
	list=a=$host.1:2380,b=$host.2:2380,c=$host.3:2380
	paxosctl restore --protocol raft --cluster "$list" saved new >made
	assert_equal "$(cut -f 1,2 made | sort)" $'a\tnew/a\nb\tnew/b\nc\tnew/c'
	all=
	# A member accepts the --cluster list of the restore, but refuses a different one.
	for name in a b c; do
		start --name "$name" --data "new/$name" --cluster "$list"
		all+=,$HOLDFAST_STORE
	done
	wait_until 60 paxosctl put -s "${all#,}" b 1
	for HOLDFAST_STORE in ${all//,/ }; do
		assert_equal "$(paxosctl get --store-timeout 60s --prefix '')" \
			$'a\t2\nb\t1\nleased\t1'
	done
	assert_equal "$(paxosctl member | cut -f 2 | sort | paste -s -d ' ')" 'a b c'
	finish
	run -64 --separate-stderr paxosd --new -n c --data new/c --cluster "$list,d=$host.4:2380"
	assert_stderr_has 'created with a different member list'
}

@test "paxosctl restore: an invalid snapshot or an existing directory is refused" {
	echo nothing >file
	run -65 --separate-stderr paxosctl restore file new
	assert_stderr_has 'file: invalid snapshot'
	run -66 paxosctl restore gone new
	mkdir there
	run -74 --separate-stderr paxosctl restore file there
	assert_stderr_has 'there already exists'
	run -66 --separate-stderr paxosctl verify there
	assert_stderr_has 'data directory there: not a paxosd data directory'
	run -64 paxosctl restore --cluster a file new
	run -64 paxosctl restore --cluster ../a=127.0.0.1:1 file new
	run -64 paxosctl restore --cluster '' file new
	assert_no_output -1 compgen -G 'new*'
}

@test "paxosctl restore: a full disk leaves no partial cluster" {
	local left

	save
	mkdir small
	mount -t tmpfs -o size=200k none small 2>/dev/null || skip_denied mounts
	status=0
	paxosctl restore saved small/new 2>printed || status=$?
	left=$(ls small)
	umount small
	assert_status 74
	grep -q 'cannot create small/new: .*no space' printed
	[ "$left" = '' ]
}

# flip FILE OFFSET: invert one byte.
flip()
{
	local byte

	byte=$(od -An -tu1 -j "$2" -N 1 "$1")
	byte=$(printf %x $((byte ^ 255)))
	printf %b "\\x$byte" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}

# bats test_tags=slow,ci
@test "paxosctl verify: a directory is valid after kill -9, and corruption is identified" {
	start --data d
	run -75 paxosctl verify d
	run -75 paxosctl restore d restored
	paxosctl put a a-value-that-is-easy-to-find
	paxosctl put b 1
	paxosctl put b 2
	kill -KILL "$pid"
	run -0 paxosctl verify d # without waiting for the member to exit
	wait "$pid" || true
	find d -type f -exec cksum {} + | sort >before
	run -0 paxosctl verify d
	assert_output_is ''
	find d -type f -exec cksum {} + | sort | cmp before -
	cp -r d e
	log=$(echo e/log/*1.wal)
	place=$(grep -abo a-value-that-is "$log" | head -n 1)
	flip "$log" "${place%%:*}"
	run -1 paxosctl verify e
	[[ $output == $'log\tentry\t'*$'\tdamaged' ]]
	rm -r e
	cp -r d e
	flip e/meta 100
	run -1 paxosctl verify e
	assert_output_is $'meta\tcopies\t1\tdamaged, the other copy is whole'
	flip e/meta 5000
	run -1 paxosctl verify e
	assert_output_is $'meta\tcopies\t2\tdamaged or missing'
	cp d/meta e/meta
	flip e/members 100
	run -1 paxosctl verify e
	assert_output_is $'members\tcopies\t1\tdamaged, the other copy is whole'
	flip e/members 5000
	run -1 paxosctl verify e
	assert_output_is $'members\tcopies\t2\tdamaged'
	run -66 paxosctl verify gone
}

@test "paxosctl verify: a corrupt byte anywhere in a snapshot is detected" {
	save
	paxosctl restore saved new
	run -0 paxosctl verify new
	file=$(echo new/snapshot.*)
	for at in 0 30 $(($(stat -c %s "$file") - 1)); do
		cp "$file" kept
		flip "$file" "$at"
		run -1 paxosctl verify new
		assert_output_has "${file#new/}"$'\tsnapshot\t1\tdamaged: the file is corrupt'
		cp kept "$file"
	done
	run -0 paxosctl verify new
}

@test "paxosctl dump: prints one line for each operation in the log" {
	start --data d
	paxosctl put a 'one	two'
	paxosctl del a
	printf 'if absent b\nput b 2\nelse\nget b\n' | paxosctl txn
	paxosctl compact 2
	run -75 paxosctl dump d
	finish
	paxosctl dump d | cut -f 3- >lines
	grep -qx $'put\ta\tone\\\\ttwo\t0' lines
	grep -q $'^del\ta\t' lines
	grep -q $'^if\tb\t' lines
	grep -qx $'put\tb\t2\t0' lines
	grep -qx $'compact\t\t\t2' lines
	run -0 paxosctl dump --json d
	assert_output_has '"operation":"put","key":"b","value":"2"'
	run -66 paxosctl dump gone
}

@test "paxosctl restore: a signal leaves no partial directory" {
	needs_strace
	start --data d
	paxosctl snapshot backup
	mkdir new
	run -143 strace -o trace -e inject=fsync:signal=TERM:when=2 paxosctl restore backup new/data
	assert_no_output ls -A new
	paxosctl restore backup new/data
}

@test "paxosctl restore: a client that outlives the restore sends its next write only once" {
	local job

	start_joined --new --data old -l "127.0.0.1:$(free_port)"
	mkfifo go
	# With several URLs, the client remembers the cluster ID, which the restore changes.
	once -s "$HOLDFAST_STORE,$HOLDFAST_STORE" --lost-after 1h job -- \
		sh -c 'echo >began; read -r _ <go' 3>&- 4>&- &
	job=$!
	echo "$job" >>pids
	wait_until 60 test -e began
	finish
	paxosctl restore old new
	start_joined --data new -l "${HOLDFAST_STORE#http://}"
	echo >go
	wait "$job" # a second copy of the write would find that the claim has ended
}
