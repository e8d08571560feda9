#!/usr/bin/env bats
# Cluster operation: members are added, removed, moved, restarted and found corrupt while the
# cluster serves clients.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/members

teardown()
{
	stop_members
}

# seed_cluster PROTOCOL: create data directories in which the snapshot of member c differs from the
# others but has a valid checksum.
seed_cluster()
{
	local file

	launch seed 9 --data first --new
	export HOLDFAST_STORE=http://$net.9:2379
	paxosctl put --store-timeout 1m color red
	paxosctl snapshot --store-timeout 1m right
	paxosctl put --store-timeout 1m color blue
	paxosctl snapshot --store-timeout 1m wrong
	stop_member seed
	paxosctl restore -c "$(list_of a b c)" --protocol "$1" right data
	paxosctl restore -c "$(list_of a b c)" --protocol "$1" wrong other
	for file in other/c/snapshot*; do
		[ -e "data/c/${file##*/}" ] || return 1
		cp "$file" data/c/
	done
}

has_alarm()
{
	paxosctl alarm --store-timeout 1m 2>&1 | grep -q CORRUPT
}

has_no_alarm()
{
	assert_no_output paxosctl alarm --store-timeout 1m
}

# bats test_tags=ci
@test "members: a member whose data diverges exits permanently, and the others continue" {
	local protocol replacing

	for protocol in $(protocols_here); do
		choose_net
		rm -rf first data other right wrong
		seed_cluster "$protocol"
		export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
		launch a 1 --data data/a
		launch b 2 --data data/b
		launch c 3 --data data/c
		wait_until 120 paxosctl put --store-timeout 5s new "$protocol"
		ended c
		assert_status 65
		grep -q 'exiting because .* differs from that of the majority' c.log
		wait_until 120 has_alarm
		run_tool paxosd -n c -l "$net.3:2379" --data data/c
		assert_status 65
		assert_stderr_has 'paxosctl member replace'

		rm -r data/c
		paxosctl member replace --store-timeout 2m c >row 3>&- 4>&- &
		replacing=$!
		wait_until 120 test -s row
		launch_joining c 3 --data data/c --protocol "$protocol"
		wait "$replacing"
		wait_until 120 reads "http://$net.3:2379" color red
		has_no_alarm
		stop_members
	done
}

