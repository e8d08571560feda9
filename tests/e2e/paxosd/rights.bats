#!/usr/bin/env bats
# Access control: which clients a member serves, and from which hosts.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member
load ../../lib/late_proxy

teardown()
{
	kill_all
	end_jobs
}

@test "clients: a command inherits the store password only with --pass-credentials" {
	# shellcheck disable=SC2016,SC2034 # expanded by eval and by the command's shell
	local show='echo "${HOLDFAST_USER:-none}"' call

	start --data d
	paxosctl put k v
	export HOLDFAST_USER=backup:secret
	while read -r call; do
		eval "${call/OPTION/}" >seen </dev/null
		assert_file_is seen none
		eval "${call/OPTION/--pass-credentials}" >seen </dev/null
		assert_file_is seen backup:secret
	done <<-'END'
		dlock OPTION a -- sh -c "$show"
		dlock --pass-credentials a -- dlock --reentrant OPTION a -- sh -c "$show"
		once OPTION "k$SRANDOM" -- sh -c "$show"
		paxosctl elect OPTION e me -- sh -c "$show"
		paxosctl watch OPTION --now --count 1 --exec "$show" k
	END
}

@test "paxosctl user add: --role and --allow-prefix grant the first permissions" {
	start --data d
	paxosctl user add root --role root <<<secret
	paxosctl user add jobs --allow-prefix holdfast/ <<<other
	paxosctl auth enable

	HOLDFAST_USER=jobs:other once job -- true
	HOLDFAST_USER=jobs:other run -77 paxosctl put holdfast0 value
	export HOLDFAST_USER=root:secret
	run -0 paxosctl role get jobs
	[ "$output" = $'readwrite\tholdfast/\tholdfast0' ]

	# An existing role is neither widened nor granted.
	paxosctl role add taken
	run ! paxosctl user add taken --no-password --allow-prefix a/
	[[ $output == *'user taken was added, but'* ]]
	assert_no_output paxosctl role get taken
	assert_no_output paxosctl user get taken

	run -64 paxosctl user add all --no-password --allow-prefix ''
	run -64 paxosctl user get jobs --role root
}

@test "paxosctl bench: the watch workload needs permission only for its own keys" {
	start --data d
	paxosctl user add root --role root <<<secret
	paxosctl user add load --allow-prefix bench/ <<<other
	paxosctl auth enable
	HOLDFAST_USER=load:other paxosctl bench watch --clients 2 --count 40
}

@test "paxosctl decide: a denial after a lost response leaves the outcome unknown" {
	local proposer code=0

	start --data d
	paxosctl user add root --role root <<<secret
	start_late_proxy "$HOLDFAST_STORE"
	late_rule lose /v3/kv/txn
	late_rule refuse /v3/kv/range 1 1000000
	paxosctl decide --store "$late_url" --store-timeout 1m name mine 3>&- 4>&- &
	proposer=$!
	wait_until 60 paxosctl decide name
	paxosctl auth enable
	late_reset
	wait "$proposer" || code=$?
	assert_equal "$code" 120
}

# bats test_tags=slow,ci
@test "paxosctl: a query of accounts or alarms that gets no response has no unknown outcome" {
	start --data d
	start_late_proxy "$HOLDFAST_STORE"
	late_rule lose /v3/ 0 1000000
	run -69 paxosctl user list --store "$late_url" --store-timeout 1s
	run -69 paxosctl alarm --store "$late_url" --store-timeout 1s
	run -120 paxosctl role add new --store "$late_url" --store-timeout 1s
}

@test "paxosd: the key authenticates members, but does not admit remote clients" {
	local elsewhere

	# A connection from a non-loopback address of this host counts as remote.
	elsewhere=$(hostname -I | tr ' ' '\n' | grep -v : | grep -m 1 .) ||
		skip 'needs an address other than loopback'
	make_key key
	start --data d -l '*:0' --key-file key
	grep -q 'remote clients must authenticate' log
	HOLDFAST_STORE=http://127.0.0.1:${HOLDFAST_STORE##*:}
	paxosctl put a 1
	run -0 curl -sS --interface "$elsewhere" "$HOLDFAST_STORE/v3/kv/range" -d '{"key":"YQ=="}'
	[[ $output == *'remote clients are refused unless authentication is enabled'* ]]
	finish
	start --data d -l '*:0' --insecure
	HOLDFAST_STORE=http://127.0.0.1:${HOLDFAST_STORE##*:}
	run -0 curl -sS --interface "$elsewhere" "$HOLDFAST_STORE/v3/kv/range" -d '{"key":"YQ=="}'
	[[ $output == *'"count":"1"'* ]]
	finish
}

