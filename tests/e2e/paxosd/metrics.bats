# Tests the metrics of paxosd, /livez and /readyz.
# shellcheck disable=SC2154 # net, leading and the process IDs are set by members.bash
# bats file_tags=slow

load ../../lib/common
load ../../lib/members
load ../../lib/metrics

teardown()
{
	stop_members
}

# Start a, b and c, each with --metrics on port 2381, and wait until all are ready.
launch_monitored()
{
	local name host=0

	choose_net
	for name in a b c; do
		host=$((host + 1))
		launch "$name" "$host" --cluster "$(list_of a b c)" --metrics "$net.$host:2381" "$@"
	done
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379,http://$net.3:2379
	for name in a b c; do
		wait_until 120 responds "$(url_of "$name")/readyz" 'ok 200'
	done
}

# url_of NAME [PORT]
url_of()
{
	echo "http://$net.$(tr abc 123 <<<"$1"):${2:-2381}"
}

# responds URL 'BODY STATUS'
responds()
{
	assert_equal "$(curl -sS -w '%{http_code}' "$1" | tr '\n' ' ')" "$2"
}

@test "paxosd: the manual lists exactly the metrics, on both ports" {
	launch_monitored
	paxosctl put --store-timeout 1m k v
	for port in 2379 2381; do
		curl -sSf "$(url_of a "$port")/metrics" >metrics
		assert_metrics_match_manual metrics paxosd.1 paxosd
	done
	run -22 curl -sf -d '{"key":"aw=="}' "$(url_of a)/v3/kv/range"
}

@test "paxosd: metrics show requests, syncs, round trips and the loss of the leader" {
	local url other changes direction

	launch_monitored
	wait_until 120 find_leader
	other=$(tr abc bca <<<"$leading")
	url=$(url_of "$other")
	wait_until 120 curl -sf -d '{"key":"aw=="}' "$(url_of "$other" 2379)/v3/kv/put"
	metric_is "$url" 'grpc_server_handled_total.grpc_code="OK",grpc_method="Put".*' 1
	metric_exceeds "$url" 'grpc_server_started_total.grpc_method="Put".*' 0
	for direction in received sent; do
		metric_exceeds "$url" "etcd_network_client_grpc_${direction}_bytes_total" 0
		metric_exceeds "$url" "etcd_network_peer_${direction}_bytes_total.*\"$leading\"." 0
	done
	wait_until 60 metric_exceeds "$url" etcd_disk_wal_fsync_duration_seconds_count 0
	assert_compare "$(metric "$url" etcd_disk_wal_fsync_duration_seconds_sum)" != 0
	wait_until 60 metric_exceeds "$url" ".*round_trip_time_seconds_count.*\"$leading\"." 0
	wait_until 60 metric_is "$url" "etcd_network_active_peers.*\"$leading\"." 1
	changes=$(metric "$url" etcd_server_leader_changes_seen_total)
	((changes > 0))

	stop_member "$leading"
	wait_until 60 metric_is "$url" "etcd_network_active_peers.*\"$leading\"." 0
	metric_exceeds "$url" "etcd_network_disconnected_peers_total.*\"$leading\"." 0
	wait_until 120 metric_exceeds "$url" etcd_server_leader_changes_seen_total "$changes"
}