# Two of three members would be enough if neither could come back with an empty data directory.
# bats test_tags=ci
@test "members: no write is acknowledged that the loss of a data directory could undo" {
	local protocol

	for protocol in $(protocols_here); do
		choose_net
		rm -rf ./*.paxosd
		launch a 1 --cluster "$(list_of a b c)" --protocol "$protocol"
		launch c 3 --cluster "$(list_of a b c)" --protocol "$protocol"
		export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379,http://$net.3:2379
		wait_until 120 grep -q 'confirm that this member is new missing=b needed=1' a.log
		wait_until 120 grep -q "no link member=b why=.$net.2:2380: connection refused" a.log
		run_tool paxosctl put --store-timeout 1s color red
		assert_status 69
		launch b 2 --cluster "$(list_of a b c)" --protocol "$protocol"
		wait_until 120 paxosctl put --store-timeout 5s color "$protocol"

		# The two members with data form a quorum, but a member that lost its data does not
		# count.
		stop_members
		rm -r c.paxosd
		launch b 2
		launch c 3 --cluster "$(list_of a b c)" --protocol "$protocol"
		ended c
		assert_status 77
		launch a 1
		wait_until 120 reads "$HOLDFAST_STORE" color "$protocol"
		stop_members
	done
}

@test "members: an invalid change is refused before anything is modified" {
	choose_net
	launch a 1 --cluster "$(list_of a)" --protocol raft --new
	export HOLDFAST_STORE=http://$net.1:2379
	wait_until 120 paxosctl put --store-timeout 5s color red
	run_tool paxosctl member add --store-timeout 1m '' "$net.4:2380"
	assert_status 64
	paxosctl member add --store-timeout 1m d "$net.4:2380"

	# A member with the wrong protocol exits without creating a data directory.
	run_tool paxosd -n d -l "$net.4:2379" --cluster "$(list_of_store)" --protocol zab
	assert_status 64
	assert_stderr_has 'the cluster runs raft, not zab'
	[ ! -e d.paxosd ]

	# An invalid replacement must be refused before the old member is removed.
	run_tool paxosctl member replace d "http://$net.4"
	assert_status 64
	paxosctl member --store-timeout 1m | grep -q "http://$net.4:2380\$"
	paxosctl member remove --store-timeout 1m "http://$net.4:2380"
	assert_equal "$(roles)" $'a\tvoter'
}

@test "members: JSON has arrays of URLs, and null for a missing name" {
	local filter='select(.role == "learner") | [.name, .client_urls, .peer_urls]' url

	choose_net
	launch a 1 --cluster "$(list_of a)" --protocol raft --new
	export HOLDFAST_STORE=http://$net.1:2379
	wait_until 120 paxosctl put --store-timeout 5s color red
	url=http://$net.4:2380
	curl -fsS "$HOLDFAST_STORE/v3/cluster/member/add" \
		-d "{\"peerURLs\":[\"$url\"],\"isLearner\":true}"
	assert_equal "$(paxosctl member --store-timeout 1m --json | jq -c "$filter")" \
		"[null,[],[\"$url\"]]"
	assert_equal "$(paxosctl member --store-timeout 1m | grep learner | cut -f 2-)" \
		$'\tlearner\t\t'"$url"
}

@test "members: a member list creates a cluster only at a start that is marked as new" {
	local list member

	choose_net
	list=$(list_of a b c)
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
	run -69 paxosd -n a -d a.paxosd -l "$net.1:2379" --cluster "$list"
	assert_output_has 'start each member once with --new'
	[ ! -e a.paxosd ]
	for member in 'a 1' 'b 2' 'c 3'; do
		install -D /dev/null "${member% *}.paxosd/new"
		# shellcheck disable=SC2086 # a name and a host
		launch_as_is $member -d "${member% *}.paxosd" --cluster "$list"
		[ ! -e "${member% *}.paxosd/new" ]
	done
	wait_until 120 paxosctl put --store-timeout 5s color red

	# The same command line serves the replacement, and its restarts.
	stop_member c
	rm -r c.paxosd
	paxosctl member replace --store-timeout 2m c >row 3>&- 4>&- &
	wait_until 120 test -s row
	for _ in joins restarts; do
		launch_as_is c 3 -d c.paxosd --cluster "$list"
		wait_until 120 reads "http://$net.3:2379" color red
		stop_member c
	done
}

# An operator who missed the first response retries. That must not remove the healthy new member.
@test "members: repeating a completed replacement removes no member" {
	local before

	launch_three
	wait_until 120 paxosctl put --store-timeout 5s color red
	stop_member c
	rm -r c.paxosd
	paxosctl member replace --store-timeout 2m c >row 3>&- 4>&- &
	wait_until 120 test -s row
	launch_joining c 3
	wait_until 120 is_voter c
	before=$(paxosctl member --store-timeout 1m)

	run_tool paxosctl member replace --store-timeout 1m c
	assert_status 1
	assert_stderr_has 'it is a running voter'
	assert_equal "$(paxosctl member --store-timeout 1m)" "$before"
	kill -0 "$pid_c"
}

# launch_by_log NAME HOST: start a member without --listen-peer, so that it uses the peer address in
# its log.
launch_by_log()
{
	paxosd -n "$1" -l "$net.$2:2379" 2>"$1.log" 3>&- 4>&- &
	declare -g "pid_$1=$!"
	echo "$!" >>pids
	wait_until 120 has_launched "$1" "$!"
}

# clients_find HOST...: succeed if the members, sorted by name, advertise these client hosts.
clients_find()
{
	assert_equal "$(paxosctl member --store-timeout 5s | sort -k 2 | cut -f 4)" \
		"$(printf 'http://%s:2379\n' "$@")"
}

# Each member has received the new addresses, but may not know yet that they are committed.
@test "members: members that move to new addresses in turn find each other" {
	local protocol move name host

	for protocol in $(protocols_here); do
		launch_three --protocol "$protocol"
		wait_until 120 paxosctl put --store-timeout 5s color "$protocol"
		wait_until 60 clients_find "$net.1" "$net.2" "$net.3"
		for move in 'c 4' 'a 5' 'b 6'; do
			read -r name host <<<"$move"
			wait_until 120 paxosctl member update --store-timeout 5s \
				"$name" "$net.$host:2380"
			stop_member "$name"
			launch_by_log "$name" "$host"
			HOLDFAST_STORE+=,http://$net.$host:2379
		done
		HOLDFAST_STORE=http://$net.4:2379,http://$net.5:2379,http://$net.6:2379
		wait_until 60 paxosctl health --store-timeout 2s
		wait_until 60 clients_find "$net.5" "$net.6" "$net.4"
		stop_members
	done
}

# bats test_tags=ci
@test "members: a cluster grows from three to five and back under load, removing the leader" {
	local protocol first others name

	for protocol in $(protocols_here); do
		launch_three --protocol "$protocol"
		HOLDFAST_STORE+=,http://$net.4:2379,http://$net.5:2379
		start_load
		let_work 100
		join d 4 "$protocol"
		join e 5 "$protocol"
		assert_equal "$(roles)" $'a\tvoter\nb\tvoter\nc\tvoter\nd\tvoter\ne\tvoter'
		let_work 100

		wait_until 120 find_leader
		first=$leading
		others=$(paxosctl member --store-timeout 1m | cut -f 2 | grep -vx "$first")
		for name in "$first" "${others%%$'\n'*}"; do
			paxosctl member remove --store-timeout 2m "$name"
			ended "$name"
			assert_status 77
			grep -q 'removed from the cluster' "$name.log"
			let_work 100
		done
		assert_equal "$(roles | cut -f 2 | uniq -c | tr -s ' ')" $' 3 voter'
		end_load
		stop_members
	done
}

# bats test_tags=slow,ci
@test "members: a removed member waits for its disk until the second signal" {
	compile_preload bad_disk
	choose_net
	launch a 1 --cluster "$(list_of a b c)" --protocol raft
	launch b 2 --cluster "$(list_of a b c)" --protocol raft
	LD_PRELOAD=$PWD/bad_disk.so BAD_DISK=$PWD/bad \
		launch c 3 --cluster "$(list_of a b c)" --protocol raft
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
	wait_until 120 paxosctl put --store-timeout 5s -s "http://$net.3:2379" color red
	mkfifo bad
	wait_until 120 paxosctl put --store-timeout 5s color blue
	exec 5>bad # blocks until c syncs
	paxosctl member remove --store-timeout 2m c
	wait_until 120 grep -q 'removed from the cluster' c.log
	kill "$pid_c"
	wait_until 120 grep -q 'daemon: ending' c.log
	end_member c
	assert_status 77
}

@test "members: no request fails twice during a rolling restart" {
	local protocol name

	for protocol in $(protocols_here); do
		launch_three --protocol "$protocol"
		start_load
		# After a failure, a client tries the next member, which was restarted longest ago.
		for name in 'c 3' 'b 2' 'a 1' 'c 3' 'b 2' 'a 1'; do
			let_work 100
			wait_until 120 paxosctl health --store-timeout 5s
			end_member "${name% *}"
			assert_status 0
			cat "${name% *}.log" >>all.log
			# shellcheck disable=SC2086 # a name and a host
			launch $name
		done
		let_work 100
		end_load
		grep -q '^failed_twice	0$' result || fail "$(cat result bench.log)"
		grep -q 'handed over' all.log
		stop_members
		rm all.log
	done
}

is_watched()
{
	curl -sS "$HOLDFAST_STORE/metrics" | grep -qx 'paxosd_watches 1'
}

@test "members: decide --wait survives a restart after a compaction" {
	local waiter

	choose_net
	launch one 1 --new
	export HOLDFAST_STORE=http://$net.1:2379
	wait_until 60 paxosctl put other 1
	paxosctl decide --wait 2m color >seen 3>&- 4>&- &
	waiter=$!
	wait_until 60 is_watched
	paxosctl put other 2
	paxosctl compact "$(paxosctl put other 3)"
	stop_member one
	launch one 1
	wait_until 60 paxosctl decide color red
	wait "$waiter"
	assert_file_is seen red
}

@test "members: a member that was paused reports the alarms raised in the meantime" {
	local asked host id

	launch_three
	for host in 1 2 3; do # every member has connected to the others
		paxosctl put --store-timeout 1m -s "http://$net.$host:2379" other 0
	done
	id=$(paxosctl status --store-timeout 1m | awk -F '\t' 'NR == 1 { print $3 }')
	kill -STOP "$pid_c"
	paxosctl alarm --store-timeout 1m -s "http://$net.3:2379" >alarms 3>&- 4>&- &
	asked=$!
	paxosctl put --store-timeout 1m other 1 # ensures that there is a leader
	curl -sS -m 60 "http://$net.1:2379/v3/maintenance/alarm" \
		-d "{\"action\":\"ACTIVATE\",\"alarm\":\"NOSPACE\",\"memberID\":\"$id\"}" |
		grep -q NOSPACE
	kill -CONT "$pid_c"
	wait "$asked" || [ $? = 1 ]
	assert_file_is alarms "$id"$'\tNOSPACE'
}

# bats test_tags=ci
@test "members: the key can be rotated member by member under load, with no loss" {
	local member

	make_key old
	make_key new
	launch_three --protocol raft --key-file old
	start_load
	let_work 100
	for member in 'c 3' 'b 2' 'a 1'; do
		end_member "${member% *}"
		assert_status 0
		# shellcheck disable=SC2086 # name and host
		launch $member --key-file new
	done
	let_work 100
	end_load
}

# The replaced member has a new ID, but its service keeps the same command line.
@test "members: a member replaced after a restore starts with the original --cluster list" {
	local list replacing

	choose_net
	list=$(list_of a b c)
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
	launch old 1 --new
	wait_until 120 paxosctl put --store-timeout 5s color red
	paxosctl snapshot saved
	stop_member old
	paxosctl restore --cluster "$list" saved new
	for name in a b c; do
		mv "new/$name" "$name.paxosd"
	done
	launch a 1 --cluster "$list"
	launch b 2 --cluster "$list"
	for _ in 1 2 3; do
		rm -r c.paxosd
		paxosctl member replace --store-timeout 2m c >row 3>&- 4>&- &
		replacing=$!
		wait_until 120 test -s row
		launch_joining c 3
		wait "$replacing"
		stop_member c
		launch_as_is c 3 --cluster "$list"
		wait_until 120 reads "http://$net.3:2379" color red
		stop_member c
		rm row
	done
}

# etcd_snapshot_fails URL: check that etcdctl, if it is installed, gets no snapshot but a hint.
etcd_snapshot_fails()
{
	command -v etcdctl >/dev/null || return 0
	ETCDCTL_API=3 run ! etcdctl --endpoints "$1" --dial-timeout 60s snapshot save etcd.db
	[[ $output == *'paxosctl restore DATA-DIR'* ]]
	[ ! -e etcd.db ]
}

# bats test_tags=ci
@test "members: a member that restarts without a quorum serves no stale reads or snapshots" {
	local list

	choose_net
	list=$(list_of a b)
	export HOLDFAST_STORE=http://$net.1:2379
	launch a 1 --cluster "$list" --election 100ms
	launch b 2 --cluster "$list" --election 100ms
	wait_until 120 paxosctl put --store-timeout 5s color red
	stop_member b
	assert_equal "$(paxosctl get --store-timeout 1m --stale color)" red
	etcd_snapshot_fails "$HOLDFAST_STORE"
	echo earlier >backup
	run -69 paxosctl snapshot --store-timeout 500ms backup
	assert_output_has 'paxosctl restore'
	assert_file_is backup earlier
	stop_member a
	launch a 1 --cluster "$list" --election 50ms
	wait_until 120 curl -fsS "$HOLDFAST_STORE/v3/maintenance/status" -d '{}'
	curl -sS "$HOLDFAST_STORE/v3/kv/range" -d '{"key":"Y29sb3I=","serializable":true}' >answer
	assert_equal "$(jq .code answer)" 14
	etcd_snapshot_fails "$HOLDFAST_STORE"
	run -69 paxosctl snapshot --store-timeout 500ms saved
	[ ! -e saved ]
	launch b 2 --cluster "$list" --election 100ms
	wait_until 120 paxosctl get --store-timeout 5s --stale color
}

@test "members: a member accepts clients on several addresses and publishes --advertise" {
	choose_net
	launch a 1 --new -l "$net.9:2379" --advertise db1:2379
	paxosctl put --store-timeout 1m -s "http://$net.1:2379" color red
	export HOLDFAST_STORE=http://$net.9:2379
	assert_equal "$(paxosctl get color)" red
	clients_find db1
	stop_member a
	launch a 1
	HOLDFAST_STORE=http://$net.1:2379
	wait_until 60 clients_find "$net.1"
	run_tool paxosd --advertise db1
	assert_status 64
	assert_stderr_has '--advertise db1: not an address'
}

# launch_on_any DIRECTORY [OPTION...]: start member a on a new port of every address, without
# --listen-peer, and check that it advertises that port with the host of its peer address.
launch_on_any()
{
	local port

	port=$(free_port)
	paxosd -n a -l "*:$port" -d "$@" 2>>a.log 3>&- 4>&- &
	# shellcheck disable=SC2034 # read by end_member
	pid_a=$!
	echo "$!" >>pids
	export HOLDFAST_STORE=http://127.0.0.1:$port
	wait_until 60 advertises_port "$port"
	assert_equal "$(paxosctl member list | cut -f 4)" "http://$net.1:$port"
}

advertises_port()
{
	paxosctl member list | cut -f 4 | grep -q ":$1\$"
}

@test "members: a wildcard client address is advertised with the peer host, without --cluster too" {
	choose_net
	launch_on_any data --new --cluster "$(list_of a)"
	paxosctl snapshot --store-timeout 1m backup
	end_member a
	launch_on_any data
	end_member a
	paxosctl restore --cluster "$(list_of a)" backup restored
	launch_on_any restored/a
}

# ask_as ORIGIN: print the HTTP status of a request with this Origin header.
ask_as()
{
	curl -sS -m 60 -o answer -w '%{http_code}' -H "Origin: $1" \
		"http://$net.1:2379/v3/kv/put" -d '{"key":"YQ=="}'
}

@test "members: browser requests are accepted only from origins in --allow-origin" {
	choose_net
	launch a 1 --new --allow-origin http://localhost:3000
	assert_equal "$(ask_as http://localhost:3000)" 200
	assert_equal "$(ask_as "http://$net.1:2379")" 403 # as in a DNS rebinding attack
	grep -q 'see --allow-origin' answer
	run_tool paxosd --allow-origin http://localhost:3000/
	assert_status 64
	assert_stderr_has 'not an origin'
}

@test "members: idle connections to the peer port do not keep members from reconnecting" {
	local member host

	make_key key
	launch_three --key-file key
	wait_until 120 paxosctl put --store-timeout 5s color red
	for host in 1 2 3; do
		"$HOLDFAST_BUILD/tests/lib/stranger" "$net.$host:2380" 200 0 </dev/null \
			>>strangers 3>&- 4>&- &
		echo "$!" >>pids
	done
	for member in 'c 3' 'b 2' 'a 1'; do
		end_member "${member% *}"
		# shellcheck disable=SC2086 # name and host
		launch $member --key-file key
		wait_until 60 paxosctl health --store-timeout 5s
	done
	grep -q 'too many unauthenticated connections' ./*.log
}

@test "members: a member that joins logs its progress" {
	compile_preload slow_disk
	choose_net
	export HOLDFAST_STORE=http://$net.1:2379
	launch old 1 --new
	for key in {1..8}; do
		head -c 750000 /dev/urandom | base64 | paxosctl put --store-timeout 1m "$key"
	done
	paxosctl snapshot --store-timeout 1m saved
	stop_member old
	paxosctl restore --cluster "$(list_of a)" saved new
	launch a 1 -d new/a
	paxosctl member add --store-timeout 1m b "$net.2:2380"
	LD_PRELOAD=$PWD/slow_disk.so SLOW_DISK=b.log SLOW_DISK_UNTIL='catching up' \
		launch_joining b 2
	wait_until 120 grep -q 'caught up' b.log
	grep -q 'catching up from a snapshot received_bytes=[0-9]* total_bytes=[1-9]' b.log
}
