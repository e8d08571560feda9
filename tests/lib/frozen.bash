# shellcheck shell=bash
# A holder that stands still as a whole, as on a host that is paused: `load ../../lib/frozen` behind
# common. Root has a control group for it, in which everything stops in the same moment; where none
# can be made each process gets a signal, and the first ones wait for the last.
#
#	freezer_open
#	(freezer_enter; exec dlock ...) & owner=$!
#	freeze "$owner"
#	thaw
#	freezer_close			in teardown: ends what is left in it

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

# The process and its descendants, if each has one child at most.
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
		# shellcheck disable=SC2086 # a list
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
