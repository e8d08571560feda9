# Benchmarks of a member that joins, restarts or catches up in a large store. Sourced by
# dev/bench/bench. The keys are written in random order, and their values are random letters.
# LARGE_KEYS overrides their number.
# shellcheck shell=sh disable=SC2034,SC2154

limit_rounds 3
# shellcheck source=/dev/null
. ./tests/bench/store/against-etcd.sh

# member_mib PID [FIELD]: print the resident memory, or another field of the process's status.
member_mib() {
	awk -v field="${2:-VmRSS}:" '$1 == field { print $2 / 1024 }' "/proc/$1/status"
}

# member_metric URL NAME
member_metric() {
	curl -s -m 60 "$1/metrics" |
		awk -v name="$2" '$1 == name { print $2; found = 1 } END { exit !found }'
}

stop_member() {
	eval "pid=\$pid$1 pid$1=''"
	kill "$pid" 2>/dev/null || true # a member that has been removed exits by itself
	wait "$pid" 2>/dev/null || true
}

wait_until() {
	last_s=$(($(date +%s) + 300))
	until "$@"; do
		[ "$(date +%s)" -lt "$last_s" ] || return 1
		sleep 0.05
	done
}

# The read is serializable, because a learner of etcd serves no other.
has_newest() {
	curl -s -m 60 -d '{"key":"bmV3ZXN0","serializable":true}' "$client/v3/kv/range" |
		grep -q '"kvs"'
}

# time_start NAME I: start member I, and note the time until it has the key "newest".
time_start() {
	sync
	start_s=$(date +%s.%N)
	start_member "$2"
	wait_until has_newest || return 1
	note_figure "$1" "$(calculate "$(date +%s.%N) - $start_s")"
	must_equal "$store: keys after the $1" "$large_keys" \
		"$(range_field "$client" count page/ page0)"
}

