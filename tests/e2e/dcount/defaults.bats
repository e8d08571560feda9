#!/usr/bin/env bats
# dcount: how long an ID lasts, which store a block file may use, and what a rate limit refuses.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member
load ../../lib/redis
load ../../lib/samples

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
}

teardown()
{
	kill_all
	[ -z "${redis_dir:-}" ] || redis_stop
}

# after_days COUNT COMMAND...: run COMMAND on a clock that is that many days ahead.
after_days()
{
	FIXED_CLOCK=$((EPOCHSECONDS + $1 * 86400)) UPTIME_SHIFT=$(($1 * 86400)) \
		with_clock fixed_clock "${@:2}"
}

count_leases()
{
	paxosctl get --store-timeout 60s -j --prefix holdfast/count-call/ |
		jq -r .lease | sort -u | wc -l
}

@test "dcount: an ID lasts for 30 days" {
	dcount next --id order invoice
	dcount incr --id order visits
	assert_equal "$(after_days 29 dcount next --id order invoice)" 1
	assert_equal "$(after_days 29 dcount incr --id order visits)" 1
	assert_equal "$(after_days 31 dcount next --id order invoice)" 2
}

@test "dcount: IDs share a lease, unless they are kept only briefly" {
	start --data data
	for name in a b c; do
		dcount next --store-timeout 60s --id 1 $name
		dcount incr --store-timeout 60s --id 2 $name
	done
	run -1 dcount limit --store-timeout 60s --id 3 a 0
	dcount del --store-timeout 60s c
	assert_equal "$(count_leases)" 1
	assert_equal "$(dcount next --store-timeout 60s --id 1 a)" 1
	dcount incr --store-timeout 60s --id 4 --keep-for 1d a
	assert_equal "$(count_leases)" 2
}

@test "dcount: a full shared lease is replaced" {
	local lease

	needs_program redis-server
	redis_start 'appendfsync no'
	# shellcheck disable=SC2153 # redis_start sets it
	export HOLDFAST_STORE=$STORE
	dcount next --store-timeout 60s --id 1 invoice
	lease=$(paxosctl get --store-timeout 60s -j --prefix holdfast/count-call/ | jq -r .lease)
	seq -f "zadd {holdfast}:attached 0 $lease:filler%g" 10000 | redis_cli primary >/dev/null
	assert_equal "$(dcount next --store-timeout 60s --id 2 invoice)" 2
	assert_equal "$(count_leases)" 2
}

@test "dcount: a user who may access only one counter can use IDs and a block file" {
	start --data data
	echo secret | paxosctl user add --store-timeout 60s root
	echo secret | paxosctl user add --store-timeout 60s app
	paxosctl role add --store-timeout 60s root
	paxosctl role add --store-timeout 60s app
	paxosctl user grant-role --store-timeout 60s root root
	paxosctl user grant-role --store-timeout 60s app app
	paxosctl role grant-permission --store-timeout 60s --prefix app readwrite \
		holdfast/count/invoice
	paxosctl role grant-permission --store-timeout 60s --prefix app readwrite \
		holdfast/count-call/invoice
	paxosctl auth enable --store-timeout 60s
	export HOLDFAST_USER=app:secret
	for number in 2 3; do
		assert_equal "$(dcount next --store-timeout 60s --id a invoice)" 1
		assert_equal "$(dcount next --store-timeout 60s -f block invoice)" $number
	done
}

@test "dcount next: a block file is refused with another store or namespace" {
	local store

	assert_equal "$(dcount next -f block -b 2 ticket)" 1
	for store in local:other.db "$HOLDFAST_STORE?namespace=other"; do
		run -65 dcount next -s "$store" -f block ticket
		assert_output_has 'belongs to another store'
	done
	assert_equal "$(dcount next -f block ticket)" 2
	# The same URL leads to a new store.
	rm store.db*
	run -65 dcount next --new-store -f block ticket
}

@test "dcount next: a block file follows its store to another URL, and outlasts an outage" {
	assert_equal "$(dcount next -f block ticket)" 1
	start --data data
	paxosctl copy --store-timeout 60s local:store.db "$HOLDFAST_STORE"
	assert_equal "$(dcount next --store-timeout 60s -f block ticket)" 2
	finish
	assert_equal "$(dcount next -f block ticket)" 3
}

open_block_file()
{
	assert_equal "$(dcount next -s local:store.db -f block ticket)" 2
	run -65 dcount next -s local:other.db -f block ticket
}

@test "dcount next: the stored block files open" {
	for_each_sample block-file open_block_file
}

@test "dcount: a subtraction from a rate limit is refused, but not from a quota" {
	dcount limit --per 1h api 2
	run -64 dcount decr api
	assert_output_has 'dcount reset api'
	run -64 dcount incr api -- -1
	assert_equal "$(dcount get api)" 1
	dcount limit quota 2
	assert_equal "$(dcount decr quota 3)" -2
}

open_ids()
{
	local next=(soon_after dcount next -s local:store.db)

	assert_equal "$("${next[@]}" --id order-3 invoice)" 3
	assert_equal "$("${next[@]}" --id order-1 invoice)" 1
	assert_equal "$("${next[@]}" --id order-2 invoice)" 2
}

@test "dcount next: the stored IDs that share a lease keep their numbers" {
	for_each_sample counter-ids open_ids
}
