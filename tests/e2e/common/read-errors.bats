#!/usr/bin/env bats
# No tool may mistake a read error for the end of its input.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run; pids are per test; eval expands

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

@test "rpc: call does not start the command if its input cannot be read" {
	echo precious >target
	serve -m save='tee target'
	run_tool rpc call "$server" save </
	assert_status 74
	assert_stderr_is 'rpc: cannot read standard input: is a directory'
	run_tool rpc call -i key "$server" save 0>/dev/null
	assert_status 74
	has_count started 0
	assert_file_is target precious
}

@test "rpc: a read error during a call cancels the command before it sees an end of input" {
	compile_preload during_read
	echo 'cat >partial && mv partial target' >save
	serve -m save='sh save'
	head -c 3M /dev/zero >data
	for key in '' auto; do
		run_tool during_read /data '[ "$2" -lt 2500000 ]' \
			rpc call ${key:+-i "$key"} "$server" save <data
		assert_status 74
		assert_stderr_has 'rpc: cannot read standard input: input/output error'
		has_count running 0
		[ -s partial ]
		[ ! -e target ]
		rm partial
	done
	run_tool during_read /data '[ "$2" -lt 2500000 ]' rpc call -i key "$server" save <data
	assert_status 74
	has_count started 2
}

# bats test_tags=slow,ci
@test "rpc: a command whose server is killed does not treat partial input as complete" {
	echo 'trap "" TERM; echo $$ >pid; echo "$RPC_KEY" >key' >save
	echo 'cat >partial && mv partial target' >>save
	mkfifo input
	for key in '' auto; do
		serve -m save='sh save'
		rpc call -r 0 ${key:+-i "$key"} "$server" save <input &
		exec 5>input
		echo half >&5
		wait_until 30 test -s partial
		kill -9 "$served"
		wait "$!" || [ "$?" = 120 ]
		exec 5>&-
		wait_until 30 eval '! grep -q "^State:.[^Z]" "/proc/$(cat pid)/status"'
		[ ! -e target ]
		rm partial
		sed -i 's/trap "" TERM; //' save # the wait for SIGKILL is needed only once
	done
	serve -m save='sh save'
	run_tool rpc call --no-input -i "$(<key)" "$server" save
	assert_status 120
}

# bats test_tags=slow
@test "tools exit 74 if standard input is a directory or is closed" {
	printf 'hashring 1\nnode a\nnode b\n' >ring
	while read -r command; do
		for input in '</' '<&-'; do
			run_tool sh -c "$command $input"
			[ "$status" = 74 ] || fail "$command $input" "$(show_run)"
		done
	done <<-END
		paxosctl put key
		paxosctl txn
		paxosctl decide name --input
		paxosctl check-history
		paxosctl user add name
		hashring map --ring ring
		hashring grep a --ring ring
		hashring split --ring ring -o part%n
		hashring stats --keys --ring ring
		hashring plan --keys ring ring
		hashring import --from haproxy
		lincheck check
		ckcheck sum
		ckcheck check
		ckcheck diff - /dev/null
		ckcheck test
		ckcheck pipe $(sha256sum </dev/null | cut -c 1-64)
		tpc-coord run --log decisions -
	END
}

@test "ckcheck: update and scrub report a bad sector in their state, and still find corruption" {
	compile_preload during_read
	mkdir data
	for verb in update scrub; do
		echo text >data/file
		touch -d 2020-01-01 data/file
		ckcheck sum data/file >SUMS
		rm -f SUMS.state*
		ckcheck "$verb" SUMS
		echo test >data/file
		touch -d 2020-01-01 data/file
		# An unreadable file that the user has named might be anything, so it is kept.
		run -74 during_read .state false ckcheck "$verb" --state SUMS.state SUMS
		run_tool during_read .state false ckcheck "$verb" SUMS
		assert_status 1
		assert_stderr_has 'SUMS.state is damaged'
		assert_output_is $'FAILED\tdata/file'
	done
}

@test "hbmon: run does not overwrite a spool file that it cannot read" {
	compile_preload during_read
	job=(hbmon run -n nightly --to "$server" --spool . --retry-for 0 --)
	run -1 "${job[@]}" false
	cp nightly before
	run_tool during_read /nightly false "${job[@]}" true
	assert_stderr_has 'input/output error'
	cmp before nightly
}

@test "hbmon: report fails if the state directory cannot be listed" {
	strace -o trace true 2>/dev/null || skip 'needs ptrace'
	mkdir state
	touch state/events
	ASAN_OPTIONS=detect_leaks=0 run_tool strace -o trace -e inject=getdents64:error=EIO \
		hbmon report --state state
	assert_status 74
}

@test "tpc-coord: orphans does not report OK if it cannot list the staged files" {
	strace -o trace true 2>/dev/null || skip 'needs ptrace'
	mkdir site
	echo text >page
	printf 'site file:%s/site\n\tput page %s/page\n' "$PWD" "$PWD" >plan
	tpc-coord run --log decisions plan
	tpc-coord orphans --log decisions "file:$PWD/site"
	mapfile -t lists < <(find "$PWD/site" -type d -printf '-P%p\n')
	ASAN_OPTIONS=detect_leaks=0 run_tool strace -f -o trace "${lists[@]}" \
		-e inject=getdents64:error=EIO tpc-coord orphans --log decisions "file:$PWD/site"
	assert_status 3
}

@test "tpc-coord: run --id fails if it cannot read a source, and file-hook if it cannot list" {
	strace -o trace true 2>/dev/null || skip 'needs ptrace'
	mkdir -p site/.tpc
	echo text >page
	printf 'site file:site\n\tput page page\n' >plan
	ASAN_OPTIONS=detect_leaks=0 run_tool strace -f -o trace -P "$PWD/page" \
		-e inject=read,pread64:error=EIO tpc-coord run --log decisions --id x plan
	assert_status 74
	ASAN_OPTIONS=detect_leaks=0 run_tool strace -f -o trace -P "$PWD/site/.tpc" \
		-e inject=getdents64:error=EIO tpc-coord file-hook site list
	assert_status 75
}
