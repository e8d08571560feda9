#!/usr/bin/env bats
# HTTP/2 on the client port: floods, the choice of the protocol, TLS policy and shutdown.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member
load ../../lib/tls

client=$BATS_TEST_DIRNAME/../../lib/http2_client.py

teardown()
{
	kill_all
	end_jobs
}

# start_member OPTION...: start a member, and set address.
start_member()
{
	start --data d "$@"
	address=${HOLDFAST_STORE#http://}
	address=${address%%,*}
}

start_tls()
{
	make_ca ca
	make_certificate ca server server
	make_certificate ca jobs jobs
	make_crl ca
	start_member --tls-cert server.pem --tls-key server.key --tls-ca ca.pem --tls-crl ca.crl
}

# in_background ARGUMENT...: start the client, wait until it is ready, and set client_pid.
in_background()
{
	"$client" "$@" >client.out 2>&1 3>&- 4>&- &
	client_pid=$!
	echo "$client_pid" >>pids
	wait_until 60 grep -qs '^ready' client.out
}

peak_kb()
{
	awk '/^VmHWM/ { print $2 }' "/proc/$pid/status"
}

# bats test_tags=slow
@test "paxosd http2: floods are disconnected and cost little memory, while a client keeps working" {
	local attack attacker before_kb

	start_member
	before_kb=$(peak_kb)
	in_background hoard "$address"
	for attack in rapid-reset continuation settings ping empty-data streams; do
		"$client" "$attack" "$address" 3>&- 4>&- &
		attacker=$!
		paxosctl put --store-timeout 1m k "$attack"
		wait "$attacker" || fail "$attack"
		run -0 paxosctl get --store-timeout 1m k
		assert_output_is "$attack"
	done
	[[ $HOLDFAST_MODE != release ]] || (($(peak_kb) - before_kb < 64 * 1024))
	kill "$client_pid"
	finish
}

@test "paxosd http2: ALPN prefers HTTP/1.1, and a reload ends the calls of a revoked client" {
	start_tls
	run -0 curl -sS -m 60 --http2 --cacert ca.pem --cert jobs.pem --key jobs.key \
		-o /dev/null -w '%{http_version} %{http_code}' "https://$address/version"
	assert_output_is '1.1 200'
	in_background watch "$address" ca.pem jobs.pem jobs.key
	make_crl ca jobs
	kill -HUP "$pid"
	wait_until 60 grep -q 'audit: .* identity=jobs .*revoked' log
	wait "$client_pid"
}

@test "paxosd http2: a call in plain text is told that the port requires TLS" {
	start_tls
	run curl -sS -m 60 --http2-prior-knowledge -D - -H 'content-type: application/grpc' \
		-X POST "http://$address/etcdserverpb.Maintenance/Status"
	assert_output_has 'grpc-status: 9'
	assert_output_has 'grpc-message: this port requires TLS'
	wait_until 60 grep -q 'does not use TLS' log
}

@test "paxosd http2: an open watch does not prevent a shutdown" {
	start_member
	in_background watch "$address"
	finish
	wait "$client_pid"
}
