#!/usr/bin/env bats
# once, dcount, tpc-coord and the key verbs of paxosctl on PostgreSQL and Redis.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run, in the same shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/postgres
load ../../lib/database_plan
load ../../lib/redis

teardown()
{
	end_jobs
	postgres_stop
	redis_stop
}

# use postgres|redis [SETTING...]
use()
{
	"$1_start" "${@:2}"
	export HOLDFAST_STORE=$STORE
}

# transact OPTION...
transact()
{
	tpc-coord run --store "$HOLDFAST_STORE" --log decisions --timeout 2m "$@" plan
}

basics()
{
	local revision

	write_database_plan
	for _ in 1 2; do
		assert_equal "$(once job -- sh -c 'echo >>runs; wc -l <runs')" 1
		assert_equal "$(dcount incr --id first --ttl 1h visits)" 1
		assert_equal "$(paxosctl decide color "red$((++proposal))")" red1
		transact --id invoice
	done
	has_rows 1
	assert_equal "$(dcount next ticket)" 1
	revision=$(paxosctl put --ttl 1h key old)
	paxosctl put --if-rev "$revision" key new
	assert_equal "$(paxosctl get -R "$revision" key)" old
	paxosctl del key

	run -64 --separate-stderr once --lost-after 61s other -- touch ran
	[[ $stderr = *'allows at most 60s'*'paxosctl failover-wait 61s --store '* ]]
	[ ! -e ran ]
	paxosctl failover-wait 14s # less than the default of --lost-after
	once other -- touch ran
}

@test "users: all users of keys work on PostgreSQL" {
	use postgres max_prepared_transactions=10
	basics
}

@test "users: all users of keys work on Redis" {
	use redis
	postgres_start max_prepared_transactions=10
	basics
}

# bats test_tags=ci
@test "users: during recovery, once stores results but starts no command, and counters work" {
	local waiters=()

	use postgres
	postgres_add_standby standby
	HOLDFAST_STORE=$(postgres_url primary standby)
	paxosctl failover-wait 1h
	job=(sh -c 'echo >>"$ONCE_KEY.runs"; read -r x <"$ONCE_KEY.wake"; echo result')
	mkfifo known.wake lost.wake
	once --lost-after 1h -w 2m known -- "${job[@]}" &
	known=$!
	wait_until 60 test -e known.runs
	postgres_catch_up standby
	postgres_shut_down standby
	once --lost-after 1h -w 2m lost -- "${job[@]}" &
	lost=$!
	wait_until 60 test -e lost.runs
	for key in known lost; do
		once -w 2m "$key" -- "${job[@]}" >"$key.replay" &
		waiters+=($!)
	done
	kill -STOP "${waiters[1]}" # it would be refused while its key is missing after a loss
	postgres_kill
	postgres_resume standby
	postgres_promote standby

	# The standby was not streaming, so new runs also wait for an operator.
	run -69 once -n fresh -- touch ran
	assert_output_has 'may have lost its latest changes in a failover'
	paxosctl accept-loss
	kill -CONT "${waiters[1]}"
	run -69 --separate-stderr once -n fresh -- touch ran
	[[ $stderr = *'not run: '*failover*--wait ]]
	run -69 once -w 0.1 fresh -- touch ran
	once fresh -- touch ran 2>fresh.err &
	waiters+=($!)
	wait_until 60 grep -q 'waiting for the store: .*failover' fresh.err
	assert_equal "$(dcount incr --id first --ttl 2h visits)" 1
	paxosctl put --ttl 2h key value
	echo >known.wake
	echo >lost.wake
	wait "$known"
	wait "$lost"
	assert_equal "$(once lost -- "${job[@]}")" result
	[ ! -e ran ]

	postgres_sql 'UPDATE holdfast.head SET recovery_end = now()' standby
	for waiter in "${waiters[@]}"; do
		wait "$waiter"
	done
	[ -e ran ]
	assert_equal "$(cat known.runs lost.runs | wc -l)" 2
	assert_equal "$(cat known.replay lost.replay)" $'result\nresult'
}

# Make the store forget all keys and leases, and start a long recovery period, in one step.
forget_postgres()
{
	postgres_sql "BEGIN; UPDATE holdfast.head SET recovery_end = now() + '1 h';
		DELETE FROM holdfast.keys; DELETE FROM holdfast.leases; COMMIT"
}

forget_redis()
{
	redis_cli primary flushall
	paxosctl accept-loss --store-timeout 60s
}

