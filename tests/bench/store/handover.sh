# Measures how fast a lock passes from one waiter to the next, on the store $lock_url. Sourced by
# the suites of dev/bench/bench.
# shellcheck shell=sh disable=SC2154

# limited TITLE LIMIT SECONDS: add a row that compares the median of $bench_dir/times with SECONDS.
# LIMIT describes that limit.
limited() {
	sort -g "$bench_dir/times" | awk -v title="$1" -v limit="$2" -v seconds="$3" '
		{ v[NR] = $1 }
		END {
			ours = v[int((NR + 1) / 2)]
			printf("%s\t%s\twall\t1\t%f\t%f\t%.2f\t%.0f\n", title, limit, ours,
				seconds, seconds / ours, (v[NR] - v[1]) / ours * 100)
		}' >"$bench_dir/limited"
	cat "$bench_dir/limited" >>"$table"
	awk -F '\t' -v missed="$missed" '{ printf("%sok - %s: %.4f s, limit %.4f s, %s\n",
		($7 < 1 ? missed : ""), $1, $5, $6, $2) }' "$bench_dir/limited"
}

now_s() {
	date +%s.%N
}

# passed SINCE [PARTS]: append the seconds since SINCE, divided by PARTS, to the times.
passed() {
	awk -v since="$1" -v now="$(now_s)" -v parts="${2:-1}" \
		'BEGIN { printf("%.6f\n", (now - since) / parts) }' >>"$bench_dir/times"
}

# queue_is COUNT: wait until COUNT processes hold the lock or wait for it.
queue_is() {
	prefix='holdfast/lock/bench	'
	until [ "$(paxosctl get -s "$lock_url" --count-only --prefix "$prefix")" = "$1" ]; do
		:
	done
}

# Queue 20 waiters, release the lock, and measure the time per waiter until all have run.
measure_handover() {
	: >"$bench_dir/times"
	for _ in $(seq "$rounds"); do
		rm -f "$bench_dir/wake"
		mkfifo "$bench_dir/wake"
		dlock --store "$lock_url" bench -- cat "$bench_dir/wake" &
		lock_pids=$!
		queue_is 1
		for _ in $(seq 20); do
			dlock --store "$lock_url" bench -- /bin/true &
			lock_pids="$lock_pids $!"
		done
		queue_is 21
		since=$(now_s)
		: >"$bench_dir/wake"
		# shellcheck disable=SC2086 # a list of words
		wait $lock_pids
		passed "$since" 20
	done
}
