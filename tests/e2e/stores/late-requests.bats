#!/usr/bin/env bats
# Statuses and locks stay true if a request to the store is late, or fails after the decisive write.
# tests/unit/client/recipes/test_lock_model.c tries dlock's requests in every order.
# shellcheck disable=SC2154 # set by run, store.bash and late_proxy.bash
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/late_proxy

setup()
{
	setup_directory
	start_store paxosd
	start_late_proxy "$store_url"
	export HOLDFAST_STORE=$store_url
}

teardown()
{
	stop_store "$store_pid"
	end_jobs
}

@test "late requests: dlock acquire prints its token although the cleanup fails" {
	late_rule lose lease/revoke
	token=$(dlock acquire -s "$late_url" --ttl 1h job)
	grep -q '^lose ' "$late_log"
	dlock release job "$token"
}

@test "late requests: dlock release succeeds although its response is lost" {
	token=$(dlock acquire --ttl 1h job)
	late_rule lose lease/revoke
	dlock release -s "$late_url" job "$token"
	run -1 dlock release job "$token"
}

@test "late requests: paxosctl copy exits with 120 once it has begun to write" {
	paxosctl put -s local:old.db color red
	late_rule lose '"color"' 0 1000
	run -120 paxosctl copy local:old.db "$late_url"
	paxosctl get color
}

@test "late requests: a late tpc-coord forget spares a participant that is listed again" {
	local key=holdfast/tpc/participant/exec:/bin/true

	paxosctl put "$key" ''
	late_rule hold 'request_?[dD]elete'
	run -120 tpc-coord forget --store "$late_url" --participant exec:/bin/true
	paxosctl put "$key" ''
	late_deliver
	tpc-coord forget --store "$store_url" --participant exec:/bin/true
}

@test "late requests: tpc-coord resolve exits with 120 if its abort is not confirmed" {
	# An undecided transaction "x" with one participant, "a".
	{
		printf '\2'
		head -c 45 /dev/zero
		printf '\0\0\0\1x\0\1\1\0\0\0\1a\0\0\0\6exec:a\0\0\0\1s\0\0\0\0'
	} | paxosctl put holdfast/tpc/begun/tpc.0000000000000001.0.0.0.0.x
	late_rule lose 'request_?[pP]ut.*tpc/decided' 0 1000
	run -120 tpc-coord resolve --store "$late_url" --reason test x abort
	paxosctl get holdfast/tpc/decided/tpc.0000000000000001.0.0.0.0.x
}
