#!/usr/bin/env bats
# Clients behind a real HAProxy, whose connections lead to the member n1 when it is cut off from the
# other two, or freezes. As after a failed health check, HAProxy then sends only new connections
# elsewhere.
# Takes long: starts first.
# shellcheck disable=SC2154 # set by run and by network.bash
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/network

setup()
{
	setup_directory
	needs_program haproxy socat
	start_network
	paxosctl put --store-timeout 2m ready yes
	healthy=$(urls_without n1)
}

teardown()
{
	touch finished
	stop_cluster
	end_jobs
}

# start_balancer MODE [SETTING...]: make HAProxy the store, with n1 as its only active server. The
# action lua.delay holds a request for five seconds.
start_balancer()
{
	local port

	port=$(free_port)
	echo 'core.register_action("delay", { "http-req" }, function() core.sleep(5) end)' \
		>delay.lua
	cat >haproxy.cfg <<-END
		global
		 lua-load delay.lua
		 stats socket unix@admin level admin
		 maxconn 100
		listen store
		 mode $1
		 bind 127.0.0.1:$port
		 timeout connect 1m
		 timeout client 1h
		 timeout server 1h
		$(printf ' %s\n' "${@:2}")
		 server n1 $(client_of n1)
		 server n2 $(client_of n2) disabled
	END
	haproxy -db -f haproxy.cfg >>log 2>&1 3>&- 4>&- &
	export HOLDFAST_STORE=http://127.0.0.1:$port
	wait_until 120 paxosctl get ready
}

balancer()
{
	socat -t 60 - UNIX:admin <<<"$1"
}

# has_sessions SERVER COUNT
has_sessions()
{
	balancer 'show stat' | awk -F , -v server="$1" -v count="$2" '
		$2 == server && $5 >= count { is_found = 1 } END { exit !is_found }'
}

has_no_leader()
{
	! curl -sf "$(url_of n1)/readyz"
}

drain_n1()
{
	balancer 'set server store/n2 state ready; set server store/n1 state drain'
}

cut_off_n1()
{
	drain_n1
	network cut n1 '*'
}

@test "balancer: behind a TCP balancer, dlock keeps its lock" {
	start_balancer tcp
	HOLDFAST_TRACE=1 dlock --ttl 60s job -- \
		sh -c 'touch started; hbmon until -w 1h -- test -e finished' 2>>trace 3>&- &
	wait_until 120 test -e started
	cut_off_n1
	wait_until 120 has_no_leader
	: >trace
	wait_until 120 grep -q 'type=renew result=done' trace
	touch finished
	assert_job_status $! 0
}

has_renewed_or_exited()
{
	grep -q 'type=renew result=done' trace || ! kill -0 "$1"
}

# Only the first renewal goes to the frozen member. The lease ends before that request times out.
@test "balancer: if a member freezes, dlock repeats its renewal on a new connection" {
	start_balancer http 'stick-table type integer size 1 store http_req_cnt' \
		'http-request track-sc0 int(1) if { path_end /keepalive }' \
		'use-server n1 if { sc0_http_req_cnt eq 1 }'
	drain_n1
	signal_member STOP n1
	wait_until 120 paxosctl put ready again
	HOLDFAST_TRACE=1 dlock --ttl 21s --grace 1s --store-timeout 15s job -- \
		hbmon until -w 1h -- test -e finished 2>trace 3>&- &
	wait_until 120 has_renewed_or_exited $!
	touch finished
	assert_job_status $! 0
	grep -q 'type=renew result=done' trace
}

@test "balancer: a renewal may take longer than the interval between its copies" {
	start_balancer http 'http-request lua.delay if { path_end /keepalive }'
	token=$(dlock acquire -s "$healthy" --store-timeout 60s --ttl 1h job)
	dlock renew --store-timeout 14s job "$token"
}

# A renewal takes five seconds, and the balancer refuses any other that arrives meanwhile.
@test "balancer: the refusal of a copy does not cancel a slow renewal" {
	start_balancer http 'stick-table type integer size 1 store conn_cur' \
		'http-request track-sc0 int(1) if { path_end /keepalive }' \
		'http-request deny deny_status 503 if { sc0_conn_cur gt 1 }' \
		'http-request lua.delay if { path_end /keepalive }'
	token=$(dlock acquire -s "$healthy" --store-timeout 60s --ttl 1h job)
	dlock renew --store-timeout 14s job "$token"
}

# The first renewal goes to the frozen member, and the balancer refuses the next three.
@test "balancer: a copy of a renewal that is refused is sent again" {
	start_balancer http 'stick-table type integer size 1 store http_req_cnt' \
		'http-request track-sc0 int(1) if { path_end /keepalive }' \
		'http-request deny deny_status 503 if { sc0_http_req_cnt 2:4 }' \
		'use-server n1 if { sc0_http_req_cnt eq 1 }'
	drain_n1
	signal_member STOP n1
	wait_until 120 paxosctl put ready again
	token=$(dlock acquire --store-timeout 60s --ttl 1h job)
	dlock renew --store-timeout 15s job "$token"
}

@test "balancer: behind an HTTP balancer, every kind of watch sees the next change" {
	local pids=()

	start_balancer http
	token=$(dlock acquire -s "$healthy" --store-timeout 60s --ttl 1h job)
	paxosctl watch key >changes 3>&- &
	dcount watch --until 'ge 1' counter >/dev/null 3>&- &
	pids+=($!)
	paxosctl decide --wait 1h choice >/dev/null 3>&- &
	pids+=($!)
	dlock --ttl 1h job -- true 3>&- &
	pids+=($!)
	wait_until 120 has_sessions n1 4
	cut_off_n1
	export HOLDFAST_STORE=$healthy
	wait_until 120 paxosctl put --store-timeout 1m key changed
	dcount incr --store-timeout 2m counter
	paxosctl decide --store-timeout 2m choice blue
	dlock release --store-timeout 2m job "$token"
	wait_until 120 grep -q changed changes
	for pid in "${pids[@]}"; do
		assert_job_status "$pid" 0
	done
}

@test "balancer: a member without a leader still answers requests that need none" {
	start_balancer http
	network cut n1 '*'
	wait_until 120 has_no_leader
	assert_equal "$(paxosctl get --store-timeout 1m --stale ready)" yes
}
