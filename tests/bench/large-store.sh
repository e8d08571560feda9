# Benchmarks of a member that joins or restarts in a large store. Sourced by dev/bench. The keys are
# written in random order, and their values are random letters. LARGE_KEYS overrides their number.
# shellcheck shell=sh disable=SC2034,SC2154

# shellcheck source=/dev/null
. ./tests/bench/store/against-etcd.sh

member_mib() {
	awk '$1 == "VmRSS:" { print $2 / 1024 }' "/proc/$1/status"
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
}

# Add a fourth member as a learner, and remove it again.
measure_join() {
	client4=http://127.0.0.1:$("$free_port") peer4=http://127.0.0.1:$("$free_port")
	paxosctl member add -s "$leader_url" -t 1m n4 "$peer4" >"$store_dir/added" || return 1
	founders=$etcd_members paxosd_founders=$paxosd_members
	# The ports are random, so the list must name a client address.
	paxosd_members=n1=${peer1#*://}/${client1#*://}
	etcd_members=$founders,n4=$peer4 paxosd_new=''
	[ "$store" != etcd ] || store_options='--initial-cluster-state existing'
	time_start join 4 || return 1
	etcd_members=$founders paxosd_members=$paxosd_founders paxosd_new=--new store_options=''
	note_figure joined "$(member_mib "$pid4")"
	paxosctl member remove -s "$leader_url" -t 1m n4 >/dev/null || return 1
	stop_member 4
	rm -rf "$store_dir/n4"
}

measure_large_store() {
	start_store "$1" && find_leader &&
		"$grpc_load" "${leader_url##*:}" scatter "$large_keys" >/dev/null &&
		paxosctl put -s "$store_url" -t 1m newest yes >/dev/null || return 1
	for _ in $(seq "$large_rounds"); do
		find_leader && measure_join || return 1
	done
	for pid in $pid1 $pid2 $pid3; do
		note_figure peer "$(member_mib "$pid")"
	done
	for _ in $(seq "$large_rounds"); do
		find_leader && stop_member "$survivor" && time_start restart "$survivor" || return 1
	done
}

# Compare the largest member that has joined with the smallest of the others.
joined_memory_row() {
	awk -F '\t' -v table="$table" -v missed="$missed" \
		-v title="memory of a member that has joined $large_size" '
		$1 != "etcd" && $2 == "joined" && $3 > joined { joined = $3 }
		$1 != "etcd" && $2 == "peer" && (peer == "" || $3 < peer) { peer = $3 }
		END {
			printf "%s\tits peers\tMiB\t0.91\t%s\t%s\t%.2f\t0\n", title, joined, peer,
				peer / joined >>table
			printf "%sok - %s: %g MiB, its peers %g\n",
				(joined > 1.1 * peer ? missed : ""), title, joined, peer
		}' "$figures"
}

measure_large() {
	large_rounds=3 large_keys=${LARGE_KEYS:-1000000}
	[ "$mode" = --write ] || large_rounds=1 large_keys=${LARGE_KEYS:-1000}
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
}

if uses_etcd; then
	trap 'stop_store; rm -rf "$bench_dir"' EXIT
	export ETCD_STRICT_RECONFIG_CHECK=false # or etcd adds no member in its first 5 seconds
	measure_large
	unset ETCD_STRICT_RECONFIG_CHECK
	stop_store
	trap 'rm -rf "$bench_dir"' EXIT
fi
