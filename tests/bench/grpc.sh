# Benchmarks of paxosd's gRPC API. Sourced by dev/bench/bench.
# shellcheck shell=sh disable=SC2154

limit_rounds 3
# shellcheck source=/dev/null
. ./tests/bench/store/against-etcd.sh

# Print the CPU time that the three members have used, in microseconds.
members_cpu_us() {
	awk -v hz="$(getconf CLK_TCK)" '{ ticks += $14 + $15 }
		END { printf "%.0f", ticks * 1e6 / hz }' \
		"/proc/$pid1/stat" "/proc/$pid2/stat" "/proc/$pid3/stat"
}

# successes METHOD: print how many calls the leader has answered with the status OK.
successes() {
	curl -sS "$leader_url/metrics" | awk -v method="grpc_method=\"$1\"" '
		/grpc_server_handled_total.*grpc_code="OK"/ && index($0, method) { n = $2 }
		END { printf "%.0f", n }'
}

# run_h2load METHOD CONNECTIONS REQUESTS: keep $streams requests open on each connection, and set
# rate and cpu_us. h2load does not see the gRPC status, so the server's counter must confirm each.
run_h2load() {
	rm -f "$store_dir/latencies"
	wanted=$(($(successes "$1") + $3)) cpu_us=$(members_cpu_us)
	h2load -c "$2" -m "$streams" -n "$3" -d "$bench_dir/$1" -H 'te: trailers' \
		-H 'content-type: application/grpc' --log-file "$store_dir/latencies" \
		"$leader_url/etcdserverpb.KV/$1" >"$store_dir/load" || return 1
	cpu_us=$(($(members_cpu_us) - cpu_us))
	rate=$(awk '/^finished in/ { printf "%.0f", $4 }' "$store_dir/load")
	grep -q " $3 succeeded" "$store_dir/load" && [ "$(successes "$1")" -eq "$wanted" ]
}

# measure_calls NAME METHOD CONNECTIONS [STREAMS]: a short run warms up, and sizes the real one to
# 2 seconds.
measure_calls() {
	streams=${4:-1}
	requests=$((4 * $3 * streams))
	if [ "$mode" = --write ]; then
		run_h2load "$2" "$3" 10000 || return 1
		requests=$((2 * rate + $3))
	fi
	run_h2load "$2" "$3" "$requests" || return 1
	note_figure "$1" "$rate"
	note_figure "$1-cpu" "$(calculate "$cpu_us / $requests")"
	note_figure "$1-p99" "$(cut -f 3 "$store_dir/latencies" | sort -n |
		awk -v at="$((requests * 99 / 100))" 'NR == at { print $1 / 1e6 }')"
}

# run_grpc_load ARGUMENT...: set seconds and cpu_us.
run_grpc_load() {
	cpu_us=$(members_cpu_us)
	seconds=$("$grpc_load" "${leader_url##*:}" "$@") || return 1
	cpu_us=$(($(members_cpu_us) - cpu_us))
}

# Note how much the resident memory of the members grows while the connections are open.
measure_connections() {
	# shellcheck disable=SC2016 # a program for awk
	set -- awk '$1 == "VmRSS:" { kib += $2 } END { print kib }' \
		"/proc/$pid1/status" "/proc/$pid2/status" "/proc/$pid3/status"
	idle_kib=$("$@")
	held_kib=$("$grpc_load" "${leader_url##*:}" hold "$connections" "$@") || return 1
	note_figure memory "$(calculate "($held_kib - $idle_kib) / 1024")"
}

measure_watchers() {
	run_grpc_load watch "$watchers" "$watched_puts" || return 1
	note_figure watch "$(calculate "int($watchers * $watched_puts / $seconds)")"
	note_figure watch-cpu "$(calculate "$cpu_us / ($watchers * $watched_puts)")"
}

measure_pages() {
	run_grpc_load fill "$page_keys" || return 1
	sync
	run_grpc_load pages "$page_keys" || return 1
	note_figure pages "$seconds"
	note_figure pages-cpu "$(calculate "$cpu_us / 1e6")"
}

# measure_grpc_store STORE ROUND. Filling the store is slow, so only the last round reads pages.
measure_grpc_store() {
	sync # flush the previous store's writes, so that they do not slow down this one
	start_store "$1" && find_leader && measure_connections && measure_calls put64 Put 64 &&
		measure_calls put256 Put 256 && measure_calls get64 Range 64 &&
		measure_calls put-shared Put 2 32 && measure_calls get-shared Range 2 32 &&
		measure_watchers &&
		{ [ "$2" -lt "$rounds" ] || measure_pages; }
}

grpc_rows() {
	for clients in 64 256; do
		figure_row "put$clients" 'per s' 3 "gRPC puts, $clients clients"
		figure_row "put$clients-p99" wall 3 "gRPC put, $clients clients, 99th percentile"
		figure_row "put$clients-cpu" cpu-us - "server CPU per gRPC put, $clients clients"
	done
	figure_row get64 'per s' 3 'gRPC linearizable reads, 64 clients'
	figure_row get64-cpu cpu-us - 'server CPU per gRPC read'
	figure_row put-shared 'per s' 3 'gRPC puts, 64 clients on 2 connections'
	figure_row put-shared-cpu cpu-us - 'server CPU per gRPC put, on 2 connections'
	figure_row get-shared 'per s' 3 'gRPC linearizable reads, 64 clients on 2 connections'
	figure_row get-shared-cpu cpu-us - 'server CPU per gRPC read, on 2 connections'
	figure_row watch 'per s' 3 "gRPC events for $watchers watchers of one key"
	figure_row watch-cpu cpu-us - 'server CPU per gRPC event'
	figure_row memory MiB 2 "memory for $connections gRPC connections with a watch each"
	figure_row pages wall 10 "$page_keys keys of 5 KB in pages of 500"
	figure_row pages-cpu cpu - 'server CPU for these pages'
}

# Alternate between the stores, so that a slowdown of the machine affects both.
measure_grpc() {
	watchers=10000 watched_puts=40 page_keys=50000 connections=1000
	[ "$mode" = --write ] || watchers=200 watched_puts=3 page_keys=600 connections=100
	# The framed requests. Both name the key "key", and the put has a value of 256 bytes.
	printf '\0\0\0\1\10\12\3key\22\200\2%0256d' 0 >"$bench_dir/Put"
	printf '\0\0\0\0\5\12\3key' >"$bench_dir/Range"
	for round in $(seq "$rounds"); do
		for one in etcd paxos; do
			if ! measure_grpc_store "$one" "$round"; then
				failed "gRPC: a request to $one has failed"
				return
			fi
			stop_store
		done
	done
	for_tool paxosd
	grpc_rows
}

if uses_etcd && uses h2load; then
	trap 'stop_store; rm -rf "$bench_dir"' EXIT
	measure_grpc
	stop_store
	trap 'rm -rf "$bench_dir"' EXIT
fi