check_forgotten_users()
{
	use "$1"
	assert_equal "$(dcount next --store-timeout 60s invoice)" 1
	mkfifo wake
	job=(sh -c 'echo >>runs; read -r x <wake; echo result')
	dlock --store-timeout 60s -T 12s lock -- \
		sh -c 'touch held; exec tail -f /dev/null' 2>dlock.err 3>&- &
	holder=$!
	once --store-timeout 60s --lost-after 12s job -- "${job[@]}" 2>once.err 3>&- &
	runner=$!
	wait_until 60 test -e runs -a -e held
	"forget_$1"

	run -0 --separate-stderr dcount next --store-timeout 60s invoice
	[[ $output = 1 && $stderr = *'numbers may repeat'* ]]
	wait_until 60 grep -q 'it has been restored' once.err
	[[ $(once list --store-timeout 60s job) = *running* ]]
	echo >wake
	wait "$runner"
	assert_equal "$(once --store-timeout 60s job -- "${job[@]}")" result
	wait "$holder" || result=$?
	[ "$result" = 121 ]
	grep -q 'lock was lost.*failover' dlock.err
}

# bats test_tags=ci
@test "users: if PostgreSQL forgets them, once restores its claim, and dcount and dlock say so" {
	check_forgotten_users postgres
}

# bats test_tags=ci
@test "users: if Redis forgets them, once restores its claim, and dcount and dlock say so" {
	check_forgotten_users redis
}

@test "users: paxosctl points to health" {
	run -64 paxosctl -s redis://db health
	[[ $output = *'as in: paxosctl health -s'* ]]
	run ! paxosctl status -s postgres://db/app
	assert_output_has 'run: paxosctl health -s'
}

# replicate sync|async
replicate()
{
	postgres_set synchronous_standby_names "$([ "$1" = async ] || echo standby)"
	wait_until 60 postgres_is_true "sync_state = '$1' FROM pg_stat_replication"
}

# bats test_tags=ci
@test "users: tpc-coord needs a synchronous standby, but recovers with an asynchronous one" {
	compile_preload die_at
	use postgres max_prepared_transactions=10
	write_database_plan
	postgres_add_standby standby
	replicate sync
	transact
	tpc-coord serve --store "$STORE" --log served 2>errors 3>&- 4>&- &
	wait_until 60 sh -c 'tpc-coord commit --log served "$(tpc-coord begin --log served plan)"'
	run -137 die_before "COMMIT PREPARED" transact --id crashed

	replicate async
	run -0 --separate-stderr tpc-coord recover --log decisions
	[[ $output = *crashed*committed* ]]
	run -69 --separate-stderr transact --id invoice
	[[ $stderr = *'can lose an acknowledged decision: '*asynchronous*'hint: '* ]]
	run ! sh -c 'tpc-coord commit --log served "$(tpc-coord begin --log served plan)"'
	wait_until 60 grep -q 'can lose an acknowledged decision' errors
	has_rows 3

	replicate sync
	transact --id invoice
	run -137 die_before "PREPARE TRANSACTION" transact --id undecided
	replicate async
	run -0 --separate-stderr tpc-coord recover --log decisions
	[[ $output = *undecided*aborted* && $stderr = *'recovering although the store can lose'* ]]
}

# bats test_tags=ci
@test "users: tpc-coord refuses a Redis that syncs once a second, and a password in the URL" {
	use redis 'appendfsync everysec'
	echo 'ledger pg:port=1' >plan
	allow_participants pg:port=1
	run -69 --separate-stderr transact
	[[ $stderr = *'can lose an acknowledged decision: '*appendfsync* ]]
	HOLDFAST_STORE=redis://:sesame@${STORE#redis://} run -64 transact
	[[ $output = *'cannot contain a password'* && $output != *sesame* ]]
}

# bats test_tags=ci
@test "users: rpc serve keeps the password of a store URL from methods, arguments and logs" {
	local url

	use redis 'requirepass sesame'
	url=redis://:sesame@${STORE#redis://}
	offer trusted 'printenv HOLDFAST_STORE' 'env = HOLDFAST_STORE'
	HOLDFAST_STORE=$url serve -m 'plain=printenv HOLDFAST_STORE'
	for id in '' --id=key; do
		assert_equal "$(rpc call --no-input ${id:+"$id"} "$server" plain)" "$STORE"
		assert_equal "$(rpc call --no-input ${id:+"$id"} "$server" trusted)" "$url"
	done

	run ! grep -a sesame log
}
