# Benchmarks of dlock. Sourced by dev/bench, which defines row. On one host, the time that a lock
# adds to a command is compared with flock(1). On a three-member store, the baseline is etcdctl
# lock. Handover and takeover from a dead holder are compared with fixed limits.
# shellcheck shell=sh disable=SC2154

# shellcheck source=/dev/null
. ./tests/bench/store/cluster.sh
# shellcheck source=/dev/null
. ./tests/bench/store/handover.sh

# Kill all processes of the holder together, and measure how long the next waiter needs.
measure_takeover() {
	: >"$bench_dir/times"
	for _ in $(seq "$rounds"); do
		dlock --store "$lock_url" -T 2s bench -- tail -f /dev/null 2>/dev/null &
		holder=$!
		queue_is 1
		guard=$(pgrep -P "$holder") parent=$(pgrep -P "$guard")
		dlock --store "$lock_url" bench -- /bin/true &
		waiter=$!
		queue_is 2
		kill -9 "$holder" "$guard" "$parent"
		since=$(now_s)
		wait "$waiter"
		passed "$since"
		wait "$holder" 2>/dev/null || true
	done
}

lock_loop='for i in 1 2 3 4 5 6 7 8 9 10; do'

# Compare the time that two locks by dlock add with the time that five by flock add. The unlocked
# commands make both sides run /bin/true equally often. The target is below 1 because dlock loads
# SQLite and other shared libraries. It assumes a typical locale, which flock and the command load
# but dlock does not. The margin is too small for the short run.
lock_row() {
	lock="dlock --store local:$bench_dir/lock.db bench -- /bin/true"
	row wall "$2" "20 commands under dlock, on one host, LC_ALL=$1" \
		"export LC_ALL=$1; $lock_loop $lock; $lock; /bin/true; /bin/true; /bin/true; done" \
		'flock, its overhead counted 2.5 times' \
		"export LC_ALL=$1
		$lock_loop for j in 1 2 3 4 5; do flock $bench_dir/lock /bin/true; done; done"
}
if [ "$mode" = --write ] && command -v flock >/dev/null 2>&1; then
	lock_row C.UTF-8 0.7
	lock_row C -
fi

if command -v etcdctl >/dev/null 2>&1 && command -v etcd >/dev/null 2>&1; then
	# Keep both stores running, so that the measurements can alternate.
	lock_peers=''
	trap 'stop_store; kill $lock_peers 2>/dev/null || true; rm -rf "$bench_dir"' EXIT
	if start_store etcd; then
		peer_url=$store_url lock_peers="$pid1 $pid2 $pid3"
		start_store paxos && lock_url=$store_url
	fi
	if [ -n "${lock_url:-}" ]; then
		row wall 1.67 '10 commands under dlock, on three members' \
			"$lock_loop dlock --store $lock_url bench -- /bin/true; done" \
			'etcdctl lock' \
			"export ETCDCTL_API=3
			$lock_loop etcdctl --endpoints $peer_url lock bench /bin/true; done"
	else
		echo 'ok - dlock against etcdctl # SKIP a store does not respond'
	fi
	if [ -n "${lock_url:-}" ] && [ "$mode" = --write ]; then
		put_us=$(paxosctl bench put -s "$lock_url" --clients 1 --count 1000 |
			awk -F '\t' '$1 == "p50_us" { print $2 }')
		: >"$bench_dir/times"
		since=$(now_s)
		for _ in $(seq 100); do /bin/true; done
		passed "$since" 100
		limit=$(awk -v us="$put_us" '{ print $1 + 5 * us / 1000000 }' "$bench_dir/times")
		measure_handover
		budget limited 'a queued command, including the handover of the lock' \
			'the command and 5 puts' "$limit"
		measure_takeover
		budget limited 'takeover after kill -9 of a holder with --ttl 2s' \
			'the TTL plus 1 s' 3
	fi
	stop_store
	# shellcheck disable=SC2086
	kill $lock_peers 2>/dev/null || true
	# shellcheck disable=SC2086
	wait $lock_peers 2>/dev/null || true
	rm -rf "$bench_dir/etcd" # a later suite starts its own
	trap 'rm -rf "$bench_dir"' EXIT
fi
