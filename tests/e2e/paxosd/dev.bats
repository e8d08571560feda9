#!/usr/bin/env bats
# paxosd --dev, which runs a local development cluster.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, or in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster

teardown()
{
	stop_cluster
}

@test "paxosd: a --dev cluster keeps working after SIGSTOP and SIGCONT" {
	start_cluster
	kill -STOP "$cluster_pid"
	wait_until 60 grep -q '^State:.*stopped' "/proc/$cluster_pid/status"
	kill -CONT "$cluster_pid"
	signal_member KILL n1
	wait_until 60 grep -q 'member died member=n1' log
	paxosctl put --store-timeout 1m a 1
}

@test "paxosd: a --dev cluster removes its temporary files on SIGHUP" {
	start_cluster
	kill -HUP "$cluster_pid"
	wait "$cluster_pid"
	cluster_pid=
	assert_no_output ls temp
	run_tool paxosd --dev 1 --data gone/data
	assert_status 66
	assert_stderr_has 'gone/data'
}

has_ended()
{
	! kill -0 "$1" 2>/dev/null
}

@test "paxosd: a --dev cluster exits on SIGTERM although its members cannot restart" {
	local name

	start_cluster --data kept
	rm kept/dev.key
	for name in n1 n2 n3; do
		signal_member KILL "$name"
	done
	wait_until 60 grep -q 'dev.key: no such file' log
	kill "$cluster_pid"
	wait_until 60 has_ended "$cluster_pid" || kill -KILL "$cluster_pid"
	wait "$cluster_pid"
	cluster_pid=
}

@test "paxosd: a --dev cluster with --data resumes from that data" {
	local before

	start_cluster --data kept
	paxosctl put --store-timeout 60s greeting hello
	before=$HOLDFAST_STORE
	stop_cluster
	run_tool paxosd --dev 2 --data kept
	assert_status 64
	assert_stderr_has 'kept contains a cluster of 3 members'
	assert_stderr_has 'hint: use --dev 3'
	start_cluster --data kept
	[ "$HOLDFAST_STORE" = "$before" ]
	assert_equal "$(paxosctl get --store-timeout 60s greeting)" hello
}
