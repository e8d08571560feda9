#!/usr/bin/env bats
# paxosctl elect: only the leader runs its command. The cases run on a local store and, if one is
# available, on an API server.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/both_stores
load ../../lib/lock

teardown()
{
	[ -z "${etcd:-}" ] || stop_store "$etcd"
}

candidates_are()
{
	assert_equal "$(paxosctl get --count-only --prefix "$k/")" "$1"
}

# lead VALUE [OPTION...]: become the leader, with a command that runs until let_go is called.
lead()
{
	local value=$1

	shift
	mkfifo wake
	paxosctl elect "$@" "$k" "$value" -- sh -c 'echo "$ELECT_TOKEN" >held; read -r x <wake' &
	holder=$!
	wait_until 60 test -s held
}

in_turn()
{
	run -1 paxosctl elect "$k"
	lead 'one	a'
	paxosctl elect "$k" two -- sh -c 'echo "$ELECT_NAME $ELECT_TOKEN"; paxosctl elect "$1"' \
		- "$k" >second &
	waiter=$!
	wait_until 60 candidates_are 2
	run -0 paxosctl elect "$k"
	assert_output_is $'one\ta'
	assert_equal "$(paxosctl elect --json "$k" | jq -r '.name, .value, .token')" \
		"$k"$'\none\ta\n'"$(cat held)"
	run -75 paxosctl elect -w 0 "$k" three -- touch ran
	run -75 paxosctl elect -w 100ms "$k" three -- touch ran
	[ ! -e ran ]
	[ ! -s second ]
	let_go
	wait "$waiter"
	read -r name token <second
	[ "$name" = "$k" ]
	[ "$token" -gt "$(cat held)" ]
	assert_equal "$(sed -n 2p second)" two
	run -1 paxosctl elect "$k"
}

@test "elect: the second candidate leads after the first exits, and observers see the leader" {
	on_each_store in_turn
}

endings()
{
	run -3 paxosctl elect "$k" me -- sh -c 'exit 3'
	run -137 paxosctl elect "$k" me -- sh -c 'kill -KILL $$'
	run -127 --separate-stderr paxosctl elect "$k" me -- no-such-command
	assert_stderr_is "paxosctl: $k: cannot run no-such-command: no such file or directory"
	paxosctl elect "$k" me -- sh -c 'trap "exit 9" TERM
		tail -f /dev/null & echo >ready; wait' &
	holder=$!
	wait_until 60 test -s ready
	kill -TERM "$holder"
	status=0
	wait "$holder" || status=$?
	assert_status 9
	run -1 paxosctl elect "$k"
}

@test "elect: the exit status and signals pass through, and leadership is released" {
	on_each_store endings
}

# Both commands ignore requests to terminate. Their tokens must not interleave in the log.
# bats test_tags=slow,ci
@test "elect: a killed leader is succeeded only after all of its processes have exited" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	export HOLDFAST_STORE=${STORE:-local:$PWD/store.db}
	paxosctl elect -T 8s "$k" one -- sh -c 'DLOCK_TOKEN=$ELECT_TOKEN exec stubborn log 60000' &
	holder=$!
	wait_until 60 test -s log
	paxosctl elect --leftovers wait "$k" two -- \
		sh -c 'DLOCK_TOKEN=$ELECT_TOKEN exec stubborn log 100' &
	waiter=$!
	wait_until 60 candidates_are 2
	kill -KILL "$holder"
	wait "$waiter"
	sort -n -c log
	assert_equal "$(sort -u log | wc -l)" 2
}

deposed()
{
	lead one
	paxosctl del --prefix "$k/"
	status=0
	wait "$holder" || status=$?
	assert_status 121
}

@test "elect: deleting the leader's key terminates its command" {
	on_each_store deposed
}

# post REQUEST JSON
post()
{
	curl -s --max-time 120 "$STORE/v3/election/$1" -d "$2"
}

@test "elect: interoperates with the election requests of the API" {
	export HOLDFAST_STORE=$STORE
	name=$(printf %s "$k" | base64)
	lead one
	assert_equal "$(post leader "{\"name\":\"$name\"}" | jq -r .kv.value | base64 -d)" one
	post campaign "{\"name\":\"$name\",\"value\":\"dHdv\"}" >answer &
	waiter=$!
	wait_until 60 candidates_are 2
	let_go
	wait "$waiter"
	run -0 paxosctl elect "$k"
	assert_output_is two
	paxosctl elect "$k" three -- touch ran &
	waiter=$!
	wait_until 60 candidates_are 2
	[ ! -e ran ]
	post resign "$(jq -c '{leader}' answer)"
	wait "$waiter"
	[ -e ran ]
}

@test "elect: interoperates with etcdctl elect" {
	[[ $(stores) == *etcd* ]] || skip 'needs etcd and a release build'
	needs_program etcdctl
	start_store etcd
	etcd=$store_pid
	export HOLDFAST_STORE=$store_url ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$store_url
	lead one
	etcdctl elect "$k" two >theirs 3>&- 4>&- &
	candidate=$!
	wait_until 60 candidates_are 2
	[ ! -s theirs ]
	let_go
	wait_until 60 test -s theirs
	run -0 paxosctl elect "$k"
	assert_output_is two
	paxosctl elect "$k" three -- touch ran &
	waiter=$!
	wait_until 60 candidates_are 2
	[ ! -e ran ]
	kill -TERM "$candidate"
	wait "$waiter"
	[ -e ran ]
}

@test "elect: invalid operands are refused" {
	export HOLDFAST_STORE=local:$PWD/store.db
	run -64 paxosctl elect "$k" value
	run -64 --separate-stderr paxosctl elect "$k" -- touch touch ran
	assert_stderr_has 'missing operand before --: expected NAME [VALUE -- COMMAND [ARG...]]'
	[ ! -e ran ]
	run -64 paxosctl elect '' value -- true
	run -64 paxosctl elect $'a\tb'
	run -64 paxosctl elect -x 610062
	run -0 paxosctl elect -x 61 00ff -- paxosctl elect -x 61
	assert_output_is 00ff
	every_option_works paxosctl elect # without operands, so that nothing runs
}
