#!/usr/bin/env bats
# The trace changes no result, and writes only where the user has asked for it.
# shellcheck disable=SC2154,SC2016 # set by run; commands expand later

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# assert_ignored PATH: a tool warns about this trace file, and does its work.
assert_ignored()
{
	HOLDFAST_TRACE=$1 run_tool timeout 20 hashring map --nodes a <<<k
	assert_status 0
	assert_output_is $'k\ta'
	assert_stderr_has 'ignoring HOLDFAST_TRACE'
}

# with_stderr closed|gone|full|stalled COMMAND...: run COMMAND with an unusable standard error.
with_stderr()
{
	python3 -c 'if True:
		import fcntl, os, signal, sys
		reader, writer = os.pipe()
		os.dup2(os.open("/dev/full", os.O_WRONLY) if sys.argv[1] == "full" else writer, 2)
		if sys.argv[1] == "stalled":
			os.set_inheritable(reader, True)
			os.write(2, bytes(fcntl.fcntl(2, fcntl.F_GETPIPE_SZ)))
		if sys.argv[1] == "closed":
			os.close(2)
		signal.signal(signal.SIGPIPE, signal.SIG_DFL)
		os.execvp("timeout", ["timeout", "-k1", "20"] + sys.argv[2:])' "$@"
}

@test "trace: control characters are escaped, and a long line stays one line" {
	for name in $'a\e[2J\r\x9b\xe2\x80\xae\nforged' "$(printf '\e%.0s' {1..250})"; do
		printf '#!/bin/sh\n' >"$name"
		chmod +x "$name"
		HOLDFAST_TRACE=$PWD/trace dlock name -- "./$name"
	done
	grep -F 'a\x1b[2J' trace
	run -1 grep -avE '^[-0-9T:.]+Z dlock\[[0-9/]+\] trace: [ -~]+$' trace
}

@test "trace: an unusable standard error changes no result" {
	for state in closed gone full stalled; do
		HOLDFAST_TRACE=1 run -0 with_stderr "$state" dlock name -- dcount incr "$state"
		assert_output_is 1
	done
}

@test "trace: a wrapper does not fail because it cannot relay a trace" {
	for state in closed gone; do
		for wrapper in "once $state" 'once try --retries 1' 'hbmon until' \
			"once -q book-$state -- once step a"; do
			# shellcheck disable=SC2086 # a command with its arguments
			HOLDFAST_TRACE=1 run -0 with_stderr "$state" $wrapper -- \
				dcount incr "$state$wrapper"
			assert_output_is 1
		done
	done
}

@test "trace: a file at the size limit changes no result" {
	truncate -s 20M trace
	mkdir src dst
	echo one >src/a
	env -C src sha256sum a >S
	port=$(free_port)
	"$HOLDFAST_SOURCE/tests/lib/servers/mirror_server.py" src "$port" >requests 3>&- 4>&- &
	wait_until 60 curl -f "http://127.0.0.1:$port/200/"
	for command in "ckcheck fetch -C dst S http://127.0.0.1:$port/good/" 'ckcheck sum -o T S' \
		'once key -- true' 'once try --retries 1 -- true' 'dlock name -- true' \
		'hbmon until -- true'; do
		# shellcheck disable=SC2086 # a command with its arguments
		HOLDFAST_TRACE=$PWD/trace run -0 prlimit --fsize=10000000 $command
	done
}

@test "trace: a FIFO, a device, a directory and a descriptor are refused" {
	mkfifo fifo
	assert_ignored "$PWD/fifo"
	assert_ignored "$PWD/fifo" 8<>fifo
	assert_ignored /dev/zero
	assert_ignored "$PWD"
	assert_ignored "/$(printf '%05000d' 0)"
	# In another process, the same number may be a store or an output.
	assert_ignored /dev/fd/8 8>file
	[ ! -s file ]
}

@test "trace: root uses no file or link of another user" {
	needs_root
	mkdir -m 1777 shared
	touch shared/file victim linked
	ln linked shared/hard
	ln -s ../victim shared/link
	ln -s ../created shared/dangling
	ln -s .. shared/directory
	needs_root
	chown -h 65534 shared/{file,link,dangling,directory} || skip_denied 'other users'
	for name in file hard link dangling directory/victim; do
		assert_ignored "$PWD/shared/$name"
	done
	for name in file hard link dangling; do
		HOLDFAST_TRACE=$PWD/shared/$name.late dlock name -- mv "shared/$name"{,.late}
	done
	assert_no_output cat shared/file.late victim linked
	[ ! -e created ]
}

