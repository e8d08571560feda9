# Benchmarks of hbmon. Sourced by dev/bench/bench. They measure the failure detection time, compared
# with serf and keepalived, and the resources that a monitor uses, compared with blackbox_exporter.
# Each program records its own time of detection.
# shellcheck shell=sh disable=SC2154,SC2016

limit_rounds 3
hbmon_helpers=${HOLDFAST_BUILD:-build/release}/tests/lib
hbmon_dir=$bench_dir/hbmon
mkdir "$hbmon_dir"

# compared TITLE PEER METRIC CLAIM: add a row from the values in the files ours and peer.
compared() {
	for side in ours peer; do
		awk '$1 + 0 > 0 { n++ } END { exit !n || n < NR }' "$hbmon_dir/$side" ||
			failed "$1: a value is missing or not positive ($side)"
	done
	for side in ours peer; do
		sort -g "$hbmon_dir/$side" | awk -v side="$side" '{ v[NR] = $1 }
			END { print side, v[int((NR + 1) / 2)], v[1], v[NR] }'
	done | awk -v title="$1" -v peer="$2" -v metric="$3" -v claim="$4" '
		{ middle[$1] = $2; spread[$1] = ($4 - $3) / $2 * 100 }
		END {
			printf("%s\t%s\t%s\t%s\t%f\t%f\t%.2f\t%.0f\n", title, peer, metric, claim,
				middle["ours"], middle["peer"], middle["peer"] / middle["ours"],
				spread["ours"])
		}' >"$hbmon_dir/row"
	cat "$hbmon_dir/row" >>"$table"
	awk -F '\t' -v missed="$missed" '{
		printf("%sok - %s: %.4f %s, %s %.4f, ratio %s (claim %s)\n",
			($7 + 0 < $4 + 0 ? missed : ""), $1, $5, $3, $2, $6, $7, $4)
	}' "$hbmon_dir/row"
	: >"$hbmon_dir/ours"
	: >"$hbmon_dir/peer"
}

# wait_until COMMAND...: retry COMMAND, and fail the suite after a minute or more.
wait_until() {
	hbmon_tries=6000
	until "$@" 2>/dev/null; do
		if [ "$((hbmon_tries -= 1))" = 0 ]; then
			failed "hbmon: timed out: $*" >&2
			return
		fi
		sleep 0.01
	done
}

# until_there PATTERN FILE
until_there() {
	wait_until grep -q "$1" "$2"
}

# has COUNT COMMAND...: succeed if COMMAND prints COUNT.
has() {
	has_count=$1
	shift
	[ "$("$@")" = "$has_count" ]
}

now_s() {
	date +%s.%N
}

# passed SINCE UNTIL FILE: append the seconds between two Unix times to FILE.
passed() {
	awk -v since="$1" -v end="$2" 'BEGIN { printf("%.4f\n", end - since) }' >>"$hbmon_dir/$3"
}

# when NAME STATE: wait for that event and print its time, rounded up to the end of its millisecond.
when() {
	until_there "	$1	$2	" "$hbmon_dir/events"
	hbmon_stamp=$(grep "	$1	$2	" "$hbmon_dir/events" | cut -f 1 | tail -n 1)
	[ -z "$hbmon_stamp" ] || date +%s.%N -d "${hbmon_stamp%Z}999Z"
}

hbmon_port=$("$hbmon_helpers/free_port")

# start_monitor NAME [OPTION...]
start_monitor() {
	hbmon_ready=$hbmon_dir/ready.$1
	shift
	rm -f "$hbmon_ready"
	mkfifo "$hbmon_ready"
	hbmon watch --listen "127.0.0.1:$hbmon_port" "$@" --ready-fd 4 4>"$hbmon_ready" \
		>"$hbmon_dir/events" 2>/dev/null &
	hbmon_pid=$!
	read -r _ <"$hbmon_ready"
}

# memory PID: print the resident memory of the process, in MiB.
memory() {
	awk '/^VmRSS/ { printf("%.2f\n", $2 / 1024) }' "/proc/$1/status"
}

