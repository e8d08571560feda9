#!/usr/bin/env bats
# Compares the JSON API byte by byte. paxosd and Debian's etcd get the same requests from the tables
# in this directory, which also record the intended differences.
# shellcheck disable=SC2154 # store_url and store_pid are set by start_store
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/api_table

teardown()
{
	[ -z "${store_pid:-}" ] || stop_store "$store_pid"
}

# Print the major and minor version of etcd.
etcd_version()
{
	etcd --version | sed -nE 's/^etcd Version: ([0-9]+\.[0-9]+).*/\1/p'
}

# compare SERVER TABLE
compare()
{
	local table=$HOLDFAST_SOURCE/tests/e2e/paxosd/${2#paxosd-}.table server=$1

	needs_program "$1"
	[ "$1" != etcd ] || server=etcd$(etcd_version)
	start_store "$1"
	api_expected "$server" <"$table" >wanted
	api_ask "$server" "$store_url" <"$table" | api_normalize "$server" | api_shorten >printed
	diff -u wanted printed || fail "$1 says something else (-: the table, +: $1)"
}

@test "paxosd-api: the responses of paxosd match api.table" {
	compare paxosd paxosd-api
}

@test "paxosd-api: the responses of etcd match api.table" {
	compare etcd paxosd-api
}

@test "paxosd-api: the responses of paxosd match auth.table" {
	compare paxosd paxosd-auth
}

@test "paxosd-api: the responses of etcd match auth.table" {
	compare etcd paxosd-auth
}

# A route without a case could diverge from etcd unnoticed.
@test "paxosd-api: every route has a case for both servers" {
	local server route tables=("$HOLDFAST_SOURCE"/tests/e2e/paxosd/*.table)

	sed -n 's,^	{ "\(/[a-z/-]*\)"\, ".*,\1,p' \
		"$HOLDFAST_SOURCE/bin/paxosd/api/api.c" >routes
	assert_compare "$(wc -l <routes)" -gt 40
	sed -i 's,^/watch$,WATCH,; s,^/,/v3/,' routes
	printf '%s\n' /version /health /metrics >>routes
	for server in paxosd etcd3.4 etcd3.5; do
		cat "${tables[@]}" | api_expected "$server" >cases
		while read -r route; do
			grep -qE "^> (.* )?$route( |\$)" cases || fail "$server: $route"
		done <routes
	done
}

# post PATH BODY
post()
{
	curl -sS -m 30 "$store_url$1" -d "$2"
}

@test "paxosd-api: a request over the gRPC size limit gets status 429 and code 8" {
	local kind size end

	for kind in $(stores); do
		start_store "$kind"
		end='*"code":8} 429'
		[ "$kind" != etcd ] || [ "$(etcd_version)" = 3.4 ] || end='{"code":8,*} 429'
		for size in 2100000 4000000; do
			{
				printf '{"key":"YQ==","value":"'
				head -c "$size" /dev/zero | base64 -w 0
				printf '"}'
			} >body
			run -0 curl -sS -m 30 -w ' %{http_code}' "$store_url/v3/kv/put" -d @body
			[[ $output == *'received message larger than max'* ]]
			# shellcheck disable=SC2053 # a pattern
			[[ $output == $end ]]
		done
		stop_store "$store_pid"
	done
}

@test "paxosd-api: each chunk of a stream is one newline-terminated message" {
	start_store paxosd
	post /v3/kv/put '{"key":"YQ=="}'
	# Read two chunks. Each chunk size must match the line that follows it.
	exec {raw}< <(exec curl -sN --raw "$store_url/v3/watch" \
		-d '{"create_request":{"key":"YQ==","start_revision":"2"}}')
	curl_pid=$!
	for _ in 1 2; do
		IFS= read -r -t 30 size <&"$raw"
		IFS= read -r -t 30 message <&"$raw"
		IFS= read -r -t 30 end <&"$raw"
		[ $((16#${size%$'\r'})) -eq $((${#message} + 1)) ]
		[ "$end" = $'\r' ]
	done
	kill "$curl_pid"
}

@test "paxosd-api: consecutive snapshots are delivered completely" {
	start_store paxosd
	post /v3/kv/put '{"key":"YQ=="}'
	paxosctl snapshot -s "$store_url" first
	post /v3/kv/put '{"key":"Yg=="}'
	paxosctl snapshot -s "$store_url" second
	assert_compare "$(wc -c <first)" -gt 50
	assert_compare "$(wc -c <second)" -gt "$(wc -c <first)"
}

# count_keys PREFIX-BASE64 END-BASE64 COUNT
count_keys()
{
	post /v3/kv/range "{\"key\":\"$1\",\"range_end\":\"$2\",\"count_only\":true}" |
		grep -q "\"count\":\"$3\""
}

@test "paxosd-api: a client that disconnects while it waits for a lock leaves no key" {
	start_store paxosd
	post /v3/lease/grant '{"ID":"7","TTL":"9999"}'
	post /v3/lease/grant '{"ID":"8","TTL":"9999"}'
	post /v3/lock/lock '{"name":"bA==","lease":"7"}'
	curl -sS "$store_url/v3/lock/lock" -d '{"name":"bA==","lease":"8"}' &
	waiting=$!
	wait_until 30 count_keys bC8= bDA= 2
	kill "$waiting"
	wait_until 30 count_keys bC8= bDA= 1
}
