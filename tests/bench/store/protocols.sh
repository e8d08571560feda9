# Measures failovers, and turns measurements into rows that compare etcd with each protocol of
# paxosd in $protocols. Each measurement is a line in $bench_dir/stores: store, metric and value.
# shellcheck shell=sh disable=SC2154,SC2034

# shellcheck source=/dev/null
. ./tests/bench/store/cluster.sh
: >"$bench_dir/stores"

note() {
	printf '%s\t%s\t%s\n' "$store" "$1" "$2" >>"$bench_dir/stores"
}

# noted STORE METRIC: print the recorded values in ascending order.
noted() {
	awk -F '\t' -v store="$1" -v what="$2" '$1 == store && $2 == what { print $3 }' \
		"$bench_dir/stores" | sort -g
}

median() {
	noted "$1" "$2" | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'
}

worst() {
	noted "$1" "$2" | tail -n 1
}

now_ms() {
	date +%s%3N
}

# Restart etcd with the election timeout of paxosd. The other measurements keep etcd's default of
# one second, with which a heavy load starts no election.
shorten_etcd_timeouts() {
	store_options='--election-timeout 300 --heartbeat-interval 60'
	for member in 1 2 3; do
		eval "pid=\$pid$member"
		kill "$pid"
		wait "$pid" 2>/dev/null || true
		start_member "$member"
		find_leader || return
	done
}

# await_write URL: retry a write on one member until it succeeds, or until a minute after start_ms.
await_write() {
	until curl -s -m 0.1 -d '{"key":"YQ==","value":"YQ=="}' "$1/v3/kv/put" |
		grep -q revision; do
		[ "$(($(now_ms) - start_ms))" -lt 60000 ] || return
	done
}

# measure_failover METRIC: $kills times, kill the leader, retry a write on another member until it
# succeeds, and restart the old leader.
measure_failover() {
	[ "$store" != etcd ] || shorten_etcd_timeouts || return
	for _ in $(seq "$kills"); do
		answers || return
		find_leader || return
		eval "pid=\$pid$leader"
		start_ms=$(now_ms)
		kill -9 "$pid"
		await_write "$survivor_url" || return
		note "$1" "$(($(now_ms) - start_ms))"
		wait "$pid" 2>/dev/null || true
		start_ms=$(now_ms)
		start_member "$leader"
		# start_member does not wait until etcd is ready.
		[ "$store" = etcd ] || note start "$(($(now_ms) - start_ms))"
		# A member reports its status before it has rejoined. Without this wait, the next
		# kill would leave no quorum, and would measure the rest of this restart.
		await_write "$leader_url" || return
	done
}

# figure TITLE METRIC median|worst CLAIM [BASE]: add a row to the results page. CLAIM is one of:
#	>N   at least N times the value of etcd
#	<N   at most N times the value of etcd
#	=N   at most N
#	+N   at least N
#	xN   at most N times the value of the metric BASE with the same protocol
figure() {
	etcd=$("$3" etcd "$2") row='' is_missed=''
	for store in $protocols; do
		cell=$(awk -v ours="$("$3" "$store" "$2")" -v etcd="$etcd" -v claim="$4" \
			-v base="$("$3" "$store" "${5:-}")" 'BEGIN {
			kind = substr(claim, 1, 1)
			limit = substr(claim, 2) * (kind == "x" ? base : 1)
			ratio = etcd > 0 ? ours / etcd : 0
			value = kind ~ /[=+x]/ ? ours : ratio
			is_good = kind ~ /[>+]/ ? value >= limit : value <= limit
			printf((ours >= 100 ? "%.0f" : "%.3g"), ours)
			if (kind ~ /[<>]/)
				printf(" (%.2f)", ratio)
			print(is_good ? "" : ", missed")
		}')
		row="$row $cell |"
	done
	case $row in *missed*) is_missed=$missed ;; esac
	case $4 in
	'>'*) claim="${4#>} times etcd" ;;
	'<'*) claim="${4#<} of etcd" ;;
	'+'*) claim="${4#+}" ;;
	x*) claim="at most ${4#x} times $5" ;;
	*) claim="at most ${4#=}" ;;
	esac
	printf '%s|etcd|stores|%s|%s|%s\n' "$1" "$claim" "${etcd:--}" "${row%|}" |
		sed 's/ *| */\t/g; s/ $//' >>"$table"
	echo "${is_missed}ok - $1: etcd ${etcd:--}, $protocols |$row target: $claim"
}
