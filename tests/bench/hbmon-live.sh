# Benchmarks of hbmon live and hbmon wait, against curl and wait-for-it. Sourced by dev/bench/bench.
# All traffic stays in the network namespace of tests/lib/web-farm.
# tests/e2e/hbmon/live-soak.bats checks that a controller does not grow.
# shellcheck shell=sh disable=SC2154,SC2016

for_tool hbmon
live_dir=$bench_dir/hbmon-live
live_verb='hbmon live --probe http://{}/health'
live_count=1000 live_waits=20 live_seconds=60 live_fast=''
[ "$mode" = --write ] || live_count=20 live_waits=2 live_seconds=2 live_fast='--fall 1 -t 1'
mkdir "$live_dir"

# wait_until COMMAND...: retry COMMAND. After two minutes or more, fail the suite and return 1.
wait_until() {
	for _ in $(seq 600); do
		! "$@" || return 0
		sleep 0.2
	done
	failed "hbmon-live: timed out: $*"
	return 1
}

# live_addresses PREFIX COUNT: print distinct addresses in PREFIX.0.0/16.
live_addresses() {
	seq "$2" | awk -v prefix="$1" '{ print prefix "." int($1 / 250) "." ($1 % 250 + 1) }'
}

live_requests() {
	wc -c <"$live_dir/requests"
}

live_has_served() {
	[ "$(live_requests)" -ge "$1" ]
}

# live_below TITLE VALUE LIMIT UNIT: print the verdict on a budget.
live_below() {
	awk "BEGIN { exit !($2 < $3) }" || printf '%s' "$missed"
	echo "ok - $1: $2 of $3 $4"
}

live_healthy_round() {
	live_addresses 198.18 "$live_count" >"$live_dir/healthy"
	sed 's|.*|url = http://&/health|' "$live_dir/healthy" >"$live_dir/urls"
	live_curl="curl -q -f --no-progress-meter --noproxy '*' --parallel -K $live_dir/urls"
	row wall 0.67 "hbmon live, one round over $live_count healthy HTTP endpoints" \
		"$live_enter $live_verb - <$live_dir/healthy >>$live_dir/listed" \
		'curl --parallel' "$live_enter $live_curl >>$live_dir/bodies"
	live_total=$(((rounds + 1) * live_count)) # with the warm-up
	must_equal 'live names' "$live_total" "$(grep -cxFf "$live_dir/healthy" "$live_dir/listed")"
	must_equal 'responses to curl' "$live_total" "$(grep -cx ok "$live_dir/bodies")"
}

live_silent_round() {
	live_addresses 198.19 "$live_count" >"$live_dir/silent"
	limit "hbmon live, one round over $live_count silent HTTP endpoints" 60 \
		"$live_enter $live_verb $live_fast - <$live_dir/silent 2>$live_dir/log; [ \$? = 1 ]"
	must_equal 'timeouts' "$live_count" "$(grep -c 'no connection within' "$live_dir/log")"
}

live_open_port() {
	row wall 1 "hbmon wait, $live_waits times for an open port" \
		"$live_enter sh -c '$(repeated "$live_waits" 'hbmon wait tcp://198.18.0.1:80')'" \
		wait-for-it \
		"$live_enter sh -c '$(repeated "$live_waits" 'wait-for-it -q 198.18.0.1:80')'"
}

# live_proc FILE: print that file in /proc for the controller and its watchdog.
live_proc() {
	for live_process in "$live_pid" $(pgrep -P "$live_pid"); do
		cat "/proc/$live_process/$1" 2>/dev/null || : # the command may have just exited
	done
}

# Print the CPU time so far in milliseconds, including that of the finished commands.
live_cpu_ms() {
	live_proc stat | awk -v hz="$(getconf CLK_TCK)" '{ ticks += $14 + $15 + $16 + $17 }
		END { printf("%d\n", ticks * 1000 / hz) }'
}

# The controller makes one round per second, and may use 1% of a core.
live_controller() {
	# shellcheck disable=SC2046,SC2086 # lists of words
	$live_enter $live_verb $(live_addresses 198.18 10) -- wc -l >"$live_dir/runs" &
	live_pid=$!
	if wait_until test -s "$live_dir/runs" && live_first_ms=$(live_cpu_ms) &&
		wait_until live_has_served "$(($(live_requests) + live_seconds * 10))"; then
		live_below "CPU time of a controller of 10 HTTP names in $live_seconds s" \
			"$(($(live_cpu_ms) - live_first_ms))" "$((live_seconds * 10))" ms
		live_kb=$(live_proc status | awk '/^VmRSS/ { kb += $2 } END { print kb }')
		live_below 'resident memory of that controller' "$live_kb" 20480 KiB
	fi
	must_equal 'names given to the command' 10 "$(sort -u "$live_dir/runs")"
	kill "$live_pid" || failed 'the controller has exited'
	wait "$live_pid" || :
}

if uses nginx curl && { unshare -n ip link add type veth 2>/dev/null ||
	unavailable 'cannot create a network namespace'; }; then
	tests/lib/web-farm "$live_dir" &
	live_nginx=$!
	live_enter="nsenter -n -t $live_nginx prlimit --nofile=1024"
	if wait_until test -s "$live_dir/nginx.pid"; then
		live_healthy_round
		if uses wait-for-it; then
			live_open_port
		fi
		budget live_silent_round
		budget live_controller
	fi
	kill "$live_nginx" || failed 'nginx has exited'
	wait "$live_nginx" || :
fi
