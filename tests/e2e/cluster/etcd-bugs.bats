#!/usr/bin/env bats
# Regression tests for the correctness issues that etcd lists with its robustness tests. Each issue
# that could apply to paxosd has a test, named after the issue and its symptom.
#
# cluster/crowd.bats also covers 15271, by resuming watches on other members. 14685 and 20271 do not
# apply: they are caused by online defragmentation of pages, and paxosd has no pages.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/members

teardown()
{
	stop_members
}

start_one()
{
	choose_net
	launch one 1 --new
	export HOLDFAST_STORE=http://$net.1:2379
	wait_until 120 paxosctl put --store-timeout 5s ready yes
}

again()
{
	stop_member one
	launch one 1
	wait_until 120 paxosctl get --store-timeout 5s ready
}

# post PATH BODY: send a request to the first server. Keys and values are in base64.
post()
{
	curl -sS -m 60 "${HOLDFAST_STORE%%,*}$1" -d "$2"
}

revision()
{
	post /v3/kv/range '{"key":"YQ=="}' | jq -r .header.revision
}

# open_watch REVISION [MESSAGE]: watch all keys from REVISION, and send MESSAGE on the same stream.
open_watch()
{
	: >events
	curl -sSN "${HOLDFAST_STORE%%,*}/v3/watch" >events 3>&- 4>&- -d \
		'{"create_request":{"key":"AA==","range_end":"AA==","start_revision":'"$1}}${2:-}" &
	watcher=$!
	echo "$watcher" >>pids
	wait_until 60 grep -q -e created -e canceled events
}

# close_watch COUNT: wait for COUNT events and close the watch. Write the type, revision and key of
# each event to the file `seen`.
close_watch()
{
	wait_until 60 has_seen "$1"
	kill "$watcher"
	wait "$watcher" || true
	tell_events >seen
}

has_seen()
{
	(($(tell_events | wc -l) >= $1)) || grep -q canceled events
}

tell_events()
{
	jq -r '.result.events[]? | [.type // "PUT", .kv.mod_revision, .kv.key] | @tsv' events
}

# agree [TOKEN]: succeed if all members report the same hash and revision.
agree()
{
	local url seen='' user="Authorization: ${1:-}"

	for url in ${HOLDFAST_STORE//,/ }; do
		seen+=$(curl -sS -m 10 -H "$user" "$url/v3/maintenance/hash" -d '{}' |
			jq -c '[.hash, .header.revision]')$'\n'
	done
	[ "$(sort -u <<<"${seen%$'\n'}" | wc -l)" = 1 ] && [[ $seen == *[0-9]* ]]
}

@test "known bugs: 13766 revisions differ between members after a crash under load" {
	local protocol name load

	for protocol in $(protocols_here); do
		launch_three --protocol "$protocol"
		wait_until 120 paxosctl put --store-timeout 5s ready yes
		paxosctl bench put --clients 16 --duration 1h --no-progress >result 2>&1 3>&- 4>&- &
		load=$!
		echo "$load" >>pids
		for name in 'a 1' 'b 2' 'c 3'; do
			wait_until 120 paxosctl health --store-timeout 5s
			stop_member "${name% *}"
			# shellcheck disable=SC2086 # a name and a host
			launch $name
		done
		kill -TERM "$load"
		wait "$load"
		wait_until 120 agree
		stop_members
	done
}

@test "known bugs: 14370 a single-member cluster loses a write in a crash" {
	local load

	start_one
	for _ in 1 2 3; do
		: >history
		paxosctl bench mix --clients 8 --duration 1h --no-progress --history history \
			>result 2>&1 3>&- 4>&- &
		load=$!
		echo "$load" >>pids
		wait_until 120 test -s history
		again
		kill -TERM "$load"
		wait "$load"
		run_tool paxosctl check-history history
		assert_status 0
	done
}

@test "known bugs: 14571 members diverge if authentication is enabled while one is down" {
	local user token root=''

	launch_three
	wait_until 120 paxosctl put --store-timeout 5s ready yes
	stop_member c
	post /v3/auth/user/add '{"name":"root","password":"secret"}'
	post /v3/auth/role/add '{"name":"root"}'
	post /v3/auth/user/grant '{"user":"root","role":"root"}'
	post /v3/auth/user/add '{"name":"guest","password":"guest"}'
	post /v3/auth/enable '{}' | jq -e .header
	launch c 3
	stop_member b
	launch b 2
	for user in root:secret guest:guest; do
		token=$(post /v3/auth/authenticate \
			"{\"name\":\"${user%:*}\",\"password\":\"${user#*:}\"}" | jq -r .token)
		root=${root:-$token}
		curl -sS -m 60 -H "Authorization: $token" "${HOLDFAST_STORE%%,*}/v3/kv/put" \
			-d '{"key":"YQ==","value":"MQ=="}' >>printed
	done
	grep -q revision printed
	grep -q 'permission denied' printed
	wait_until 120 agree "$root"
}

@test "known bugs: 17780 the revision decreases after a crash during compaction" {
	local before

	start_one
	for _ in 1 2 3; do
		paxosctl put --store-timeout 1m a 1
		paxosctl del --store-timeout 1m a
		before=$(revision)
		# The last change is a deletion, so the compaction leaves no trace of it.
		paxosctl compact --store-timeout 1m "$before"
		again
		assert_equal "$(revision)" "$before"
	done
}

@test "known bugs: 18089 and 19179 a watch from the revision of a compaction misses a deletion" {
	local at

	start_one
	paxosctl put --store-timeout 1m a 1
	paxosctl del --store-timeout 1m a
	at=$(revision)
	paxosctl compact --store-timeout 1m "$at"
	paxosctl put --store-timeout 1m b 1
	# The watch must deliver every event from that revision, or be canceled.
	open_watch "$at"
	close_watch 2
	grep -q canceled events || [ "$(cut -f 1 seen | paste -s -d ,)" = DELETE,PUT ]
	open_watch $((at + 1))
	close_watch 1
	assert_equal "$(cat seen)" "PUT	$((at + 1))	Yg=="
}

@test "known bugs: 18667 a transaction that reads a compacted revision is partly applied" {
	local old

	start_one
	paxosctl put --store-timeout 1m a 1
	old=$(revision)
	paxosctl put --store-timeout 1m a 2
	paxosctl compact --store-timeout 1m "$(revision)"
	post /v3/kv/txn '{"success":[{"request_put":{"key":"Yg==","value":"MQ=="}},
		{"request_range":{"key":"YQ==","revision":'"$old"'}}]}' >printed
	grep -q 'has been compacted' printed
	assert_equal "$(paxosctl get --store-timeout 1m a)" 2
	run_tool paxosctl get --store-timeout 1m b
	assert_status 1
	again
	run_tool paxosctl get --store-timeout 1m b
	assert_status 1
}

