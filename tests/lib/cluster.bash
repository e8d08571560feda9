# shellcheck shell=bash
# A cluster of paxosd for tests: `load ../../lib/cluster` behind common. Members are n1, n2 and n3;
# one that dies starts again by itself.
#
#	start_cluster --protocol raft     sets cluster_pid and HOLDFAST_STORE; lines are in log
#	signal_member KILL "$(cluster_leader)"
#	stop_cluster                      fine at any time
#	assert_sound                      no member ended by a fault of its own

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

# A member that failed an assertion or a sanitizer has started again as if it had been killed.
assert_sound()
{
	! grep -A 20 -e 'assertion failed' -e Sanitizer -e 'runtime error' -e 'storage failure' log
}

cluster_answers()
{
	[ -s members ] || ! kill -0 "$cluster_pid"
}

# Its members end with it; one that stands still must go on to see that.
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

# The process of a member; fails where it is not there.
member_pid()
{
	pgrep -P "$cluster_pid" -x "$1"
}

signal_member()
{
	local pid

	pid=$(member_pid "$2") || return 0 # it is dead already
	kill "-$1" "$pid" 2>/dev/null || true
}

# The member that was last said to lead.
cluster_leader()
{
	sed -n 's/.* leader member=\([^ ]*\).*/\1/p' log | tail -n 1
}

# The protocols that this build has.
protocols()
{
	sed -n '/core_protocols\[\] = /s/[^&]*&\([a-z]*\)_ops/\1 /gp' \
		"$HOLDFAST_SOURCE/lib/core/consensus/protocols.c" | tr -d ',NUL};'
}

# Those that a test goes through; with sanitizers, which are slow and look for something else, one.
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
