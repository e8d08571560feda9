# Backups and restores of a cluster that has lost members, and the advice that its members log.

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/members

setup()
{
	setup_directory
}

teardown()
{
	stop_members
}

@test "recovery: a restored member takes its protocol from its first start, and keeps it" {
	local protocol

	choose_net
	export HOLDFAST_STORE=http://$net.1:2379
	launch old 1 --new --protocol raft
	paxosctl put --store-timeout 1m color red
	paxosctl snapshot --store-timeout 1m saved
	stop_member old
	for protocol in raft ''; do
		paxosctl restore --cluster "$(list_of a)" saved "new$protocol"
		launch a 1 -d "new$protocol/a" ${protocol:+--protocol "$protocol"}
		reads "$HOLDFAST_STORE" color red
		stop_member a
		run -64 timeout 60 paxosd -n a -l "$net.1:2379" -d "new$protocol/a" --protocol zab
		assert_output_has "created for protocol ${protocol:-paxos}, not zab"
	done
}

# Leave c running with color=red, while a and b, which use a key that c lacks, have color=blue.
launch_with_stale_member()
{
	launch_three
	wait_until 120 paxosctl put color red
	reads "http://$net.3:2379" color red
	stop_member a
	stop_member b
	(umask 077 && head -c 32 /dev/urandom | base64 >key)
	launch a 1 -k key
	launch b 2 -k key
	export HOLDFAST_STORE=http://$net.1:2379
	wait_until 120 paxosctl put color blue
}

# bats test_tags=slow,ci
@test "recovery: a snapshot does not fail over from a busy member to a stale one" {
	local key reader saving

	launch_with_stale_member
	for key in $(seq 30); do
		head -c 1000000 /dev/zero | paxosctl put --store-timeout 1m "key$key"
	done
	mkfifo unread
	exec 8<>unread
	curl -sSN "$HOLDFAST_STORE/v3/maintenance/snapshot" -d '{}' >unread 8>&- 3>&- 4>&- &
	reader=$!
	head -c 1000 <&8 >begun
	paxosctl snapshot --store-timeout 1m -s "$HOLDFAST_STORE,http://$net.3:2379" saved \
		&>printed 3>&- 4>&- &
	saving=$!
	wait_until 120 test -s printed
	kill "$reader"
	wait "$saving"
	paxosctl restore --cluster "d=$net.4:2380" saved new
	launch d 4 -d new/d
	reads "http://$net.4:2379" color blue
}

# bats test_tags=slow,ci
@test "recovery: a stale member refuses a snapshot to any client" {
	launch_with_stale_member
	run -0 curl -sS -m 120 "http://$net.3:2379/v3/maintenance/snapshot" -d '{}'
	assert_equal "$(jq .code <<<"$output")" 14
}

# bats test_tags=slow
@test "recovery: with two disks lost, the log recommends a restore, which works" {
	local advice='majority.*permanently lost.*stop all members.*paxosctl restore' name host=0

	launch_three --protocol raft
	wait_until 120 paxosctl put color red
	for name in 1 2 3; do
		reads "http://$net.$name:2379" color red
	done
	leave_evidence a.paxosd "http://$net.1:2379"
	stop_member b
	stop_member c
	rm -r b.paxosd c.paxosd
	run ! timeout 120 paxosd -n b -l "$net.2:2379" --cluster "$(list_of a b c)"
	[[ $output =~ $advice ]] || fail "$output"
	run -77 timeout 120 paxosd -n b -l "$net.2:2379" --cluster "$(list_of a b c)" \
		--protocol raft --new
	[[ $output =~ $advice ]] || fail "$output"
	stop_member a
	paxosctl restore --cluster "$(list_of a b c)" a.paxosd new
	for name in a b c; do
		launch_as_is "$name" $((++host)) -d "new/$name" --protocol raft
	done
	reads "http://$net.3:2379" color red
}

