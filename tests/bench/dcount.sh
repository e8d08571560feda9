# Benchmarks of dcount. Sourced by dev/bench/bench, which defines row. Processes increment one
# counter on a single paxosd member, first one after another and then concurrently. The peer is
# etcdctl on a single etcd member. It needs a compare-and-swap loop in general, but a counter that
# only ever grows by one can be the version of a key, which takes a single put.
# shellcheck shell=sh disable=SC2154

# shellcheck source=/dev/null
. ./tests/bench/store/tally.sh

# together COMMAND: print a script that runs $crowd copies of COMMAND, and fails if any copy fails.
together() {
	echo "seq $crowd | xargs -P $crowd -I {} $1"
}

# expect_counters KEY Value|Version COUNT: fail the last row unless each of its runs has added COUNT
# to our counter KEY, and to that field of etcd's KEY.
expect_counters() {
	expect_count 'our counter' "$(dcount get -s "$count_url" "$1")" "$((row_runs * $3))"
	expect_count "etcd's counter" "$(etcdctl --endpoints "$etcd_url" get -w fields "$1" |
		tr -d '"' | sed -n "s/^$2 : //p")" "$((row_runs * $3))"
}

single_row() {
	row wall - "$count_calls single increments" \
		"$(repeated "$count_calls" "dcount incr -s $count_url single")" 'etcdctl put' \
		"$(repeated "$count_calls" "etcdctl --endpoints $etcd_url put single x")"
	expect_counters single Version "$count_calls"
}

contended_rows() {
	count_title="$crowd processes increment one counter concurrently"
	row wall 2.5 "$count_title" \
		"$(together "dcount incr -s $count_url --store-timeout 60s count")" \
		'etcdctl, compare and swap' "$(together "sh $bench_dir/count.sh $etcd_url")"
	expect_counters count Value "$crowd"
	row wall 3 "$count_title" "$(together "dcount incr -s $count_url --store-timeout 60s c")" \
		"etcdctl put, counting a key's versions" \
		"$(together "etcdctl --endpoints $etcd_url put --prev-kv -w json c x")"
	expect_counters c Version "$crowd"
}

if uses_etcd; then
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
	crowd=16 count_calls=20
	[ "$mode" = --write ] || crowd=3 count_calls=2
	if paxosctl put -s "$count_url" --store-timeout 60s count 0 >/dev/null 2>&1 &&
		paxosctl put -s "$etcd_url" --store-timeout 60s count 0 >/dev/null 2>&1; then
		single_row
		contended_rows
	else
		unavailable 'a store does not respond' || :
	fi
	# shellcheck disable=SC2086 # a list of words
	kill $count_pids 2>/dev/null || true
	# shellcheck disable=SC2086
	wait $count_pids 2>/dev/null || true
	trap 'rm -rf "$bench_dir"' EXIT
fi
