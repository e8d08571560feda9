#!/usr/bin/env bats
# The modes of automatic compaction, and what each does when the store reaches its quota.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/member

teardown()
{
	kill_all
}

# overwrite COUNT: put 200 KB under the same key COUNT times.
overwrite()
{
	head -c 200000 /dev/zero | tr '\0' x >large
	for _ in $(seq "$1"); do
		paxosctl put -t 1m key <large >revision || return 1
	done
}

is_compacted()
{
	paxosctl get -t 1m --revision "$1" key 2>&1 | grep -q compacted
}

has_alarm()
{
	paxosctl alarm -t 1m | grep -q NOSPACE
}

@test "paxosd: with --auto-compact never, history fills the quota until a client compacts" {
	start --data d --auto-compact never --keep-revisions 1 --quota 1M
	overwrite 6
	wait_until 60 has_alarm
	run_tool paxosctl put -t 1m key small
	assert_stderr_has 'space exceeded'
	[ "$(paxosctl get -t 1m --revision 2 key)" = "$(cat large)" ]
	paxosctl compact -t 1m "$(cat revision)"
	wait_until 60 paxosctl alarm -t 1m
	overwrite 1
	finish
}

@test "paxosd: compaction that yields to a client still discards history at the quota" {
	start --data d --quota 1M
	overwrite 1
	paxosctl compact -t 1m 2
	overwrite 5
	wait_until 60 is_compacted 2
	overwrite 1
	finish
}