# Leave a stopped Raft member in ./old, whose key is only in its snapshot.
leave_snapshot()
{
	choose_net
	export HOLDFAST_STORE=http://$net.1:2379
	launch first 1 --new
	paxosctl put --store-timeout 1m color red
	stop_member first
	paxosctl restore --protocol raft first.paxosd old
	launch default 1 -d old
	paxosctl put --store-timeout 1m shape round
	stop_member default
}

@test "recovery: restore refuses a directory whose snapshot is unreadable or missing" {
	leave_snapshot
	truncate -s 30 old/snapshot.*
	run -65 paxosctl restore old new
	assert_output_has 'cannot read the newest snapshot'
	assert_output_has "cannot load $(echo old/snapshot.*): the file is corrupt"
	rm old/snapshot.*
	run -65 paxosctl restore old new
	[ ! -e new ]
}

@test "recovery: restore refuses a directory without a log, unless it has a snapshot" {
	leave_snapshot
	rm first.paxosd/log/*
	run -65 paxosctl restore first.paxosd new
	assert_output_has 'found no snapshot and no first log entry'
	rmdir first.paxosd/log
	run ! paxosctl restore first.paxosd new
	[ ! -e new ]

	rm old/log/*
	run -0 paxosctl restore old unstarted
	assert_output_has 'a log entry is missing or damaged'
	# This member has never run, so its directory does not record that it had a log.
	rm unstarted/snapshot.*
	run -65 paxosctl restore unstarted new
	[ ! -e new ]
}

@test "recovery: a member logs each snapshot that it rejects, whether or not it can start" {
	leave_snapshot
	intact=$(echo old/snapshot.*)
	newer=old/snapshot.0000000000000002
	head -c 30 "$intact" >"$newer"
	launch default 1 -d old
	wait_until 120 reads "$HOLDFAST_STORE" shape round
	grep "cannot load a snapshot.* file=[^ ]*$newer why=.*truncated" default.log
	stop_member default
	truncate -s 30 "$intact"
	run -65 timeout 60 paxosd -d old -l "$net.1:2379" --listen-peer "$net.1:2380"
	for file in "$newer" "$intact"; do
		grep "cannot load a snapshot.* file=[^ ]*$file why=.*truncated" <<<"$output"
	done
}

@test "recovery: restore keeps the protocol of a directory" {
	leave_snapshot
	paxosctl restore old new
	launch default 1 -d new
	reads "$HOLDFAST_STORE" color red
	stop_member default
	run -64 timeout 60 paxosd -l "$net.1:2379" -d new --protocol zab
	assert_output_has 'created for protocol raft'
}

# Restore a cluster in which a and b run Raft, and c runs Paxos.
launch_mixed()
{
	choose_net
	launch old 1 --new
	paxosctl snapshot --store-timeout 1m -s "http://$net.1:2379" saved
	stop_member old
	paxosctl restore --cluster "$(list_of a b c)" saved new
	launch_as_is a 1 -d new/a --protocol raft
	launch_as_is b 2 -d new/b --protocol raft
	launch_as_is c 3 -d new/c
	wait_until 120 paxosctl health -s "http://$net.1:2379,http://$net.2:2379"
}

# bats test_tags=slow
@test "recovery: a member with a different protocol logs the remedy" {
	launch_mixed
	wait_until 120 grep 'correct its protocol setting, and replace it' c.log
}

# bats test_tags=slow
@test "recovery: health mentions a majority and a restore only if no server has a quorum" {
	launch_mixed
	export HOLDFAST_STORE=http://$net.3:2379,http://$net.1:2379,http://$net.2:2379
	run -1 paxosctl health --store-timeout 5s
	[[ $output != *majority* ]] || fail "$output"
	assert_output_has 'the cluster has a quorum'
	stop_member a
	stop_member b
	run ! paxosctl health --store-timeout 2s
	[[ $output == *'permanently lost: stop all members'*'paxosctl restore'* ]] || fail "$output"
}
