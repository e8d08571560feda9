# Restarts of Multi-Paxos members whose logs hold more data than their caches and messages do.

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/network
load ../../lib/members
load ../../lib/metrics

setup()
{
	setup_directory
}

teardown()
{
	stop_cluster
	stop_members
}

# put_megabytes COUNT: write that many values of 1 MB.
put_megabytes()
{
	local number

	for number in $(seq "$1"); do
		head -c 1000000 /dev/zero | paxosctl put -t 1m "large$number" >/dev/null
	done
}

restart_three()
{
	stop_member a
	stop_member b
	stop_member c
	launch a 1
	launch b 2
	launch c 3
}

# bats test_tags=slow,ci
@test "restarts: a cluster starts again after large values and a change of members" {
	launch_three --protocol paxos
	wait_until 120 paxosctl put color red
	put_megabytes 10
	restart_three
	paxosctl member add -t 2m d "http://$net.4:2380"
	put_megabytes 10
	restart_three
	reads "$HOLDFAST_STORE" color red
}

has_started()
{
	(($(grep -c ' ready ' log) >= $1))
}

# bats test_tags=slow
@test "restarts: a cluster on slow links elects a leader after large values" {
	local name

	start_network --protocol paxos
	wait_until 120 paxosctl put color red
	put_megabytes 25
	network cut '*' '*'
	for name in n1 n2 n3; do
		signal_member KILL "$name"
	done
	wait_until 120 has_started 6
	network slow '*' '*' 2500000 0 0
	network heal '*' '*'
	paxosctl put -t 1m color blue
	assert_sound
}

# latest_snapshot NAME: print the file name of the member's latest snapshot, or fail if it has none.
latest_snapshot()
{
	compgen -G "$1.paxosd/snapshot.*[0-9a-f]" | sed 's,.*/,,' | sort | tail -n 1 | grep .
}

# Write a megabyte, and succeed if this member has a newer snapshot than e.
has_newer_snapshot()
{
	put_megabytes 1 && [[ $(latest_snapshot "$1") > $(latest_snapshot e) ]]
}

have_published_client_urls()
{
	(($(paxosctl member -t 1m | grep -c :2379) >= $1))
}

# Write a value, and succeed if e has logged it or an earlier attempt.
is_new_entry_logged()
{
	paxosctl put -t 1m color ultramarine && grep -rq ultramarine e.paxosd/log
}

# bats test_tags=slow
@test "restarts: a new member starts again after it has received new entries before older ones" {
	local host names=(a b c d) name options snapshot

	choose_net
	options=(--protocol paxos --cluster "$(list_of a b c d e)")
	export HOLDFAST_STORE=http://$net.1:2379
	launch e 5 "${options[@]}" # only to create its directory
	stop_member e
	for host in 1 2 3 4; do
		launch "${names[host - 1]}" "$host" "${options[@]}"
	done
	# A member accepts only entries within 1,024 positions of its state, and each published URL
	# fills that many. So e gets a later snapshot, as if it had crashed just after receiving it.
	wait_until 120 have_published_client_urls 4
	put_megabytes 35
	wait_until 120 latest_snapshot a
	cp "a.paxosd/$(latest_snapshot a)" e.paxosd
	put_megabytes 30
	for name in "${names[@]}"; do
		wait_until 120 has_newer_snapshot "$name"
	done
	put_megabytes 10

	# After a restart, a leader must send e a snapshot. Block the file that receives it.
	for name in "${names[@]}"; do
		stop_member "$name"
	done
	for snapshot in [a-d].paxosd/snapshot.*[0-9a-f]; do
		mkdir -p "e.paxosd/${snapshot#*/}.part"
	done
	for host in 1 2 3 4; do
		launch "${names[host - 1]}" "$host"
	done
	launch e 5
	wait_until 120 metric_exceeds "http://$net.5:2379" paxosd_snapshot_failures_total 0
	# The leader sends new entries at once, but the older values only after the snapshot.
	wait_until 120 is_new_entry_logged
	rmdir e.paxosd/snapshot.*.part
	reads "http://$net.5:2379" color ultramarine

	stop_member e
	launch e 5
	reads "http://$net.5:2379" color ultramarine
}
