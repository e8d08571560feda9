#!/usr/bin/env bats
# The verbs that list keys must list all of them, even if one request cannot return that many.
#
#	LISTING_KEYS=100000 dev/test/run-bats tests/e2e/stores/listing.bats    as in make test-long
#
# By default, only Redis gets enough keys to exceed a request, because its limit is the lowest.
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

# fill COUNT PREFIX SUFFIX VALUE
fill()
{
	"$HOLDFAST_BUILD/tests/lib/fill_store" "$HOLDFAST_STORE" "$@"
}

# lists COUNT COMMAND...: add to the file "failures" unless COMMAND prints COUNT different lines.
lists()
{
	timeout 5m "${@:2}" >listed 2>>failures && [ "$(wc -l <listed)" = "$1" ] &&
		[ "$(sort -u listed | wc -l)" = "$1" ] ||
		echo "${*:2}: status $?, $(wc -l <listed) of $1 lines" >>failures
}

# check_listings KIND DEFAULT-COUNT
check_listings()
{
	local count=${LISTING_KEYS:-$2}

	any_store_start "$1"
	once template -- true
	fill "$count" holdfast/once/ '' "$(paxosctl get holdfast/once/template)"
	compile_preload old_clock
	touch old
	OLD_CLOCK=$PWD/old LD_PRELOAD=$PWD/old_clock.so once the-last-key -- true
	lists $((count + 2)) once list --store-timeout 1m
	lists 1 once gc --store-timeout 1m --older 59m

	fill "$count" holdfast/count/ '' 1
	lists "$count" dcount list --store-timeout 1m
	lists "$count" paxosctl get --store-timeout 1m --prefix holdfast/count/
	lists "$count" paxosctl get --store-timeout 1m --prefix --keys-only holdfast/count/
	lists "$count" paxosctl watch --store-timeout 1m --prefix --now --count "$count" \
		holdfast/count/

	fill "$count" holdfast/lock/ $'\t0000000000000001' $'0\t0\t1\thost\t1\t1\tcommand'
	lists "$count" dlock list --store-timeout 1m

	if [ "$1" != local ]; then # tpc-coord refuses a local store
		fill "$count" holdfast/tpc/decided/tpc.0000000000000001.1.1.1.0. '' commit
		lists "$count" tpc-coord list --all --store "$HOLDFAST_STORE"
	fi
	[ ! -s failures ] || fail "$(cat failures)"
}

@test "listing: every verb lists all keys of a local store" {
	check_listings local 100
}

@test "listing: every verb lists all keys of paxosd" {
	check_listings paxosd 100
}

@test "listing: every verb lists all keys of etcd" {
	stores | grep -qx etcd || skip 'needs etcd and a release build'
	check_listings etcd 100
}

@test "listing: every verb lists all keys of PostgreSQL" {
	check_listings postgres 100
}

@test "listing: every verb lists all keys of Redis" {
	check_listings redis 26000
}

@test "listing: large values may follow small ones" {
	any_store_start redis
	fill 100 k/a '' small
	fill 6000 k/b '' "$(printf %08000d 0)"
	lists 6100 paxosctl get --store-timeout 1m --prefix k/
	[ ! -s failures ] || fail "$(cat failures)"
}
