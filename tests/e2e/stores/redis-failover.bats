#!/usr/bin/env bats
# What a Redis store does when its server is replaced, restarts, or loses keys.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# shellcheck disable=SC2016 # the commands expand their own variables
# bats file_tags=slow,ci

load ../../lib/common
load ../../lib/redis
load ../../lib/redis_script

setup()
{
	setup_directory
	export HOLDFAST_STORE
}

teardown()
{
	end_jobs
	redis_stop
}

# start [LINE...]: start a server with a store whose recovery period outlasts the test.
start()
{
	redis_start "$@"
	HOLDFAST_STORE=$STORE${ACCEPTS:+?accept_data_loss=yes}
	paxosctl put --store-timeout 60s key value
	set_wait 600
}

# Like start, with accept_data_loss.
start_accepting()
{
	ACCEPTS=1 start "$@"
}

set_wait()
{
	assert_reply ok set-wait "$1"
}

end_recovery()
{
	redis_cli primary hset '{holdfast}:head' recovery_end_ms 0
}

# Print the token of a new lock.
next_token()
{
	dlock --store-timeout 60s -T 60s -n token -- printenv DLOCK_TOKEN
}

assert_recovering()
{
	run_tool dlock --store-timeout 60s -n other -- touch ran
	[ ! -e ran ] || fail 'the lock was granted'
	assert_stderr_has 'recover'
}

assert_key_is()
{
	run_tool paxosctl get --store-timeout 60s key
	assert_output_is "$1"
}

# --- Failover with Sentinel.

# critical [SCRIPT]: run SCRIPT under the lock, and record its token. The kernel's lock on the file
# `inside` shows an overlap even with a command that is killed later.
critical()
{
	dlock -T 3s -w 120s job -- sh -c 'exec 9>inside
		flock -n 9 || echo "$DLOCK_TOKEN" >>overlaps
		echo "$DLOCK_TOKEN" >>tokens
		eval "$0"' "${1:-:}" 3>&-
}

has_the_store()
{
	assert_equal "$(redis_cli replica hget '{holdfast}:head' failover_wait_s)" "$1"
}

# The primary has no password, so a replica that sends one cannot connect again.
disconnect_replica()
{
	redis_cli replica config set masterauth wrong
	redis_cli primary client kill type replica
}

promote_replica()
{
	[[ $(redis_cli sentinel sentinel get-master-addr-by-name holdfast) == \
		*$'\n'"$(redis_port replica)" ]] && return 0
	redis_cli sentinel sentinel failover holdfast
	return 1
}

# hold_unreplicated_lock [URL]: take the lock on a primary whose replica misses that and some
# earlier tokens. The command ignores SIGTERM, so it runs for as long as dlock allows.
hold_unreplicated_lock()
{
	set_wait 4
	redis_add_replica replica
	redis_add_sentinel sentinel
	HOLDFAST_STORE=$(redis_sentinel_url sentinel)
	wait_until 60 has_the_store 4
	disconnect_replica
	critical
	critical
	HOLDFAST_STORE=${1:-$HOLDFAST_STORE} \
		critical 'trap "" TERM; touch held; exec tail -f /dev/null' &
	holder=$!
	wait_until 60 test -e held
}

contend_after_failover()
{
	local contenders=() pid result=0

	for _ in 1 2 3; do
		critical &
		contenders+=($!)
	done
	for pid in "${contenders[@]}"; do
		wait "$pid"
	done
	[ ! -e overlaps ] || fail "commands overlapped, with the tokens: $(cat overlaps)"
	wait "$holder" || result=$?
	[ "$result" = 121 ]
	assert_compare "$(wc -l <tokens)" -ge 6
	sort -c -n -u tokens
}

# This holder knows only the old primary, so its command runs until the lease has expired.
@test "redis failover: a forgotten holder ends before the next starts, if the primary is killed" {
	start
	hold_unreplicated_lock "$STORE"
	redis_kill primary
	wait_until 120 promote_replica
	contend_after_failover
}

# The old primary considers itself a primary for several seconds after it resumes.
@test "redis failover: the same if the primary is frozen, and resumes after the promotion" {
	start
	hold_unreplicated_lock
	kill -STOP "$(redis_pid primary)"
	wait_until 120 promote_replica
	kill -CONT "$(redis_pid primary)"
	contend_after_failover
}

