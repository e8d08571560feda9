# Benchmarks of dlock. Sourced by dev/bench/bench, which defines row. On one host, the peer is
# flock(1). On PostgreSQL, it is an advisory lock that psql holds. On a three-member store, it is
# etcdctl lock. Handover and takeover from a dead holder are compared with fixed limits.
# shellcheck shell=sh disable=SC2154

# shellcheck source=/dev/null
. ./tests/bench/store/cluster.sh
# shellcheck source=/dev/null
. ./tests/bench/store/tally.sh
# shellcheck source=/dev/null
. ./tests/bench/store/handover.sh
# shellcheck source=/dev/null
. ./tests/bench/store/servers.sh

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
		kill -STOP "$holder" "$guard" "$parent" # so that none reacts to another's death
		kill -9 "$parent" "$guard" "$holder"
		since=$(now_s)
		wait "$waiter"
		passed "$since"
		wait "$holder" 2>/dev/null || true
	done
}

# The C locale is the best case for flock, which loads any other locale at its start.
lock_calls=20
[ "$mode" = --write ] || lock_calls=2
if uses flock; then
	row wall - "$lock_calls commands under dlock, on one host" \
		"$(repeated "$lock_calls" "dlock -s local:$bench_dir/lock.db bench -- $our_job")" \
		flock "$(repeated "$lock_calls" "flock $bench_dir/lock $peer_job")"
	same_row cpu 0.33
	expect_jobs "$((row_runs * lock_calls))"
fi

if uses postgres psql && start_servers postgres; then
	printf '%s\n' "SELECT pg_advisory_lock(hashtext('bench'));" "\\! $peer_job" \
		>"$bench_dir/lock.sql"
	row wall - "$lock_calls commands under dlock, on PostgreSQL" \
		"$(repeated "$lock_calls" "dlock -s $empty_url bench -- $our_job")" \
		'psql with an advisory lock' \
		"$(repeated "$lock_calls" "$(psql_script "$bench_dir/lock.sql")")"
	expect_jobs "$((row_runs * lock_calls))"
	stop_servers
fi

if uses_etcd; then
	# Keep both stores running, so that the measurements can alternate.
	lock_peers=''
	trap 'stop_store; kill $lock_peers 2>/dev/null || true; rm -rf "$bench_dir"' EXIT
	if start_store etcd; then
		peer_url=$store_url lock_peers="$pid1 $pid2 $pid3"
		start_store paxos && lock_url=$store_url
	fi
	if [ -n "${lock_url:-}" ]; then
		row wall 1.67 "$lock_calls commands under dlock, on three members" \
			"$(repeated "$lock_calls" "dlock --store $lock_url bench -- $our_job")" \
			'etcdctl lock' \
			"$(repeated "$lock_calls" "etcdctl --endpoints $peer_url lock x $peer_job")"
		expect_jobs "$((row_runs * lock_calls))"
	else
		unavailable 'a store does not respond' || :
	fi
	if [ -n "${lock_url:-}" ] && [ "$mode" = --write ] && wants_budgets; then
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