@test "known bugs: 17247 an event of a transaction is delivered twice" {
	local at

	start_one
	at=$(revision)
	post /v3/kv/txn '{"success":[{"request_range":{"key":"YQ=="}},
		{"request_put":{"key":"YQ==","value":"MQ=="}},
		{"request_txn":{"success":[{"request_put":{"key":"Yg==","value":"MQ=="}}]}}]}'
	paxosctl put --store-timeout 1m c 1
	open_watch $((at + 1))
	close_watch 3
	assert_equal "$(cut -f 3 seen | paste -s -d ,)" YQ==,Yg==,Yw==
}

@test "known bugs: 15220 a progress notification overtakes the events of a watch" {
	local at

	start_one
	at=$(revision)
	paxosctl bench put --clients 8 --count 3000 --no-progress
	open_watch $((at + 1)) '{"progress_request":{}}'
	close_watch 3000
	# A response without events promises that all events up to its revision were delivered.
	jq -r '.result | if .events then .events[].kv.mod_revision else
		"told \(if .created then 0 else .header.revision end)" end' events |
		awk '$1 == "told" { if ($2 + 0 > told) told = $2 + 0; next } $1 <= told { exit 1 }'
}

@test "known bugs: 17529 a watch that reads slowly loses events" {
	local at number

	start_one
	at=$(revision)
	open_watch $((at + 1))
	kill -STOP "$watcher"
	head -c 200000 /dev/zero | tr '\0' x >large
	for number in $(seq 60); do
		paxosctl put --store-timeout 1m a <large
	done
	kill -CONT "$watcher"
	paxosctl put --store-timeout 1m a last
	# The server may disconnect the client, but the delivered events must have no gap.
	wait_until 120 has_caught_up "$watcher"
	jq -r '.result.events[]?.kv.mod_revision' events >seen 2>errors || true
	assert_equal "$(head -n 1 seen)" $((at + 1))
	awk -v at="$at" '$1 != ++at { exit 1 }' seen
}

has_caught_up()
{
	grep -q bGFzdA== events || ! kill -0 "$1"
}

@test "known bugs: 20221 and 15271 a watch on a future revision receives earlier events" {
	local at number

	start_one
	at=$(revision)
	open_watch $((at + 4))
	for number in 1 2 3 4 5; do
		paxosctl put --store-timeout 1m a "$number"
	done
	close_watch 2
	assert_equal "$(cut -f 2 seen | paste -s -d ,)" "$((at + 4)),$((at + 5))"
}

@test "known bugs: 20418 a paused leader serves a stale read" {
	local protocol name pid host

	for protocol in $(protocols_here); do
		launch_three --protocol "$protocol"
		wait_until 120 paxosctl put --store-timeout 5s color old
		wait_until 120 find_leader
		name=$leading
		pid=pid_$name
		host=$(($(printf %d "'$name") - 96))
		kill -STOP "${!pid}"
		# The stopped member accepts connections but never responds, so exclude it.
		HOLDFAST_STORE=$(tr , '\n' <<<"$HOLDFAST_STORE" | grep -v "$net.$host:" |
			paste -s -d ,)
		wait_until 120 paxosctl put --store-timeout 5s color new
		curl -sS -m 60 "http://$net.$host:2379/v3/kv/range" -d '{"key":"Y29sb3I="}' \
			>printed 3>&- 4>&- &
		kill -CONT "${!pid}"
		wait "$!"
		# An error is acceptable, but the old value is not.
		! grep -q "$(printf old | base64)" printed || fail "$protocol: $(cat printed)"
		wait_until 120 reads "http://$net.$host:2379" color new
		stop_members
	done
}
