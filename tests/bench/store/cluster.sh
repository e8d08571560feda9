# Runs a three-member store on this host for the benchmarks: etcd, or paxosd with one of its
# protocols. All settings are the defaults, fsync is on, and the data is in $bench_dir.
# shellcheck shell=sh disable=SC2034,SC2154

free_port=${HOLDFAST_BUILD:-build/release}/tests/lib/free_port
store='' pid1='' pid2='' pid3=''

# start_member I [PAXOSD-OPTION]: start member I. For paxosd, wait until it accepts connections.
start_member() {
	eval "client=\$client$1 peer=\$peer$1"
	if [ "$store" = etcd ]; then
		etcd --name "n$1" --data-dir "$store_dir/n$1" --listen-client-urls "$client" \
			--advertise-client-urls "$client" --listen-peer-urls "$peer" \
			--initial-advertise-peer-urls "$peer" --initial-cluster "$etcd_members" \
			>>"$store_dir/log$1" 2>&1 &
		eval "pid$1=$!"
		return
	fi
	rm -f "$store_dir/ready"
	mkfifo "$store_dir/ready"
	paxosd --name "n$1" --data "$store_dir/n$1" --listen-client "${client#http://}" \
		--listen-peer "${peer#http://}" --cluster "$paxosd_members" --protocol "$store" \
		--ready-fd 9 ${2:+"$2"} 9>"$store_dir/ready" 2>>"$store_dir/log$1" &
	eval "pid$1=$!"
	read -r _ <"$store_dir/ready" || true
}

stop_store() {
	for pid in $pid1 $pid2 $pid3; do
		kill "$pid" 2>/dev/null || true
		wait "$pid" 2>/dev/null || true
	done
	pid1='' pid2='' pid3=''
	[ -z "$store" ] || rm -rf "$store_dir"
}

# start_store etcd|PROTOCOL: start the cluster. Fail if it accepts no write within a minute.
start_store() {
	store=$1 store_dir=$bench_dir/$1 etcd_members='' paxosd_members=''
	mkdir "$store_dir"
	for i in 1 2 3; do
		eval "client$i=http://127.0.0.1:$("$free_port")"
		eval "peer$i=http://127.0.0.1:$("$free_port")"
		eval "peer=\$peer$i"
		etcd_members=$etcd_members${etcd_members:+,}n$i=$peer
		paxosd_members=$paxosd_members${paxosd_members:+,}n$i=${peer#http://}
	done
	for i in 1 2 3; do
		start_member "$i"
	done
	store_url=$client1,$client2,$client3
	answers
}

answers() {
	for _ in 1 2 3 4 5 6; do
		! paxosctl put -s "$store_url" -t 10s ready yes >/dev/null 2>&1 || return 0
	done
	return 1
}

# Wait up to a minute for all three members. Set epoch, the member numbers leader and survivor, and
# leader_url and survivor_url.
find_leader() {
	leader_url='' last_s=$(($(date +%s) + 60))
	while [ -z "$leader_url" ]; do
		[ "$(date +%s)" -lt "$last_s" ] || return 1
		paxosctl status -s "$store_url" 2>/dev/null >"$store_dir/status" || true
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

# Print the resident memory of the largest member, in KiB.
resident_kb() {
	ps -o rss= -p "$pid1,$pid2,$pid3" | sort -n | tail -n 1
}
