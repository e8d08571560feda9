#!/usr/bin/env bats
# Each verb that writes to a store either stops or goes on while a loss is pending. The rule is in
# lib/client/store_loss.h. Only paxosd, PostgreSQL and Redis record a loss.
# shellcheck disable=SC2154 # status and output are set by run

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

# Print OUTCOME STORES TOOL VERB ARGUMENT... The calls run in this order, after `prepare` and a loss.
calls()
{
	cat <<'END'
stops   all      once run new -- touch ran
goes-on all      once run finished -- true
goes-on all      once run --on-crash rerun repeatable -- true
stops   all      once each batch -- touch <<<ran
goes-on all      once each --on-crash rerun repeatable-batch -- true <<<item
goes-on all      once mark --note checked failed only
goes-on all      once forget --unfinished failed
goes-on all      once gc
stops   all      dcount next invoice
goes-on all      dcount next --id order invoice
goes-on all      dcount set invoice 500
goes-on all      dcount incr visits
goes-on all      dcount decr visits
goes-on all      dcount cas visits 0 5
goes-on all      dcount reset visits
goes-on all      dcount del visits
goes-on all      dcount limit --per 1h alerts 1
goes-on all      dlock run job -- true
goes-on all      dlock acquire --ttl 60s held >token
goes-on all      dlock renew held "$(cat token)"
goes-on all      dlock release held "$(cat token)"
goes-on all      dlock break halted
stops   all      paxosctl decide undecided value
stops   all      paxosctl decide undecided
stops   all      paxosctl decide --wait 1h undecided
goes-on all      paxosctl decide decided second | grep -x first
stops   all      paxosctl copy "$HOLDFAST_STORE" local:copy
goes-on all      paxosctl put color red
goes-on all      paxosctl txn <<<'put color blue'
goes-on all      paxosctl del color
goes-on all      paxosctl elect leader me -- true
goes-on all      paxosctl lease grant 1h
goes-on all      paxosctl compact "$(paxosctl put -t 60s color red)"
goes-on database paxosctl failover-wait 2m
goes-on database paxosctl end-recovery 1m
goes-on paxosd   paxosctl alarm disarm
goes-on paxosd   paxosctl user add alice <<<secret
goes-on paxosd   paxosctl role add reader
goes-on paxosd   paxosctl auth disable
goes-on paxosd   paxosctl bench --clients 1 --count 1 put
goes-on all      paxosctl accept-loss
END
}

# Print the verbs that have --store, but write no records to it.
other_verbs()
{
	printf 'once %s\n' status steps show list
	printf 'dcount %s\n' get watch list
	printf 'dlock %s\n' who list check
	printf 'paxosctl %s\n' get watch health schema status member move-leader snapshot restore \
		verify dump check-history
}

@test "loss: every verb that uses a store is listed" {
	for tool in "$HOLDFAST_BIN"/*; do
		"$tool" --dump-options | awk -F '\t' '$1 == "tool" { tool = $2 }
			$1 == "option" && $3 == "store" && tool != "tpc-coord" { print tool, $2 }'
	done | sort -u >verbs
	grep -x 'dcount next' verbs
	{ calls | awk '{ print $3, $4 }' && other_verbs; } | sort -u >listed
	assert_equal "$(comm -23 verbs listed)" ''
}

prepare()
{
	once --store-timeout 60s finished -- true
	run -1 once --store-timeout 60s failed -- once step only -- false
	dcount next -t 60s --id order invoice
	run -1 dlock --store-timeout 60s --slots 1 --stop-on-failure halted -- false
	paxosctl decide --store-timeout 60s decided first
}

# check_call OUTCOME TOOL VERB ARGUMENTS
check_call()
{
	echo "$*"
	run bash -c "$2 $3 --store-timeout 60s $4" </dev/null
	echo "$output"
	if [ "$1" = stops ]; then
		assert_status 69
		assert_output_has 'paxosctl accept-loss'
		[ ! -e ran ]
	else
		assert_status 0
	fi
}

# follows_rule STORES: make each call, and repeat those that stopped after the loss is accepted.
follows_rule()
{
	local outcome stores tool verb arguments

	while read -r outcome stores tool verb arguments; do
		[[ $stores = all || $stores = "$1" ]] || continue
		check_call "$outcome" "$tool" "$verb" "$arguments"
	done < <(calls)
	while read -r outcome stores tool verb arguments; do
		check_call goes-on "$tool" "$verb" "$arguments"
	done < <(calls | grep ^stops)
}

# bats test_tags=slow,ci
@test "loss: each verb stops or goes on after a restore of paxosd" {
	any_store_start paxosd
	prepare
	paxosctl snapshot -t 60s backup
	stop_store "$store_pid"
	paxosctl restore backup restored
	paxosd -d restored -l "${store_url#http://}" >paxosd.log 2>&1 3>&- 4>&- &
	store_pid=$!
	wait_until 60 dcount get -t 1s invoice
	follows_rule paxosd
}

# bats test_tags=slow,ci
@test "loss: each verb stops or goes on after a restore of PostgreSQL" {
	any_store_start postgres
	prepare
	"$POSTGRES_BIN/pg_dump" -d "$STORE" -n holdfast >dump
	postgres_reset
	postgres_psql "$STORE" -f dump
	dcount get -t 60s invoice
	postgres_sql "UPDATE holdfast.head SET recovery_end = '-infinity'"
	follows_rule database
}

# bats test_tags=slow,ci
@test "loss: each verb stops or goes on after a promotion of Redis" {
	any_store_start redis
	prepare
	redis_add_replica replica
	redis_cli replica replicaof no one
	HOLDFAST_STORE=$(redis_url replica)
	dcount get -t 60s invoice
	redis_cli replica hset '{holdfast}:head' recovery_end_ms 0
	follows_rule database
}
