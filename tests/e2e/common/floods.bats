#!/usr/bin/env bats
# No client can stop a daemon by sending valid requests without waiting for the answers. Every
# listener is flooded over each of its protocols; tests/lib/flood.py has the criteria.
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	port=$(free_port) other=$(free_port) metrics=$(free_port)
	make_key key
}

teardown()
{
	end_jobs
}

# launch DAEMON...: start a daemon with the settings in the file `conf`, and set $daemon.
launch()
{
	touch conf
	chmod 600 conf
	mkfifo ready
	# By default, how much freed memory glibc retains depends on the order of the requests.
	MALLOC_MMAP_THRESHOLD_=131072 with_clock iteration_clock exec "$@" --config conf \
		--metrics "127.0.0.1:$metrics" --ready-fd 9 9>ready >/dev/null 2>log 3>&- 4>&- &
	daemon=$!
	read -r _ <ready || fail "the daemon did not start: $(cat log)"
	wait_until 60 test -e iterations
}

start_paxosd()
{
	launch paxosd --new --data data --listen-client "127.0.0.1:$port" \
		--name a --cluster "a=127.0.0.1:$other"
	printf 'put %s value\n' {1..128} |
		paxosctl txn --store-timeout 1m -s "http://127.0.0.1:$port" >/dev/null
}

# start_hbmon [OPTION...]: declare $job_count jobs, which make the metrics and the status expensive.
start_hbmon()
{
	seq -f $'[job job%g]\nevery = 1d' "${job_count:-200}" >conf
	mkdir -m 700 state
	launch hbmon watch --listen "127.0.0.1:$other" --control socket --state state \
		--http "127.0.0.1:$port" "$@"
}

start_hbmon_pings()
{
	start_hbmon --key-file ../key --ping-listen "127.0.0.1:$pings"
}

start_rpc()
{
	printf '%s\n' '[method run]' 'command = true' 'allow = any' 'sync = no' \
		'[method deploy]' 'command = true' 'webhook = github ../key' 'sync = no' >conf
	launch rpc serve --listen "127.0.0.1:$port" --insecure --listen unix:socket \
		--hook-listen "127.0.0.1:$other" --state-dir state
}

start_tpc_coord()
{
	launch tpc-coord serve --log decisions
}

# survives START PROBE-PORT 'CLIENTS...' PORT|PATH PROTOCOL [ARGUMENT...]: for each number of
# clients, start a new daemon with the function START, flood it, and shut it down.
survives()
{
	local clients

	for clients in $3; do
		echo "clients: $clients, flood: ${*:4}"
		cd "$(mktemp -d "$BATS_TEST_TMPDIR/XXXXXX")" || return
		"$1"
		python3 -B "$HOLDFAST_SOURCE/tests/lib/flood.py" "$daemon" "$2" "$clients" \
			"${@:4}" || fail "$(tail -n 5 log)"
		kill "$daemon"
		assert_job_status "$daemon" 0
	done
}

# survives_at_metrics START: that address accepts only 16 connections.
survives_at_metrics()
{
	survives "$1" "$metrics" '1 12' "$metrics" http HEAD /metrics
}

@test "floods: paxosd, pipelined requests that wait for the cluster" {
	survives start_paxosd "$port" '1 60' "$port" http GET /health
}

@test "floods: paxosd, pipelined requests that are answered at once" {
	survives start_paxosd "$port" '1 60' "$port" http GET /metrics
}

@test "floods: paxosd, JSON requests with many messages" {
	survives start_paxosd "$port" '1 30' "$port" json-keepalives
}

@test "floods: paxosd, large JSON requests that stay open" {
	survives start_paxosd "$port" 80 "$port" json-watch
}

@test "floods: paxosd, gRPC calls" {
	survives start_paxosd "$port" '1 60' "$port" grpc-calls
}

@test "floods: paxosd, gRPC calls that are canceled at once" {
	survives start_paxosd "$port" '1 100' "$port" grpc-resets
}

@test "floods: paxosd, gRPC calls with many messages" {
	survives start_paxosd "$port" '1 60' "$port" grpc-keepalives
}

# Members do not take turns, so an iteration grows with their number. A cluster has only a few.
@test "floods: paxosd, the address for members" {
	survives start_paxosd "$port" '1 7' "$other" member-pings
}

@test "floods: paxosd, --metrics" {
	survives_at_metrics start_paxosd
}

@test "floods: hbmon, heartbeats over UDP" {
	survives start_hbmon "$port" '1 60' "$other" heartbeats
}

@test "floods: hbmon, job reports over TCP" {
	survives start_hbmon "$port" '1 60' "$other" job-reports
}

@test "floods: hbmon, a ping URL" {
	pings=$(free_port)
	survives start_hbmon_pings "$pings" '1 60' "$pings" \
		http GET "/ping/$(hbmon key --ping -k key job1)"
}

@test "floods: hbmon, the status page" {
	survives start_hbmon "$port" '1 60' "$port" http GET /status.json
}

@test "floods: hbmon, the control socket" {
	job_count=5000 survives start_hbmon "$port" 120 socket hbmon-status
}

@test "floods: hbmon, --metrics" {
	survives_at_metrics start_hbmon
}

@test "floods: rpc, calls of a command over TCP" {
	survives start_rpc "$port" '1 60' "$port" rpc-calls run
}

@test "floods: rpc, calls of a built-in method on a Unix socket" {
	survives start_rpc "$port" '1 60' socket rpc-calls rpc.ping
}

@test "floods: rpc, HTTP at the address for calls" {
	survives start_rpc "$port" '1 60' "$port" http GET /metrics
}

@test "floods: rpc, copies of a webhook delivery" {
	survives start_rpc "$other" '1 60' "$other" webhook /hooks/deploy ../key
}

@test "floods: rpc, --metrics" {
	survives_at_metrics start_rpc
}

@test "floods: tpc-coord, the socket for requests" {
	survives start_tpc_coord "$metrics" 120 decisions/socket tpc-request
}

@test "floods: tpc-coord, --metrics" {
	survives_at_metrics start_tpc_coord
}
