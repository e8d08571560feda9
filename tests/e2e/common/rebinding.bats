#!/usr/bin/env bats
# A web page cannot reach a listener on loopback by pointing its own name at 127.0.0.1.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	port=$(free_port) metrics=$(free_port)
}

teardown()
{
	end_jobs
}

# launch DAEMON...
launch()
{
	mkfifo ready
	"$@" --config /dev/null --metrics "127.0.0.1:$metrics" --ready-fd 9 \
		9>ready 2>log 3>&- 4>&- &
	read -r _ <ready
}

# answers STATUS HOST URL [CURL-OPTION...]
answers()
{
	run -0 curl -s -o response -w '%{http_code}' -H "Host: $2" "${@:3}"
	assert_output_is "$1"
}

# checks_host PORT PATH [CURL-OPTION...]
checks_host()
{
	answers 200 "localhost:$1" "http://127.0.0.1:$1$2" "${@:3}"
	answers 403 "attacker.example:$1" "http://127.0.0.1:$1$2" "${@:3}"
	grep -q /etc/hosts response
}

@test "rebinding: hbmon refuses a foreign Host, except with a job's secret URL" {
	local ping

	ping=$(free_port)
	make_key key
	launch hbmon watch --listen 127.0.0.1:0 --control socket --http "127.0.0.1:$port" \
		--key-file key --ping-listen "127.0.0.1:$ping"
	checks_host "$port" /
	checks_host "$port" /status.json
	checks_host "$metrics" /metrics
	answers 404 proxy.example "http://127.0.0.1:$ping/ping/unknown"
	wait_until 60 grep -q 'origin not allowed.*attacker.example' log
}

@test "rebinding: paxosd refuses a foreign Host, also when it listens on all addresses" {
	launch paxosd --new --data data --listen-client "*:$port"
	checks_host "$port" /metrics
	checks_host "$port" /v3/kv/range -d '{"key":"YQ=="}'
	checks_host "$metrics" /metrics
}

@test "rebinding: a client shows why paxosd refuses its Host" {
	launch paxosd --new --data data --listen-client "127.0.0.1:$port"
	compile_preload listed_names
	run -69 env LD_PRELOAD="$PWD/listed_names.so" ADDRESSES=127.0.0.1 \
		paxosctl put -s "http://a.test:$port" a b
	assert_output_has 'HTTP status 403: on loopback, Host must be an IP address'
}

@test "rebinding: rpc refuses a foreign Host, except on a Unix socket and for webhooks" {
	local hooks

	hooks=$(free_port)
	launch rpc serve --listen "127.0.0.1:$port" --insecure --listen unix:socket -m x=true \
		--hook-listen "127.0.0.1:$hooks" --state-dir state
	checks_host "$port" /metrics
	checks_host "$port" /readyz
	checks_host "$metrics" /metrics
	answers 200 any.example http://localhost/metrics --unix-socket socket
	answers 200 proxy.example "http://127.0.0.1:$hooks/livez"
}

@test "rebinding: tpc-coord refuses a foreign Host" {
	launch tpc-coord serve --log decisions
	checks_host "$metrics" /metrics
}
