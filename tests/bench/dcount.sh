# Benchmarks of dcount. Sourced by dev/bench, which defines row. Many processes increment one
# counter concurrently on a single paxosd member. The baseline is the usual compare-and-swap loop
# with etcdctl on a single etcd member.
# shellcheck shell=sh disable=SC2154

if command -v etcdctl >/dev/null 2>&1 && command -v etcd >/dev/null 2>&1; then
	free_port=${HOLDFAST_BUILD:-build/release}/tests/lib/free_port
	count_port=$("$free_port")
	paxosd --new -d "$bench_dir/count" -l "127.0.0.1:$count_port" >"$bench_dir/count.log" 2>&1 &
	count_pids=$!
	count_url=http://127.0.0.1:$count_port
	etcd_url=http://127.0.0.1:$("$free_port")
	peer_url=http://127.0.0.1:$("$free_port")
	etcd --name one --data-dir "$bench_dir/count-etcd" --listen-client-urls "$etcd_url" \
		--advertise-client-urls "$etcd_url" --listen-peer-urls "$peer_url" \
		--initial-advertise-peer-urls "$peer_url" --initial-cluster "one=$peer_url" \
		>"$bench_dir/count-etcd.log" 2>&1 &
	count_pids="$count_pids $!"
	# shellcheck disable=SC2086 # a list of words
	trap 'kill $count_pids 2>/dev/null; wait $count_pids; rm -rf "$bench_dir"' EXIT

	cat >"$bench_dir/count.sh" <<-'END'
		export ETCDCTL_API=3
		until
			value=$(etcdctl --endpoints "$1" get --print-value-only count)
			printf 'value("count") = "%s"\n\nput count %s\n\n\n' \
				"$value" "$((value + 1))" |
				etcdctl --endpoints "$1" txn | grep -q SUCCESS
		do
			:
		done
	END
	# The baseline takes quadratic time: minutes for 64 processes, where dcount takes seconds.
	crowd=16
	[ "$mode" = --write ] || crowd=4
	if paxosctl put -s "$count_url" -t 60s count 0 >/dev/null 2>&1 &&
		paxosctl put -s "$etcd_url" -t 60s count 0 >/dev/null 2>&1; then
		row wall 2.5 "$crowd processes increment one counter concurrently" \
			"for i in \$(seq $crowd); do dcount incr -s $count_url -t 60s c & done
			wait" 'etcdctl, compare and swap' \
			"for i in \$(seq $crowd); do sh $bench_dir/count.sh $etcd_url & done; wait"
	else
		echo 'ok - dcount against etcdctl # SKIP a store does not respond'
	fi
	# shellcheck disable=SC2086 # a list of words
	kill $count_pids 2>/dev/null || true
	# shellcheck disable=SC2086
	wait $count_pids 2>/dev/null || true
	trap 'rm -rf "$bench_dir"' EXIT
fi
