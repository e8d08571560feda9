#!/usr/bin/env bats
# paxosctl with leader changes in a three-member cluster, and with authentication.
# shellcheck disable=SC2154,SC2030,SC2031 # status, output and stderr are set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/store

teardown()
{
	touch stop
	stop_cluster
}

# Print the names of the members that claim to be the leader.
leaders()
{
	paxosctl status | awk '$2 == "leader" { print $1 }' | grep -f - members | cut -f 1
}

has_leader()
{
	[ -n "$(leaders)" ]
}

leads()
{
	assert_equal "$(leaders)" "$1"
}

@test "paxosctl: move-leader transfers leadership to the named member, or to any other" {
	local first protocol

	for protocol in $(protocols); do
		start_cluster --protocol "$protocol"
		paxosctl put --store-timeout 1m a 1
		for member in n1 n2 n3 n3; do
			run_tool paxosctl move-leader --store-timeout 1m "$member"
			assert_status 0
			assert_equal "$(cut -f 2 <<<"$output")" "$member"
			wait_until 60 leads "$member"
		done
		# One URL is enough to discover the other members.
		first=$(head -n 1 members | cut -f 2)
		run_tool paxosctl move-leader --store-timeout 1m -s "$first"
		assert_status 0
		[[ $(cut -f 2 <<<"$output") == n[12] ]]
		paxosctl put --store-timeout 1m a 2
		stop_cluster
		assert_sound
	done
}

# Propose numbered values until the file `stop` exists.
propose_on()
{
	local i=0

	until [ -e stop ]; do
		i=$((i + 1))
		[ "$(paxosctl decide --store-timeout 1m "$i" "$i")" = "$i" ] || echo "$i" >>wrong
		echo "$i" >>proposed
	done
}

# has_proposed COUNT: succeed if there have been COUNT proposals since the last successful call.
has_proposed()
{
	local count

	count=$(grep -c '' proposed)
	[ "$count" -ge "$((${seen:-0} + $1))" ] && seen=$count
}

# bats test_tags=ci
@test "paxosctl: decide returns the first proposal even if the leader dies meanwhile" {
	start_cluster
	paxosctl put --store-timeout 1m a 1
	propose_on 3>&- 4>&- &
	for _ in 1 2 3; do
		wait_until 120 has_proposed 5
		wait_until 60 has_leader
		signal_member KILL "$(leaders | head -n 1)"
	done
	wait_until 120 has_proposed 5
	touch stop
	wait "$!"
	[ ! -e wrong ] || fail "$(cat wrong)"
	assert_sound
}

# post PATH BODY
post()
{
	curl -sS -m 30 "$store_url/v3/auth/$1" -d "$2" | grep -q header
}

@test "paxosctl: logs in as HOLDFAST_USER when authentication is enabled" {
	local kind

	for kind in $(stores); do
		start_store "$kind"
		export HOLDFAST_STORE=$store_url
		post user/add '{"name":"root","password":"a:\"b\\\\c"}'
		post role/add '{"name":"root"}'
		post user/grant '{"user":"root","role":"root"}'
		post enable '{}'
		run_tool paxosctl put --if-absent a 1
		assert_status 77
		export HOLDFAST_USER='root:wrong'
		run_tool paxosctl put --if-absent a 1
		assert_status 77
		export HOLDFAST_USER='root:a:"b\\c'
		run_tool paxosctl put --if-absent a 1
		assert_status 0
		run_tool paxosctl watch --from-rev 1 --count 1 a
		assert_status 0
		run_tool paxosctl get -s "${store_url/127.0.0.1/localhost}" a
		assert_status 0
		run_tool paxosctl snapshot saved
		assert_status 0
		unset HOLDFAST_USER
		run_tool paxosctl watch a
		assert_status 77
		stop_store "$store_pid"
	done
}

@test "paxosctl: a store needs no libcurl, even if it is given by name" {
	local flavour url

	start_store paxosd
	mkdir none
	for flavour in '' -gnutls -nss; do
		: >"none/libcurl$flavour.so.4"
	done
	run_tool env LD_LIBRARY_PATH="$PWD/none" paxosctl put -s "$store_url" a 1
	assert_status 0
	url=${store_url/127.0.0.1/localhost}
	run_tool env LD_LIBRARY_PATH="$PWD/none" paxosctl put -s "$url" a 1
	assert_status 0
	stop_store "$store_pid"
}

