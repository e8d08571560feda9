# Runs a three-member store on this host for the benchmarks: etcd, or paxosd with one of its
# protocols. The data is in $bench_dir, and fsync is on. All settings are the defaults, except that
# etcd takes snapshots as often as version 3.6 does, which saves memory.
# shellcheck shell=sh disable=SC2034,SC2154

free_port=${HOLDFAST_BUILD:-build/release}/tests/lib/free_port
store='' pid1='' pid2='' pid3='' pid4=''
paxosd_new=--new                 # empty for a member that joins
store_options='' store_client='' # the TLS options of the members and of paxosctl

# start_member I: start member I. For paxosd, wait until it accepts connections.
start_member() {
	eval "client=\$client$1 peer=\$peer$1"
	if [ "$store" = etcd ]; then
		# shellcheck disable=SC2086 # a list of words
		etcd --name "n$1" --data-dir "$store_dir/n$1" --snapshot-count 10000 \
			--listen-client-urls "$client" \
			--advertise-client-urls "$client" --listen-peer-urls "$peer" \
			--initial-advertise-peer-urls "$peer" --initial-cluster "$etcd_members" \
			$store_options >>"$store_dir/log$1" 2>&1 &
		eval "pid$1=$!"
		return
	fi
	rm -f "$store_dir/ready"
	mkfifo "$store_dir/ready"
	# shellcheck disable=SC2086 # a list of words
	paxosd $paxosd_new --name "n$1" --data "$store_dir/n$1" --listen-client "${client#*://}" \
		--listen-peer "${peer#*://}" --cluster "$paxosd_members" --protocol "$store" \
		$store_options --ready-fd 9 9>"$store_dir/ready" \
		2>>"$store_dir/log$1" &
	eval "pid$1=$!"
	read -r _ <"$store_dir/ready" || true
}

# A member that has just been forked still has this shell's trap, and would lose a SIGTERM.
stop_store() {
	for pid in $pid1 $pid2 $pid3 $pid4; do
		kill -9 "$pid" 2>/dev/null || true
		wait "$pid" 2>/dev/null || true
	done
	pid1='' pid2='' pid3='' pid4=''
	[ -z "$store" ] || rm -rf "$store_dir"
}

# choose_security [tls|mutual]: set scheme and the TLS options, with the files in $tls_dir.
choose_security() {
	scheme=http store_options='' store_client=''
	[ -n "$1" ] || return 0
	scheme=https ca=$tls_dir/ca.pem cert=$tls_dir/server.pem key=$tls_dir/server.key
	store_client="--tls-ca $ca --tls-cert $tls_dir/client.pem --tls-key $tls_dir/client.key"
	if [ "$store" = etcd ]; then
		store_options="--cert-file $cert --key-file $key --peer-cert-file $cert
			--peer-key-file $key --peer-trusted-ca-file $ca --peer-client-cert-auth"
		[ "$1" = tls ] ||
			store_options="$store_options --trusted-ca-file $ca --client-cert-auth"
	else
		store_options="--tls-cert $cert --tls-key $key --key-file $tls_dir/peer.key"
		[ "$1" = tls ] || store_options="$store_options --tls-ca $ca"
	fi
}

