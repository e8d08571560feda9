#!/usr/bin/env bats
# A member needs about as much memory as its peers, however it has obtained the store.
# shellcheck disable=SC2154 # set by the libraries
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/members

teardown()
{
	stop_members
}

resident_kib()
{
	local pid=pid_$1

	awk '$1 == "VmRSS:" { print $2 }' "/proc/${!pid}/status"
}

is_as_small_as_a()
{
	(($(resident_kib "$1") * 10 <= $(resident_kib a) * 11))
}

# put_values PREFIX MEGABYTES: write values of 10 KB, in transactions of 1 MB.
put_values()
{
	local batch

	for ((batch = 0; batch < $2; batch++)); do
		awk -v prefix="$1/$batch" 'BEGIN {
			for (value = "v"; length(value) < 10000; )
				value = value "0123456789"
			for (i = 0; i < 100; i++)
				print "put", prefix "/" i, value
		}' | paxosctl txn --store-timeout 1m >/dev/null
	done
}

# assert_c_is_small: wait until c has all keys, and compare its memory with that of a.
assert_c_is_small()
{
	paxosctl put --store-timeout 1m last "$((++round))"
	wait_until 120 reads "http://$net.3:2379" last "$round"
	wait_until 20 is_as_small_as_a c || fail "a: $(resident_kib a), c: $(resident_kib c) KiB"
}

@test "paxosd: a member keeps no extra memory after it joins, restarts or catches up" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	choose_net
	export HOLDFAST_STORE=http://$net.1:2379
	launch a 1 --cluster "$(list_of a b)"
	launch b 2 --cluster "$(list_of a b)"
	put_values first 60
	paxosctl member add --store-timeout 2m c "http://$net.3:2380"
	launch_joining c 3
	assert_c_is_small

	stop_member c
	launch c 3
	assert_c_is_small

	# Two more snapshots remove the log that c lacks, so its store is replaced.
	stop_member c
	put_values second 120
	launch c 3
	assert_c_is_small
}