@test "paxosd: pending logins do not delay writes" {
	local token pids='' i

	start_store paxosd
	post user/add '{"name":"root","password":"a"}'
	post role/add '{"name":"root"}'
	post user/grant '{"user":"root","role":"root"}'
	post enable '{}'
	token=$(curl -sS "$store_url/v3/auth/authenticate" -d '{"name":"root","password":"a"}' |
		jq -r .token)
	: >answers
	# Each guess has its own address and password, so each needs its own hash.
	for i in {1..150}; do
		curl -sS -w '\n' -o /dev/null "$store_url/v3/auth/authenticate" \
			--interface "127.0.1.$i" \
			-d '{"name":"root","password":"'"$i"'"}' >>answers &
		pids="$pids $!"
	done
	wait_until 60 test -s answers
	curl -sS -H "Authorization: $token" "$store_url/v3/kv/put" -d '{"key":"YQ=="}' |
		grep -q header
	assert_compare "$(wc -l <answers)" -lt 150
	# shellcheck disable=SC2086 # a list of words
	kill $pids 2>/dev/null || true
	stop_store "$store_pid"
}

@test "paxosctl: the timeout applies even if the name server does not respond" {
	compile_preload silent_names
	run -69 env LD_PRELOAD="$PWD/silent_names.so" \
		timeout 30 paxosctl get --store-timeout 100ms -s http://a.test:1 key
	[ -e asked ]
}

# bats test_tags=ci
@test "paxosctl: a write that gets status 404 may have been applied, and is not repeated" {
	local port

	port=$(free_port)
	"$HOLDFAST_BUILD/tests/lib/servers/receiver" "$port" '404 absent' '404 absent' '200 {}' \
		>requests 3>&- 4>&- &
	wait_until 60 grep -q ":$(printf %04X "$port") 00000000:0000 0A" /proc/net/tcp
	run -69 paxosctl get -s "http://127.0.0.1:$port" a
	assert_output_has 'not a store'
	run paxosctl put -s "http://127.0.0.1:$port" a b
	kill "$!"
	assert_status 120
	assert_output_has 'not a store'
}

@test "paxosctl: status reports a missing name for etcd, whose response has none" {
	local port

	port=$(free_port)
	"$HOLDFAST_BUILD/tests/lib/servers/receiver" "$port" \
		'200 {"header":{"member_id":"1","revision":"1"},"version":"3.5.30","leader":"1"}' \
		>requests 3>&- 4>&- &
	wait_until 60 grep -q ":$(printf %04X "$port") 00000000:0000 0A" /proc/net/tcp
	run -0 paxosctl status -j --store-timeout 60s -s "http://127.0.0.1:$port"
	kill "$!"
	jq -e '.role == "leader" and has("name") and .name == null' <<<"$output"
}

# Any change to its users makes etcd invalidate all tokens, even one that it has just issued.
@test "paxosctl: logs in again if a new token is already invalid" {
	local old='401 {"code":16,"message":"etcdserver: revision of auth store is old"}' port
	local login='200 {"header":{"revision":"1"},"token":"t"}'

	port=$(free_port)
	"$HOLDFAST_BUILD/tests/lib/servers/receiver" "$port" \
		'400 {"code":3,"message":"etcdserver: user name is empty"}' "$login" "$old" \
		"$login" "$old" "$login" '200 {"header":{"revision":"7"}}' >requests 3>&- 4>&- &
	wait_until 60 grep -q ":$(printf %04X "$port") 00000000:0000 0A" /proc/net/tcp
	run -0 env HOLDFAST_USER=root:a paxosctl put -s "http://127.0.0.1:$port" a b
	kill "$!"
	assert_output_is 7
}

# bats test_tags=ci
@test "snapshot: etcd without a quorum does not replace a backup" {
	needs_program etcd
	start_store etcd
	export HOLDFAST_STORE=$store_url
	paxosctl snapshot --store-timeout 1m saved
	cp saved earlier
	# A second voter that never starts takes the quorum away.
	curl -fsS -m 60 "$store_url/v3/cluster/member/add" \
		-d "{\"peerURLs\":[\"http://127.0.0.1:$(free_port)\"]}"
	run_tool paxosctl snapshot --store-timeout 1s saved
	assert_status 69
	cmp saved earlier
	run_tool paxosctl member list --store-timeout 1s
	assert_status 69
	stop_store "$store_pid"
}
