#!/usr/bin/env bats
# The tools as process 1 of a PID namespace, as in a container without an init.

load ../../lib/common

CONTAIN=(unshare --pid --fork --kill-child --mount-proc)

setup()
{
	setup_directory
	[ "$EUID" -eq 0 ] || CONTAIN+=(--map-current-user)
	"${CONTAIN[@]}" true 2>/dev/null || skip_denied namespaces
	export HOLDFAST_STORE=local:$PWD/store
	mkfifo gate
	exec 8<>gate
}

teardown()
{
	[ -z "${container:-}" ] || kill -KILL "$container" || : # unshare ignores SIGTERM
	end_jobs
}

# start_contained TOOL ARG...: start TOOL as process 1, and wait until that process sleeps.
start_contained()
{
	"${CONTAIN[@]}" "$@" 3>&- &
	container=$!
	wait_until 30 pgrep -P "$container" --runstates S -x "$1"
}

# ends_on SIGNAL STATUS: send SIGNAL to process 1, and expect it to exit with STATUS.
ends_on()
{
	kill "-$1" "$(pgrep -P "$container")"
	wait_until 20 test ! -e "/proc/$container"
	assert_job_status "$container" "$2"
	container=
}

@test "process 1: SIGTERM terminates every tool" {
	local source

	# A full pipe blocks each tool before it has installed a signal handler.
	run -1 dd if=/dev/zero of=gate bs=4096 oflag=nonblock
	for source in "$BATS_TEST_DIRNAME"/../../../bin/*; do
		start_contained "${source##*/}" --help >gate
		ends_on TERM 143
	done
}

@test "process 1: a waiting once ends on SIGTERM, and does not start its job" {
	local job=(once --wait 1h k -- sh -c 'echo ran >>runs; read -r line <gate; exit 1')

	"${job[@]}" 3>&- &
	wait_until 30 test -s runs
	start_contained "${job[@]}"
	ends_on TERM 143
	assert_file_is runs ran
}

@test "process 1: a signal reaches the command, whose exit status is passed on" {
	start_contained dlock name -- \
		sh -c 'trap "kill -9 \$!; exit 7" USR1; cat gate & : >ready; wait'
	wait_until 30 test -e ready
	ends_on USR1 7
}

@test "process 1: a command can read the terminal, and receives Ctrl-C and a hangup" {
	cat >job <<-'END'
		trap 'exit 7' INT
		trap 'exit 8' HUP
		read -r line
		echo "got $line"
		while :; do timeout 0.05 tail -f /dev/null; done
	END
	python3 - "${CONTAIN[@]}" setsid --ctty dlock name -- sh job <<-'END'
		import os, signal, subprocess, sys
		for status, end in (7, lambda fd: os.write(fd, b"\3")), (8, os.close):
		    master, slave = os.openpty()
		    tool = subprocess.Popen(
		        sys.argv[1:], stdin=slave, stdout=slave,
		        preexec_fn=lambda: [signal.signal(n, signal.SIG_DFL) for n in (1, 2)])
		    os.close(slave)
		    try:
		        os.write(master, b"input\n")
		        seen = b""
		        while b"got input" not in seen:
		            seen += os.read(master, 100)
		        end(master)
		        assert tool.wait(30) == status, tool.returncode
		    finally:
		        tool.kill()
	END
}

@test "process 1: notifications come from the process that the service manager started" {
	NOTIFY_SOCKET=notify python3 - "${CONTAIN[@]}" hbmon send -n x 127.0.0.1:9 <<-'END'
		import os, signal, socket, struct, subprocess, sys
		manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
		manager.bind("notify")
		manager.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
		manager.settimeout(30)
		tool = subprocess.Popen(sys.argv[1:])
		try:
		    message, control, _, _ = manager.recvmsg(100, 100)
		    sender = struct.unpack("3i", control[0][2])[0]
		    assert message == b"READY=1", message
		    assert sender == int(subprocess.check_output(["pgrep", "-P", str(tool.pid)]))
		    os.kill(sender, signal.SIGTERM)
		    assert tool.wait(30) == 0, tool.returncode
		finally:
		    tool.kill()
	END
}

@test "process 1: a tool that cannot start its second process fails" {
	needs_strace
	run -74 strace -f -o trace -e inject=socketpair:error=ENFILE \
		"${CONTAIN[@]}" hashring --version
	assert_output_has 'cannot start a process'
}