kill_senders() {
	for number in $(seq "$rounds"); do
		hbmon send --name "k$number" "127.0.0.1:$hbmon_port" &
		hbmon_sender=$!
		when "k$number" up >/dev/null
		since=$(now_s)
		kill -KILL "$hbmon_sender"
		passed "$since" "$(when "k$number" down)" ours
	done
}

# count_alive NUMBER: print how many live members that serf agent knows.
count_alive() {
	serf members -rpc-addr "127.0.0.$1:$serf_rpc_port" -status alive | wc -l
}

# start_serf COUNT: start agents with serf's fastest profile, and wait until all know each other.
# Every agent records the name and time of each failure. Set serf_pids, and serf_pid for the last.
start_serf() {
	serf_port=$("$hbmon_helpers/free_port") serf_rpc_port=$("$hbmon_helpers/free_port")
	serf_pids='' serf_failures=$(mktemp "$hbmon_dir/failures.XXXXXX")
	printf 'while read -r name _; do date "+$name %%s.%%N"; done >>%s\n' "$serf_failures" \
		>"$hbmon_dir/handler"
	for number in $(seq "$1"); do
		serf agent -profile local -node "n$number" -bind "127.0.0.$number:$serf_port" \
			-rpc-addr "127.0.0.$number:$serf_rpc_port" -join "127.0.0.1:$serf_port" \
			-event-handler "member-failed=. $hbmon_dir/handler" >/dev/null &
		serf_pid=$! serf_pids="$serf_pids $!"
		wait_until has "$number" count_alive "$number"
	done
	for number in $(seq "$1"); do
		wait_until has "$1" count_alive "$number"
	done
}

# shellcheck disable=SC2086 # a list of words
stop_serf() {
	kill -KILL $serf_pids 2>/dev/null || :
	wait $serf_pids 2>/dev/null || :
}

# signal_serf_agents SIGNAL: send SIGNAL to one of eight agents, and measure the time until any
# other reports it by name. Each round has a new cluster, so no event is about an earlier victim.
signal_serf_agents() {
	for _ in $(seq "$rounds"); do
		start_serf 8
		since=$(now_s)
		kill -s "$1" "$serf_pid"
		until_there '^n8 ' "$serf_failures"
		passed "$since" "$(sed -n 's/^n8 //p' "$serf_failures" | sort -g | head -n 1)" peer
		stop_serf
	done
}

# silence COUNT STATE: simulate a vanished host. One of COUNT senders goes silent, with no other
# sign of failure. Measure the time until it is in STATE.
silence() {
	start_monitor "$1"
	: >"$hbmon_dir/quiet" # it has the time of the previous round
	"$hbmon_helpers/senders" "$1" 500 "127.0.0.1:$hbmon_port" >"$hbmon_dir/quiet" &
	hbmon_senders=$!
	wait_until has "$1" grep -c '	up	unknown' "$hbmon_dir/events"
	kill -USR1 "$hbmon_senders"
	until_there . "$hbmon_dir/quiet"
	since=$(awk '{ printf("%.6f\n", $1 / 1000000) }' "$hbmon_dir/quiet")
	passed "$since" "$(when s1 "$2")" ours
	kill "$hbmon_senders" "$hbmon_pid"
	wait "$hbmon_pid" || :
}

# allocated PID: print the anonymous resident memory of the process, in bytes.
allocated() {
	awk '/^RssAnon/ { print $2 * 1024 }' "/proc/$1/status"
}

# memory_of COUNT: measure the bytes per sender with COUNT connected senders.
memory_of() {
	start_monitor memory
	hbmon_idle=$(allocated "$hbmon_pid")
	"$hbmon_helpers/senders" "$1" 5000 "127.0.0.1:$hbmon_port" connected >/dev/null &
	hbmon_senders=$!
	wait_until has "$1" grep -c '	up	unknown' "$hbmon_dir/events"
	echo "$((($(allocated "$hbmon_pid") - hbmon_idle) / $1 + 1))" >"$hbmon_dir/ours"
	kill "$hbmon_senders" "$hbmon_pid"
	wait "$hbmon_pid" || :
}

