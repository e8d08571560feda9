#!/usr/bin/env bats
# A deadline covers the whole call, and status 120 means that the call was sent.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run; pids are per test; eval expands
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# full_listener ADDRESS: listen with a full backlog, so that the kernel drops TCP SYN packets and
# blocks connections to a Unix socket.
full_listener()
{
	rm -f full
	perl -MSocket -e '
		my ($host, $port) = split /:/, shift;
		my $family = $host eq "unix" ? AF_UNIX : AF_INET;
		my $name = $host eq "unix" ? pack_sockaddr_un($port)
					   : pack_sockaddr_in($port, inet_aton($host));
		socket(L, $family, SOCK_STREAM, 0) && bind(L, $name) && listen(L, 0) or die $!;
		socket(C, $family, SOCK_STREAM, 0) && connect(C, $name) or die $!;
		open(F, ">", "full");
		sleep' "$1" 3>&- 4>&- &
	pids+=("$!")
	wait_until 30 test -e full
}

# Start a server at $frozen whose kernel accepts connections, but which does not respond.
frozen_server()
{
	frozen=127.0.0.1:$(free_port)
	server=$frozen serve -m mark='touch frozen-ran'
	kill -STOP "$served"
}

# run_briefly COMMAND...: like run_tool, but kill a client that waits for more than 4 s.
run_briefly()
{
	within_ideal_time 4 run_tool timeout -s KILL 60 "$@"
}

# assert_not_sent ARG...: rpc gives up at its deadline of 0.2 s, well before any other timeout.
assert_not_sent()
{
	run_briefly rpc "$1" -t 0.2 "${@:2}" </dev/null
	assert_status 69
	assert_stderr_has 'before the deadline'
}

# bats test_tags=ci
@test "rpc: a call that was never sent ends at its deadline with status 69" {
	full_listener "$server"
	assert_not_sent call "$server" mark
	assert_not_sent drain "$server"
	full_listener unix:socket
	assert_not_sent call unix:socket mark
	(umask 077 && openssl rand -hex 32 >key)
	frozen_server
	assert_not_sent call -k key "$frozen" mark
	assert_not_sent call "$frozen" mark
	kill -CONT "$served"
	rpc stat "$frozen" | grep -qx 'started	0'
}

@test "rpc: a call without a deadline reports a server that never greets" {
	frozen_server
	rpc call --no-input -r 1000 "$frozen" mark 2>errors 3>&- &
	pids+=("$!")
	wait_until 60 grep -qx "rpc: warning: $frozen: the server does not respond; retrying" errors
}

@test "rpc: a name lookup that hangs neither outlasts the deadline nor blocks other servers" {
	serve -m hello='echo hello'
	compile_preload silent_names
	LD_PRELOAD=$PWD/silent_names.so assert_not_sent call host.test:1 hello
	LD_PRELOAD=$PWD/silent_names.so run_briefly rpc ping -t 0.2 host.test:1
	assert_status 124
	LD_PRELOAD=$PWD/silent_names.so run_tool timeout -s KILL 30 \
		rpc call --no-input -t 3 --via "host.test:1,localhost:${server#*:}" hello
	assert_status 0
	assert_output_is hello
}

# bats test_tags=ci
@test "rpc: --via skips any number of servers that are silent or down" {
	silent=127.0.0.1:$(free_port)
	full_listener "$silent"
	frozen_server
	serve -m mark='echo good'
	run_tool rpc call --no-input -t 5 --via "$silent,$frozen,unix:a,unix:b,unix:c,$server" mark
	assert_status 0
	assert_output_is good
	[ ! -e frozen-ran ]
}

# bats test_tags=ci
@test "rpc: a server that stops responding during a call gives status 120 soon after the deadline" {
	echo 'kill -STOP "$(cat pid)"; touch stopped' >freeze
	hold_clock_until stopped serve -m freeze='sh freeze'
	echo "$served" >pid
	HELD_CLOCK_UNTIL=$PWD/stopped run_briefly rpc call --no-input -t 1.5 "$server" freeze
	assert_status 120
	assert_stderr_is "rpc: freeze: $server: the server does not respond"
}

# bats test_tags=ci
@test "rpc: a refusal by the next server does not hide that the call may have run" {
	echo 'kill -9 "$(cat pid)"' >crash
	first=unix:$PWD/first
	server=$first serve -m job='sh crash'
	echo "$served" >pid
	serve -m other=true
	run_tool rpc call --no-input --via "$first,$server" job
	assert_status 120
	assert_stderr_has 'the command may have run, and the retry failed: no such method'
}

@test "rpc: a server that closes the connection before its greeting has not received the call" {
	perl -MSocket -e '
		socket(L, AF_UNIX, SOCK_STREAM, 0) or die $!;
		bind(L, pack_sockaddr_un("closing")) && listen(L, 8) or die $!;
		open(F, ">", "listening") or die $!;
		close(C) while accept(C, L)' 3>&- 4>&- &
	pids+=("$!")
	wait_until 30 test -e listening
	serve -m hello='echo hello'
	run_tool rpc call --no-input -r 0 unix:closing hello
	assert_status 69
	run_tool rpc ping unix:closing
	assert_status 69
	assert_equal "$(rpc call --no-input --via "unix:closing,$server" hello)" hello
}

# bats test_tags=ci
@test "rpc: a call that exceeds its method's time limit fails even if the command exits 0" {
	echo 'trap "exit 0" TERM; touch trapped; tail -f /dev/null & wait' >job
	offer job 'sh job' 'timeout = 500ms'
	hold_clock_until trapped serve
	run -124 rpc call --no-input "$server" job
}

@test "rpc: drain refuses a list of servers instead of draining only the first" {
	server=unix:$PWD/socket
	serve -m hello='echo hello'
	run_tool rpc drain "$server,unix:other"
	assert_status 64
	has_count draining 0
}
