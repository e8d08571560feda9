#!/usr/bin/env bats
# Calls during which a process crashes, the server runs out of resources, or a client exceeds a
# limit.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016,SC2094,SC2317 # eval expands; files are only read; serve calls rpc
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# Enable fault injection: after this, `DIE_AT=N DIE_OF=PROGRAM COMMAND...` dies before its Nth
# message, write or sync.
need_die_at()
{
	compile_preload die_at
	export LD_PRELOAD=$PWD/die_at.so
	echo 'cat >/dev/null; echo "$1" >>runs; echo "done $1"' >job
}

kill_server()
{
	kill -9 "$served" 2>/dev/null || : # it may already have died
	wait "$served" || :
}

# has_run NAME COUNT
has_run()
{
	touch runs
	[ "$(grep -cx "$1" runs)" = "$2" ] || fail "expected $2 runs of $1" "$(show_run)"
}

# serve_dying N: start a server that dies at step N after its start. Its runners have another name.
serve_dying()
{
	rm -f armed
	# shellcheck disable=SC2317 # start_server calls it
	rpc() { exec ./server "$@"; }
	DIE_AT=$1 DIE_OF=server DIE_ARMED=$PWD/armed serve
	unset -f rpc
	touch armed
}

# bats test_tags=ci
@test "rpc: if the server is killed at any step, a command runs at most once" {
	need_die_at
	ln -s "$(command -v rpc)" server
	for ((at = 1; at < 50; at++)); do
		offer job 'sh job' 'argument = word? any'
		serve_dying "$at"
		run_tool rpc call -r 0 "$server" job "plain-$at" <job
		case $status in
		0) has_run "plain-$at" 1 ;;
		69) has_run "plain-$at" 0 ;;
		120) ;;
		*) fail "$(show_run)" ;;
		esac
		kill_server
		offer job 'sh job' 'argument = word? any'
		serve_dying "$at"
		run_tool rpc call -r 0 -i "key-$at" "$server" job "key-$at" <job
		first=$status
		kill_server
		offer job 'sh job' 'argument = word? any'
		serve
		# If the input was truncated, the watchdog has terminated the command.
		run_tool rpc call --quiet -i "key-$at" "$server" job "key-$at" <job
		if [ "$status" = 0 ]; then
			assert_output_is "done key-$at"
			has_run "key-$at" 1
		else
			assert_status 120
			has_run "key-$at" 0
			[ "$first" = 120 ]
		fi
		stop_server
		[ "$first" != 0 ] || break
	done
	((at > 2 && at < 50))
	assert_equal "$(sort runs | uniq -d)" ''
}

# bats test_tags=ci
@test "rpc: a client that is killed at any step leaves no command running and can retry" {
	need_die_at
	offer job 'sh job' 'argument = word? any'
	serve
	for ((at = 1; at < 50; at++)); do
		code=0
		DIE_AT=$at rpc call "$server" job "plain-$at" <job >/dev/null || code=$?
		DIE_AT=$at rpc call --no-input -i "key-$at" "$server" job "key-$at" >/dev/null || :
		run_tool rpc call --no-input --quiet -i "key-$at" "$server" job "key-$at"
		assert_status 0
		assert_output_is "done key-$at"
		has_run "key-$at" 1
		wait_until 30 has_count running 0
		[ "$code" != 0 ] || break
		[ "$code" = 137 ]
	done
	((at > 1 && at < 50))
	assert_equal "$(sort runs | uniq -d)" ''
}

@test "rpc: a server that is out of descriptors refuses calls with a temporary error" {
	serve -m hello='echo hello'
	prlimit --nofile=40:40 --pid "$served"
	for ((held = 0; held < 40; held++)); do
		run_tool rpc call --no-input -r 0 "$server" hello
		[ "$status" = 0 ] || break
		exec {fd}<>"/dev/tcp/${server/:/\/}"
		printf '\0rpc\2\r\n\n' >&"$fd"
	done
	assert_status 75
	assert_stderr_has 'the server is out of file descriptors, memory or processes'
	grep -q 'cannot start commands for now: too many open files.*ulimit' log
}

@test "rpc: a keyed call with too much input has status 65" {
	offer cat cat
	serve --max-in 10
	seq 100 >input
	run -65 rpc call --id k "$server" cat <input
}