# Add a fourth member as a learner, and remove it again.
measure_join() {
	client4=http://127.0.0.1:$("$free_port") peer4=http://127.0.0.1:$("$free_port")
	paxosctl member add -s "$leader_url" --store-timeout 1m n4 "$peer4" >"$store_dir/added" ||
		return 1
	founders=$etcd_members paxosd_founders=$paxosd_members
	# The ports are random, so the list must name a client address.
	paxosd_members=n1=${peer1#*://}/${client1#*://}
	etcd_members=$founders,n4=$peer4 paxosd_new=''
	[ "$store" != etcd ] || store_options='--initial-cluster-state existing'
	time_start join 4 || return 1
	etcd_members=$founders paxosd_members=$paxosd_founders paxosd_new=--new store_options=''
	note_figure joined "$(member_mib "$pid4")"
	paxosctl member remove -s "$leader_url" --store-timeout 1m n4 >/dev/null || return 1
	stop_member 4
	rm -rf "$store_dir/n4"
}

# Write until the leader has discarded its present log. It keeps the log since its previous
# snapshot, and one snapshot may already be in progress. The puts are in the branch of a transaction
# that is not taken, so the store keeps its size.
outrun_log() {
	printf '{"failure":[{"request_put":{"key":"eA==","value":"%s"}}]}' \
		"$(head -c 1000000 /dev/urandom | base64 -w 0)" >"$store_dir/filler"
	for _ in 1 2 3; do
		snapshot=$(member_metric "$leader_url" paxosd_snapshot_index) &&
			wait_until extend_log "$snapshot" || return 1
	done
	paxosctl put -s "$leader_url" --store-timeout 1m newest again >/dev/null
}

# extend_log INDEX: log 12 MB, and succeed if the leader has a snapshot after INDEX.
extend_log() {
	curl -fs -m 60 -d "@$store_dir/filler" "$leader_url/v3/kv/txn?[1-12]" >/dev/null &&
		[ "$(member_metric "$leader_url" paxosd_snapshot_index)" -gt "$1" ]
}

survivor_has_revision() {
	[ "$(member_metric "$survivor_url" paxosd_store_revision)" -ge "$1" ]
}

wait_for_survivor() {
	revision=$(member_metric "$leader_url" paxosd_store_revision) &&
		wait_until survivor_has_revision "$revision"
}

# Note the peak memory of a follower that installs a snapshot. The follower is suspended instead of
# restarted, so that it is certain to hold the whole old store.
measure_catch_up() {
	find_leader && wait_for_survivor || return 1
	eval "follower=\$pid$survivor"
	: >"$store_dir/log$survivor"
	kill -STOP "$follower"
	is_outrun=true
	outrun_log || is_outrun=false
	kill -CONT "$follower"
	$is_outrun && wait_for_survivor || return 1
	# Progress is logged only every few seconds, so a quick transfer may leave no evidence.
	grep -q 'catching up from a snapshot' "$store_dir/log$survivor" || return 0
	store_bytes=$(member_metric "$survivor_url" etcd_mvcc_db_total_size_in_bytes) || return 1
	note_figure peak "$(member_mib "$follower" VmHWM)"
	note_figure advised "$(calculate "2.5 * $store_bytes / 1048576")"
}

measure_large_store() {
	start_store "$1" && find_leader &&
		"$grpc_load" "${leader_url##*:}" scatter "$large_keys" >/dev/null &&
		paxosctl put -s "$store_url" --store-timeout 1m newest yes >/dev/null || return 1
	for _ in $(seq "$rounds"); do
		find_leader && measure_join || return 1
	done
	for pid in $pid1 $pid2 $pid3; do
		note_figure peer "$(member_mib "$pid")"
	done
	for _ in $(seq "$rounds"); do
		find_leader && stop_member "$survivor" && time_start restart "$survivor" || return 1
	done
	[ "$store" = etcd ] || ! wants_budgets || measure_catch_up
}

# Compare the largest member that has joined with the smallest of the others.
joined_memory_row() {
	awk -F '\t' -v missed="$missed" \
		-v title="memory of a member that has joined $large_size" '
		$1 != "etcd" && $2 == "joined" && $3 > joined { joined = $3 }
		$1 != "etcd" && $2 == "peer" && (peer == "" || $3 < peer) { peer = $3 }
		END {
			printf "%sok - %s: %g MiB, its peers %g\n",
				(joined > 1.1 * peer ? missed : ""), title, joined, peer
		}' "$figures"
}

# Compare the peak with the memory that the guides advise for a quota that this store would fill.
catch_up_memory_row() {
	awk -F '\t' -v missed="$missed" \
		-v title="peak memory of a follower that installs a snapshot over $large_size" '
		$2 == "peak" { peak = $3 }
		$2 == "advised" { advised = $3 }
		END {
			if (peak == "") {
				printf "ok - %s # SKIP no transfer was logged\n", title
				exit
			}
			printf "%sok - %s: %g MiB, advised %g\n", (peak > advised ? missed : ""),
				title, peak, advised
		}' "$figures"
}

measure_large() {
	large_keys=${LARGE_KEYS:-300000}
	[ "$mode" = --write ] || large_keys=${LARGE_KEYS:-1000}
	large_size="a store with $large_keys keys of 1 KB"
	for one in etcd paxos; do
		if ! measure_large_store "$one"; then
			failed "large store: a request to $one has failed"
			return
		fi
		stop_store
	done
	for_tool paxosd
	figure_row restart wall 2 "restart of a follower in $large_size"
	figure_row join wall 2 "a new member joins $large_size"
	budget joined_memory_row
	budget catch_up_memory_row
}

if uses_etcd; then
	trap 'stop_store; rm -rf "$bench_dir"' EXIT
	export ETCD_STRICT_RECONFIG_CHECK=false # or etcd adds no member in its first 5 seconds
	measure_large
	unset ETCD_STRICT_RECONFIG_CHECK
	stop_store
	trap 'rm -rf "$bench_dir"' EXIT
fi
