#!/usr/bin/env bats
# The modes of automatic compaction, and what each does when the store reaches its quota.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/member
load ../../lib/aged

teardown()
{
	kill_all
}

# overwrite COUNT: put 200 KB under the same key COUNT times.
overwrite()
{
	head -c 200000 /dev/zero | tr '\0' x >large
	for _ in $(seq "$1"); do
		paxosctl put --store-timeout 1m key <large >revision || return 1
	done
}

is_compacted()
{
	paxosctl get --store-timeout 1m --revision "$1" key 2>&1 | grep -q compacted
}

has_alarm()
{
	paxosctl alarm --store-timeout 1m | grep -q NOSPACE
}

@test "paxosd: with --auto-compact never, history fills the quota until a client compacts" {
	start --data d --auto-compact never --keep-revisions 1 --quota 1M
	overwrite 6
	wait_until 60 has_alarm
	run_tool paxosctl put --store-timeout 1m key small
	assert_stderr_has 'space exceeded'
	assert_equal "$(paxosctl get --store-timeout 1m --revision 2 key)" "$(cat large)"
	paxosctl compact --store-timeout 1m "$(cat revision)"
	wait_until 60 paxosctl alarm --store-timeout 1m
	overwrite 1
	finish
}

@test "paxosd: compaction that yields to a client still discards history at the quota" {
	start --data d --quota 1M
	overwrite 1
	paxosctl compact --store-timeout 1m 2
	overwrite 5
	wait_until 60 is_compacted 2
	overwrite 1
	finish
}

# first_result REVISION [FIELDS]: watch `key`, and print the first value, or "canceled".
first_result()
{
	local fd job

	exec {fd}< <(exec curl -sN -m 60 "$HOLDFAST_STORE/v3/watch" \
		-d "{\"create_request\":{\"key\":\"a2V5\",\"start_revision\":$1${2:+,$2}}}")
	job=$!
	head -n 2 <&"$fd" | jq -rs '.[1].result |
		if .canceled then "canceled" else .events[0].kv.value | @base64d end'
	kill "$job" 2>/dev/null || true
}

# bats test_tags=slow,ci
@test "paxosd: a watch of one key resumes after an automatic compaction if it missed nothing" {
	start --data d --keep-revisions 2
	paxosctl put --store-timeout 1m key discarded
	kept=$(paxosctl put --store-timeout 1m key kept)
	compact_automatically
	finish
	start --data d
	last=$(paxosctl put --store-timeout 1m key new)
	assert_equal "$(first_result $((kept + 1)))" new
	assert_equal "$(first_result "$kept")" kept
	assert_equal "$(first_result $((kept - 1)))" canceled
	assert_equal "$(first_result $((kept + 1)) '"range_end":"AA=="')" canceled
	paxosctl compact --store-timeout 1m $((last - 1))
	assert_equal "$(first_result $((kept + 1)))" canceled
}

# bats test_tags=slow,ci
@test "paxosd: a watch from before a restore is canceled, even after an automatic compaction" {
	start --data old
	paxosctl put --store-timeout 1m key saved
	paxosctl snapshot --store-timeout 1m saved
	lost=$(paxosctl put --store-timeout 1m key lost)
	finish
	restored=$(paxosctl restore saved new | cut -f 3)
	start --data new --keep-revisions 2
	compact_automatically
	paxosctl put --store-timeout 1m key new
	assert_equal "$(first_result $((lost + 1)))" canceled
	assert_equal "$(first_result "$restored")" new
}
