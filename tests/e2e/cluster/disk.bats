#!/usr/bin/env bats
# Disk faults in a cluster: a full disk, I/O errors, corrupt bytes and missing files. No
# acknowledged write may be lost, no response may be wrong, and the member must either recover or
# report how to repair it.
#
#	DISK_FLIPS=500 bats tests/e2e/cluster/disk.bats -f byte     corrupt more bytes
# shellcheck disable=SC2154 # status, output, stderr, net and the pids are set elsewhere
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/members

setup()
{
	setup_directory
	RANDOM=${SEED:-1}
}

teardown()
{
	stop_members
	if mountpoint -q small 2>/dev/null; then
		umount small
	fi
}

try_put()
{
	paxosctl put --store-timeout 5s "$1" "$2"
}

# serves KEY: wait until the cluster accepts a write of KEY.
serves()
{
	wait_until 120 try_put "$1" "$1"
}

# has KEY...: wait until the third member returns these keys.
has()
{
	local key

	for key; do
		wait_until 120 reads "http://$net.3:2379" "$key" "$key"
	done
}

# start_again NAME HOST ARG...: like launch, but the member may refuse to start. Set $status to its
# exit status, or to 0 if it is ready.
start_again()
{
	local name=$1 host=$2 pid

	shift 2
	rm -f "$name.log"
	paxosd -n "$name" -l "$net.$host:2379" "$@" 2>"$name.log" 3>&- 4>&- &
	pid=$!
	declare -g "pid_$name=$pid"
	echo "$pid" >>pids
	wait_until 120 has_launched "$name" "$pid"
	status=0
	grep -q ' ready ' "$name.log" || wait "$pid" || status=$?
}

start_third()
{
	start_again c 3 "$@"
}

@test "disk: a member exits when its disk is full, and recovers once there is space" {
	local list key=0

	mkdir small
	mount -t tmpfs -o size=9m none small 2>/dev/null || skip_denied mounts
	choose_net
	list=$(list_of a b c)
	launch a 1 --cluster "$list"
	launch b 2 --cluster "$list"
	launch c 3 --cluster "$list" --data small/c
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
	serves first
	has first
	head -c 500000 /dev/zero | tr '\0' x >large
	while ! is_gone "$pid_c"; do
		((++key < 200)) || fail 'it never fills' || return 1
		paxosctl put --store-timeout 5s "k$key" <large >/dev/null || true
	done
	ended c
	assert_status 74
	grep -qi 'no space left on device' c.log
	grep -q 'restart the member' c.log
	serves second

	# The member fails until there is space, and then catches up.
	start_third --data small/c
	if [ "$status" = 0 ]; then
		ended c
	fi
	assert_status 74
	mount -o remount,size=200m small
	start_third --data small/c
	assert_status 0
	has first second
	serves third
	has third
}

@test "disk: a member exits immediately when a sync fails, and loses nothing" {
	compile_preload bad_disk
	launch_three
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
	serves first
	end_member c
	LD_PRELOAD=$PWD/bad_disk.so BAD_DISK=$PWD/bad start_third
	assert_status 0
	has first
	touch bad
	serves second
	ended c
	assert_status 74
	grep -qi 'input/output error' c.log
	start_third
	assert_status 0
	has first second
}

# flip FILE OFFSET: invert one byte.
flip()
{
	local byte

	byte=$(od -An -tu1 -j "$2" -N 1 "$1")
	printf %b "\\x$(printf %x $((byte ^ 255)))" |
		dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}

