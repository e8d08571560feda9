# Restarts of Multi-Paxos members whose logs hold more data than their caches and messages do.

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/network
load ../../lib/members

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
		head -c 1000000 /dev/zero |
			paxosctl put --store-timeout 1m "large$number" >/dev/null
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
	paxosctl member add --store-timeout 2m d "http://$net.4:2380"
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
	paxosctl put --store-timeout 1m color blue
	assert_sound
}