@test "trace: another user cannot delay root with a lease on a planted file" {
	needs_root
	touch file
	needs_root
	chown 65534 file || skip_denied 'other users'
	python3 -c 'if True:
		import fcntl, os, signal
		signal.signal(signal.SIGIO, signal.SIG_IGN)
		fcntl.fcntl(os.open("file", os.O_RDONLY), fcntl.F_SETLEASE, fcntl.F_RDLCK)
		os.mkdir("leased")
		signal.pause()' 3>&- 4>&- &
	wait_until 60 test -e leased
	assert_ignored "$PWD/file"
}

@test "trace: the trace continues after ckcheck has confined itself" {
	mkdir -p archive/files
	echo one >archive/files/a
	env -C archive ckcheck sum -r -o S files
	HOLDFAST_TRACE=$PWD/trace env -C archive ckcheck update S files
	grep 'exit status=0' trace
}

@test "trace: a command gets the same descriptors and signals" {
	local show='ls /proc/self/fd; grep -E "^Sig(Blk|Ign|Pnd)" /proc/self/status'

	for wrapper in 'dlock name' 'once try --retries 1' 'hbmon until'; do
		# shellcheck disable=SC2086 # a command with its arguments
		for value in 0 1 "$PWD/trace"; do
			HOLDFAST_TRACE=$value $wrapper -- bash -c "$show" >"out.${value##*/}"
		done
		diff out.0 out.1
		diff out.0 out.trace
	done
}

@test "trace: a runbook resumes with the trace turned on or off" {
	cat >book <<-'END'
		number=$(once step --value number -- dcount incr n)
		export number
		once step pass -c 'env HOLDFAST_TRACE="${HOLDFAST_TRACE:-}" echo "$number" >>runs'
		once step parent -c ': "${HOLDFAST_TRACE_PARENT:-}"'
		once step last -- test -e go
	END
	run -1 once key -- bash -e book
	HOLDFAST_TRACE=1 run -1 once key -- bash -e book
	touch go
	HOLDFAST_TRACE=$PWD/trace run -0 once key -- bash -e book
	run -0 once key -- bash -e book
	assert_file_is runs 1
	HOLDFAST_TRACE=1 run -0 once other -- bash -e book
	assert_file_is runs $'1\n2'
}

@test "trace: the trace of an inner tool does not count as its output" {
	HOLDFAST_TRACE=1 run -0 once --max-out 16 key -- dcount incr n
	run_tool once --max-out 16 key -- dcount incr n
	assert_status 0
	assert_output_is 1
	HOLDFAST_TRACE=1 run_tool hbmon probe --once 'exec:dcount get n'
	assert_status 0
	[[ $output != *trace:* ]] || fail "$output"
}

@test "trace: the variable of a client does not reach the server" {
	offer show env 'env = HOLDFAST_TRACE'
	serve
	HOLDFAST_TRACE=$PWD/trace rpc call --no-input "$server" show >variables
	grep RPC_METHOD variables
	run -1 grep HOLDFAST_TRACE variables
	assert_equal "$(grep -c 'trace: start' trace)" 1
}

@test "trace: the children of a traced server write no trace to a caller" {
	offer count 'dcount incr n' 'env = HOLDFAST_TRACE'
	HOLDFAST_TRACE=1 serve
	{
		rpc call --no-input "$server" count
		rpc call --no-input --id key "$server" count
		rpc attach "$server" "$(rpc call --no-input --detach "$server" count)"
	} >out 2>&1
	assert_file_is out $'1\n2\n3'
}

@test "trace: a key or an inherited lineage cannot forge a line" {
	for parent in $'1\nforged' %n "$(printf '1/%.0s' {1..400})" "$(printf '%080d' 1)"; do
		env -i HOLDFAST_TRACE_PARENT="$parent" HOLDFAST_TRACE="$PWD/trace" PATH="$PATH" \
			dlock --store "$HOLDFAST_STORE" name -- \
			paxosctl put --store "$HOLDFAST_STORE" $'%n\e\nforged' value
	done
	grep -F 'key=%n\x1b' trace
	run -1 grep -avE '^[-0-9T:.]+Z [a-z]+\[[0-9/]+\] trace: [ -~]+$' trace
}

@test "trace: a daemon escapes the trace in its log" {
	name=$'a\e[2J\nforged'
	printf '#!/bin/sh\n' >"$name"
	chmod +x "$name"
	HOLDFAST_TRACE=1 serve --method "odd='./$name'"
	rpc call --no-input "$server" odd
	log_has 'trace.*forged'
	run -1 grep -aE $'\e|^forged' log
}
