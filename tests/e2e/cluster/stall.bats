#!/usr/bin/env bats
# Members whose disks hang: they must say so, give up leadership, and turn clients away.
# shellcheck disable=SC2154 # status, output, stderr, net and the pids are set elsewhere
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/members
load ../../lib/metrics

teardown()
{
	rm -f ./*.hung
	stop_members
}

have_announced_urls()
{
	assert_equal "$(paxosctl member --store-timeout 5s | grep -c ":2379")" 3
}

# launch_stallable OPTION...: start a, b and c, and set $leading. While the file NAME.hung exists,
# the syncs of that member do not return.
launch_stallable()
{
	local name host=0

	compile_preload hung_disk
	choose_net
	rm -rf ./*.paxosd ./*.hung
	for name in a b c; do
		LD_PRELOAD=$PWD/hung_disk.so HUNG_DISK=$PWD/$name.hung \
			launch "$name" $((++host)) --cluster "$(list_of a b c)" "$@"
	done
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379,http://$net.3:2379
	# Each announcement is a membership change, during which a hang can end the leader's office.
	wait_until 120 have_announced_urls
	wait_until 120 paxosctl health
	wait_until 120 find_leader
}

url_of()
{
	echo "http://$net.$(tr abc 123 <<<"$1"):2379"
}

is_stalled()
{
	assert_equal "$(curl -sS -w '%{http_code}' "$(url_of "$1")/readyz" | tr '\n' ' ')" \
		'not ready: the disk is stalled 503'
}

has_other_leader()
{
	find_leader && [ "$leading" != "$1" ]
}

# assert_refuses NAME: assert that the member rejects a write, instead of letting it time out.
assert_refuses()
{
	run -0 curl -sS -d '{"key":"aw=="}' "$(url_of "$1")/v3/kv/put"
	[[ $output == *'etcdserver: no leader'* ]]
}

@test "stall: an idle leader whose disk hangs reports it, hands over, and refuses requests" {
	local protocol sick

	for protocol in $(protocols_here); do
		launch_stallable --protocol "$protocol"
		sick=$leading
		touch "$sick.hung"
		wait_until 60 is_stalled "$sick"
		wait_until 60 grep -q 'warning disk: the disk is stalled' "$sick.log"
		metric_is "$(url_of "$sick")" 'paxosd_check_failed.check="disk_sync".' 1
		wait_until 60 has_other_leader "$sick"
		wait_until 60 metric_is "$(url_of "$sick")" etcd_server_is_leader 0
		assert_refuses "$sick"
		paxosctl put --store-timeout 1m k "$protocol"

		rm "$sick.hung"
		wait_until 120 paxosctl health
		reads "$(url_of "$sick")" k "$protocol"
		wait_until 60 grep -q 'the disk responds again' "$sick.log"
		stop_members
	done
}

@test "stall: a follower whose disk hangs is not ready, and only it may be stopped" {
	local sick other

	launch_stallable
	sick=$(tr abc bca <<<"$leading")
	other=$(tr abc cab <<<"$leading")
	touch "$sick.hung"
	wait_until 60 is_stalled "$sick"
	assert_refuses "$sick"
	run_tool paxosctl health --store-timeout 500ms -s "$(url_of "$sick")"
	assert_status 1
	assert_stderr_has 'the disk is stalled'
	wait_until 60 paxosctl health --store-timeout 500ms --without "$sick"
	run_tool paxosctl health --store-timeout 1s --without "$other"
	[ "$status" != 0 ]
}

# An election needs syncs on a majority, so the cluster would be left without a leader.
@test "stall: if all disks hang, the leader keeps its office and its pending write" {
	local name put

	launch_stallable --election 2s
	touch {a,b,c}.hung
	for name in a b c; do
		wait_until 60 is_stalled "$name"
	done
	paxosctl put --store-timeout 1m -s "$(url_of "$leading")" k v 3>&- &
	put=$!
	wait_until 60 metric_exceeds "$(url_of "$leading")" etcd_server_proposals_failed_total 0
	# If the other disks recovered first, the leader would be right to hand over.
	rm "$leading.hung"
	wait_until 60 grep -q 'the disk responds again' "$leading.log"
	rm ./*.hung
	assert_job_status "$put" 0
	run ! has_other_leader "$leading"
}
