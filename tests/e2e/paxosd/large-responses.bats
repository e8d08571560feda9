#!/usr/bin/env bats
# Large responses over gRPC.
# shellcheck disable=SC2154 # status, output and the store are set elsewhere
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store

setup()
{
	setup_directory
	start_store paxosd
	export HOLDFAST_STORE=$store_url
}

teardown()
{
	[ -z "${store_pid:-}" ] || stop_store "$store_pid"
}

paged_list()
{
	"$HOLDFAST_BUILD/tests/lib/paged_list" "$1" "$store_url" "${@:2}"
}

etcd_client()
{
	etcdctl --endpoints "$store_url" --dial-timeout 60s --command-timeout 120s "$@"
}

@test "large responses: a list in pages has every key once, and the right counts" {
	paged_list fill 1050 5000
	assert_equal "$(paged_list read 500)" '1050 5250000 3'
	assert_equal "$(paged_list read 7)" '1050 5250000 150'
	assert_equal "$(paged_list read 0)" '1050 5250000 1'
}

@test "large responses: a stalled client gets its revision although it is compacted" {
	paged_list fill 40 1000000
	mkfifo resume
	paged_list stall 0 <resume >listed 3>&- &
	reader=$!
	exec {hold}>resume
	wait_until 60 grep -q stalled listed
	paxosctl del -p /registry/ >/dev/null
	revision=$(curl -fsS "$store_url/v3/kv/put" -d '{"key":"YQ=="}' | jq -r .header.revision)
	curl -fsS "$store_url/v3/kv/compaction" -d "{\"revision\":$revision}"
	exec {hold}>&-
	wait "$reader"
	assert_equal "$(tail -n 1 listed)" '40 40000000 1'
}

@test "large responses: sorted, limited and empty ranges have the announced size" {
	needs_program etcdctl
	paged_list fill 6000 100
	etcd_client get --prefix /registry/ --keys-only | grep . >keys
	assert_compare "$(wc -l <keys)" -eq 6000
	etcd_client get --prefix /registry/ --keys-only --order DESCEND | grep . | tac | cmp - keys
	etcd_client get --prefix /registry/ --keys-only --sort-by MODIFY | grep . | cmp - keys
	etcd_client get --prefix /registry/ --sort-by VALUE --limit 3 -w json |
		jq -e '.count == 6000 and .more and (.kvs | length == 3)'
	etcd_client get --prefix /registry/ --rev 1 -w json | jq -e '.kvs == null'
}

@test "large responses: a put and a transaction return values of the largest size" {
	needs_program etcdctl
	head -c 1500000 /dev/zero | tr '\0' x >value
	etcd_client put a <value
	etcd_client put b <value
	etcd_client put a --prev-kv -w json <value | jq -e '.prev_kv.value | length == 2000000'
	printf '%s\n' 'mod("a") = "1"' '' '' 'get a' 'get b' 'del b --prev-kv' '' |
		etcd_client txn -w json >response
	jq -e '[.. | .value? | strings | length] == [2000000, 2000000, 2000000]' response
}

@test "large responses: a deletion returns the previous values within the work budget" {
	needs_program etcdctl
	paged_list fill 7000 5000
	run -1 etcd_client del --prefix /registry/ --prev-kv
	[[ $output == *'too much at once'* ]] || fail "$(show_run)"
	etcd_client del --prefix /registry/pods/default/pod-000000 --prev-kv >deleted
	assert_equal "$(head -n 1 deleted)" 1000
	assert_compare "$(awk 'length == 5000' deleted | wc -l)" -eq 1000
	assert_equal "$(paged_list read 0)" '6000 30000000 1'
}
