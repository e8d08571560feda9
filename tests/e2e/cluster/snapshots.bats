#!/usr/bin/env bats
# Restarts and elections neither strand a member, nor keep a log or a lease forever.
# shellcheck disable=SC2154 # net and leading are set elsewhere
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/members

setup()
{
	setup_directory
}

teardown()
{
	rm -f hung
	stop_members
}

write_megabytes()
{
	paxosctl bench put --store-timeout 1m --clients 1 --count "$1" --value-size 1000000 \
		>/dev/null
}

has_snapshots()
{
	(($(find "$1.paxosd" -name 'snapshot.????????????????' | wc -l) >= $2))
}

@test "snapshots: a member catches up if the leader changes while it loads one" {
	compile_preload hung_disk
	launch_three --protocol paxos
	wait_until 120 paxosctl put color red
	stop_member c
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
	wait_until 120 paxosctl put color blue
	write_megabytes 140
	wait_until 120 has_snapshots a 2
	wait_until 120 has_snapshots b 2
	touch hung
	HUNG_DISK=$PWD/hung HUNG_DISK_FILES='*.part' LD_PRELOAD=$PWD/hung_disk.so launch c 3
	wait_until 120 test -s hung
	write_megabytes 70 # the new leader cannot continue from that snapshot
	wait_until 120 find_leader
	paxosctl move-leader --store-timeout 1m "$(tr ab ba <<<"$leading")"
	paxosctl bench put --store-timeout 1m --clients 1 --count 200
	rm hung
	wait_until 120 paxosctl put color green
	wait_until 120 reads "http://$net.3:2379" color green
}

restart_alone()
{
	end_member a
	launch a 1
	wait_until 120 paxosctl put color red
}

start_alone()
{
	choose_net
	export HOLDFAST_STORE=http://$net.1:2379
	launch a 1 --cluster "$(list_of a)" "$@"
	wait_until 120 paxosctl put color red
}

@test "snapshots: a member takes one although it writes little between restarts" {
	start_alone --protocol raft
	for _ in 1 2 3; do
		write_megabytes 12
		restart_alone
	done
	wait_until 120 has_snapshots a 1
}

# Paxos logs an entry again after a restart, so count the indexes.
ticks()
{
	rm -rf copy
	cp -a a.paxosd copy
	paxosctl dump copy 2>/dev/null | grep -w tick | cut -f 1 | sort -u | wc -l
}

# Advance the clock by ten seconds at a time, until the member has counted a tick.
has_ticked()
{
	truncate -s +10 slept
	paxosctl put --store-timeout 1m color red && (($(ticks) >= $1))
}

@test "leases: a long lease ends although the member restarts within each TTL" {
	compile_preload suspended_host
	touch slept
	export SUSPENDED_HOST=$PWD/slept
	eval "paxosd() { LD_PRELOAD=$PWD/suspended_host.so exec '$(command -v paxosd)' \"\$@\"; }"
	start_alone
	paxosctl put --store-timeout 1m --ttl 50m key value
	for count in 2 4; do
		truncate -s +590 slept
		wait_until 60 has_ticked $((count - 1))
		truncate -s +590 slept
		wait_until 60 has_ticked "$count"
		restart_alone
	done
	wait_until 60 has_ticked 4 # the leader then ages its timers
	reads "$HOLDFAST_STORE" key value
	truncate -s +1300 slept # 30 minutes are proven, so 20 remain
	wait_until 60 eval 'paxosctl get --store-timeout 1m key; (($? == 1))'
}

# Each log entry lets a compaction process 1,024 changes, so the second compaction here needs 58
# entries to free the tombstones that the first has kept. The members take their snapshots sooner.
@test "snapshots: members and backups load a snapshot that was taken during a compaction" {
	launch_three
	wait_until 120 paxosctl put color red
	"$HOLDFAST_BUILD/tests/lib/fill_store" "$HOLDFAST_STORE" 60000 old/ '' ''
	before=$(paxosctl put --store-timeout 1m color red)
	paxosctl del --store-timeout 1m --prefix old/
	paxosctl compact --store-timeout 1m $((before + 1))
	# Finishes that compaction.
	paxosctl bench put --store-timeout 1m --clients 1 --count 130 >/dev/null
	paxosctl compact --store-timeout 1m "$(paxosctl put --store-timeout 1m color blue)"
	write_megabytes 34
	paxosctl snapshot --store-timeout 1m backup
	for name in a b c; do
		wait_until 120 has_snapshots "$name" 1
	done
	stop_members
	host=0
	for name in a b c; do
		run -0 paxosctl verify "$name.paxosd"
		launch "$name" $((++host))
		run -1 grep 'cannot load' "$name.log"
	done
	wait_until 120 reads "$HOLDFAST_STORE" color blue
	stop_members
	paxosctl restore backup default.paxosd
	launch default 1
	wait_until 120 reads "http://$net.1:2379" color blue
	run -1 paxosctl get --store-timeout 1m -s "http://$net.1:2379" --prefix old/
}