@test "paxosctl user, role, auth: users, roles and permissions are managed and enforced" {
	start --data d
	assert_equal "$(paxosctl auth status)" disabled
	paxosctl user add root <<<secret
	paxosctl user grant-role root root
	paxosctl user add jobs <<<'a b'
	paxosctl user add nobody --no-password
	paxosctl role add jobs
	paxosctl role grant-permission -p jobs readwrite holdfast/
	paxosctl role grant-permission jobs read a c
	run -0 paxosctl role get jobs
	assert_output_is $'read\ta\tc\nreadwrite\tholdfast/\tholdfast0'
	paxosctl user grant-role jobs jobs
	paxosctl auth enable
	run -77 paxosctl put b 1
	export HOLDFAST_USER='jobs:a b'
	dcount next invoice
	run -1 paxosctl get b
	run -77 paxosctl put b 1
	run -77 paxosctl user list
	HOLDFAST_USER=root:secret
	assert_equal "$(paxosctl user list)" $'jobs\nnobody\nroot'
	assert_equal "$(paxosctl user get jobs)" jobs
	paxosctl role revoke-permission jobs a c
	paxosctl user passwd jobs <<<new
	run -77 env HOLDFAST_USER=jobs:new paxosctl get b
	HOLDFAST_USER=jobs:new dcount next invoice
	paxosctl user revoke-role jobs jobs
	run -77 env HOLDFAST_USER=jobs:new dcount next invoice
	paxosctl user delete jobs
	paxosctl role delete jobs
	assert_no_output paxosctl role list
	run -64 paxosctl user add jobs </dev/null
	run -64 paxosctl user grant-role jobs
	run -1 paxosctl user get jobs
	paxosctl auth disable
	unset HOLDFAST_USER
	assert_equal "$(paxosctl auth status)" disabled
	finish
}

# Start a member that accepts 64 connections, with authentication enabled for root:secret.
start_small()
{
	mkdir bin
	printf '#!/bin/sh\nexec prlimit --nofile=128 "%s" "$@"\n' "$(command -v paxosd)" >bin/paxosd
	chmod +x bin/paxosd
	PATH=$PWD/bin:$PATH start --data d
	paxosctl user add root <<<secret
	paxosctl role add root
	paxosctl user grant-role root root
	paxosctl auth enable
}

# Open a watch on a new connection, whose descriptor is left in fd. $1 is the token.
open_watch()
{
	local body='{"create_request":{"key":"YQ=="}}' address=${HOLDFAST_STORE#http://}

	exec {fd}<>"/dev/tcp/${address%:*}/${address#*:}"
	printf 'POST /v3/watch HTTP/1.1\r\nAuthorization: %s\r\nContent-Length: %s\r\n\r\n%s' \
		"$1" "${#body}" "$body" >&"$fd"
	read -r -t 60 -u "$fd" _ code _
}

@test "paxosd: refused watches cannot fill the connection table" {
	start_small
	for _ in $(seq 64); do
		open_watch ''
	done
	wait_until 30 curl -fsS "$HOLDFAST_STORE/health"
	grep -q 'warning audit: too many connections: closed an idle one address=127.0.0.1:' log
	finish
}

@test "paxosd: active anonymous connections from loopback do not lock out other clients" {
	local address header fds=()

	start_small
	address=${HOLDFAST_STORE#http://}
	for header in 'Accept: */*' 'Authorization: forged' 'Origin: http://a.example'; do
		for _ in $(seq 64); do
			exec {fd}<>"/dev/tcp/${address%:*}/${address#*:}"
			fds+=("$fd")
			printf 'POST /v3/kv/range HTTP/1.1\r\n%s\r\n\r\n' "$header" >&"$fd"
			read -r -t 60 -u "$fd" _
		done
		curl -fsS "$HOLDFAST_STORE/health"
		for fd in "${fds[@]}"; do
			exec {fd}>&-
		done
		fds=()
	done
	finish
}

@test "paxosd: the streams of a user are limited, and refusals are logged" {
	start_small
	token=$(curl -sS "$HOLDFAST_STORE/v3/auth/authenticate" \
		-d '{"name":"root","password":"secret"}' | jq -r .token)
	for _ in $(seq 52); do
		open_watch "$token"
		echo "$code"
	done >codes
	assert_equal "$(uniq -c codes | xargs)" '32 200 20 429'
	assert_compare "$(grep -c 'too many streams for one user .*identity=root' log)" -lt 20
	grep -q 'too many streams for one user .*identity=root' log
	HOLDFAST_USER=root:secret paxosctl put --store-timeout 60s b 1
	finish
}

# Print the CPU time that the member has used, in clock ticks.
cpu_ticks()
{
	awk '{ print $14 + $15 }' "/proc/$pid/stat"
}

@test "paxosd: 500 simultaneous logins cost less than 100 password checks" {
	start --data d
	paxosctl user add root <<<secret
	paxosctl role add root
	paxosctl user grant-role root root
	paxosctl auth enable
	before=$(cpu_ticks)
	HOLDFAST_USER=root:wrong run -77 paxosctl put --store-timeout 60s a 1
	one=$(($(cpu_ticks) - before + 1))
	grep -q 'warning audit: login failed address=127.0.0.1:.* identity=root' log
	seq 500 | sed "s,.*,url = $HOLDFAST_STORE/v3/auth/authenticate," >urls
	curl -sS -m 120 --parallel --parallel-immediate --parallel-max 250 --retry 9 -K urls \
		-d '{"name":"root","password":"secret"}' >responses
	assert_compare "$(grep -o '"token"' responses | wc -l)" -eq 500
	(($(cpu_ticks) - before < 100 * one))
	finish
}