# cpu_us PID: print the CPU time that the process has used, in microseconds.
cpu_us() {
	awk -v hz="$(getconf CLK_TCK)" '{ printf("%d\n", ($14 + $15) * 1000000 / hz) }' \
		"/proc/$1/stat"
}

# Start nginx at hbmon_web. It logs the path of each request.
start_web_server() {
	hbmon_web=127.0.0.1:$("$hbmon_helpers/free_port")
	cat >"$hbmon_dir/nginx.conf" <<-END
		daemon off; master_process off; pid nginx.pid; error_log nginx.log;
		events {}
		http {
			log_format path \$uri; access_log requests path;
			client_body_temp_path body; proxy_temp_path proxy; scgi_temp_path scgi;
			fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi;
			server { listen $hbmon_web; return 200 ok; }
		}
	END
	nginx -p "$hbmon_dir" -c nginx.conf -e nginx.log &
	hbmon_nginx=$!
	wait_until curl -sf -o /dev/null "http://$hbmon_web/"
}

# cost_per_check SIDE PID START-US: append the CPU time per request to the file SIDE, and write the
# resident memory to SIDE.memory.
cost_per_check() {
	# Round up, because a short run may take less than one clock tick.
	echo "$((($(cpu_us "$2") - $3) / $(grep -c "^/$1/" "$hbmon_dir/requests") + 1))" \
		>"$hbmon_dir/$1"
	memory "$2" >"$hbmon_dir/$1.memory"
}

# Both programs check 1,000 URLs of one server every 10 seconds, for 20 seconds. curl stands in for
# the Prometheus server that blackbox_exporter needs, and its cost is not counted.
compare_probes() {
	start_web_server
	hbmon_box=127.0.0.1:$("$hbmon_helpers/free_port")
	echo 'modules: {http_2xx: {prober: http, http: {preferred_ip_protocol: ip4}}}' \
		>"$hbmon_dir/blackbox.yml"
	prometheus-blackbox-exporter --config.file "$hbmon_dir/blackbox.yml" \
		--web.listen-address "$hbmon_box" 2>/dev/null &
	hbmon_blackbox=$!
	wait_until curl -sf -o /dev/null "http://$hbmon_box/"
	hbmon_urls=1000
	[ "$mode" = --write ] || hbmon_urls=10
	for number in $(seq "$hbmon_urls"); do
		printf '[probe p%d]\ntarget = http://%s/ours/%d\n' "$number" "$hbmon_web" "$number"
	done >"$hbmon_dir/probes.conf"
	start_monitor probes --config "$hbmon_dir/probes.conf"
	hbmon_our_start=$(cpu_us "$hbmon_pid")
	hbmon_peer_start=$(cpu_us "$hbmon_blackbox")
	hbmon_probe="http://$hbmon_box/probe?module=http_2xx&target=$hbmon_web"
	for _ in 1 2; do
		curl -sf --rate 100/s "$hbmon_probe/peer/[1-$hbmon_urls]"
	done | grep -c '^probe_success 1' >"$hbmon_dir/passed" || :
	wait_until has "$hbmon_urls" grep -c '	up	unknown' "$hbmon_dir/events"
	if has "$((2 * hbmon_urls))" cat "$hbmon_dir/passed" &&
		has "$((2 * hbmon_urls))" grep -c ^/peer/ "$hbmon_dir/requests" &&
		! grep -q '	down	' "$hbmon_dir/events"; then
		cost_per_check ours "$hbmon_pid" "$hbmon_our_start"
		cost_per_check peer "$hbmon_blackbox" "$hbmon_peer_start"
		compared '1,000 HTTP probes every 10 s: one check' blackbox_exporter cpu-us 2
		mv "$hbmon_dir/ours.memory" "$hbmon_dir/ours"
		mv "$hbmon_dir/peer.memory" "$hbmon_dir/peer"
		compared '1,000 HTTP probes every 10 s: memory' blackbox_exporter MiB 1
	else
		failed '1,000 HTTP probes every 10 s'
	fi
	kill "$hbmon_pid" "$hbmon_blackbox" "$hbmon_nginx"
	wait "$hbmon_pid" || :
}

