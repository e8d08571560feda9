#!/usr/bin/env bats
# Runs that were started over HTTP, and are followed by more runs than a monitor remembers.
# shellcheck disable=SC2154,SC2030,SC2031 # set by the library; each test has its own pids
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

# start LIMIT [OPTION...]: start a monitor, and set url and page to its ping URL and status page.
start()
{
	local id=5bd2a1c07e94f3386a0c41 pings

	pings=127.0.0.1:$(free_port)
	page=127.0.0.1:$(free_port)
	url=http://$pings/ping/$id
	printf '%s\n' '[job backup]' 'every = 1d' "max-run-time = $1" "ping-id = $id" >conf
	rm -f ready
	watch --config conf --ping-listen "$pings" --http "$page" "${@:2}"
}

# Start two monitors. The variables of start refer to the second.
start_pair()
{
	local first=$monitor second

	second=127.0.0.1:$(free_port)
	start 1h -n first --observers "$second"
	first_url=$url
	first_pid=$watcher
	monitor=$second
	start 1h -n second --observers "$first"
}

# has_running COUNT
has_running()
{
	curl -sf "http://$page/status.json" |
		jq -e --argjson count "$1" '[.. | .running? | numbers] == [$count]'
}

@test "hbmon: later runs do not displace a hung run" {
	start 1s
	curl -fsS "$url/start?rid=slow" "$url/start?rid=hung" "$url?rid=a[1-40]" "$url?rid=slow"
	wait_until 20 has backup down hung
	curl -fsS "$url?rid=b[1-40]"
	assert_equal "$(hbmon status -l "$monitor" backup | cut -f 3)" hung
	curl -fsS "$url?rid=hung"
	wait_until 60 is_back backup
}

@test "hbmon: a run stays ended if the monitor that saw only its start is dead" {
	start_pair
	curl -fsS "$first_url/start?rid={ended,open}"
	wait_until 60 has_running 2
	kill -KILL "$first_pid"
	curl -fsS "$url?rid=ended" "$url?rid=[1-40]"
	has_running 1
}

@test "hbmon: runs that start at one monitor and end at another leave room for an open run" {
	local batch

	start_pair
	for batch in a b c d e; do
		curl -fsS "$first_url/start?rid=${batch}[1-4]"
		wait_until 60 has_running 4
		curl -fsS "$url?rid=${batch}[1-4]"
	done
	curl -fsS "$first_url/start?rid=open"
	wait_until 60 has_running 1
	curl -fsS "$first_url?rid=x[1-40]" "$url?rid=y[1-40]"
	has_running 1
}

@test "hbmon: a failure is not merged into an old run that only another monitor remembers" {
	start_pair
	curl -fsS "$first_url?rid=old" "$first_url/start?rid=open"
	wait_until 60 has_running 1
	curl -fsS "$url?rid=open" "$url?rid=[1-40]" "$url/3?rid=old"
	wait_until 10 has backup down exit:3
}