# choose_byte DIRECTORY [PATTERN]: set $file and $offset to a random byte that holds data.
choose_byte()
{
	local files near

	mapfile -t files < <(find "$1" -type f -size +0 -name "${2:-*}")
	while true; do
		file=${files[RANDOM % ${#files[@]}]}
		offset=$(((RANDOM << 15 | RANDOM) % $(stat -c %s "$file")))
		# A log file has its data near the start and the end.
		if [[ $file == *.wal ]] && ((RANDOM % 2)); then
			offset=$((offset % 4096))
		elif [[ $file == *.wal ]]; then
			offset=$(($(stat -c %s "$file") - 1 - offset % 4096))
		fi
		near=$(od -An -tx1 -j $((offset / 8 * 8)) -N 8 "$file" | tr -d ' 0')
		[ "$near" = "" ] || return 0
	done
}

@test "disk: a member repairs a corrupt byte in any of its files" {
	local round refused=0

	launch_three
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
	serves before
	has before
	for ((round = 0; round < ${DISK_FLIPS:-8}; round++)); do
		stop_member c
		choose_byte c.paxosd
		echo "round $round: $file, byte $offset"
		cp "$file" kept
		flip "$file" "$offset"
		serves "k$round"
		start_third
		if [ "$status" != 0 ]; then
			assert_status 65
			((++refused))
			cp kept "$file"
			start_third
			assert_status 0
		fi
		has before "k$round"
	done
	# Everything that other members cannot supply is stored twice.
	[ "$refused" = 0 ]
}

@test "disk: a member reports corrupt log records and fetches them from its peers" {
	launch_three
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
	serves easy-to-find
	has easy-to-find
	stop_member c
	damage_record c easy-to-find
	start_third
	assert_status 0
	grep -q 'fetching damaged log records' c.log
	has easy-to-find
}

# damage_record NAME TEXT: corrupt the first log record of this member that contains TEXT.
damage_record()
{
	local log place

	log=$(echo "$1".paxosd/log/*1.wal)
	place=$(grep -abo "$2" "$log" | head -n 1)
	flip "$log" "${place%%:*}"
}

@test "disk: a member repairs two corrupt records that an election separates" {
	local protocol

	for protocol in raft paxos zab; do
		launch_three --protocol "$protocol"
		serves first-to-find
		for i in {1..70}; do # more than one message holds
			serves "between$i"
		done
		paxosctl move-leader --store-timeout 2m a
		paxosctl move-leader --store-timeout 2m b
		serves second-to-find
		serves last
		has last
		stop_member c
		damage_record c first-to-find
		damage_record c second-to-find
		for _ in 1 2; do # the second start replays the repairs
			start_third
			assert_status 0
			has first-to-find second-to-find last
			end_member c
		done
		stop_members
	done
}

@test "disk: the log of a follower that keeps restarting is trimmed" {
	launch_three --protocol raft --keep-revisions 1
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
	head -c 1000000 /dev/zero >large
	# A snapshot is due after 32 MiB, so the follower takes at most one between two restarts.
	for round in {1..12}; do
		for _ in {1..20}; do
			wait_until 120 put_large
		done
		serves "round$round"
		has "round$round"
		end_member c
		start_third --keep-revisions 1
	done
	(($(du -sm --apparent-size c.paxosd/log | cut -f 1) < 150))
}

put_large()
{
	paxosctl put --store-timeout 1m key <large
}

@test "disk: a single member with a corrupt log record exits, and can be restored" {
	local protocol

	choose_net
	export HOLDFAST_STORE=http://$net.1:2379
	for protocol in paxos raft zab; do
		launch a 1 --new --protocol "$protocol"
		serves before
		serves easy-to-find
		serves after
		end_member a
		damage_record a easy-to-find
		run -65 timeout 20 paxosd -n a -l "$net.1:2379" --protocol "$protocol"
		assert_output_has 'paxosctl restore --cluster'
		mv a.paxosd "$protocol"
	done
	mv "$(paxosctl restore --cluster "$(list_of a)" paxos restored | cut -f 2)" a.paxosd
	launch a 1
	reads "$HOLDFAST_STORE" before before
}

@test "disk: a member that is left alone ignores a corrupt record that it has fetched again" {
	launch_three
	serves easy-to-find
	has easy-to-find
	serves after
	has after
	stop_member c
	damage_record c easy-to-find
	start_third
	has easy-to-find
	export HOLDFAST_STORE=http://$net.3:2379
	paxosctl member remove --store-timeout 2m a
	paxosctl member remove --store-timeout 2m b
	serves alone
	end_member c
	start_third
	assert_status 0
	has easy-to-find alone
}

# Otherwise it would lead a one-member cluster with the same name.
@test "disk: a member that lost a metadata file never forms a cluster of its own" {
	local file

	launch_three
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
	serves first
	has first
	stop_member a
	stop_member b
	stop_member c
	mv c.paxosd whole
	for file in lock members incarnations; do
		rm -rf c.paxosd
		cp -r whole c.paxosd
		rm "c.paxosd/$file"
		for _ in 1 2; do
			start_third
			if [ "$file" = members ]; then
				assert_status 65
				grep -q 'lost its member list' c.log
				continue
			fi
			assert_status 0
			run_tool paxosctl put --store-timeout 1s -s "http://$net.3:2379" alone yes
			[ "$status" -ne 0 ]
			stop_member c
		done
	done
	# Only the cluster's original member list is accepted.
	rm -r c.paxosd
	mv whole c.paxosd
	rm c.paxosd/members
	start_third --cluster "$(list_of a c b)"
	assert_status 64
	grep -q 'created with a different member list; pass that list' c.log
	start_third --cluster "$(list_of a b c)"
	assert_status 0
	launch a 1
	has first
}

# make_directories PROTOCOL: create data directories for three members, each with a snapshot.
make_directories()
{
	local name

	choose_net
	launch one 1 --new
	export HOLDFAST_STORE=http://$net.1:2379
	wait_until 120 try_put before before
	paxosctl snapshot -s "$HOLDFAST_STORE" saved
	end_member one
	paxosctl restore --protocol "$1" --cluster "$(list_of a b c)" saved dirs
	for name in a b c; do
		rm -rf "$name.paxosd"
		mv "dirs/$name" "$name.paxosd"
	done
	rm -r dirs one.paxosd saved
}

# repair NAME HOST: if the member refused to start, restore its file, start it again and increment
# $refused.
repair()
{
	[ "$status" != 0 ] || return 0
	assert_status 65
	((++refused))
	cp "kept.$1" "$1.paxosd/$file"
	start_again "$1" "$2"
	assert_status 0
}

# returns_nothing_wrong KEY: assert that the two corrupt members, on their own, return either an
# error or the correct value.
returns_nothing_wrong()
{
	local printed

	printed=$(paxosctl get --store-timeout 1s -s "http://$net.1:2379,http://$net.2:2379" \
		"$1" 2>&1) || [ $? != 1 ] || fail "$1 is gone" || return 1
	[[ $printed == "$1" || $printed == paxosctl:* ]] || fail "$1 is $printed"
}

# read_all KEY...: wait until every member returns these keys.
read_all()
{
	local host key

	for host in 1 2 3; do
		for key; do
			wait_until 120 reads "http://$net.$host:2379" "$key" "$key" ||
				fail "$(tail -n 20 ./?.log; paxosctl status --store-timeout 5s)" ||
				return 1
		done
	done
}

last_entry()
{
	paxosctl dump "$1.paxosd" | tail -n 1 | cut -f 1,2
}

# stop_in_step KEY: stop the members at a moment when c has every entry of a. Members also write
# entries of their own. If only the two corrupt members had one, they would rightly wait forever.
stop_in_step()
{
	local name

	while read_all "$1"; do
		for name in a b c; do
			stop_member "$name"
		done
		[ "$(last_entry a)" != "$(last_entry c)" ] || return 0
		launch a 1
		launch b 2
		launch c 3
	done
	return 1
}

@test "disk: the same corrupt byte on two of three members loses nothing" {
	local protocol round last=before refused=0 name
	local -a kinds=('*.wal' 'snapshot.*' '*.wal' meta) protocols

	mapfile -t protocols < <(protocols_here | tr ' ' '\n' | grep .)
	protocol=${protocols[RANDOM % ${#protocols[@]}]}
	make_directories "$protocol"
	launch a 1
	launch b 2
	launch c 3
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379,http://$net.3:2379
	for ((round = 0; round < ${DISK_FLIPS:-4}; round++)); do
		wait_until 120 try_put "k$round" "k$round"
		last=k$round
		stop_in_step "$last"
		choose_byte a.paxosd "${kinds[round % ${#kinds[@]}]}"
		file=${file#a.paxosd/}
		echo "$protocol, round $round: $file, byte $offset"
		for name in a b; do
			[ -e "$name.paxosd/$file" ] || continue
			cp "$name.paxosd/$file" "kept.$name"
			flip "$name.paxosd/$file" "$offset"
		done
		start_again a 1
		repair a 1
		start_again b 2
		repair b 2
		returns_nothing_wrong "$last"
		start_third
		assert_status 0
		read_all "$last" before
	done
	echo "refused: $refused"
}

# After a restart, a member does not know which entries are committed, and its snapshot may be
# empty.
@test "disk: the data directory of the last surviving member restores all data" {
	local protocol

	for protocol in $(protocols_here); do
		launch_three --protocol "$protocol"
		serves first
		paxosctl put --store-timeout 1m gone yes
		paxosctl del --store-timeout 1m gone
		paxosctl bench put --count 300 --clients 8 --key-prefix many/ --no-progress
		serves last
		has last
		stop_members
		run_tool paxosctl restore c.paxosd new
		assert_status 0
		assert_stderr_has 'restored the store as of'
		paxosd -d new -l "$net.4:2379" 2>d.log 3>&- 4>&- &
		echo "$!" >>pids
		wait_until 60 reads "http://$net.4:2379" first first
		assert_equal "$(paxosctl get --store-timeout 1m -s "http://$net.4:2379" last)" last
		run_tool paxosctl get --store-timeout 1m -s "http://$net.4:2379" gone
		assert_status 1
		stop_members
		rm -r new
	done
}

# The uncommitted writes of an isolated leader remain in its log, after the entries that replaced
# them.
@test "disk: restoring from a data directory does not revive truncated log entries" {
	local protocol host i names=(. a b c)

	for protocol in raft zab; do
		has_protocol "$protocol" || continue
		launch_three --protocol "$protocol"
		serves first
		wait_until 120 find_leader
		for i in 1 2 3; do
			[ "${names[i]}" = "$leading" ] && host=$i || stop_member "${names[i]}"
		done
		for i in {1..12}; do
			paxosctl put --store-timeout 1s -s "http://$net.$host:2379" "cut$i" x \
				>/dev/null 2>&1 &
		done
		wait_until 60 has_no_jobs_of put
		stop_member "$leading"
		for i in 1 2 3; do
			[ "$i" = "$host" ] || launch "${names[i]}" "$i"
		done
		serves second
		launch "$leading" "$host"
		wait_until 120 reads "http://$net.$host:2379" second second
		run_tool paxosctl get --store-timeout 1m -p cut
		assert_status 1
		stop_members
		run_tool paxosctl restore "$leading.paxosd" new
		assert_status 0
		assert_stderr_has 'restored the store as of'
		paxosd -d new -l "$net.4:2379" 2>d.log 3>&- 4>&- &
		echo "$!" >>pids
		wait_until 60 reads "http://$net.4:2379" second second
		run_tool paxosctl get --store-timeout 1m -s "http://$net.4:2379" -p cut
		assert_status 1
		stop_members
		rm -r new
	done
}

has_no_jobs_of()
{
	! jobs -r | grep -q "paxosctl $1"
}

@test "disk: a member that cannot recover prints a replace command that works" {
	local command

	launch_three
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
	serves first
	has first
	stop_member c
	rm c.paxosd/log/*.wal
	run -1 paxosctl verify c.paxosd
	for _ in 1 2; do
		start_third
		assert_status 65
	done
	command=$(sed -n 's/.* run="\([^"]*\)".*/\1/p' c.log)
	[[ $command == 'paxosctl member replace c --store-timeout '* ]] || fail "$(cat c.log)"
	serves second
	rm -r c.paxosd
	$command --store-timeout 2m >row 2>replace.log 3>&- 4>&- &
	echo $! >>pids
	wait_until 120 test -s row
	start_third --cluster "$(list_of_store)"
	assert_status 0
	wait_until 120 is_voter c
	has first second
}
