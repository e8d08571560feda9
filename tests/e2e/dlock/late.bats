#!/usr/bin/env bats
# dlock behind a proxy that refuses requests, delivers them late, and loses responses.
# shellcheck disable=SC2154 # set by run and by the helpers

load ../../lib/common
load ../../lib/store
load ../../lib/late_proxy

setup()
{
	setup_directory
	start_store paxosd
	export HOLDFAST_STORE=$store_url
	start_late_proxy "$store_url"
}

teardown()
{
	end_jobs
}

@test "dlock acquire: if the token cannot be printed and the lock stays held, the status is 120" {
	late_rule refuse /revoke 0 1000000
	touch_when refused grep -q '^refuse ' "$late_log"
	hold_clock_until refused dlock acquire -s "$late_url" --store-timeout 500ms -n job \
		>/dev/full 2>errors 3>&- &
	assert_job_status $! 120
	grep 'may stay held until it expires' errors
}

@test "dlock renew: a lease that ends just before its renewal gives status 1" {
	token=$(dlock acquire --ttl 1h job)
	late_rule refuse /keepalive 0 1000000
	dlock renew -s "$late_url" --store-timeout 1h job "$token" 3>&- &
	wait_until 60 grep -q '^refuse ' "$late_log"
	dlock release job "$token"
	late_reset
	assert_job_status $! 1
}

@test "dlock release: if the response is lost and the lock cannot be read, the status is 120" {
	token=$(dlock acquire --ttl 1h job)
	late_rule lose /revoke
	late_rule refuse '/range|/txn' 1 1000000
	touch_when refused grep -q '^refuse ' "$late_log"
	run -120 hold_clock_until refused \
		dlock release -s "$late_url" --store-timeout 500ms job "$token"
	run -1 dlock who job
}

@test "dlock break: a late request does not bring back a holder that has been removed" {
	dlock --ttl 1h job -- sh -c 'touch held; exec tail -f /dev/null' 3>&- &
	wait_until 60 test -e held
	kill -STOP $! # so that its lease remains
	late_rule hold request_put
	dlock break -s "$late_url" --store-timeout 1h job 3>&- &
	wait_until 60 grep -q '^hold ' "$late_log"
	paxosctl del --prefix holdfast/lock/job
	late_deliver
	run -1 dlock who job
}

@test "dlock: if every request for the lock loses its response, nothing runs, with status 69" {
	late_rule lose request_put 0 1000000
	run -69 dlock -s "$late_url" --store-timeout 1m -n job -- touch ran
	assert_output_has 'the command was not run'
	[ ! -e ran ]
}
