#!/usr/bin/env bats
# The limits on how much one request may read and change, seen from a client.
# shellcheck disable=SC2154 # status, output and the store are set elsewhere
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store

teardown()
{
	[ -z "${store_pid:-}" ] || stop_store "$store_pid"
}

@test "work: a transaction whose response would be too large is refused before it writes" {
	start_store paxosd
	export HOLDFAST_STORE=$store_url
	head -c 1000000 /dev/zero | tr '\0' x >value
	for i in 1 2 3; do
		paxosctl put "large/$i" <value >/dev/null
	done
	(echo put written 1 && yes get-prefix large/ | head -n 12) >many
	run -1 paxosctl txn many
	[[ $output == *'reads or changes too much at once'* ]]
	run -1 paxosctl get written
	sed -i 4q many
	run -0 paxosctl txn many
	paxosctl get written
}

@test "work: sorting too many values is refused unless the range has a limit" {
	start_store paxosd
	export HOLDFAST_STORE=$store_url
	head -c 1400000 /dev/zero | tr '\0' x >value
	for i in $(seq 52); do
		paxosctl put "$i" <value >/dev/null
	done
	sorted='"key":"AA==","range_end":"AA==","keys_only":true,"sort_order":"DESCEND"'
	curl -sS "$store_url/v3/kv/range" -d "{$sorted,\"sort_target\":\"VALUE\"}" |
		grep -q "reads or changes too much at once"
	curl -sS "$store_url/v3/kv/range" -d "{$sorted,\"sort_target\":\"VALUE\",\"limit\":1}" |
		jq -e '.count == "52" and .more and .kvs[0].key == "MQ=="'
	curl -sS "$store_url/v3/kv/range" -d "{$sorted,\"sort_target\":\"MOD\"}" |
		jq -e '.kvs | length == 52 and .[0].key == "NTI="'
}

@test "work: sorting by value is charged even if the response is small" {
	start_store paxosd
	export HOLDFAST_STORE=$store_url
	head -c 1000000 /dev/zero | tr '\0' x >value
	for i in $(seq 10); do
		paxosctl put "$i" <value >/dev/null
	done
	for count in 2 8; do
		jq -n --argjson n "$count" '{ request_range: { key: "AA==", range_end: "AA==",
			keys_only: true, limit: 1, sort_target: "VALUE", sort_order: "DESCEND" } } |
			{ success: [limit($n; repeat(.))] }' |
			curl -sS "$store_url/v3/kv/txn" -d @- >"response$count"
	done
	jq -e '.responses | length == 2' response2
	grep -q 'reads or changes too much at once' response8
}

@test "work: a watch delivers a revision whose events exceed 64 MB" {
	start_store paxosd
	export HOLDFAST_STORE=$store_url
	head -c 1400000 /dev/zero | tr '\0' x >value
	for i in $(seq 37); do
		paxosctl put "k$i" <value >/dev/null
	done
	paxosctl del -p k >/dev/null
	timeout 120 paxosctl watch -p k -P --from-rev 39 --count 37 >events
	assert_compare "$(wc -l <events)" -eq 37
	assert_compare "$(wc -c <events)" -gt $((37 * 1400000))
}