# start_store etcd|PROTOCOL [tls|mutual]: start the cluster, optionally with TLS on both ports.
# mutual also requires client certificates. Fail if the cluster accepts no write within a minute.
start_store() {
	store=$1 store_dir=$bench_dir/$1 etcd_members='' paxosd_members=''
	choose_security "${2:-}"
	mkdir "$store_dir"
	for i in 1 2 3; do
		eval "client$i=$scheme://127.0.0.1:$("$free_port")"
		eval "peer$i=$scheme://127.0.0.1:$("$free_port")"
		eval "peer=\$peer$i"
		etcd_members=$etcd_members${etcd_members:+,}n$i=$peer
		paxosd_members=$paxosd_members${paxosd_members:+,}n$i=${peer#*://}
	done
	for i in 1 2 3; do
		start_member "$i"
	done
	store_url=$client1,$client2,$client3
	answers
}

answers() {
	for _ in 1 2 3 4 5 6; do
		# shellcheck disable=SC2086 # a list of words
		! paxosctl put -s "$store_url" $store_client --store-timeout 10s ready yes \
			>/dev/null 2>&1 || return 0
	done
	return 1
}

# Wait up to a minute for all three members. Set epoch, the member numbers leader and survivor, and
# leader_url and survivor_url.
find_leader() {
	leader_url='' last_s=$(($(date +%s) + 60))
	while [ -z "$leader_url" ]; do
		[ "$(date +%s)" -lt "$last_s" ] || return 1
		# shellcheck disable=SC2086 # a list of words
		paxosctl status -s "$store_url" $store_client 2>/dev/null >"$store_dir/status" ||
			true
		epoch=$(awk -F '\t' '$2 == "leader" { print $6 }' "$store_dir/status")
		leader_url=$(awk -F '\t' '
			$2 == "leader" { url = $1 }
			END { if (NR == 3) print url }' "$store_dir/status")
	done
	for i in 1 2 3; do
		eval "client=\$client$i"
		[ "$client" != "$leader_url" ] || leader=$i
	done
	survivor=$((leader % 3 + 1))
	eval "survivor_url=\$client$survivor"
}

# fetch URL [CURL-OPTION...]: print the response of a member.
fetch() {
	[ "$scheme" = http ] || set -- "$@" --cacert "$ca"
	curl -fsS -m 60 "$@"
}

# range_field URL FIELD FIRST-KEY END-KEY: print the "count" of the keys in a range, or the
# "revision" of the store, from the member's own copy.
range_field() {
	fetch "$1/v3/kv/range" -d "$(printf '{"key":"%s","range_end":"%s",%s}' \
		"$(printf %s "$3" | base64)" "$(printf %s "$4" | base64)" \
		'"count_only":true,"serializable":true')" |
		sed -n "s/.*\"$2\": *\"\([0-9]*\)\".*/\1/p"
}

count_watches() {
	fetch "$leader_url/metrics" |
		awk '/^(paxosd_watches|etcd_debugging_mvcc_watcher_total) / { n = $2 }
			END { print n + 0 }'
}

# load CLIENTS SECONDS KIND [FIRST COUNT]: run load.lua on the leader, and set rate, p50, p99 and
# requests. Fail if a request fails, a put creates no revision, or the key to read does not exist.
load() {
	load_revision=$(range_field "$leader_url" revision a b)
	wrk -t 1 -c "$1" -d "$2" --latency --timeout 20s -s tests/bench/store/load.lua \
		"$leader_url" -- "$3" "${4:-1}" "${5:-10000}" 2>&1 | tail -n 1 >"$store_dir/load"
	read -r rate p50 p99 requests errors <"$store_dir/load"
	if [ "$errors $requests" = '0 0' ] && [ "$2" -lt 30 ]; then # a very slow host
		load "$1" "$((4 * $2))" "$3" "${4:-}" "${5:-}"
		return
	fi
	[ "$errors" = 0 ] && [ "$requests" -gt 0 ] && case $3 in
	put) [ "$(range_field "$leader_url" revision a b)" -ge "$((load_revision + requests))" ] ;;
	get) [ "$(range_field "$leader_url" count key-00000001 key-00000002)" = 1 ] ;;
	esac && return
	echo "# $store has not served the $3 load; wrk reports: $(cat "$store_dir/load")"
	return 1
}

# open_watches COUNT: open connections with a watch each, and wait until the leader has them all.
open_watches() {
	wrk -t 1 -c "$1" -d 120 --timeout 120s -s tests/bench/store/load.lua \
		"$leader_url" -- watch 1 1 >/dev/null 2>&1 &
	watches_pid=$!
	eval "pid=\$pid$leader"
	# Count descriptors first, because each request for metrics costs the leader memory.
	until [ "$(find "/proc/$pid/fd" 2>/dev/null | wc -l)" -ge "$1" ] &&
		[ "$(count_watches)" -ge "$1" ]; do
		kill -0 "$watches_pid" 2>/dev/null || return 1
	done
}

close_watches() {
	kill "$watches_pid"
	wait "$watches_pid" 2>/dev/null || true
}

# Print the resident memory of the largest member, in KiB.
resident_kb() {
	ps -o rss= -p "$pid1,$pid2,$pid3" | sort -n | tail -n 1
}