@test "rpc: oversized requests and invalid method definitions are refused" {
	serve -m hello='echo hello' --max-in 100K -m cat=cat
	run_tool rpc call --no-input "$server" "$(printf 'x%.0s' {1..200})"
	assert_status 65
	run_tool rpc call --no-input "$server" hello {1..70000}
	assert_stderr_is $'rpc: hello: more than 65536 arguments\nhint: pass them on standard input'
	head -c 100K /dev/zero | rpc call "$server" cat | cmp - <(head -c 100K /dev/zero)
	run_tool sh -c "head -c 200K /dev/zero | rpc call $server cat | wc -c"
	assert_stderr_is "rpc: cat: terminated because its input exceeds the server's limit"
	run_tool rpc serve -m x=no-such-program
	assert_status 66
	assert_stderr_is 'rpc: --method x=no-such-program: cannot find the program no-such-program'
	run_tool rpc serve -m x=true -m x=false
	assert_stderr_is 'rpc: --method x=false: duplicate method name'
}

@test "rpc: --per-peer limits each host, and a call that expires in the queue never runs" {
	echo 'echo run >>runs; until [ -e go ]; do timeout 0.05 tail -f /dev/null; done' >job
	serve -N 1 --queue 5 --per-peer 2 -m job='sh job'
	rpc call --no-input "$server" job &
	wait_until 30 test -s runs
	hold_clock_until never run_tool rpc call --no-input -t 0.2 "$server" job
	assert_status 124
	assert_stderr_is 'rpc: job: the deadline expired before the call could start'
	rpc call --no-input "$server" job &
	wait_until 30 has_count waiting 1
	run_tool rpc call --no-input -r 0 "$server" job
	assert_status 75
	touch go
	wait_until 30 has_count running 0
	assert_equal "$(wc -l <runs)" 2
}

# memory_kib FIELD: print this field of the server's /proc/PID/status, in KiB.
memory_kib()
{
	sed -n "s/$1:[^0-9]*\([0-9]*\).*/\1/p" "/proc/$served/status"
}

@test "rpc: 1,000 idle connections and a stalled reader use little memory" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	ulimit -n 8200 || skip 'there are not enough descriptors'
	serve -m hello='echo hello' -m yes=yes
	assert_equal "$(rpc call --no-input "$server" hello)" hello
	before=$(memory_kib VmRSS)
	for _ in {1..1000}; do
		exec {fd}<>"/dev/tcp/${server/:/\/}"
		printf '\0rpc\2\r\n\n' >&"$fd"
	done
	wait_until 60 has_count connections 1001
	((after = $(memory_kib VmRSS)))
	((after - before < 4000)) || fail "$before KiB before, $after KiB after"
	rpc call --no-input "$server" yes | tail -f /dev/null &
	pids+=("$!")
	wait_until 30 has_count running 1
	for _ in {1..10}; do
		assert_equal "$(rpc call --no-input "$server" hello)" hello
	done
	((after = $(memory_kib VmHWM)))
	((after - before < 12000)) || fail "$before KiB before, $after KiB after"
}

# bats test_tags=ci
@test "rpc: commands inherit no descriptors, and the server reaps orphans when it is PID 1" {
	serve -m files='ls /proc/self/fd' 7</dev/null 8>lock
	# The fourth descriptor is the directory that ls reads.
	assert_equal "$(rpc call --no-input "$server" files | wc -l)" 4
	unshare -fp true 2>/dev/null || skip_denied namespaces
	echo 'timeout 0.05 tail -f /dev/null & :' >leave
	server=127.0.0.1:$(free_port)
	rpc() { exec unshare -fp --kill-child rpc "$@"; }
	serve -m leave='sh leave'
	unset -f rpc
	first=$(pgrep -P "$served") # unshare waits for this process
	pids+=("$first")
	for _ in 1 2 3; do
		rpc call --no-input "$server" leave
	done
	wait_until 30 eval '! ps -o comm= --ppid "$first" | grep -vx rpc'
}

# bats test_tags=ci
@test "rpc: a call without a key does not succeed if a shutdown has signaled its command" {
	local client guard status=0

	printf '%s\n' 'tail -f /dev/null & trap "kill $!; exit 0" TERM' 'echo $$ >pid' wait >work
	serve -m 'work=sh work' -m ok=true
	rpc call --no-input "$server" work 3>&- &
	client=$!
	wait_until 30 test -s pid
	for guard in $(pgrep -x holdfast-guard); do
		[ ! "/proc/$guard/cwd" -ef . ] || kill "$guard"
	done
	kill "$(cat pid)"
	wait "$client" || status=$?
	assert_status 120
	# The server has outlived the signal, so later calls are not affected.
	run -0 rpc call --no-input "$server" ok
}