# loses_quorum PROTOCOL MAPPING: freeze all members but one, which MAPPING derives from the leader.
loses_quorum()
{
	local survivor name pid port frozen=()

	launch_monitored --protocol "$1"
	wait_until 120 find_leader
	survivor=$(tr abc "$2" <<<"$leading")
	for name in a b c; do
		pid=pid_$name
		[ "$name" = "$survivor" ] || frozen+=("${!pid}")
	done
	kill -STOP "${frozen[@]}"
	for port in 2379 2381; do
		wait_until 60 responds "$(url_of "$survivor" "$port")/readyz" \
			'not ready: no leader 503'
		responds "$(url_of "$survivor" "$port")/livez" 'ok 200'
	done
	# In this header, 1m is one millisecond.
	curl -s -H 'Grpc-Timeout: 1m' -d '{"key":"aw=="}' "$(url_of "$survivor" 2379)/v3/kv/put"
	metric_exceeds "$(url_of "$survivor")" etcd_server_proposals_failed_total 0
	kill -CONT "${frozen[@]}"
	wait_until 120 responds "$(url_of "$survivor")/readyz" 'ok 200'
	metric_exceeds "$(url_of "$survivor")" paxosd_election_duration_seconds_count 0
	stop_members
	rm -r ./*.paxosd
}

@test "paxosd: a leader without a quorum is alive but not ready" {
	for protocol in raft paxos zab; do
		loses_quorum "$protocol" abc
	done
}

@test "paxosd: a follower without a quorum is alive but not ready" {
	for protocol in raft paxos zab; do
		loses_quorum "$protocol" bca
	done
}

@test "paxosd: a full store raises the alarm metric and stays ready" {
	choose_net
	launch a 1 --new --quota 1M --metrics "$net.1:2381"
	export HOLDFAST_STORE=http://$net.1:2379
	for key in 1 2 3; do
		head -c 600000 /dev/zero | paxosctl put --store-timeout 1m "$key" || true
	done
	wait_until 60 metric_is "$(url_of a)" 'paxosd_alarm_active.alarm="NOSPACE".' 1
	metric_is "$(url_of a)" 'paxosd_alarm_active.alarm="CORRUPT".' 0
	metric_is "$(url_of a)" etcd_server_quota_backend_bytes 1048576
	metric_exceeds "$(url_of a)" etcd_mvcc_db_total_size_in_bytes 1048576
	responds "$(url_of a)/readyz" 'ok 200'
	responds "$(url_of a)/health" '{"health":"false","reason":"ALARM NOSPACE"}503'
	run_tool paxosctl health --store-timeout 1m
	assert_status 1
	assert_stderr_has 'ALARM NOSPACE'
	# The time for starting up is not an election.
	metric_is "$(url_of a)" paxosd_election_duration_seconds_count 0
}

@test "paxosd: both ports serve /health, and the checks of /readyz and /livez one by one" {
	local url

	choose_net
	launch a 1 --cluster "$(list_of a b)" --metrics "$net.1:2381"
	for url in "$(url_of a 2379)" "$(url_of a)"; do
		responds "$url/readyz/linearizable_read" 'not ready: no leader 503'
		responds "$url/readyz?exclude=linearizable_read" 'ok 200'
		responds "$url/readyz/data_corruption" 'ok 200'
		responds "$url/livez/serializable_read?verbose" '[+]serializable_read ok ok 200'
		curl -sS "$url/readyz?verbose" | grep -Fx '[-]linearizable_read failed: no leader'
		for path in livez/disk_sync readyz/ readyz-serving; do
			assert_equal "$(curl -s -o /dev/null -w '%{http_code}' "$url/$path")" 404
		done
		responds "$url/health" '{"health":"false","reason":"RAFT NO LEADER"}503'
		responds "$url/health?serializable=true" '{"health":"true","reason":""}200'
	done
	launch b 2 --cluster "$(list_of a b)"
	wait_until 120 responds "$(url_of a)/health" '{"health":"true","reason":""}200'
}

is_waiting()
{
	metric_is "$(url_of a)" paxosd_lock_waiters 1
}

# A client that waits for a lock keeps the member draining for three seconds.
@test "paxosd: a draining member is not ready" {
	choose_net
	launch a 1 --new --metrics "$net.1:2381"
	wait_until 60 curl -sf -d '{"name":"eA=="}' "$(url_of a 2379)/v3/lock/lock"
	curl -s -d '{"name":"eA=="}' "$(url_of a 2379)/v3/lock/lock" 3>&- &
	wait_until 60 is_waiting
	# One connection and no new process, so that a slow host cannot miss the interval.
	exec 5<>"/dev/tcp/$net.1/2381"
	kill -TERM "$pid_a"
	while printf 'GET /readyz HTTP/1.1\r\n\r\n' >&5 && read -r -u 5 line; do
		[[ $line != 'not ready'* ]] || break
	done
	[ "$line" = 'not ready: shutting down' ]
}

# bats test_tags=ci
@test "paxosd: the log is kept if no snapshot can be renamed" {
	local i

	choose_net
	launch a 1 --new
	export HOLDFAST_STORE=http://$net.1:2379
	wait_until 120 paxosctl put first v
	printf 'a.paxosd/snapshot.%016x\n' {1..500} | xargs mkdir
	head -c 1000000 /dev/urandom >value
	# The log is trimmed only after the second snapshot.
	for i in {1..72}; do
		paxosctl put --store-timeout 1m k <value
		((i % 36)) || wait_until 60 metric_is "$HOLDFAST_STORE" \
			paxosd_snapshot_failures_total $((i / 36))
	done
	end_member a
	rmdir a.paxosd/snapshot.*
	launch a 1
	assert_equal "$(paxosctl get --store-timeout 1m first)" v
}

@test "paxosd: a snapshot that cannot be written is logged and counted" {
	choose_net
	launch a 1 --new
	export HOLDFAST_STORE=http://$net.1:2379
	wait_until 120 paxosctl put k v
	# Occupy the names of the temporary files.
	printf 'a.paxosd/snapshot.%016x.new\n' {1..500} | xargs mkdir
	head -c 1000000 /dev/urandom >value
	for _ in {1..36}; do
		paxosctl put --store-timeout 1m k <value
	done
	wait_until 60 grep -q 'error disk: cannot write or open a snapshot.*is a directory' a.log
	curl -fsS "$HOLDFAST_STORE/metrics" | grep -x 'paxosd_snapshot_failures_total 1'
}
