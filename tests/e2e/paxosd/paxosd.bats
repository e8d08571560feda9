#!/usr/bin/env bats
# Operating paxosd: startup, invalid options, restarts, and the loss of a leader or a member.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/member

teardown()
{
	stop_cluster
	kill_all
}

# try_put KEY VALUE: attempt one write with a short timeout.
try_put()
{
	paxosctl put --store-timeout 5s "$1" "$2"
}

@test "paxosd: --help succeeds, and an empty --name is refused" {
	run_tool paxosd --help
	assert_status 0
	run_tool paxosd --name ''
	assert_status 64
}

@test "paxosd: acknowledged writes survive kill -9 and a clean restart" {
	start --data d
	paxosctl put --store-timeout 1m a 1
	kill -KILL "$pid"
	wait "$pid" || true
	start --data d
	assert_equal "$(paxosctl get --store-timeout 1m a)" 1
	paxosctl put --store-timeout 1m a 2
	finish
	start --data d
	assert_equal "$(paxosctl get --store-timeout 1m a)" 2
	finish
}

is_compacted()
{
	paxosctl get --revision "$1" first 2>&1 | grep -q compacted
}

raise_revision()
{
	curl -sS "$HOLDFAST_STORE/v3/maintenance/raise-revision" -d "{\"revision\":\"$1\"}"
}

# bats test_tags=slow
@test "paxosd: watches, compaction, restarts and backups continue after skipped revisions" {
	local far=2000000000000000 number

	start --data d --keep-revisions 20
	paxosctl put --store-timeout 1m first 0
	paxosctl watch --store-timeout 1m --now --count 2 first >events 3>&- &
	watcher=$!
	wait_until 60 test -s events
	assert_equal "$(raise_revision "$far" | jq -r .header.revision)" "$far"
	assert_equal "$(raise_revision 5 | jq -r .header.revision)" "$far"
	raise_revision 9000000000000000000 | grep -q 'must be between'
	assert_equal "$(paxosctl put --store-timeout 1m first 1)" $((far + 1))
	wait "$watcher"
	grep -qw $((far + 1)) events
	paxosctl snapshot --store-timeout 1m backup
	paxosctl restore backup restored
	for number in $(seq 2 30); do
		paxosctl put --store-timeout 1m first "$number"
	done
	wait_until 60 is_compacted $((far + 1))
	assert_equal "$(paxosctl get --store-timeout 1m --revision $((far + 11)) first)" 11
	kill -KILL "$pid"
	wait "$pid" || true
	start --data d
	assert_equal "$(paxosctl put --store-timeout 1m first last)" $((far + 31))
	finish
}

# bats test_tags=slow
@test "paxosd: history is compacted automatically, and at the quota before writes are refused" {
	local number=0

	start --data d --keep-revisions 20
	for number in $(seq 30); do
		paxosctl put --store-timeout 1m first "$number" >revision
	done
	wait_until 60 is_compacted 2
	assert_equal "$(paxosctl get --revision $(($(cat revision) - 19)) first)" 11
	finish

	# The old values of these five keys alone exceed the quota.
	start --data e --quota 8M
	paxosctl put --store-timeout 1m first 1
	paxosctl bench put --store-timeout 1m --key-count 5 --value-size 20000 --count 600 \
		--rate 100 --no-progress |
		tee result
	grep -qx $'refused\t0' result
	run_tool paxosctl alarm
	assert_status 0
	is_compacted 2

	# Now exceed the quota with live data.
	head -c 500000 /dev/zero | tr '\0' x >large
	while paxosctl put --store-timeout 1m "large$number" <large 2>printed; do
		((++number < 200)) || fail 'it is never full' || return 1
	done
	grep -q 'space exceeded$' printed
	grep -q '^hint: delete keys; .*then run .paxosctl alarm disarm.$' printed
	run -1 paxosctl alarm
	assert_output_has NOSPACE
	wait_until 60 grep -q 'run="paxosctl alarm disarm"' log
	assert_equal "$(paxosctl get first)" 1
	paxosctl del --prefix large
	paxosctl alarm disarm
	paxosctl put --store-timeout 1m first 2
	wait_until 60 grep -q 'accepts writes again' log
	finish
}