@test "redis failover: a new replica causes no wait, but a later restart does" {
	start
	redis_add_replica replica
	next_token
	APPENDFSYNC=always assert_reply 'ok * can_lose 1 warning *replicas*' inspect
	redis_kill replica
	redis_restart primary
	assert_recovering
}

@test "redis failover: a backup is not taken for a replica, and does not hide one" {
	start 'repl-diskless-sync-delay 0'
	redis_cli primary --rdb backup.rdb
	APPENDFSYNC=always assert_reply 'ok * can_lose 0' inspect
	redis_add_replica replica
	redis_kill replica
	APPENDFSYNC=always assert_reply 'ok * can_lose 1 warning *replicas*' inspect
}

@test "redis failover: a primary that has been a replica in between waits" {
	start
	redis_cli primary replicaof 127.0.0.1 "$(free_port)"
	redis_cli primary replicaof no one
	assert_recovering
}

@test "redis failover: a promoted server waits even if the whole store was lost" {
	redis_start
	redis_add_replica replica
	redis_cli replica replicaof no one
	HOLDFAST_STORE=$(redis_url replica)
	assert_recovering
}

# --- The recovery period.

@test "redis recovery: a client that has seen a later revision starts it" {
	start
	before=$(head_field revision)
	SEEN=8000000000000000 assert_reply 'recovering *' grant 1 10 lock
	assert_equal "$(head_field revision)" 8000000000000001
	assert_reply 'error 7' watch key '' $((before + 1)) '' '' '' 0
}

@test "redis recovery: no lease expires and no lock is taken, but other requests pass" {
	start
	assert_reply ok grant 1 600 lock
	assert_reply ok grant 2 600 lock
	assert_reply 'ok *' run put held v 1 ''
	make_overdue 1
	SEEN=8000000000000000 assert_reply 'ok * held v *' run range held '' 0 0 0 0 '' 0 0 0 0

	assert_reply 'recovering *' grant 3 600 lock
	assert_reply 'recovering *' grant 3 600 plain
	assert_reply 'recovering *' run put a v 0 '' put entry v 2 ''
	assert_reply 'ok 600 recovering *' renew 2
	assert_reply ok revoke 2
	assert_reply ok grant 3 600 keys
	assert_reply 'ok *' run put result v 3 '' put held changed 1 ''

	end_recovery
	assert_reply 'ok * 0 0 0 lost *' run range held '' 0 0 0 0 '' 0 0 0 0
	assert_reply ok grant 4 600 lock
}

@test "redis recovery: the failover wait covers the TTL of every lock" {
	start
	assert_reply 'ttl 600' grant 1 601 lock
	assert_reply ok grant 1 500 lock
	assert_reply ok grant 2 9999 plain
	assert_reply 'ttl 500' set-wait 499
	assert_reply ok revoke 1

	SEEN=8000000000000000 assert_reply 'recovering *' grant 1 1 lock
	end_ms=$(head_field recovery_end_ms)
	set_wait 1
	SEEN=8100000000000000 assert_reply 'recovering *' grant 1 1 lock
	assert_equal "$(head_field recovery_end_ms)" "$end_ms"
}

# --- Restarts.

@test "redis restart: with appendfsync always, kill -9 loses nothing, but locks wait" {
	start
	token=$(dlock acquire --store-timeout 60s -T 600s job)
	redis_restart primary
	assert_recovering
	assert_key_is value
	dlock check --store-timeout 60s job "$token"
	end_recovery
	assert_compare "$(next_token)" -gt "$token"
	APPENDFSYNC=always assert_reply 'ok * recovery_ms 0 can_lose 0' inspect
}

@test "redis restart: with appendfsync everysec, locks wait and known holders continue" {
	start 'appendfsync everysec'
	token=$(dlock acquire --store-timeout 60s -T 600s job)
	redis_shutdown primary
	redis_restart primary
	assert_recovering
	assert_key_is value
	dlock renew --store-timeout 60s job "$token"
	APPENDFSYNC=everysec assert_reply 'ok * can_lose 1 warning appendfsync is everysec*' inspect
	end_recovery
	assert_compare "$(next_token)" -gt "$token"
}

@test "redis restart: without AOF, the server is refused unless the URL accepts it" {
	redis_start 'appendonly no'
	run_tool paxosctl put -s "$STORE" --store-timeout 60s key value
	[ "$status" != 0 ]
	assert_stderr_has 'appendonly is no'
	assert_stderr_has 'CONFIG SET appendonly yes, CONFIG SET appendfsync always and'
	assert_stderr_has 'for 60 s after the server starts or loses keys'
	assert_equal "$(redis_cli primary dbsize)" 0
}

