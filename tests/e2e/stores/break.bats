#!/usr/bin/env bats
# dlock break exits with status 0 only if no command of the lock's holders can still be running.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and by the helpers, in the same shell
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store
load ../../lib/late_proxy

setup()
{
	setup_directory
	mkfifo never
}

teardown()
{
	end_jobs
	any_store_stop
}

# hold_stopped OPTION...: run a command under the lock "job", and stop its dlock, which is $holder.
hold_stopped()
{
	rm -f held
	dlock --store-timeout 60s --ttl 60s "$@" job -- sh -c 'touch held; cat never' 3>&- 4>&- &
	holder=$!
	wait_until 60 test -e held
	kill -STOP "$holder"
}

# entries FIELD: print this field of each entry of the lock.
entries()
{
	paxosctl get --store-timeout 60s --json --prefix holdfast/lock/job | jq -r ".$1"
}

are_all_asked()
{
	assert_equal "$(entries version | sort -u)" 2
}

# start_break OPTION...: start $breaker, and wait until it has written its requests.
start_break()
{
	dlock break --store-timeout 60s "$@" job 2>break.err 3>&- 4>&- &
	breaker=$!
	wait_until 60 are_all_asked
}

# replace_paxosd: replace the store with the snapshot `backup`.
replace_paxosd()
{
	stop_store "$store_pid"
	paxosctl restore backup restored
	paxosd -d restored -l "${store_url#http://}" >paxosd.log 2>&1 3>&- 4>&- &
	store_pid=$!
	wait_until 60 paxosctl accept-loss --store-timeout 1s
}

compact_all()
{
	paxosctl compact --store-timeout 60s "$(paxosctl put --store-timeout 60s other 1)"
}

@test "break: a restore is not taken for the end of the holder" {
	any_store_start paxosd
	paxosctl snapshot backup
	hold_stopped
	start_break
	kill -STOP "$breaker"
	replace_paxosd
	kill -CONT "$breaker"
	assert_job_status "$breaker" 120
	grep -q 'has just been restored' break.err
}

@test "break: a request that a restore has undone is repeated" {
	any_store_start paxosd
	hold_stopped
	paxosctl snapshot backup
	start_break
	kill -STOP "$breaker"
	replace_paxosd
	kill -CONT "$breaker" "$holder"
	assert_job_status "$breaker" 0
	assert_job_status "$holder" 121
}

@test "break: a store that goes back and then reuses the revisions proves nothing" {
	any_store_start etcd
	hold_stopped
	start_break
	kill -STOP "$breaker"
	rm -r "$(grep -z '/data$' "/proc/$store_pid/cmdline" | tr -d '\0')"
	restart_store
	for i in 1 2 3 4 5; do paxosctl put --store-timeout 60s other "$i"; done
	kill -CONT "$breaker"
	assert_job_status "$breaker" 120
	grep -q 'has just been restored' break.err
}

@test "break: the outcome is unknown if a compaction hides how the lock has ended" {
	any_store_start local
	hold_stopped
	start_break
	kill -STOP "$breaker"
	kill -CONT "$holder"
	assert_job_status "$holder" 121
	compact_all
	kill -CONT "$breaker"
	assert_job_status "$breaker" 120
	grep -q 'or compacted' break.err
}

@test "break: a compaction while the holder still runs does no harm" {
	any_store_start paxosd
	start_late_proxy "$store_url"
	hold_stopped
	start_break -s "$late_url"
	compact_all
	late_rule refuse /kv/range 1 # this follows a read that has seen the compacted store
	wait_until 60 grep -q '^refuse ' "$late_log"
	kill -CONT "$holder"
	assert_job_status "$breaker" 0
}

@test "break: a holder with --keep-running that expires behind another is not overlooked" {
	any_store_start paxosd
	hold_stopped --shared
	first=$holder
	hold_stopped --shared --keep-running --ttl 10s
	lease=$(paxosctl get --store-timeout 60s --json --prefix holdfast/lock/ |
		jq -rs 'max_by(.create_revision).lease')
	paxosctl lease keep --store-timeout 60s "$lease" 3>&- 4>&- &
	keeper=$!
	dlock break --store-timeout 60s job 2>break.err 3>&- 4>&- &
	breaker=$!
	has_begun() { entries version | grep -qx 2; }
	wait_until 60 has_begun
	kill -KILL "$keeper"
	has_one_entry() { [ "$(entries version)" = 2 ]; }
	wait_until 60 has_one_entry
	kill -CONT "$first"
	assert_job_status "$breaker" 120
	grep -q 'keep-running' break.err
}

@test "break: a recovering store may have forgotten other holders" {
	any_store_start redis
	token=$(dlock acquire --store-timeout 60s other)
	dlock acquire --store-timeout 60s job
	any_store_begin_recovery
	dlock break --store-timeout 60s --if-token "$token" other
	run -120 dlock break --store-timeout 60s job
	assert_output_has 'is recovering'
}

@test "break: a database that has lost the holder and its history proves nothing" {
	any_store_start redis
	hold_stopped
	start_break --if-token "$(entries create_revision)"
	kill -STOP "$breaker"
	redis_cli primary flushall
	paxosctl put --store-timeout 60s other 1
	kill -CONT "$breaker"
	assert_job_status "$breaker" 120
	grep -q 'has just been restored' break.err
}
