# Benchmarks of paxosctl. Sourced by dev/bench/bench, which defines row. The peer is etcdctl. Both
# clients write to the leader of the same etcd cluster, so the row compares only the clients.
# shellcheck shell=sh disable=SC2154

# shellcheck source=/dev/null
. ./tests/bench/store/cluster.sh

put_row() {
	row wall - "$put_calls single puts" \
		"$(repeated "$put_calls" "paxosctl put -s $leader_url ours x")" 'etcdctl put' \
		"$(repeated "$put_calls" "etcdctl --endpoints $leader_url put peer x")"
	for put_key in ours peer; do
		must_equal "the version of the key $put_key" "$((put_calls * (rounds + warmups)))" \
			"$(etcdctl --endpoints "$leader_url" get -w fields "$put_key" |
				sed -n 's/^"Version" : //p')"
	done
}

put_calls=20
[ "$mode" = --write ] || put_calls=2
if uses_etcd; then
	trap 'stop_store; rm -rf "$bench_dir"' EXIT
	if start_store etcd && find_leader; then
		put_row
		# The tests cannot require this, because only an idle host sustains a rate.
		[ "$mode" != --write ] ||
			paxosctl bench put -s "$leader_url" -F --duration 1s --p99 1h >/dev/null ||
			failed 'paxosctl bench --find-capacity has found no rate'
	else
		unavailable 'etcd does not respond' || :
	fi
	stop_store
	trap 'rm -rf "$bench_dir"' EXIT
fi
