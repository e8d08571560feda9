# shellcheck shell=bash
# Freezes a lock holder and its descendants, as if their host were paused. With a cgroup, which
# needs root, all processes stop at the same instant. Otherwise they are sent SIGSTOP, so some stop
# slightly earlier than others. Load it after common: `load ../../lib/frozen`.
#
#	freezer_open
#	(freezer_enter; exec dlock ...) & owner=$!
#	freeze "$owner"
#	thaw
#	freezer_close			in teardown: kills the remaining processes

freezer_open()
{
	local mount own

	mount=$(findmnt -rno TARGET -t cgroup2 | head -n 1)
	own=$(sed -n 's/^0:://p' /proc/self/cgroup)
	freezer=$mount$own/holdfast-$$-$BATS_TEST_NUMBER
	mkdir "$freezer" 2>/dev/null && [ -e "$freezer/cgroup.freeze" ] || freezer=
	echo "freezer: ${freezer:-signals}"
}

freezer_enter()
{
	[ -z "$freezer" ] || echo "$BASHPID" >"$freezer/cgroup.procs"
}

# line_from PID: print the process and its descendants. Each must have at most one child.
line_from()
{
	local pid=$1

	while [ -n "$pid" ]; do
		echo "$pid"
		pid=$(pgrep -P "$pid") || true
	done
}

freeze()
{
	if [ -n "$freezer" ]; then
		echo 1 >"$freezer/cgroup.freeze"
		wait_until 60 grep -qx 'frozen 1' "$freezer/cgroup.events"
	else
		frozen=$(line_from "$1")
		# shellcheck disable=SC2086 # a list of words
		kill -STOP $frozen
	fi
}

thaw()
{
	if [ -n "$freezer" ]; then
		echo 0 >"$freezer/cgroup.freeze"
	else
		# shellcheck disable=SC2086
		kill -CONT $frozen 2>/dev/null || true
	fi
}

freezer_close()
{
	[ -n "${freezer:-}" ] || return 0
	echo 1 >"$freezer/cgroup.kill"
	wait_until 60 rmdir "$freezer"
}
