#!/usr/bin/env bats
# paxosctl health, schema and failover-wait, and the password of a store in holdfast.conf.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store

teardown()
{
	any_store_stop
}

# has_health STATUS WORD
has_health()
{
	run_tool paxosctl health --store-timeout 60s
	assert_status "$1"
	[ "$(cut -f 1,2,4 <<<"$output")" = "$HOLDFAST_STORE"$'\t'"$2"$'\t-' ] || fail "$(show_run)"
}

sets_failover_wait()
{
	assert_equal "$(paxosctl failover-wait)" 60
	run_tool dlock --ttl 90s x -- true
	[ "$status" -ne 0 ]
	assert_stderr_has 'paxosctl failover-wait'
	paxosctl failover-wait 2m
	assert_equal "$(paxosctl failover-wait --json)" '{"failover_wait_s":120}'
	run_tool dlock --ttl 90s x -- paxosctl failover-wait 1m
	assert_status 1
	paxosctl failover-wait 1m
	run -64 paxosctl failover-wait 0
}

@test "stores: a local store is healthy, and has no failover wait" {
	any_store_start local
	has_health 0 ok
	assert_stderr_is ''
	run -1 paxosctl failover-wait
	run -1 paxosctl failover-wait 1m
}

@test "stores: health warns about an asynchronous standby, and reports a recovery" {
	any_store_start postgres
	paxosctl put --store-timeout 60s key value
	has_health 0 ok
	assert_stderr_is ''
	sets_failover_wait
	paxosctl failover-wait 1h
	postgres_add_standby standby
	has_health 0 ok
	assert_stderr_has 'standby'
	postgres_kill primary
	postgres_promote standby
	HOLDFAST_STORE=$(postgres_url standby)
	has_health 1 recovering
	assert_stderr_has 'grants no lock'
}

@test "stores: health warns about a Redis server that can lose writes" {
	any_store_start redis
	has_health 0 ok
	assert_stderr_is ''
	sets_failover_wait
	redis_cli primary config set no-appendfsync-on-rewrite yes
	has_health 0 ok
	assert_stderr_has 'no-appendfsync-on-rewrite is yes'
	redis_cli primary config set appendfsync everysec
	has_health 0 ok
	assert_stderr_has 'appendfsync is everysec'
}

# bats test_tags=ci
@test "stores: health reports an unreachable database without its password" {
	for scheme in postgres redis; do
		run_tool paxosctl health --store-timeout 200ms \
			-s "$scheme://app:s3cret@127.0.0.1:1/0"
		assert_status 69
		assert_output_has down
		[[ $output$stderr != *s3cret* ]]
	done
}

# bats test_tags=ci
@test "stores: passwords in the notations of psql and redis-cli are hidden" {
	for store in 'host=h password=s3cret' "host=::1 password = 'a@ s3cret'"; do
		run -64 env HOLDFAST_STORE="$store" dlock x -- true
		[[ $output == *'not a URL'*'use postgres://'* && $output != *s3cret* ]]
		run -64 dlock -s "$store" x -- true
		[[ $output == *'not a URL'*'use postgres://'* && $output != *s3cret* ]]
		run -64 env HOLDFAST_STORE="$store" dlock --show-store
		[[ $output == *'not a URL'*'use postgres://'* && $output != *s3cret* ]]
	done
	for store in redis://s3cret@h rediss://s3cret@h:1 \
		'postgres://h?pass%77ord=s3cret' 'postgres://h?ss%6Cpassword=s3cret'; do
		run -0 env HOLDFAST_STORE="$store" dlock --show-store
		[[ $output == *'***'* && $output != *s3cret* ]]
	done
}

@test "stores: only a cluster's errors mention etcdserver" {
	for kind in local postgres; do
		any_store_start "$kind"
		run ! paxosctl put --store-timeout 60s --lease 1234 key value
		[[ $output == *'lease not found'* && $output != *etcdserver* ]]
	done
}

@test "stores: an administrator can create the store with the output of paxosctl schema" {
	any_store_start postgres
	postgres_sql 'CREATE ROLE guest LOGIN'
	run -77 dcount incr --store "${HOLDFAST_STORE/app@/guest@}" x
	paxosctl schema >schema.sql
	sed -n 's/^-- *\(GRANT .* TO \)app;$/\1guest;/p' schema.sql >grants.sql
	postgres_psql "$HOLDFAST_STORE" -f schema.sql -f grants.sql
	assert_equal "$(dcount incr --store "${HOLDFAST_STORE/app@/guest@}" x)" 1
}

# bats test_tags=ci
@test "stores: a configuration file with a password in its URL must not be world-readable" {
	for url in postgres://app:s3cret@db/app 'postgres://db/app?password=s3cret' \
		redis://:s3cret@cache; do
		echo "store = $url" >holdfast.conf
		chmod 644 holdfast.conf
		XDG_CONFIG_HOME=$PWD run -77 dlock --show-store
		[[ $output != *s3cret* ]]
		chmod 640 holdfast.conf
		XDG_CONFIG_HOME=$PWD run -0 dlock --show-store
		[[ $output != *s3cret* ]]
	done
}
