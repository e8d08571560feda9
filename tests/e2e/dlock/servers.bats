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
	dlock release --timeout 60s job "$token"
	wait_until 30 test -e ran
}