@test "paxosd: inconsistent options are refused, and --election needs no --heartbeat" {
	run_tool paxosd -l 127.0.0.1:0 --heartbeat 400ms
	assert_status 64
	assert_stderr_has 'must be shorter than --election'
	run_tool paxosd --dev 1 -l 127.0.0.1:0
	assert_status 64
	assert_stderr_has 'cannot be combined with --listen-client'
	run_tool paxosd -l 127.0.0.1:0 --ready-fd 77
	assert_status 64
	assert_stderr_has '--ready-fd 77: not an open file descriptor'
	start --data d --election 60ms
	paxosctl put --store-timeout 1m a 1
	finish
}

# lease_has ID -lt|-gt SECONDS
lease_has()
{
	local left

	left=$(curl -sS -m 60 "$HOLDFAST_STORE/v3/lease/timetolive" -d '{"ID":"'"$1"'"}' |
		jq -r .TTL)
	test "$left" "$2" "$3"
}

# bats test_tags=slow
@test "paxosd: lease keep reports the lease as lost if the server stops responding" {
	local lease keeper

	start --data d
	lease=$(paxosctl lease grant --store-timeout 1m 9s | cut -f 1)
	wait_until 60 lease_has "$lease" -lt 8
	timeout 60 paxosctl lease keep --store-timeout 1h "$lease" 2>printed 3>&- 4>&- &
	keeper=$!
	wait_until 60 lease_has "$lease" -gt 7
	kill -STOP "$pid"
	status=0
	wait "$keeper" || status=$?
	kill -CONT "$pid"
	assert_status 121
	grep -q 'is lost' printed
}

# bats test_tags=slow
@test "paxosd: a snapshot download times out if the server stops responding" {
	start --data d
	begin_unread_snapshot
	hold_clock_until stopped paxosctl snapshot --store-timeout 500ms copy 2>printed 3>&- 4>&- &
	wait_until 60 grep -q 'waiting for the server' printed
	kill -STOP "$pid"
	touch stopped
	status=0
	wait $! || status=$?
	kill -CONT "$pid"
	kill "$other"
	assert_status 69
	grep -q 'timed out waiting for data' printed
	[ ! -e copy ]
}

# Keep the server busy with a snapshot until the process $other is killed.
begin_unread_snapshot()
{
	for key in $(seq 30); do
		head -c 1000000 /dev/zero | paxosctl put --store-timeout 1m "key$key" >revision
	done
	mkfifo unread
	exec 8<>unread
	curl -sSN "$HOLDFAST_STORE/v3/maintenance/snapshot" -d '{}' >unread 8>&- 3>&- 4>&- &
	other=$!
	head -c 1000 <&8 >begun # ensures that this snapshot starts first
	wait_until 60 is_refused_a_snapshot
}

# bats test_tags=slow
@test "paxosd: a snapshot waits until the previous one has finished" {
	start --data d
	begin_unread_snapshot
	paxosctl snapshot --store-timeout 1m copy 2>printed 3>&- 4>&- &
	wait_until 60 grep -q 'waiting for the server: holdfast: another snapshot' printed
	kill "$other"
	wait $!
	assert_compare "$(stat -c %s copy)" -gt 30000000
}

is_refused_a_snapshot()
{
	curl -sS -m 5 "$HOLDFAST_STORE/v3/maintenance/snapshot" -d '{}' | head -c 200 |
		grep -qa 'another snapshot'
}

@test "paxosd: starts even if the reader of --ready-fd has gone" {
	mkfifo unread
	exec 8<>unread
	exec 9>unread
	exec 8>&-
	paxosd --new -l 127.0.0.1:0 --ready-fd 9 --data d 2>log 3>&- 4>&- &
	pid=$!
	echo "$pid" >>pids
	exec 9>&-
	wait_until 60 grep -q ' ready .*clients=' log
	HOLDFAST_STORE=http://$(sed -n 's/.* ready .*clients=\([^ ]*\).*/\1/p' log)
	export HOLDFAST_STORE
	paxosctl put --store-timeout 1m a 1
	finish
}

# member_has FIELD PATTERN: succeed if this field of the member list matches. A member publishes its
# addresses after it has started.
member_has()
{
	[[ $(paxosctl member --store-timeout 1m | cut -f "$1") =~ ^$2$ ]]
}

@test "paxosd: the member list shows the addresses that it listens on" {
	start --data d
	wait_until 60 member_has 4 "$HOLDFAST_STORE"
	finish
	start --data e -l '*:0' --insecure -c default=127.0.0.1:1/db1:2379 --listen-peer 127.0.0.1:0
	HOLDFAST_STORE=http://127.0.0.1:${HOLDFAST_STORE##*:}
	wait_until 60 member_has 4 "http://127.0.0.1:[1-9][0-9]*,$HOLDFAST_STORE"
	paxosctl member --store-timeout 1m --json | jq -e '.client_urls[1:] == [env.HOLDFAST_STORE]'
	finish
	start --data f --listen-peer 127.0.0.1:0
	wait_until 60 member_has 5 'http://127.0.0.1:[1-9][0-9]*'
	finish
}