limit_rows() {
	cp "$hbmon_dir/killed" "$hbmon_dir/ours"
	echo 0.05 >"$hbmon_dir/peer"
	compared "$hbmon_kill" 'a limit of 50 ms' wall 1
	"$hbmon_helpers/beat_cost" | tee "$hbmon_dir/cost" | cut -f 1 >"$hbmon_dir/ours"
	echo 1 >"$hbmon_dir/peer"
	compared 'verifying an authenticated heartbeat' 'a limit of 1 us' cpu-us 1
	cut -f 2 "$hbmon_dir/cost" >"$hbmon_dir/ours"
	echo 2 >"$hbmon_dir/peer"
	compared 'verifying a heartbeat without SHA instructions' 'a limit of 2 us' cpu-us 1
	# Each sender needs two descriptors, and the limit is usually 20,000.
	hbmon_count=$((bench_files * 9 / 20))
	memory_of "$hbmon_count"
	echo 512 >"$hbmon_dir/peer"
	compared "memory of each of $hbmon_count connected senders" 'a limit of 512 bytes' bytes 1
}

hbmon_kill='time to report kill -9 of a sender'
start_monitor kill
memory "$hbmon_pid" >"$hbmon_dir/memory"
kill_senders
mv "$hbmon_dir/ours" "$hbmon_dir/killed"
kill "$hbmon_pid"
wait "$hbmon_pid" || :
budget limit_rows
if uses prometheus-blackbox-exporter nginx; then
	compare_probes
fi
if uses serf; then
	hbmon_serf='serf with its fastest profile'
	for _ in $(seq "$rounds"); do
		silence 8 down
	done
	signal_serf_agents STOP
	compared 'time to report that one of 8 hosts has vanished' "$hbmon_serf" wall -
	signal_serf_agents KILL
	cp "$hbmon_dir/killed" "$hbmon_dir/ours"
	compared "$hbmon_kill" "$hbmon_serf" wall 100
	cp "$hbmon_dir/memory" "$hbmon_dir/ours"
	start_serf 1
	memory "$serf_pid" >"$hbmon_dir/peer"
	stop_serf
	compared 'memory of an idle monitor' 'a serf agent' MiB 3
fi

# move_address TOOL FAULT FILE: write the times that a virtual IP address takes to move to FILE.
move_address() {
	tests/bench/move-address "$1" "$2" "$rounds" >"$hbmon_dir/$3" ||
		failed "moving a virtual IP with $1: $2"
}

# address_rows EVENT OUR-FAULT PEER-FAULT: compare with both configurations of keepalived.
address_rows() {
	move_address holdfast "$2" moved
	for hbmon_peer in keepalived keepalived-fast; do
		[ -e "$hbmon_dir/$hbmon_peer.$3" ] ||
			move_address "$hbmon_peer" "$3" "$hbmon_peer.$3"
	done
	cp "$hbmon_dir/moved" "$hbmon_dir/ours"
	cp "$hbmon_dir/keepalived.$3" "$hbmon_dir/peer"
	compared "a virtual IP moves after $1" 'keepalived with defaults' wall 1
	cp "$hbmon_dir/moved" "$hbmon_dir/ours"
	cp "$hbmon_dir/keepalived-fast.$3" "$hbmon_dir/peer"
	compared "a virtual IP moves after $1" 'keepalived with intervals of 0.1 s' wall -
}

# The health checks time out on a busy host, so the smoke run omits these rows.
if [ "$mode" = --write ] && uses keepalived arping &&
	{ unshare -n true 2>/dev/null || unavailable 'cannot create a network namespace'; }; then
	address_rows 'its host vanishes' vanish vanish
	address_rows "its host, the store's leader, vanishes" vanish-leader vanish
	address_rows 'its service crashes' crash crash
	cp "$hbmon_dir/moved" "$hbmon_dir/ours"
	echo 0.5 >"$hbmon_dir/peer"
	budget compared 'a virtual IP moves after its service crashes' 'a limit of 0.5 s' wall 1
fi
