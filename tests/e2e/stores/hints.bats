#!/usr/bin/env bats
# What happens to an operator who follows the hints about PostgreSQL and Redis stores literally.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

load ../../lib/common
load ../../lib/redis

setup()
{
	setup_directory
}

teardown()
{
	end_jobs
	redis_stop
}

# Run the command at the end of the last hint.
run_hinted_command()
{
	run -0 sh -c "${output##*run: } --store-timeout 60s"
}

@test "store hints: a longer failover wait is offered with its cost, and can be ended" {
	redis_start
	run -64 dlock --store "$STORE?namespace=shop" --store-timeout 60s --ttl 1h job -- true
	assert_output_has 'only if all locks and once jobs may wait for 3600s after each failover'
	run_hinted_command
	export HOLDFAST_STORE=$STORE
	dlock --store-timeout 60s --ttl 1h job -- true

	redis_restart primary
	run -69 dlock --store-timeout 60s -n job -- true
	assert_output_has "'paxosctl end-recovery' shortens this period"
	paxosctl end-recovery --store-timeout 60s 1s
	dlock --store-timeout 60s --ttl 1h -w 60s job -- true
}

# allows_no_long_lock LINE...: check a server with this configuration.
allows_no_long_lock()
{
	redis_start "$@"
	export HOLDFAST_STORE="$STORE?accept_data_loss=yes"
	run -64 dlock --store-timeout 60s -n --ttl 61s job -- touch ran
	assert_output_has 'can forget or evict its data allows at most 60s'
	[[ $output != *failover-wait* ]]

	run -0 paxosctl failover-wait --store-timeout 60s 1h
	assert_output_has 'the TTL of a lock still cannot exceed 60 s'
	paxosctl end-recovery --store-timeout 60s 1s
	dlock --store-timeout 60s -w 60s --ttl 60s job -- true
	run -64 dlock --store-timeout 60s --ttl 61s job -- touch ran
	run -64 dlock --store-timeout 60s --ttl 40s --delay 30s job -- touch ran
	run -64 dlock acquire --store-timeout 60s --ttl 61s job
	run -64 once --store-timeout 60s --lost-after 61s job -- touch ran
	[ ! -e ran ]
	paxosctl put --store-timeout 60s --ttl 1h key value
	paxosctl lease grant --store-timeout 60s 1h
}

# bats test_tags=ci
@test "store hints: a Redis server without an append-only file grants no long lock" {
	allows_no_long_lock 'appendonly no'
}

# bats test_tags=ci
@test "store hints: a Redis server that can evict keys grants no long lock" {
	allows_no_long_lock 'maxmemory 100mb' 'maxmemory-policy allkeys-lru'
}

@test "store hints: no setting is suggested that would make a full cache refuse writes" {
	redis_start 'maxmemory 100mb' 'maxmemory-policy allkeys-lru'
	run -69 dcount next -s "$STORE" --store-timeout 60s invoice
	assert_output_has 'hint: use a server that is not a cache'
	assert_output_has 'only if jobs and numbers may repeat, add ?accept_data_loss=yes'
	[[ $output != *'CONFIG SET'* ]]

	redis_add_server durable
	dcount next -s "$(redis_url durable)" --store-timeout 60s invoice
	dcount next -s "$STORE?accept_data_loss=yes" --store-timeout 60s invoice
}

@test "store hints: after an outage, --keep-running is offered only where it is allowed" {
	local freeze

	redis_start
	export HOLDFAST_STORE=$STORE
	freeze="kill -STOP $(redis_pid primary)"
	run -121 dlock --ttl 5s --slots 2 pool -c "$freeze; exec tail -f /dev/null"
	kill -CONT "$(redis_pid primary)"
	assert_output_has 'a crashed holder then blocks the others for up to that TTL'
	[[ $output != *--keep-running* ]]

	run -121 dlock --ttl 5s job -c "$freeze; exec tail -f /dev/null"
	kill -CONT "$(redis_pid primary)"
	assert_output_has 'worse than two commands running at once, add --keep-running'

	mkfifo finish
	dlock --ttl 5s --keep-running job -c "$freeze; cat finish; touch finished" 2>log 3>&- &
	wait_until 60 grep -q 'job: ' log
	kill -CONT "$(redis_pid primary)"
	: >finish
	wait_until 60 test -e finished
}
