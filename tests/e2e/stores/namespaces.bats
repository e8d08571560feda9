#!/usr/bin/env bats
# Clients in different namespaces of one store neither see nor disturb each other. That a
# namespace behaves like a store is checked in common/stores.bats, and transactions are covered in
# tpc-coord/lost-host.bats.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run and by the helpers, in the same shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store

teardown()
{
	end_jobs
	any_store_stop
}

# use KIND. The name of $b starts with that of $a, and its keys directly follow those of $a.
use()
{
	any_store_start "$1"
	a="$HOLDFAST_STORE?namespace=team" b="$HOLDFAST_STORE?namespace=team0"
}

# on STORE COMMAND...
on()
{
	HOLDFAST_STORE=$1 "${@:2}"
}

# hold STORE: hold the lock "job" in the background until a line is written to "finish".
hold()
{
	mkfifo finish
	dlock -s "$1" --ttl 60s job -- sh -c 'touch held; read -r _ <finish' 3>&- 4>&- &
	holder=$!
	wait_until 60 test -e held
}

check_keys()
{
	local revision

	paxosctl put color none
	on "$b" paxosctl put color blue
	revision=$(on "$a" paxosctl put color red)
	on "$b" paxosctl put size large
	on "$a" paxosctl put shape round
	assert_equal "$(on "$a" paxosctl get --prefix '')" $'color\tred\nshape\tround'
	run -0 on "$a" paxosctl watch --prefix '' --from-rev "$revision" --count 2
	[[ ${lines[0]} == *$'\tcolor\tred' && ${lines[1]} == *$'\tshape\tround' ]]
	assert_equal "$(paxosctl get holdfast-ns/team/color)" red
	on "$a" paxosctl del --all
	assert_equal "$(on "$b" paxosctl get color)/$(paxosctl get color)" blue/none
}

check_locks()
{
	local waiter

	hold "$a"
	on "$b" dlock -n job -- true
	dlock -n job -- true
	run -1 on "$b" dlock break job
	run -75 on "$a" dlock -n job -- true
	dlock -s "$a" job -- true 3>&- 4>&- &
	waiter=$!
	wait_until 60 has_waiter
	echo >finish
	wait "$holder"
	wait "$waiter"
}

has_waiter()
{
	assert_equal "$(on "$a" paxosctl get --prefix holdfast/lock/ | wc -l)" 2
}

check_records()
{
	assert_equal "$(on "$a" dcount next n)$(on "$a" dcount next n)$(on "$b" dcount next n)" 121
	# The steps follow the run's --store, not their environment.
	set -- job -- sh -c 'once step first -- sh -c "echo run >>runs"; exit 3'
	run -3 once -s "$a" "$@"
	run -3 once -s "$b" "$@"
	on "$a" once forget job --unfinished
	run -3 once -s "$b" "$@"
	assert_file_is runs $'run\nrun'
	assert_equal "$(on "$b" once list | cut -f 1)" job
	assert_no_output on "$a" once list
	assert_no_output once list
}

check_all()
{
	use "$1"
	on "$a" paxosctl health
	check_keys
	check_locks
	check_records
	run -64 --separate-stderr on "$a" paxosctl compact 1
	eval "set -- ${stderr#*hint: if that is intended, pass }"
	[ "$*" = "--store $HOLDFAST_STORE" ]
}

# bats test_tags=ci
@test "namespaces: are separate in a local store" {
	check_all local
}

# bats test_tags=ci
@test "namespaces: are separate in paxosd, and cannot administer it" {
	check_all paxosd
	on "$a" paxosctl status
	run -64 on "$a" paxosctl snapshot saved
	run -64 on "$a" paxosctl member list
	run -64 on "$a" paxosctl auth enable
}

# bats test_tags=ci
@test "namespaces: are separate in PostgreSQL, and share the failover wait" {
	check_all postgres
	assert_equal "$(dcount get -s "$b&sslmode=disable" n)" 1
	assert_equal "$(dcount get -s "$HOLDFAST_STORE?sslmode=disable&namespace=team" n)" 2
	run -64 on "$a" paxosctl failover-wait 5s
	assert_equal "$(on "$a" paxosctl failover-wait)" 60
}

# bats test_tags=ci
@test "namespaces: are separate in Redis" {
	check_all redis
}

@test "namespaces: an invalid name is refused, and no store is created" {
	local name

	for name in '' a/b a,b 'a&namespace=b' "$(printf '%065d' 0)"; do
		run -64 dcount next -s "local:store.db?namespace=$name" n
		run -64 on "local:store.db?namespace=$name" dcount next n
		run -64 on "http://127.0.0.1:1?namespace=$name" paxosctl health
	done
	run -1 compgen -G 'store.db*'
}

@test "namespaces: the default local store can have one, also in holdfast.conf" {
	echo 'store = local:?namespace=team' >holdfast.conf
	XDG_CONFIG_HOME=$PWD run -0 dlock --show-store
	[[ $output == local:/*/holdfast/store.db\?namespace=team$'\t'* ]]
}

@test "namespaces: a local store frees the lock of a holder that was killed" {
	use local
	hold "$a"
	kill -KILL "$holder"
	on "$a" dlock --wait 30s job -- true
}

# bats test_tags=ci
@test "namespaces: a copy of a whole store protects the locks, sequences and results of each" {
	use local
	hold "$a"
	run -75 paxosctl copy "$HOLDFAST_STORE" local:new.db
	echo >finish
	wait "$holder"
	on "$a" dcount next n
	run -1 on "$a" once job -- sh -c 'echo run >>runs; test -e fixed'
	paxosctl copy "$HOLDFAST_STORE" local:new.db
	touch fixed
	export HOLDFAST_STORE="local:$PWD/new.db?namespace=team"
	assert_equal "$(dcount next n)" 2
	once job -- sh -c 'echo run >>runs; test -e fixed'
	paxosctl copy --overwrite local:store.db local:new.db
	assert_equal "$(dcount next n)" 3
	once job -- sh -c 'echo run >>runs; test -e fixed'
	assert_file_is runs $'run\nrun'
}
