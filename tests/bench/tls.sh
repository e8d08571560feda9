# Benchmarks of TLS. Sourced by dev/bench/bench. Three members of paxosd with TLS on both ports are
# compared with themselves in plain text, and with three members of etcd with TLS on both ports.
# wrk cannot present a certificate, so only the row for dlock uses mutual TLS.
# shellcheck shell=sh disable=SC2154,SC2034

limit_rounds 3
# shellcheck source=/dev/null
. ./tests/bench/store/cluster.sh

tls_dir=$bench_dir/tls

make_credentials() {
	mkdir "$tls_dir"
	bash -ec '. ./tests/lib/tls.bash
		cd "$1"
		umask 077
		make_ca ca
		make_certificate ca server server
		make_certificate ca client client
		openssl rand -base64 32 >peer.key' bash "$tls_dir"
}

# time_puts NAME: append the seconds per 100,000 puts to $tls_dir/NAME.puts. Fail if a put fails.
time_puts() {
	load 64 "$tls_seconds" put &&
		awk '{ print 100000 / $1 }' "$store_dir/load" >>"$tls_dir/$1.puts"
}

# weigh_connections NAME: append the leader's kB per idle connection to $tls_dir/NAME.memory.
# Each connection has a watch, whose memory is included.
weigh_connections() {
	eval "pid=\$pid$leader"
	before=$(ps -o rss= -p "$pid")
	open_watches "$tls_connections" || return
	echo "$before $(ps -o rss= -p "$pid") $tls_connections" |
		awk '{ each = ($2 - $1) / $3; print (each > 0.001 ? each : 0.001) }' \
			>>"$tls_dir/$1.memory"
	close_watches
}

# measure_tls NAME STORE [SECURITY]: measure memory first, while the heap has no free space.
measure_tls() {
	sync # flush the previous store's writes, so that they do not slow down this one
	tls_status=0
	start_store "$2" "${3:-}" && find_leader &&
		{ [ -z "${3:-}" ] || weigh_connections "$1"; } && time_puts "$1" || tls_status=1
	stop_store
	return "$tls_status"
}

# tls_row MEASURE CLAIM TITLE OURS PEER-NAME PEER: compare two files with one value per round.
tls_row() {
	paste "$tls_dir/$4" "$tls_dir/$6" | awk -v OFS='\t' -v measure="$1" -v claim="$2" \
		-v title="$3" -v peer_name="$5" '
		function median(v, i, j, kept) {
			for (i = 2; i <= NR; i++)
				for (j = i; j > 1 && v[j - 1] > v[j]; j--) {
					kept = v[j]; v[j] = v[j - 1]; v[j - 1] = kept
				}
			return v[int((NR + 1) / 2)]
		}
		{ ours[NR] = $1; peer[NR] = $2; ratio[NR] = $2 / $1 }
		END {
			middle = median(ours)
			print title, peer_name, measure, claim, middle, median(peer), median(ratio),
				int((ours[NR] - ours[1]) / middle * 100)
		}' | tee -a "$table" | awk -F '\t' -v missed="$missed" '{
		printf("%sok - %s, against %s: %.3f, peer %.3f, ratio %.2f (claim %s)\n",
			($4 != "-" && $7 < $4 + 0 ? missed : ""), $1, $2, $5, $6, $7, $4)
	}'
}

# Alternate between the stores, so that a slowdown of the machine affects all of them.
tls_store_rows() {
	tls_seconds=3 tls_connections=900
	[ "$mode" = --write ] || tls_seconds=2 tls_connections=50
	for _ in $(seq "$rounds"); do
		if ! { { ! wants_budgets || measure_tls plain paxos; } &&
			measure_tls ours paxos tls && measure_tls etcd etcd tls; }; then
			failed "TLS: $store does not start, or fails under load"
			return
		fi
		echo 40 >>"$tls_dir/limit.memory"
	done
	title='100,000 JSON puts by 64 clients, TLS on both ports'
	budget tls_row wall 0.7 "$title" ours.puts 'paxosd in plain text' plain.puts
	tls_row wall 4 "$title" ours.puts 'etcd with TLS' etcd.puts
	title='memory per idle TLS connection with a watch'
	budget tls_row kB 1 "$title" ours.memory 'the limit' limit.memory
	tls_row kB - "$title" ours.memory 'etcd with TLS' etcd.memory
}

# Keep both stores running, so that the measurements can alternate.
tls_lock_row() {
	title='10 commands under dlock, with a client certificate'
	ten='for i in 1 2 3 4 5 6 7 8 9 10; do'
	if start_store etcd mutual && etcd_url=$store_url tls_etcd="$pid1 $pid2 $pid3" &&
		start_store paxos mutual; then
		row wall 2 "$title" \
			"$ten dlock --store $store_url $store_client bench -- /bin/echo ran ||
				exit; done >>$tls_dir/ours.runs" \
			'etcdctl lock' \
			"export ETCDCTL_API=3
			$ten etcdctl --endpoints $etcd_url --cacert $tls_dir/ca.pem \
				--cert $tls_dir/client.pem --key $tls_dir/client.key \
				lock bench /bin/echo ran || exit; done >>$tls_dir/etcd.runs"
		for side in ours etcd; do
			must_equal "$title: runs ($side)" "$((10 * (rounds + 1)))" \
				"$(grep -cx ran "$tls_dir/$side.runs")"
		done
	else
		failed "$title: $store does not start"
	fi
}

stop_tls_stores() {
	stop_store
	for pid in $tls_etcd; do
		kill "$pid" 2>/dev/null || true
		wait "$pid" 2>/dev/null || true
	done
	rm -rf "$bench_dir/etcd"
}

if uses_etcd && uses wrk; then
	tls_etcd=''
	trap 'stop_tls_stores; rm -rf "$bench_dir"' EXIT
	make_credentials
	for_tool paxosd
	tls_store_rows
	for_tool dlock
	tls_lock_row
	stop_tls_stores
	trap 'rm -rf "$bench_dir"' EXIT
fi