watches()
{
	curl -s "$HOLDFAST_STORE/metrics" | grep -qx "paxosd_watches $1"
}

@test "paxosd: a client that disconnects during a watch is detected" {
	start --data d
	paxosctl watch a 3>&- 4>&- &
	wait_until 60 watches 1
	kill -KILL $!
	# The server never writes to this client, so it has to notice the disconnect itself.
	wait_until 60 watches 0
	finish
}

@test "paxosd: a second signal terminates it immediately, even if its disk is stalled" {
	compile_preload bad_disk
	LD_PRELOAD=$PWD/bad_disk.so BAD_DISK=$PWD/bad start -d data
	paxosctl put a 1
	mkfifo bad
	hold_clock_until stalled paxosctl put --store-timeout 300ms a 2 3>&- &
	exec 5>bad # blocks until the server syncs
	touch stalled
	assert_job_status "$!" 120
	kill "$pid"
	wait_until 60 grep -q 'daemon: ending' log
	kill "$pid"
	wait_until 60 has_ended "$pid"
	wait "$pid"
}

# bats test_tags=slow
@test "paxosd: exits on SIGTERM even if the name server does not respond" {
	compile_preload silent_names
	LD_PRELOAD=$PWD/silent_names.so start -n a -d data --insecure --listen-peer 127.0.0.1:0 \
		--cluster a=a.test:1,b=b.test:1,c=c.test:1
	wait_until 60 test -e asked
	wait_until 60 grep -q 'no link member=b .*no name server responds' log
	kill "$pid"
	wait_until 60 has_ended "$pid"
	wait "$pid"
}

has_ended()
{
	! kill -0 "$1" 2>/dev/null
}

@test "paxosd: works on a kernel without sync_file_range" {
	local without='inject=sync_file_range:error=ENOSYS'

	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	strace -o trace -e "$without" true 2>/dev/null || skip 'needs ptrace'
	paxosd() # -D keeps paxosd a child of this shell
	{
		# shellcheck disable=SC2317 # start calls it
		exec strace -D -f -o trace -e "$without" "$(type -P paxosd)" "$@"
	}
	start -d data
	paxosctl put a 1
	finish
	grep -q INJECTED trace
}

# bats test_tags=slow
@test "paxosd: clients cannot use up the descriptors that the log needs" {
	local load _

	paxosd() # runs in the background, so the limit affects only paxosd
	{
		ulimit -n 64
		exec "$(type -P paxosd)" "$@"
	}
	start -d data
	paxosctl bench put --clients 1 --rate 20 --count 60 --value-size 300K >told &
	load=$!
	wait_until 60 paxosctl get --prefix '' --count-only # the load has connected
	for _ in {1..80}; do
		paxosctl watch key >/dev/null 2>&1 &
		echo "$!" >>pids
		disown
	done
	wait "$load"
	kill -0 "$pid"
	assert_equal "$(awk '$1 == "answered" { print $2 }' told)" 60
}

@test "paxosd: --log-format json writes JSON lines" {
	start --data d --log-format json
	finish
	jq -e -s 'all(.[]; .time and .level and .area and .text)' log
}

# bats test_tags=slow,ci
@test "paxosd: a cluster survives the loss of its leader, for every protocol" {
	local protocol

	make_key key
	[ -n "$(protocols)" ]
	for protocol in $(protocols); do
		rm -f log
		start_cluster --protocol "$protocol" --key-file key
		wait_until 120 try_put before "$protocol"
		wait_until 120 grep -q ' leader member=n' log
		signal_member KILL "$(cluster_leader)"
		wait_until 120 try_put after "$protocol"
		assert_equal "$(paxosctl get --store-timeout 1m before)" "$protocol"
		stop_cluster
		assert_sound
		assert_no_output ls temp
	done
}

# launch NAME ARG...: start a cluster member, wait until it is ready, and set pid. It logs to
# NAME.log. Each member has its own loopback address, so ports cannot conflict.
launch()
{
	local name=$1

	shift
	paxosd -n "$name" "$@" 2>>"$name.log" 3>&- 4>&- &
	pid=$!
	echo "$pid" >>pids
	wait_until 120 launched "$name" "$pid"
	grep -q ' ready ' "$name.log" || fail "$(cat "$name.log")"
}

