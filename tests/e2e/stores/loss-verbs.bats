#!/usr/bin/env bats
# Each verb that writes to a store either stops or goes on while a loss is pending. The rule is in
# lib/client/store_loss.h. Only paxosd, PostgreSQL and Redis record a loss.
# shellcheck disable=SC2154 # status and output are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/redis_script
load ../../lib/any_store
load ../../lib/coordinator

teardown()
{
	end_jobs
	any_store_stop
	postgres_stop
}

# Print OUTCOME STORES TOOL VERB ARGUMENT... The calls run in this order after a loss.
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
goes-on all      paxosctl compact "$(paxosctl put --store-timeout 60s color red)"
goes-on database paxosctl failover-wait 2m
goes-on database paxosctl end-recovery 1m
goes-on paxosd   paxosctl alarm disarm
goes-on paxosd   paxosctl user add alice <<<secret
goes-on paxosd   paxosctl role add reader
goes-on paxosd   paxosctl auth disable
goes-on paxosd   paxosctl bench --clients 1 --count 1 put
stops   all      tpc-coord run --id new plan
stops   all      tpc-coord run --id stored --store "$HOLDFAST_STORE" plan
goes-on all      tpc-coord run --id committed plan
goes-on all      tpc-coord run --store "$HOLDFAST_STORE" plan
stops   all      tpc-coord serve --store "$HOLDFAST_STORE" --id served
goes-on all      tpc-coord serve --store "$HOLDFAST_STORE"
goes-on all      tpc-coord resolve --store "$HOLDFAST_STORE" --reason checked crashed abort
goes-on all      tpc-coord recover --store "$HOLDFAST_STORE"
goes-on all      tpc-coord forget --store "$HOLDFAST_STORE" --participant "$participant"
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
	printf 'tpc-coord %s\n' list outcome orphans
}

@test "loss: every verb that uses a store is listed" {
	for tool in "$HOLDFAST_BIN"/*; do
		"$tool" --dump-options | awk -F '\t' '$1 == "tool" { tool = $2 }
			$1 == "option" && $3 == "store" { print tool, $2 }'
	done | sort -u >verbs
	grep -x 'dcount next' verbs
	{ calls | awk '{ print $3, $4 }' && other_verbs; } | sort -u >listed
	assert_equal "$(comm -23 verbs listed)" ''
}

# prepare KIND: start a store, and write the records that the calls need.
prepare()
{
	postgres_start max_prepared_transactions=4
	postgres_psql "$STORE" -c 'CREATE TABLE payments (amount integer)'
	participant=pg:$STORE
	export HOLDFAST_STORE=$STORE
	[ "$1" = postgres ] || any_store_start "$1"

	once --store-timeout 60s finished -- true
	run -1 once --store-timeout 60s failed -- once step only -- false
	dcount next --store-timeout 60s --id order invoice
	run -1 dlock --store-timeout 60s --slots 1 --stop-on-failure halted -- false
	paxosctl decide --store-timeout 60s decided first

	allow_participants "$participant"
	printf '%s\n\tINSERT INTO payments VALUES (1)\n' "a $participant" "b $participant" >plan
	tpc-coord run --log log --id committed plan
	compile_preload die_at
	DIE_BEFORE='PREPARE TRANS' LD_PRELOAD=$PWD/die_at.so \
		run -137 tpc-coord run --log log --store "$HOLDFAST_STORE" --id crashed plan
}

# serve_transaction --store URL OPTION...: let a server begin a transaction with these options.
serve_transaction()
{
	local name code=0

	start_serve --log served "${@:1:2}"
	name=$(tpc-coord begin --log served "${@:3}" plan) &&
		tpc-coord commit --log served "$name" || code=$?
	stop_serve
	return "$code"
}

# call TOOL VERB ARGUMENTS
call()
{
	case "$1 $2" in
	'tpc-coord serve') eval "serve_transaction $3" ;;
	'tpc-coord run' | 'tpc-coord recover') eval "$1 $2 --log log $3" ;;
	tpc-coord*) eval "$1 $2 $3" ;;
	*) eval "$1 $2 --store-timeout 60s $3" ;;
	esac
}

# check_call OUTCOME TOOL VERB ARGUMENTS
check_call()
{
	echo "$*"
	run call "${@:2}" </dev/null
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
	prepare paxosd
	paxosctl snapshot --store-timeout 60s backup
	stop_store "$store_pid"
	paxosctl restore backup restored
	paxosd -d restored -l "${store_url#http://}" >paxosd.log 2>&1 3>&- 4>&- &
	store_pid=$!
	wait_until 60 dcount get --store-timeout 1s invoice
	follows_rule paxosd
}

# bats test_tags=slow,ci
@test "loss: each verb stops or goes on after a restore of PostgreSQL" {
	prepare postgres
	"$POSTGRES_BIN/pg_dump" -d "$STORE" -n holdfast >dump
	postgres_reset
	postgres_psql "$STORE" -f dump
	dcount get --store-timeout 60s invoice
	postgres_sql "UPDATE holdfast.head SET recovery_end = '-infinity'"
	follows_rule database
}

# bats test_tags=slow,ci
@test "loss: each verb stops or goes on after Redis has lost a write" {
	prepare redis
	SEEN=8000000000000000 assert_reply 'ok * lost *' renew 1
	redis_cli primary hset '{holdfast}:head' recovery_end_ms 0
	follows_rule database
}
