# shellcheck shell=bash
# A paxosd cluster for tests, with the members n1, n2 and n3. A member that dies is restarted
# automatically. Load it after common: `load ../../lib/cluster`.
#
#	start_cluster --protocol raft     sets cluster_pid and HOLDFAST_STORE; logs to `log`
#	signal_member KILL "$(cluster_leader)"
#	stop_cluster                      safe to call at any time
#	assert_sound                      asserts that no member crashed on its own

start_cluster()
{
	mkdir -p temp
	rm -f members
	TMPDIR=$PWD/temp setpriv --pdeathsig TERM paxosd --dev 3 "$@" >members 2>>log 3>&- 4>&- &
	cluster_pid=$!
	wait_until 120 cluster_answers && [ -s members ] || fail "$(cat log)" || return 1
	HOLDFAST_STORE=$(cut -f 2 members | paste -s -d , -)
	export HOLDFAST_STORE
}

# Search the log for crashes, because the automatic restart hides assertion and sanitizer failures.
assert_sound()
{
	! grep -A 20 -e 'assertion failed' -e Sanitizer -e 'runtime error' -e 'storage failure' log
}

cluster_answers()
{
	[ -s members ] || ! kill -0 "$cluster_pid"
}

# Stop the cluster and its members. Resume paused members first, so that they can exit.
stop_cluster()
{
	local name

	[ -n "${cluster_pid:-}" ] || return 0
	for name in n1 n2 n3; do
		signal_member CONT "$name"
	done
	kill -TERM "$cluster_pid" 2>/dev/null || true
	wait "$cluster_pid" || true
	cluster_pid=
}

# member_pid NAME: print the process ID of the member, or fail if it is not running.
member_pid()
{
	pgrep -P "$cluster_pid" -x "$1"
}

signal_member()
{
	local pid

	pid=$(member_pid "$2") || return 0 # it is already dead
	kill "-$1" "$pid" 2>/dev/null || true
}

# Print the most recent leader according to the log.
cluster_leader()
{
	sed -n 's/.* leader member=\([^ ]*\).*/\1/p' log | tail -n 1
}

# Print the protocols that this build supports.
protocols()
{
	sed -n '/core_protocols\[\] = /s/[^&]*&\([a-z]*\)_ops/\1 /gp' \
		"$HOLDFAST_SOURCE/lib/core/consensus/protocols.c" | tr -d ',NUL};'
}

# Print the protocols to test. Sanitizer builds are slow and look for other bugs, so they use one.
protocols_here()
{
	if [ "$HOLDFAST_MODE" = release ]; then
		protocols
	else
		echo raft
	fi
}

has_protocol()
{
	[[ " $(protocols) " == *" $1 "* ]]
}
