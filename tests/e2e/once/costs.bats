#!/usr/bin/env bats
# The numbers of requests and system calls on which the speed of once depends.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others

load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store
load ../../lib/distant_proxy
load ../../lib/runbook

# requests_at_most COUNT COMMAND...: run a command, and limit its transactions and reads.
requests_at_most()
{
	local count

	HOLDFAST_TRACE=1 "${@:2}" 2>trace || fail "$(tail trace)"
	count=$(grep 'store-request' trace | grep -vc 'type=lease')
	((count <= $1)) || fail "$count requests for: ${*:2}"
}

# groups_requests KIND
groups_requests()
{
	any_store_start "$1"
	seq 100 349 >items
	# In this batch, each item needs a read, a claim and a result.
	requests_at_most 260 once each -j 250 --store-timeout 60s b -- true <items
	requests_at_most 5 once each --store-timeout 60s b -- true <items >results
	once --store-timeout 60s b/200.done -- once step a -- true
	run -1 once --store-timeout 60s b/200.failed -- once step a -- false
	run -120 once --store-timeout 60s b/200.crashed -c 'exit 120'
	requests_at_most 25 once gc --store-timeout 60s --older 0 >deleted
	sort - items <<<200.done | sed 's,^,b/,' | cmp - deleted
	assert_equal "$(once list --store-timeout 60s | cut -f 1 | xargs)" \
		'b/200.crashed b/200.failed'
	once gc --store-timeout 60s --older 0 --crashed
	run -1 paxosctl get --store-timeout 60s --prefix holdfast/once
	# Each result claims the next item.
	seq 40 | requests_at_most 48 once each --no-sync --store-timeout 60s c -- true
}

@test "costs: the items of a batch share requests, and so do the deletions of gc" {
	groups_requests local
}

# bats test_tags=slow,ci
@test "costs: the same holds on each kind of server" {
	local kind

	for kind in paxosd postgres redis; do
		groups_requests "$kind"
		any_store_stop
	done
	# shellcheck disable=SC2034 # read by teardown
	any_store_kind=
}

# trips_of COMMAND...: run a command, and print the number of its round trips through the proxy.
trips_of()
{
	local before

	before=$(wc -l <trips)
	"$@" >/dev/null || return
	echo $(($(wc -l <trips) - before))
}

# counts_round_trips KIND 'NAME=COUNT...': the counts of a lock and a replay include the login.
counts_round_trips()
{
	local patient=(--store-timeout 60s --lost-after 5m --no-sync) few many item step lock replay
	local steps='for i in $(seq $1); do once step $i -- true; done'

	any_store_start "$1"
	paxosctl failover-wait --store-timeout 60s 20m # permits leases that need no renewal
	once "${patient[@]}" job -- true
	start_distant_proxy "$HOLDFAST_STORE" 0 trips
	export HOLDFAST_STORE=$distant_url PGSSLMODE=disable PGGSSENCMODE=disable
	few=$(seq 40 | trips_of once each "${patient[@]}" few -- true)
	many=$(seq 50 | trips_of once each "${patient[@]}" many -- true)
	item=$((many - few))
	few=$(trips_of once "${patient[@]}" short -c "$steps" 1)
	many=$(trips_of once "${patient[@]}" long -c "$steps" 11)
	step=$((many - few))
	lock=$(trips_of dlock --store-timeout 60s --ttl 5m job -- true)
	replay=$(trips_of once "${patient[@]}" job -- true)
	assert_equal "10-items=$item 10-steps=$step lock=$lock replay=$replay" "$2"
}

# bats test_tags=slow,ci
@test "costs: the round trips of an item, a step, a lock and a replay on PostgreSQL" {
	counts_round_trips postgres '10-items=10 10-steps=20 lock=4 replay=2'
}

# bats test_tags=slow,ci
@test "costs: the round trips of an item, a step, a lock and a replay on Redis" {
	counts_round_trips redis '10-items=10 10-steps=20 lock=4 replay=2'
}

# bats test_tags=slow,ci
@test "costs: a batch keeps its lease while it starts many commands slowly" {
	needs_strace
	seq 100 200 >items
	# The first group has 100 items, and a renewal is due after a third of the lease.
	HOLDFAST_TRACE=1 strace -o calls -e trace=clone -e inject=clone:delay_exit=35ms \
		once each -j 101 --no-sync --lost-after 9s --store-timeout 60s b -- true \
		<items 2>trace
	sed '/store-request.*b\/200/q' trace | grep -E 'type=(grant|renew)' >leases
	(($(wc -l <leases) > 1)) || fail "$(grep store-request trace)"
}

@test "costs: finished items are skipped with a few requests, also with variables and files" {
	local batch=(-j 8 --no-sync b -c ': "$DB" "$1"')

	seq 60 >items
	xargs touch <items
	export DB=a
	once each "${batch[@]}" <items
	requests_at_most 7 once each "${batch[@]}" <items >results
	DB=b requests_at_most 7 once each --diverge DB= "${batch[@]}" <items >results
	requests_at_most 7 once each --diverge '*' b -- false <items >results
}

@test "costs: output is forwarded in large pieces" {
	local call target

	needs_strace
	head -c 8M /dev/zero >data
	for call in 'try --time-limit 1h' '--no-sync $$' 'each --no-sync $$'; do
		for target in '>copy' '| cat >copy'; do
			bash -c "echo - | strace -o calls -e trace=write,pwritev2 \
				once $call -- sh -c 'cat data' $target"
			cmp data copy
			(($(wc -l <calls) < 1024)) || fail "$(wc -l <calls) writes: $call $target"
		done
	done
}

@test "costs: a commit of a local store is one write, and a batch makes few checkpoints" {
	needs_strace
	export HOLDFAST_STORE=local:$PWD/store.db
	once first -- true
	seq 100 | strace -o calls -y -e trace=pwrite64,fdatasync once each -q --no-sync b -- true
	# Each item has a claim and a result.
	assert_compare "$(grep -c '^pwrite64(.*-wal>' calls)" -lt 250
	assert_compare "$(grep -c '^fdatasync(.*store.db>' calls)" -lt 8
}
