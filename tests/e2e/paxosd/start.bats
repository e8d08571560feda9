#!/usr/bin/env bats
# What paxosd accepts and refuses at startup: data directories, members, addresses and keys.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member

teardown()
{
	kill_all
}

has_ended()
{
	! kill -0 "$1" 2>/dev/null
}

# bats test_tags=slow
@test "paxosd: a busy data directory, a wrong name or an unknown protocol is refused" {
	start --data d --protocol raft
	run_tool paxosd -l 127.0.0.1:0 --data d
	assert_status 75
	assert_stderr_has 'cannot start'
	finish
	run_tool paxosd -l 127.0.0.1:0 --data d --name other
	assert_status 64
	run_tool paxosd -l 127.0.0.1:0 --data d --protocol none
	assert_status 64
	run_tool paxosd --dev 3 --protocol none
	assert_status 64
	assert_stderr_has '--protocol none: unknown protocol'
	assert_stderr_has 'use paxos, raft or zab'
}

# begins ARG...: start paxosd on a free port. Set status to 0 if it becomes ready, or else to its
# exit status.
begins()
{
	: >log # the background process may not have emptied it when it is first read
	paxosd -l 127.0.0.1:0 "$@" 2>log 3>&- 4>&- &
	pid=$!
	echo "$pid" >>pids
	wait_until 60 has_begun_or_ended
	status=0
	grep -q ' ready ' log || wait "$pid" || status=$?
}

has_begun_or_ended()
{
	grep -q ' ready ' log || has_ended "$pid"
}

# The directory may be the mount point of a missing disk. Starting there would create a second
# cluster.
@test "paxosd: an empty data directory becomes a new store only on request" {
	local options

	for options in '-d d' '-n a' '--listen-peer 127.0.0.1:0' '-n a -c a=127.0.0.1:1'; do
		# shellcheck disable=SC2086 # a list of options
		begins $options
		assert_status 66
		grep -q 'is its disk mounted' log
		grep -q 'run="paxosd --new -n ' log
		grep -q 'run="paxosctl member replace ' log
	done
	assert_equal "$(ls)" $'log\npids'
	begins
	assert_status 0
	finish
	begins --new -d d
	assert_status 0
	finish
	begins -d d
	assert_status 0
	finish
	begins --new -d d
	assert_status 0
	grep -q 'already has a store; remove --new' log
	finish
}

@test "paxosd: waits for a data directory that another process releases late" {
	local old

	start --data d
	old=$pid
	paxosctl put --store-timeout 1m a 1
	kill -STOP "$old"
	paxosd -l 127.0.0.1:0 --data d 2>log 3>&- 4>&- &
	pid=$!
	echo "$pid" >>pids
	wait_until 60 grep -q 'waiting for another process' log
	kill -KILL "$old"
	wait_until 60 grep -q ' ready ' log
	finish
}

@test "paxosd: a public peer address needs a key, and invalid keys or addresses are refused" {
	(umask 077 && echo short >key)
	run_tool paxosd --key-file key
	assert_status 65
	run_tool paxosd --key-file gone
	assert_status 66
	run_tool paxosd -l 'nonsense'
	assert_status 64
	run_tool paxosd --insecure --listen-peer '*:0'
	assert_status 64
	assert_stderr_has 'head -c 32 /dev/urandom'
	run_tool paxosd --new -n b --cluster 'a=127.0.0.1:1'
	assert_status 64
	assert_stderr_has 'not in the list'
}

cluster_of()
{
	paxosctl health --store-timeout 1m -s "$1" | cut -f 4
}

@test "paxosd: servers of two clusters are refused as one store, and health identifies them" {
	local first second verb cluster

	start --data d
	first=$HOLDFAST_STORE
	paxosctl put --store-timeout 1m color red
	start --data e
	second=$HOLDFAST_STORE
	paxosctl put --store-timeout 1m color green
	for verb in 'put color blue' 'get color' 'watch color' 'snapshot copy'; do
		# shellcheck disable=SC2086 # split into words
		run_tool paxosctl $verb -s "$first,$second"
		assert_status 69
		assert_stderr_has 'but other servers belong to'
	done
	run_tool dlock --store "$second,$first" color -- true
	assert_status 69
	run_tool paxosctl health -s "$first,$second"
	assert_status 1
	assert_equal "$(cut -f 2 <<<"$output" | uniq)" ok
	assert_equal "$(cut -f 4 <<<"$output" | sort -u | wc -l)" 2
	assert_stderr_has 'belong to different clusters'
	assert_stderr_has 'from before a restore'

	# The configuration file can select the cluster.
	export XDG_CONFIG_HOME=$PWD
	unset HOLDFAST_STORE
	cluster=$(cluster_of "$second")
	printf 'store = %s\ncluster = %s\n' "$first,$second" "$cluster" >holdfast.conf
	assert_equal "$(paxosctl get color)" green
	printf 'store = %s\ncluster = %s\n' "$first" "$cluster" >holdfast.conf
	run_tool paxosctl put color blue
	assert_status 69
	assert_stderr_has 'is required'
	run_tool paxosctl health
	assert_status 1
	assert_stderr_has "the setting 'cluster' requires $cluster"
	assert_equal "$(cut -f 2 <<<"$output")" unhealthy
	assert_equal "$(paxosctl get -s "$first" color)" red
}

