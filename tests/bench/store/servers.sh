# Starts and stops the stores of a benchmark. Sourced by the suites of dev/bench/bench.
# shellcheck shell=sh disable=SC2154,SC2034

# start_servers KIND: set $empty_url and $large_url to two new stores.
start_servers() {
	rm -f "$bench_dir/ready" "$bench_dir/stop"
	mkfifo "$bench_dir/ready" "$bench_dir/stop"
	{ tests/bench/store/servers.bash "$1" "$bench_dir/ready" "$bench_dir/stop" ||
		echo >"$bench_dir/ready"; } &
	servers_pid=$!
	read -r empty_url large_url <"$bench_dir/ready"
	[ -n "$large_url" ] || { failed "$1 does not start" && false; }
}

# psql_script FILE: print a command that runs FILE on the store $empty_url, until the first error.
psql_script() {
	echo "psql -XqAt -v ON_ERROR_STOP=1 -d $empty_url -f $1"
}

stop_servers() {
	echo >"$bench_dir/stop"
	wait "$servers_pid"
}
