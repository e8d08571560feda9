#!/usr/bin/env bats
# Tests how dlock changes from one server of the store to another.
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster

teardown()
{
	stop_cluster
	end_jobs
}

@test "servers: a waiter's watch leaves a server on which a renewal has failed" {
	start_cluster
	token=$(dlock acquire --store-timeout 60s --ttl 1h job)
	/usr/bin/python3 "$HOLDFAST_SOURCE/tests/lib/servers/half_dead_proxy.py" \
		"${HOLDFAST_STORE%%,*}" >urls 2>proxy.log 3>&- &
	wait_until 60 test -s urls
	dlock --store "$(cat urls)" --ttl 4s --wait 100s job -- touch ran 3>&- &
	wait_until 60 test -e watching
	dlock release --store-timeout 60s job "$token"
	wait_until 30 test -e ran
}

has_watches()
{
	[ -e watches ] && [ "$(wc -l <watches)" -ge "$1" ]
}

# The clients run at the same time, because each needs many seconds to notice the silence.
@test "servers: no client waits forever on a watch that has gone silent" {
	start_cluster
	token=$(dlock acquire --store-timeout 60s --ttl 1h taken)
	/usr/bin/python3 "$HOLDFAST_SOURCE/tests/lib/servers/silent_watch_proxy.py" \
		"${HOLDFAST_STORE%%,*}" >url 2>proxy.log 3>&- &
	wait_until 60 test -s url
	silent=(--store "$(<url)" --store-timeout 20s)
	mkfifo never
	declare -A pids statuses=([holder]=121)

	timeout 90 dlock "${silent[@]}" --ttl 1h taken -- true 3>&- &
	pids[waiter]=$!
	timeout 90 dlock "${silent[@]}" --ttl 1h broken -- sh -c 'touch held; cat never' 3>&- &
	pids[holder]=$!
	timeout 90 dcount watch "${silent[@]}" --until 'eq 1' barrier 3>&- &
	pids[barrier]=$!
	timeout 90 paxosctl decide "${silent[@]}" --wait 1h choice 3>&- &
	pids[reader]=$!
	wait_until 60 has_watches 4
	wait_until 60 test -e held
	timeout 90 dlock break "${silent[@]}" broken 3>&- &
	pids[breaker]=$!
	dlock release --store-timeout 60s taken "$token"
	dcount incr --store-timeout 60s barrier
	paxosctl decide --store-timeout 60s choice yes

	for name in "${!pids[@]}"; do
		status=0
		wait "${pids[$name]}" || status=$?
		[ "$status" = "${statuses[$name]:-0}" ] || echo "$name: $status" >>failures
	done
	[ ! -e failures ] || fail "$(<failures)"
}
