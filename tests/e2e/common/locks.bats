#!/usr/bin/env bats
# A user who can only read a tool's files and directories cannot block the tool by locking them.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	umask 022
	chmod 755 .
	export HOLDFAST_STORE=local:$PWD/store.db
}

teardown()
{
	end_jobs
}

# Lock every file and directory that an unprivileged user can open, with flock and with fcntl.
lock_everything()
{
	python3 - <<-'EOF' >holding 3>&- 4>&- &
		import contextlib, fcntl, os, signal
		os.setgroups([])
		os.setgid(65534)
		os.setuid(65534)
		for directory, _, names in os.walk("."):
		    for name in names + ["."]:
		        with contextlib.suppress(OSError):
		            fd = os.open(f"{directory}/{name}", os.O_RDONLY | os.O_NONBLOCK)
		            fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
		            fcntl.lockf(fd, fcntl.LOCK_SH | fcntl.LOCK_NB)
		print("ready", flush=True)
		signal.pause()
	EOF
	wait_until 60 test -s holding
	run -1 flock --nonblock . true
}

# is_not_blocked COMMAND...: the command succeeds, and again while its files are locked.
is_not_blocked()
{
	needs_root
	"$@"
	lock_everything
	"$@"
}

# starts DAEMON...: the daemon becomes ready, and then exits on SIGTERM.
starts()
{
	local pid

	rm -f ready
	mkfifo ready
	"$@" --config /dev/null --ready-fd 9 9>ready 3>&- 4>&- &
	pid=$!
	read -r _ <ready
	kill "$pid"
	wait "$pid"
}

@test "locks: another user cannot block the state directory of hbmon" {
	mkdir state
	is_not_blocked starts hbmon watch --listen 127.0.0.1:0 --control socket --state state
}

@test "locks: another user cannot block the state directory of rpc" {
	mkdir state
	is_not_blocked starts rpc serve --listen unix:socket -m x=true --state-dir state
}

@test "locks: another user cannot block the data directory of paxosd" {
	mkdir data
	starts paxosd --new --listen-client 127.0.0.1:0 --data data
	is_not_blocked starts paxosd --listen-client 127.0.0.1:0 --data data
}

@test "locks: another user cannot block the log or the participants of tpc-coord" {
	mkdir log site
	printf '%s\n' '#!/bin/sh' "[ \$1 != list ] || echo 'tpc-answer: unsupported'" >hook
	chmod +x hook
	printf '%s\n' 'step exec:./hook' "files file:$PWD/site" '	put hook hook' >plan
	is_not_blocked timeout 60 tpc-coord run --log log plan
}

@test "locks: another user cannot block a local store" {
	is_not_blocked timeout 60 dlock name -- dcount incr counter
}

@test "locks: another user cannot block dlock guard" {
	is_not_blocked timeout 60 dlock guard token 1 -- true
}

@test "locks: another user cannot block dcount next, even if touch created its file" {
	touch block
	is_not_blocked timeout 60 dcount next --file block counter
}

add_node()
{
	timeout 60 hashring node --ring ring add "node-$((++nodes))"
}

@test "locks: another user cannot block hashring node" {
	printf '%s\n' 'hashring 1' 'node a' >ring
	is_not_blocked add_node
	assert_equal "$(stat -c %a ring)" 644
	assert_equal "$(echo ring*)" ring
}

@test "locks: a group that can write a lock file can also read it" {
	umask 002
	dlock guard token 1 -- true
	assert_equal "$(stat -c %a token)" 660
}

@test "locks: a file that was named by mistake keeps its mode" {
	echo data >other
	run -65 dlock guard other 1 -- true
	assert_equal "$(stat -c %a other)" 644
}
