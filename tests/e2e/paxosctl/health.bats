# Tests paxosctl health --without. tests/e2e/cluster/stall.bats has the cases with stalled disks.
# shellcheck disable=SC2154,SC2030,SC2031 # net is set by members.bash; each test sets its store
# bats file_tags=slow

load ../../lib/common
load ../../lib/members

teardown()
{
	stop_members
	if mountpoint -q small 2>/dev/null; then
		umount small
	fi
}

# refuses NAME: succeed if the member may not be stopped, because only one voter would remain.
refuses()
{
	run_tool paxosctl health --store-timeout 1m --without "$1"
	assert_status 1 &&
		assert_stderr_has "do not stop $1: the cluster needs 2 healthy voters"
}

# Only while a leads are all three members healthy.
is_refused_for_a_link()
{
	paxosctl move-leader --store-timeout 1s a || :
	run_tool paxosctl health --store-timeout 1s --without a
	((status == 1)) && [[ $stderr == *'do not stop a: c has no link to b'* ]]
}

# bats test_tags=ci
@test "health: --without counts each healthy voter once, and no learner" {
	launch_three
	wait_until 120 paxosctl health
	paxosctl member add --store-timeout 1m d "http://$net.4:2380"
	wait_until 60 paxosctl health --without a
	HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379 refuses a
	run_tool paxosctl health --store-timeout 1m --without nobody
	assert_status 1
	assert_stderr_has 'no such member'

	stop_member c
	wait_until 120 paxosctl health --without c
	paxosctl health --store-timeout 1m --without d # a learner
	refuses a
	HOLDFAST_STORE=http://$net.1:2379,http://$net.1:2379 refuses b
}

@test "health: --without refuses while the other voters cannot reach each other" {
	launch_three
	wait_until 120 paxosctl health
	end_member b
	end_member c
	launch b 2 --listen-peer "$net.2:2399" # not the port that the others connect to
	launch c 3 --listen-peer "$net.3:2399"
	wait_until 120 is_refused_for_a_link
	wait_until 60 paxosctl health --without b
	run_tool paxosctl health --without a --without b
	assert_status 64
}

@test "health: --without refuses a store that has no members" {
	run_tool paxosctl health -s "local:$PWD/store.db" --without a
	assert_status 64
}

@test "health: a member with a full disk does not count, although it still runs" {
	mkdir small
	mount -t tmpfs -o size=32m none small 2>/dev/null || skip_denied mounts
	choose_net
	launch a 1 --cluster "$(list_of a b c)"
	launch b 2 --cluster "$(list_of a b c)"
	launch c 3 --cluster "$(list_of a b c)" --data small/c
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379,http://$net.3:2379
	wait_until 120 paxosctl health --without c
	refuses a
	assert_stderr_has "http://$net.3:2379: the disk is nearly full"
	mount -o remount,size=200m small
	wait_until 120 paxosctl health --without a
}

# bats test_tags=ci
@test "health: a local store on a full disk is unhealthy" {
	mkdir small
	mount -t tmpfs -o size=1m none small 2>/dev/null || skip_denied mounts
	export HOLDFAST_STORE=local:$PWD/small/store.db
	paxosctl put color red
	paxosctl health
	run cp /dev/zero small/filler
	run_tool paxosctl health
	assert_status 1
	assert_stderr_has 'cannot write: no space left'
}
