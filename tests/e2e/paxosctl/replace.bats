#!/usr/bin/env bats
# paxosctl member replace, with mistaken operands and with other changes under way.
# shellcheck disable=SC2154 # set by run and by the members library
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/members

teardown()
{
	stop_members
}

lose_c()
{
	launch_three
	wait_until 120 paxosctl put --store-timeout 5s color red
	wait_until 120 have_client_urls
	stop_member c
	rm -r c.paxosd
	HOLDFAST_STORE=${HOLDFAST_STORE%,*}
}

have_client_urls()
{
	assert_equal "$(paxosctl member | cut -f 4 | grep -c .)" 3
}

# refuses MESSAGE ARG...: assert that `paxosctl member ARG...` fails and changes nothing.
refuses()
{
	local before

	before=$(paxosctl member --store-timeout 1m)
	run_tool paxosctl member --store-timeout 1m "${@:2}"
	assert_status 1
	assert_stderr_has "$1"
	assert_equal "$(paxosctl member --store-timeout 1m)" "$before"
}

# bats test_tags=ci
@test "member: another member's address is refused in any spelling" {
	local address

	lose_c
	for address in "[::ffff:$net.2]:2380" "$net.2:2380" "$net.02:2380" "$net.2:2379"; do
		refuses 'in use by member b' update c "$address"
		refuses 'in use by member b' replace c "$address"
		refuses 'in use by member b' add d "$address"
	done
}

@test "member: the member's own client address and wildcards are refused" {
	local action address

	lose_c
	for action in update replace; do
		refuses 'in use by member c for clients' "$action" c "$net.3:2379"
	done
	for action in update replace add; do
		for address in 0.0.0.0:2380 'http://[::]:2380' 0:2380; do
			run_tool paxosctl member --store-timeout 1m "$action" c "$address"
			assert_status 64
			assert_stderr_has 'wildcard'
		done
	done
}

# bats test_tags=ci
@test "member replace: an ambiguous name is not reported as missing" {
	local id

	lose_c
	id=$(paxosctl member --store-timeout 1m | awk '$2 == "c" { print $1 }')
	paxosctl member add --store-timeout 1m "$id" "$net.4:2380"
	refuses 'more than one member matches' replace "$id" "$net.5:2380"
	[[ $stderr != *'member add'* ]]
}

@test "member update: a warning names the old address of a running member" {
	lose_c
	run -0 paxosctl member update --store-timeout 1m b "$net.2:2380"
	[ -z "$output" ]
	run -0 paxosctl member update --store-timeout 1m c "$net.4:2380"
	[ -z "$output" ]
	run_tool paxosctl member update --store-timeout 1m b "$net.5:2380"
	assert_status 0
	assert_stderr_has "member b is running, and its peer URL was http://$net.2:2380"
}

# bats test_tags=ci
@test "member replace: nothing is removed unless a successor can be added" {
	lose_c
	refuses 'running voter' replace b
	# The cluster would refuse the removal too, with another error, but must not be asked.
	[[ $stderr == *"and then 'member remove'" ]]
	refuses "member add -s $HOLDFAST_STORE 'x;y' http://$net.4:2380" \
		replace -s "$HOLDFAST_STORE" 'x;y' "$net.4:2380"
	paxosctl member add --store-timeout 1m d "$net.4:2380"
	refuses 'the learner d' replace c
}

@test "member replace: a voter that only its peers can reach counts as running" {
	choose_net
	launch a 1 --cluster "$(list_of a b)"
	launch b 2 --cluster "$(list_of a b)" --advertise "$net.9:2379"
	export HOLDFAST_STORE=http://$net.1:2379
	wait_until 120 sh -c "paxosctl member | grep -F $net.9:2379"
	refuses 'running voter' replace b
}

# bats test_tags=ci
@test "member replace: an outage after the removal does not give status 69" {
	local replacer status=0

	lose_c
	paxosctl member replace --store-timeout 2m c >added 2>errors 3>&- 4>&- &
	replacer=$!
	wait_until 120 test -s added
	stop_member a
	stop_member b
	wait "$replacer" || status=$?
	assert_equal "$status" 120
}

# bats test_tags=ci
@test "member replace: a second call gives the learner a new ID, and the first call fails" {
	local first second status=0

	lose_c
	paxosctl member replace --store-timeout 1h c >first 2>first.log 3>&- 4>&- &
	first=$!
	wait_until 120 test -s first
	paxosctl member replace --store-timeout 2m c >second 2>second.log 3>&- 4>&- &
	second=$!
	wait_until 120 test -s second
	assert_compare "$(cut -f 1 first)" != "$(cut -f 1 second)"
	grep 'empty its data directory' second.log
	wait_until 120 grep 'start member c now, .* waiting up to 2m' second.log
	wait_until 120 is_gone "$first"
	wait "$first" || status=$?
	[ "$status" = 1 ]
	grep 'replaced by another command' first.log
	launch_joining c 3
	wait "$second"
	is_voter c
	reads "http://$net.3:2379" color red
}

# On a slow host, the short timeout may expire during a request instead.
is_reported_as_lagging()
{
	run paxosctl member promote --store-timeout 500ms "$1"
	assert_output_has "member $1 has not caught up"
}

# bats test_tags=ci
@test "member: a wrong name, a lagging learner and a choice of peer URLs give status 1" {
	local id

	choose_net
	launch a 1 --cluster "$(list_of a)"
	export HOLDFAST_STORE=http://$net.1:2379
	wait_until 120 sh -c "paxosctl member | grep -F $net.1:2379"
	refuses 'no such member' remove nobody
	refuses 'the name is in use' add a "$net.2:2380"
	id=$(paxosctl member add --store-timeout 1m b "$net.2:2380" | cut -f 1)
	wait_until 120 is_reported_as_lagging b
	assert_status 1
	curl -fsS "$HOLDFAST_STORE/v3/cluster/member/update" -d "{\"ID\":\"$id\",
		\"peerURLs\":[\"http://$net.2:2380\",\"http://$net.3:2380\"]}"
	refuses 'it has 2 peer URLs' replace b
}
