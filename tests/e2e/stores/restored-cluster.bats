#!/usr/bin/env bats
# After paxosctl restore, sequences and jobs wait for an operator.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member
load ../../lib/samples

teardown()
{
	kill_all
}

in_namespace()
{
	HOLDFAST_STORE="$HOLDFAST_STORE?namespace=$1" "${@:2}"
}

# restore SOURCE DIR: restore a snapshot, and start the new cluster.
restore()
{
	finish
	run_tool paxosctl restore "$1" "$2"
	assert_status 0
	start_joined -l 127.0.0.1:0 --data "$2"
}

@test "restored cluster: each namespace with records of the tools is stopped until accept-loss" {
	start --data old
	dcount next --store-timeout 60s invoice
	in_namespace a paxosctl put --store-timeout 60s holdfast-other value
	in_namespace a-b once --store-timeout 60s early -- echo result
	paxosctl put --store-timeout 60s holdfast-ns/no-slash value
	paxosctl snapshot --store-timeout 60s backup
	dcount next --store-timeout 60s invoice
	restore backup new
	assert_stderr_has 'paxosctl accept-loss'

	run -69 dcount next --store-timeout 60s invoice
	hint=${output##*run: }
	run -69 once --store-timeout 60s pay -- touch paid
	run -69 in_namespace a-b once --store-timeout 60s pay -- touch paid
	[ ! -e paid ]
	run -1 --separate-stderr paxosctl health --store-timeout 60s
	assert_equal "$(cut -f 2 <<<"$output")" lost
	run -69 paxosctl copy "$HOLDFAST_STORE" local:copy
	assert_output_has accept-loss

	assert_equal "$(in_namespace a dcount next --store-timeout 60s invoice)" 1
	assert_equal "$(in_namespace a-b once --store-timeout 60s early -- echo result)" result
	dlock --store-timeout 60s job -- true

	dcount set --store-timeout 60s invoice 2
	HOLDFAST_STORE=local:$PWD/other sh -c "$hint --store-timeout 60s"
	assert_equal "$(dcount next --store-timeout 60s invoice)" 3
	in_namespace a-b once --store-timeout 60s pay -- touch paid
	paxosctl health --store-timeout 60s
	paxosctl accept-loss --store-timeout 60s
}

@test "restored cluster: a client that may access only counters is stopped, and cannot accept" {
	start --data old
	paxosctl user --store-timeout 60s add root --role root <<<admin
	paxosctl user --store-timeout 60s add app --allow-prefix holdfast/count <<<secret
	paxosctl auth --store-timeout 60s enable
	export HOLDFAST_USER=app:secret
	dcount next --store-timeout 60s invoice
	HOLDFAST_USER=root:admin paxosctl snapshot --store-timeout 60s backup
	restore backup new
	run -69 dcount next --store-timeout 60s invoice
	run -77 paxosctl accept-loss --store-timeout 60s
	HOLDFAST_USER=root:admin paxosctl accept-loss --store-timeout 60s
	assert_equal "$(dcount next --store-timeout 60s invoice)" 2
}

loss_metric()
{
	curl -fsS --noproxy '*' "$HOLDFAST_STORE/metrics" |
		sed -n 's/^paxosd_store_loss_pending //p'
}

@test "restored cluster: any record of the tools stops its namespace, and shows in a metric" {
	start --data old
	paxosctl decide --store-timeout 60s color blue
	in_namespace locks dlock acquire --store-timeout 60s --ttl 1h job
	in_namespace transactions paxosctl put --store-timeout 60s holdfast/tpc/identity 1
	assert_equal "$(loss_metric)" 0
	restore old new
	assert_equal "$(loss_metric)" 1
	run -69 paxosctl decide --store-timeout 60s size large
	run -69 in_namespace locks dcount next --store-timeout 60s invoice
	run -69 in_namespace transactions dcount next --store-timeout 60s invoice
	paxosctl accept-loss --store-timeout 60s
	assert_equal "$(loss_metric)" 0
}

@test "restored cluster: one that has only the keys of other programs is not stopped" {
	start --data old
	paxosctl put --store-timeout 60s color blue
	restore old new
	[[ $stderr != *accept-loss* ]]
	paxosctl health --store-timeout 60s
	once --store-timeout 60s pay -- true
}

open_loss()
{
	start_joined -l 127.0.0.1:0 --data data
	run -69 dcount next --store-timeout 60s invoice
	run -69 in_namespace staging dcount next --store-timeout 60s invoice
	assert_output_has accept-loss
	assert_equal "$(in_namespace other dcount next --store-timeout 60s invoice)" 1
	paxosctl accept-loss --store-timeout 60s
	assert_equal "$(in_namespace staging dcount next --store-timeout 60s invoice)" 2
	finish
}

@test "restored cluster: the loss that a release has recorded still stops its namespaces" {
	for_each_sample paxosd-loss open_loss
}
