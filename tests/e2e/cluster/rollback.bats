#!/usr/bin/env bats
# A member whose data directory is replaced by an old copy, as when a virtual machine's snapshot is
# restored, has forgotten its promises and must not participate.
# shellcheck disable=SC2154 # status, net and the pids are set elsewhere
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/members

teardown()
{
	stop_members
}

put_at_c()
{
	paxosctl put --store-timeout 5s -s "http://$net.3:2379" color red
}

# Copy the directory of c at one instant, without stopping the member.
copy_running()
{
	kill -STOP "$pid_c"
	wait_until 60 is_frozen
	cp -r c.paxosd copy
	kill -CONT "$pid_c"
}

is_frozen()
{
	! ps -L -o stat= -p "$pid_c" | grep -qv T
}

roll_back()
{
	stop_member c
	rm -r c.paxosd
	mv copy c.paxosd
}

assert_refused()
{
	ended c
	assert_status 77
	grep -q 'rolled back to an old copy' c.log
	grep -q 'run="paxosctl member replace c ' c.log
}

@test "rollback: a copy of a stopped member is refused, also when no peer is left to object" {
	launch_three
	wait_until 120 put_at_c
	end_member c
	cp -r c.paxosd copy
	launch c 3
	leave_evidence c.paxosd "http://$net.3:2379"
	roll_back
	launch c 3
	assert_refused
	wait_until 60 grep -q 'member=c .*rolled-back data directory' a.log b.log
	stop_members
	run -65 timeout 60 paxosd -n c -l "$net.3:2379"
	assert_output_has 'paxosctl member replace'
}

@test "rollback: a copy of a running member is refused, however often it restarts" {
	launch_three --protocol raft
	wait_until 120 put_at_c
	copy_running
	leave_evidence c.paxosd "http://$net.3:2379"
	roll_back
	end_member a
	end_member b
	for _ in {1..12}; do
		launch c 3
		stop_member c
	done
	launch c 3
	launch a 1
	assert_refused
}

@test "rollback: a member that is killed while it starts is never refused" {
	local round

	launch_three --protocol zab
	wait_until 120 put_at_c
	for round in {1..10}; do
		stop_member c
		launch c 3
		((round % 2)) || wait_until 60 grep -q ' linked ' c.log
	done
	wait_until 120 put_at_c
	run ! grep 'rolled.back' ./*.log
}

@test "rollback: the URL of another member cannot add a command to the hint" {
	local members

	choose_net
	members="a=$net.1:2380/x;id;:1,c=$net.3:2380"
	launch a 1 --new -c "$members"
	launch c 3 --new -c "$members"
	wait_until 120 put_at_c
	stop_member c
	rm -r c.paxosd
	launch c 3 --new -c "$members"
	ended c
	grep -q 'run="paxosctl member replace c .* -s STORE"' c.log || fail "$(cat c.log)"
}
