# Benchmarks of paxosd. Sourced by dev/bench/bench. Three local members with each protocol are
# compared with three members of etcd, under the same load from wrk on the JSON API.
# shellcheck shell=sh disable=SC2154,SC2034

limit_rounds 3
# shellcheck source=/dev/null
. ./tests/bench/store/protocols.sh

measure_speed() {
	load 64 "$store_seconds" put || return
	note put64 "$rate"
	note put64-p99 "$p99"
	load 64 "$store_seconds" get || return
	note get64 "$rate"
	load 256 "$store_seconds" put || return
	note put256 "$rate"
	note put256-p99 "$p99"
	load 1 "$store_seconds" put || return
	note put1 "$p50"
	find_leader || return
	note elections "$((epoch - first_epoch))"
}

# Like load, but also set peak_kb to the highest memory usage of any member during the load.
load_and_weigh() {
	: >"$store_dir/busy"
	while [ -e "$store_dir/busy" ]; do
		resident_kb
	done >"$store_dir/weights" &
	scales=$!
	load_status=0
	load "$@" || load_status=1
	rm "$store_dir/busy"
	wait "$scales"
	peak_kb=$(sort -n "$store_dir/weights" | tail -n 1)
	return "$load_status"
}

# Write a fixed number of keys, however fast the store is. A few may be missing, because wrk
# abandons the last requests of each run.
fill_keys() {
	filled=0
	while [ "$filled" -lt "$store_keys" ]; do
		load 256 2 fill "$((filled + 1))" "$((store_keys - filled))" || return
		filled=$((filled + requests))
	done
	[ "$(range_field "$leader_url" count key- key.)" -ge "$((store_keys * 99 / 100 - 256))" ]
}

leader_kb() {
	eval "ps -o rss= -p \$pid$leader"
}

# Measure the watchers on a new cluster, whose heap has no free space that they could reuse.
measure_watchers() {
	start_store "$1" && find_leader || return
	before=$(leader_kb)
	open_watches 1000 || return
	note watchers "$(($(leader_kb) - before))"
	close_watches
	stop_store
}

measure_memory() {
	fill_keys && load_and_weigh 256 2 get && note memory "$peak_kb"
}

member_ticks() {
	awk '{ print $14 + $15 }' "/proc/$pid1/stat"
}

# Kill a single member while all its writes are still in its log. Measure how many writes it replays
# per second of CPU time, excluding the cost of an empty start.
measure_replay() {
	store_dir=$bench_dir/replay client1=http://127.0.0.1:$("$free_port")
	peer1=http://127.0.0.1:$("$free_port")
	export paxosd_members="n1=${peer1#http://}"
	mkdir "$store_dir"
	start_member 1
	empty=$(member_ticks) leader_url=$client1 filled=0
	while [ "$filled" -lt "$((store_keys * 2 / 5))" ]; do
		load 256 1 put || return
		filled=$((filled + requests))
	done
	kill -9 "$pid1"
	wait "$pid1" 2>/dev/null || true
	start_member 1
	ticks=$(($(member_ticks) - empty))
	[ "$ticks" -gt 0 ] || ticks=1
	note replay "$((filled * $(getconf CLK_TCK) / ticks))"
	stop_store
}

measure_store() {
	sync # flush the previous store's writes, so that they do not slow down this one
	start_store "$1" && find_leader || return
	first_epoch=$epoch
	measure_speed || return
	[ "$2" != 1 ] || { measure_memory && measure_failover failover; } || return
	stop_store
	[ "$2" != 1 ] || measure_watchers "$1" || return
	[ "$1" = etcd ] || ! wants_budgets || measure_replay
}

# Alternate between the stores, so that a slowdown of the machine affects all of them.
measure_stores() {
	protocols='paxos raft zab' store_seconds=2 kills=9 store_keys=100000
	[ "$mode" = --write ] || protocols=raft kills=1 store_keys=1000
	for round in $(seq "$rounds"); do
		for one in etcd $protocols; do
			if ! measure_store "$one" "$round"; then
				failed "JSON: $one does not start, or fails under load"
				return
			fi
		done
	done
	figures
}

figures() {
	figure 'JSON puts per second, 64 clients' put64 median '>6'
	figure 'JSON put latency, 64 clients, 99th percentile, ms' put64-p99 median '<0.33'
	figure 'JSON puts per second, 256 clients' put256 median '>6'
	figure 'JSON put latency, 256 clients, 99th percentile, ms' put256-p99 median '<0.33'
	figure 'JSON linearizable reads per second, 64 clients' get64 median '>6'
	figure 'JSON put latency, one client, median, ms' put1 median '<0.7'
	budget figure 'elections under load' elections worst '=0'
	figure 'memory of a member, 100,000 keys, 256 clients, kB' memory median '<0.33'
	figure 'additional memory for 1000 idle watchers, kB' watchers median '=16384'
	figure 'next write after kill -9 of the leader, median, ms' failover median '=500'
	figure 'next write after kill -9 of the leader, worst, ms' failover worst '=1500'
	budget figure 'log entries replayed per second of CPU time' replay median '+300000'
	budget figure 'slowest restart of a member after these runs, ms' start worst '=1000'
}

if uses_etcd && uses wrk; then
	trap 'stop_store; rm -rf "$bench_dir"' EXIT
	measure_stores
	stop_store
	trap 'rm -rf "$bench_dir"' EXIT
fi