@test "paxosd: timers work under libfaketime, with a clock that is ahead or behind" {
	local library offset

	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	needs_program faketime
	library=$(faketime -m now printenv LD_PRELOAD)
	for offset in +2d -2d; do
		FAKETIME=$offset LD_PRELOAD=$library start --data "d$offset"
		paxosctl put --store-timeout 1m color red
		finish
	done
}

refuses_token()
{
	curl -sS "$HOLDFAST_STORE/v3/kv/range" -H "Authorization: $1" -d '{"key":"aw=="}' |
		grep -q 'invalid auth token'
}

accepts_token()
{
	curl -fsS "$HOLDFAST_STORE/v3/kv/range" -H "Authorization: $1" -d '{"key":"aw=="}'
}

print_root_token()
{
	curl -sS "$HOLDFAST_STORE/v3/auth/authenticate" -d '{"name":"root","password":"p"}' |
		jq -er .token
}

# start_with_clock OFFSET: start the member in d with a shifted clock, and wait until it leads.
start_with_clock()
{
	LD_PRELOAD=$(faketime -m now printenv LD_PRELOAD) FAKETIME=$1 start --data d
	paxosctl health --store-timeout 1m
}

enable_auth()
{
	auth user/add '{"name":"root","password":"p"}'
	auth role/add '{"name":"root"}'
	auth user/grant '{"user":"root","role":"root"}'
	auth enable '{}'
}

# bats test_tags=slow,ci
@test "paxosd: a token expires after a day, even after a write with a clock that was a year ahead" {
	local token wrong_token offset

	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	needs_program faketime
	start_with_clock +365d
	enable_auth
	wrong_token=$(print_root_token)
	finish
	start_with_clock +0
	token=$(print_root_token)
	finish
	for offset in -14h +14h; do
		start_with_clock "$offset"
		accepts_token "$token"
		finish
	done
	start_with_clock +25h
	refuses_token "$token"
	refuses_token "$wrong_token"
	accepts_token "$(print_root_token)"
}

@test "paxosd: health reports a healthy member to a user without permissions" {
	start --data d
	paxosctl put --store-timeout 1m color red
	auth user/add '{"name":"ann","password":"p"}'
	enable_auth
	run_tool paxosctl get color
	assert_status 77
	for HOLDFAST_USER in '' ann:p root:p; do
		export HOLDFAST_USER
		run_tool paxosctl health
		assert_status 0
		[[ $output =~ $'\tok\t'[0-9]+$'\t'[0-9a-f]{16}$ ]]
	done
}

auth()
{
	curl -sS -m 60 --fail "$HOLDFAST_STORE/v3/auth/$1" -d "$2"
}

# Opening a named pipe blocks, like the loading of a large snapshot.
# bats test_tags=slow
@test "paxosd: a slow start reports its progress, and does not blame the name server" {
	local options=(-n a -d d --listen-peer 127.0.0.1:0 -c 'a=127.0.0.1:1,b=127.0.0.1:2')

	start "${options[@]}"
	finish
	mkfifo d/snapshot.0000000000000009
	paxosd -l 127.0.0.1:0 "${options[@]}" 2>log 3>&- 4>&- &
	pid=$!
	echo "$pid" >>pids
	wait_until 60 grep -q 'still loading .* seconds=[0-9]* memory_mb=[0-9]' log
	: >d/snapshot.0000000000000009
	wait_until 60 grep -q 'no link member=b' log
	run ! grep 'name server' log
	finish
}

@test "paxosd: a file named new also marks a first start in the default data directory" {
	mkdir -m 700 a.paxosd
	touch a.paxosd/new
	start_joined -n a -l 127.0.0.1:0
	[ ! -e a.paxosd/new ]
	finish
}