@test "redis restart: without persistence, locks wait and tokens still increase" {
	start_accepting 'appendonly no'
	end_recovery
	token=$(next_token)
	redis_restart primary
	assert_recovering
	assert_key_is ''
	end_recovery
	assert_compare "$(next_token)" -gt "$token"
}

@test "redis restart: from an old snapshot, locks wait and tokens still increase" {
	start_accepting 'appendonly no'
	end_recovery
	redis_cli primary save
	token=$(next_token)
	redis_restart primary
	assert_recovering
	assert_key_is value
	end_recovery
	assert_compare "$(next_token)" -gt "$token"
}

# --- Lost keys and full memory.

@test "redis loss: after FLUSHALL, the holder ends, locks wait and tokens still increase" {
	start
	critical 'touch held; exec tail -f /dev/null' &
	holder=$!
	wait_until 60 test -e held
	redis_cli primary flushall
	assert_recovering
	wait "$holder" || result=$?
	[ "$result" = 121 ]

	# This time, no client remembers the store.
	redis_cli primary flushall
	assert_recovering
	end_recovery
	assert_compare "$(next_token)" -gt "$(cat tokens)"
}

@test "redis loss: only a policy that can evict the store's keys is refused" {
	start 'maxmemory 100mb' 'maxmemory-policy volatile-lru'
	redis_cli primary config set maxmemory-policy allkeys-lru
	run_tool paxosctl get --store-timeout 60s key
	[ "$status" != 0 ]
	assert_stderr_has 'maxmemory-policy is allkeys-lru'
	redis_cli primary config set maxmemory 0
	assert_key_is value
}

@test "redis loss: after an eviction, locks wait and tokens still increase" {
	start_accepting 'maxmemory 100mb' 'maxmemory-policy allkeys-random'
	token=$(next_token)
	redis_cli primary config set maxmemory 1
	wait_until 60 is_empty
	redis_cli primary config set maxmemory 100mb
	assert_recovering
	end_recovery
	assert_compare "$(next_token)" -gt "$token"
}

is_empty()
{
	assert_equal "$(redis_cli primary dbsize)" 0
}

@test "redis loss: a store that lacks any one of its keys is refused, or else starts over" {
	start
	for name in $(redis_cli primary keys '*'); do
		end_recovery
		assert_reply ok grant 1 60 lock
		assert_reply 'ok *' run put key value 1 ''
		before=$(head_field revision)
		redis_cli primary del "$name"
		assert_reply 'unsafe *evicted or deleted' renew 1
		ACCEPTS=1 assert_reply 'recovering *' grant 2 60 lock
		assert_reply 'ok * 0 0 0 recovering *' run range a z 0 0 0 0 '' 0 0 0 0
		assert_reply 'ok 0 recovering *' renew 1
		assert_compare "$(head_field revision)" -gt "$before"
	done
}

@test "redis memory: when it is full, new data is refused, and all else works" {
	start
	token=$(dlock acquire --store-timeout 60s -T 600s job)
	assert_reply ok grant 1 600 keys
	assert_reply 'ok *' run put expiring "$(printf '%100000s' '')" 1 ''
	make_overdue 1
	redis_cli primary config set maxmemory 1

	# The expiry is a write that comes first, after which Redis itself would allow anything.
	run_tool paxosctl put --store-timeout 60s key new
	assert_status 74
	assert_stderr_has 'out of memory'
	run_tool dlock --store-timeout 60s -n other -- true
	assert_status 74
	assert_key_is value
	dlock renew --store-timeout 60s job "$token"
	dlock release --store-timeout 60s job "$token"
	paxosctl del --store-timeout 60s key
	assert_compare "$(redis_cli primary memory usage '{holdfast}:values' samples 0)" -lt 100000

	redis_cli primary config set maxmemory 0
	assert_compare "$(next_token)" -gt "$token"
}

@test "redis memory: the history does not make the server evict an application's keys" {
	start
	redis_cli primary config set maxmemory 16mb maxmemory-policy volatile-lru
	redis_cli primary set session 1 ex 3600
	printf '%500000s' '' >value
	for _ in $(seq 40); do
		paxosctl put --store-timeout 60s large - <value
	done
	assert_equal "$(redis_cli primary exists session)" 1
}