launched()
{
	grep -q ' ready ' "$1.log" || ! kill -0 "$2"
}

is_voter()
{
	paxosctl member | cut -f 2,3 | grep -qx "$1"$'\tvoter'
}

# Attempt a membership change, whose outcome may be unknown, and check the member list.
removed()
{
	paxosctl member remove "$1" || true
	! paxosctl member | cut -f 2 | grep -qx "$1"
}

added()
{
	paxosctl member add "$1" "$2" || true
	paxosctl member | cut -f 5 | grep -qx "$2"
}

# refused TEXT ARG...: succeed if `paxosctl member ARG...` prints TEXT.
refused()
{
	paxosctl member "${@:2}" 2>&1 | grep -q "$1"
}

# reads URL KEY VALUE
reads()
{
	assert_equal "$(paxosctl get -s "$1" "$2")" "$3"
}

# bats test_tags=slow,ci
@test "paxosd: a lost member is replaced, and exits if it returns, for every protocol" {
	local protocol net list name status

	for protocol in $(protocols); do
		net=127.$((RANDOM % 254 + 1)).$((RANDOM % 254 + 1))
		list=a=$net.1:2380,b=$net.2:2380,c=$net.3:2380
		rm -rf ./*.log ./*.paxosd
		launch c -l "$net.3:2379" --new -c "$list" --protocol "$protocol"
		lost=$pid
		launch b -l "$net.2:2379" --new -c "$list" --protocol "$protocol"
		launch a -l "$net.1:2379" --new -c "$list" --protocol "$protocol"
		export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
		wait_until 120 try_put old "$protocol"
		kill -KILL "$lost"
		wait "$lost" || true

		wait_until 120 removed c
		wait_until 120 refused 'no such member' remove c
		wait_until 120 refused 'is in use' add a "http://$net.4:2380"
		wait_until 120 added d "http://$net.4:2380"
		wait_until 120 refused 'too many learner members' add e "http://$net.5:2380"
		launch d -l "$net.4:2379" --cluster "$(list_of_store)" --protocol "$protocol"
		wait_until 120 paxosctl member promote d
		wait_until 120 is_voter d
		wait_until 120 reads "http://$net.4:2379" old "$protocol"

		# The new member is a full member: it can restart and be part of a majority.
		kill -KILL "$pid"
		wait "$pid" || true
		mv d.log d.old
		launch d -l "$net.4:2379"
		kill -KILL "$(sed -n 3p pids)"
		wait_until 120 try_put new "$protocol"
		wait_until 120 reads "http://$net.4:2379" new "$protocol"

		mv c.log c.old
		status=0
		timeout 120 paxosd -n c -l "$net.3:2379" 2>c.log 3>&- 4>&- || status=$?
		[ "$status" = 77 ] || fail "status $status" "$(cat c.log)"
		grep -q 'removed from the cluster' c.log
		xargs kill -KILL <pids 2>/dev/null || true
		wait_for_jobs
		rm pids
	done
}

# bats test_tags=slow,ci
@test "paxosd: a member that lost its data directory is refused until it is added again" {
	local net list status=0

	net=127.$((RANDOM % 254 + 1)).$((RANDOM % 254 + 1))
	list=a=$net.1:2380,b=$net.2:2380,c=$net.3:2380
	launch a -l "$net.1:2379" --new -c "$list"
	launch b -l "$net.2:2379" --new -c "$list"
	launch c -l "$net.3:2379" --new -c "$list"
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379
	wait_until 120 try_put old 1
	wait_until 120 reads "http://$net.3:2379" old 1
	kill -KILL "$pid"
	wait "$pid" || true

	rm -r c.paxosd
	timeout 120 paxosd -n c -l "$net.3:2379" --new -c "$list" 2>c.log 3>&- 4>&- || status=$?
	[ "$status" = 77 ] || fail "status $status" "$(cat c.log)"
	grep -q 'this member has lost its data directory' c.log
	grep -q "run=\"paxosctl member replace c " c.log
	wait_until 60 grep -q 'member=c .*lost or rolled-back data directory' a.log b.log
	wait_until 120 try_put new 2

	wait_until 120 removed c
	wait_until 120 added c "http://$net.3:2380"
	rm -r c.paxosd c.log
	launch c -l "$net.3:2379" --cluster "$(list_of_store)"
	wait_until 120 is_voter c
	wait_until 120 reads "http://$net.3:2379" old 1
	wait_until 120 reads "http://$net.3:2379" new 2
}
