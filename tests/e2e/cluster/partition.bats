#!/usr/bin/env bats
# A cluster under network faults: full and one-way partitions, and slow links. A busy host can
# cause an election at any time, so test_replica_leader.c checks that a working leader stays.
# Takes long: starts first.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/network
load ../../lib/chaos
load ../../lib/metrics

setup()
{
	setup_directory
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
}

# for_each_protocol FUNCTION [PROTOCOL [OPTION...]]: run FUNCTION on one cluster per protocol. The
# clusters run in parallel, because the tests mostly wait.
for_each_protocol()
{
	local protocol pid failed='' pids=()

	for protocol in ${2:-$(protocols)}; do
		on_cluster "$protocol" "$1" "${@:3}" >"$protocol.out" 2>&1 3>&- 4>&- &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid" || failed=yes
	done
	[ -z "$failed" ] || fail "$(tail -n 25 ./*.out)"
}

on_cluster()
{
	trap stop_cluster EXIT
	mkdir "$1"
	cd "$1"
	# Trace the commands without the traps of bats, so that the last lines show what failed.
	set +T
	trap - DEBUG ERR
	set -ex
	start_network --protocol "$1" "${@:3}"
	"$2"
	stop_cluster
	assert_sound
}

# takes URL VALUE: succeed if the servers accept a write.
takes()
{
	paxosctl put --store-timeout 2s -s "$1" key "$2"
}

# has URL VALUE: succeed if a linearizable read returns VALUE.
has()
{
	assert_equal "$(paxosctl get --store-timeout 2s -s "$1" key)" "$2"
}

leads()
{
	[ -n "$(cluster_leader)" ]
}

# Succeed if the member reports that there is no leader, rather than only a timeout.
says_no_leader()
{
	paxosctl put --store-timeout 2s -s "$1" key never 2>&1 | grep -q 'no leader'
}

leader_cut_off()
{
	local old url others

	start_load
	wait_until 60 leads
	old=$(cluster_leader)
	url=$(url_of "$old")
	others=$(urls_without "$old")
	wait_until 60 takes "$url" before
	network cut "$old" '*'
	wait_until 60 takes "$others" after

	# The isolated member returns the old value only with --stale, and accepts no writes.
	run_tool paxosctl get --store-timeout 500ms -s "$url" key
	assert_status 69
	assert_equal "$(paxosctl get --stale -s "$url" key)" before
	wait_until 60 says_no_leader "$url"
	# The status is 120 if the timeout expired in the middle of a response.
	run_tool paxosctl put --store-timeout 500ms -s "$url" key never
	[ "$status" = 120 ] || assert_status 69
	# Clients fail over to the other members.
	assert_equal "$(paxosctl get --store-timeout 1m -s "$url,$others" key)" after

	network heal '*' '*'
	wait_until 60 has "$url" after
	wait_until 60 takes "$url" last
	stop_load
	assert_linearizable
}

# bats test_tags=ci
@test "partition: an isolated leader is replaced, serves no stale data and later rejoins" {
	for_each_protocol leader_cut_off
}

applied_by()
{
	metric "$(url_of "$1")" etcd_server_proposals_applied_total
}

# has_applied_or_failed NAME INDEX: succeed if the member has applied the log up to INDEX, or has
# failed to receive a snapshot.
has_applied_or_failed()
{
	[ "$(applied_by "$1")" -ge "$2" ] ||
		metric_exceeds "$(url_of "$1")" paxosd_snapshot_failures_total 0
}

# A member takes a snapshot after each 32 MB of log, and would normally keep the log of two.
slow_member_needs_no_snapshot()
{
	local slow=n3 others first index round

	wait_until 60 takes "$HOLDFAST_STORE" first
	wait_until 60 leads
	[ "$(cluster_leader)" != n3 ] || slow=n2
	others=$(urls_without "$slow")
	# Put directories where received snapshots would be saved, so that a transfer is counted.
	first=$(applied_by n1)
	for index in $(seq "$first" $((first + 400))); do
		printf '%s.paxosd/snapshot.%016x.part\n' "$slow" "$index"
	done | xargs mkdir
	head -c 1000000 /dev/zero | tr '\0' x >value
	network slow "$slow" '*' 1000000 0 0
	for round in {1..12}; do
		index=$(applied_by "$slow")
		for _ in {1..10}; do
			paxosctl put --store-timeout 1m -s "$others" "key$round" <value
		done
		wait_until 60 has_applied_or_failed "$slow" $((index + 1))
	done
	network slow "$slow" '*' 0 0 0
	wait_until 120 has_applied_or_failed "$slow" "$(applied_by n1)"
	metric_is "$(url_of "$slow")" paxosd_snapshot_failures_total 0
}

@test "partition: the leader keeps the log that it is still sending over a slow link" {
	for_each_protocol slow_member_needs_no_snapshot
}

lists()
{
	paxosctl member --store-timeout 5s -s "$1" | grep -q "$2"
}

# An isolated member has missed the new member, so it must not present its list as current.
newcomer_is_known()
{
	local new=http://${network_members[10]} alone

	wait_until 60 takes "$HOLDFAST_STORE" first
	alone=$(url_of n1)
	network cut n1 '*'
	paxosctl member add --store-timeout 2m -s "$(urls_without n1)" n4 "$new"
	wait_until 60 lists "$alone,$(urls_without n1)" "$new"
	run_tool paxosctl member --store-timeout 5s -s "$alone"
	assert_status 69
	assert_equal "$(wc -l <<<"$output")" 3
	assert_stderr_has 'may be stale'
	network heal '*' '*'
	wait_until 60 lists "$alone" "$new"
}

# bats test_tags=ci
@test "partition: an isolated member warns that its member list may be stale" {
	for_each_protocol newcomer_is_known raft
}

# A leader that can send heartbeats but receives no responses must not stall the cluster.
leader_half_cut_off()
{
	local old

	wait_until 60 takes "$HOLDFAST_STORE" first
	wait_until 60 leads
	old=$(cluster_leader)
	network mute "$old" '*'
	wait_until 60 takes "$(urls_without "$old")" second
	network heal '*' '*'
	wait_until 60 has "$(url_of "$old")" second

	old=$(cluster_leader)
	network mute '*' "$old"
	wait_until 60 takes "$(urls_without "$old")" third
	network heal '*' '*'
	wait_until 60 has "$(url_of "$old")" third
}

# bats test_tags=ci
@test "partition: a leader that cannot send or cannot receive is replaced" {
	for_each_protocol leader_half_cut_off
}

# Sending a megabyte takes almost a second.
large_put()
{
	wait_until 60 takes "$HOLDFAST_STORE" first
	head -c 1000000 /dev/zero | tr '\0' x >large
	network slow '*' '*' 1250000 5 0
	paxosctl put --store-timeout 2m value <large
	paxosctl get --store-timeout 2m --raw value | cmp - large
}

@test "partition: a large value crosses slow links" {
	for_each_protocol large_put raft --election 5s
}

# Simulate lossy intercontinental links. The default election timeout is 300ms.
far_members()
{
	wait_until 60 takes "$HOLDFAST_STORE" first
	network slow '*' '*' 12500000 100 10
	wait_until 60 takes "$HOLDFAST_STORE" second
}

@test "partition: distant members accept writes" {
	for_each_protocol far_members raft
}
