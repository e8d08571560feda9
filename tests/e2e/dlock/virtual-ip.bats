#!/usr/bin/env bats
# Runs examples/virtual-ip.sh in network namespaces. After every test, the kernels' record of
# address changes must show that the two hosts never had the address at the same time.
#
# On a slow host, a short TTL can move the address at any time. The tests therefore make the failure
# permanent, and wait for the only possible outcome. tests/bench/move-address measures the times.

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hosts
load ../../lib/virtual_ip

setup()
{
	setup_directory
	command -v arping >/dev/null || skip 'iputils-arping is not installed'
	start_network
	start_store
	start_service a
	start_service b
	# Without gratuitous ARP, the client would keep sending to the former holder.
	on client sysctl -q net.ipv4.neigh.eth0.base_reachable_time_ms=3600000
}

teardown()
{
	stop_network
	tail -n 20 ./?.log 2>/dev/null || :
}

# Make a the holder and b the standby, and fill the client's ARP cache.
start_both()
{
	start_recipe a
	wait_until 60 is_served_by a
	start_recipe b
	wait_until 60 has_queue 2
}

moves_to()
{
	wait_until 60 is_served_by "$1"
	wait_until 60 has_recorded "$1"
	never_two_holders
}

# Print the process IDs of the two scripts under the lock on a: the parent, and then its child.
holder_pids()
{
	local parent

	parent=$(pgrep -o -s "${recipe_pid[a]}" -f '^[^ ]*bash [^ ]* --hold') &&
		echo "$parent" && pgrep -o -P "$parent" -f -- --hold
}

# signal_holder SIGNAL LINES: signal these lines of holder_pids, and keep a from queuing again.
signal_holder()
{
	wait_until 60 finds_holder
	kill -STOP "${recipe_pid[a]}"
	# shellcheck disable=SC2046 # a list of process IDs
	kill "-$1" $(sed -n "$2p" pids) || :
}

# On a slow host, a may have lost the address already.
finds_holder()
{
	holder_pids >pids || is_served_by b
}

# follow NAME: run the guide of this name.
follow()
{
	mkdir bin
	ln -s "$HOLDFAST_BIN"/* "$HOLDFAST_SOURCE/examples/virtual-ip.sh" bin
	HOLDFAST_BIN=$PWD/bin "$HOLDFAST_SOURCE/dev/run-guide" \
		--host "web1=nsenter -t ${host_pid[a]} -n" \
		--host "web2=nsenter -t ${host_pid[b]} -n" \
		--host "client=nsenter -t ${host_pid[client]} -n" \
		"$HOLDFAST_SOURCE/docs/guide/howto/$1.md"
}

@test "examples: virtual-ip.sh follows a service that crashes, and avoids unhealthy hosts" {
	start_both
	kill -KILL "${service_pid[a]}"
	moves_to b
	kill -KILL "${service_pid[b]}"
	for name in a b; do
		wait_until 60 lacks_address "$name"
	done
	wait_until 60 has_queue 0
	start_service a
	moves_to a
}

@test "virtual-ip: a host whose service fails while it waits never takes the address" {
	start_both
	kill -KILL "${service_pid[b]}"
	wait_until 60 is_served_by a
	address_changes | grep ' b added' >before || :
	kill -TERM "${recipe_pid[a]}"
	wait "${recipe_pid[a]}"
	lacks_address a
	wait_until 60 has_queue 0
	address_changes | grep ' b added' | diff before -
}

@test "virtual-ip: the address moves when the service and its check hang" {
	start_both
	kill -STOP "${service_pid[a]}"
	moves_to b
}

@test "virtual-ip: the address moves when its host vanishes together with the store's leader" {
	lead a
	start_both
	vanish a
	moves_to b
}

@test "virtual-ip: a host that is partitioned from the store gives up the address" {
	start_both
	part a 'b c'
	moves_to b
	heal a
	heal b
	heal c
	kill -KILL "${service_pid[b]}"
	moves_to a
}

@test "virtual-ip: the address moves when either script under the lock is killed or stopped" {
	start_both
	for fault in 'KILL 1' 'KILL 2' 'KILL 1,2' 'STOP 1' 'STOP 2'; do
		# shellcheck disable=SC2086 # two arguments
		signal_holder $fault
		moves_to b
		kill -CONT "${recipe_pid[a]}"
		kill -TERM "${recipe_pid[b]}"
		wait "${recipe_pid[b]}"
		moves_to a
		start_recipe b
		wait_until 60 has_queue 2
	done
}

@test "virtual-ip: the address moves when dlock and the scripts are stopped" {
	start_both
	kill -STOP -- "-${recipe_pid[a]}"
	moves_to b
}

@test "virtual-ip: the kernel removes the address when every process is killed" {
	local guard

	start_both
	# Stop them first, so that none can react to the death of another.
	kill -STOP -- "-${recipe_pid[a]}"
	guard=$(pgrep -P "$(pgrep -d , -s "${recipe_pid[a]}")" -x lease-guard) || :
	kill -KILL -- ${guard:+"$guard"} "-${recipe_pid[a]}"
	moves_to b
}

@test "virtual-ip: a stale address is not duplicated, and is removed at the start" {
	on a ip address add "$VIP/24" dev eth0
	kill -KILL "${service_pid[a]}"
	start_recipe b
	wait_until 60 grep -q 'another host uses it' b.log
	kill -TERM "${recipe_pid[b]}"
	wait "${recipe_pid[b]}"
	start_recipe a
	wait_until 60 lacks_address a
	start_recipe b
	moves_to b
}

@test "virtual-ip: the guide works" {
	follow move-virtual-ip
	never_two_holders
}
