#!/usr/bin/env bats
# Runs examples/virtual-ip.sh in network namespaces. After every test, the kernels' record of
# address changes must show that the two hosts never had the address at the same time.
#
# The timeouts are long unless a test waits for one. On a slow host, a short timeout can move the
# address at any time, so those tests make the failure permanent and wait for the only possible
# outcome. tests/bench/move-address measures the times.
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hosts
load ../../lib/postgres
load ../../lib/virtual_ip

setup()
{
	setup_directory
	needs_program arping
	export TTL=30 CHECK_TIMEOUT=30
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
	postgres_stop
	tail -n 20 ./?.log 2>/dev/null || :
}

# wrap PROGRAM CODE: make later calls of PROGRAM run this shell code first.
wrap()
{
	mkdir -p wrappers
	printf '#!/bin/sh\n%s\nexec %s "$@"\n' "$2" "$(command -v "$1")" >"wrappers/$1"
	chmod +x "wrappers/$1"
	PATH=$PWD/wrappers:$PATH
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
	kill -STOP "${recipe_pid[a]}"
	wait_until 60 finds_holder
	# shellcheck disable=SC2046 # a list of process IDs
	kill "-$1" $(sed -n "$2p" pids) || :
}

# On a slow host, a may have lost the address already.
finds_holder()
{
	holder_pids >pids || is_served_by b
}

# survives FAULT...: apply each fault with signal_holder, and move the address back in between.
survives()
{
	local fault

	start_recipe a
	for fault; do
		moves_to a
		start_recipe b
		wait_until 60 has_queue 2
		# shellcheck disable=SC2086 # two arguments
		signal_holder $fault
		moves_to b
		kill -CONT "${recipe_pid[a]}"
		kill -TERM "${recipe_pid[b]}"
		wait "${recipe_pid[b]}"
	done
}

# follow NAME: run the guide of this name, with the store in a configuration file.
follow()
{
	local settings="env TTL=$TTL CHECK_TIMEOUT=$CHECK_TIMEOUT XDG_CONFIG_HOME=$PWD/config"

	mkdir bin config
	echo "store = $HOLDFAST_STORE" >config/holdfast.conf
	ln -s "$HOLDFAST_BIN"/* "$VIP_RECIPE" bin
	HOLDFAST_BIN=$PWD/bin env -u HOLDFAST_STORE "$HOLDFAST_SOURCE/dev/test/run-guide" \
		--host "web1=$settings nsenter -t ${host_pid[a]} -n" \
		--host "web2=$settings nsenter -t ${host_pid[b]} -n" \
		--host "client=nsenter -t ${host_pid[client]} -n" \
		"$HOLDFAST_SOURCE/tests/transcripts/$1.md"
}

@test "examples: virtual-ip.sh follows a service that crashes, and avoids unhealthy hosts" {
	start_both
	kill -KILL "${service_pid[a]}"
	moves_to b
	grep 'the health check failed: status [0-9]*: curl: ' a.log
	kill -KILL "${service_pid[b]}"
	for name in a b; do
		wait_until 60 lacks_address "$name"
	done
	wait_until 60 has_queue 0
	start_service a
	moves_to a
}

@test "virtual-ip: a host whose service fails while it waits never takes the address" {
	# A release that outlasts the timeout of an interrupted read must not crash bash.
	wrap ip 'case $* in *flush*) timeout 0.15 tail -f /dev/null || : ;; esac'
	start_both
	kill -KILL "${service_pid[b]}"
	wait_until 60 is_served_by a
	address_changes | grep ' b added' >before || :
	kill -TERM "${recipe_pid[a]}"
	wait "${recipe_pid[a]}"
	lacks_address a
	run -1 grep Segmentation a.log
	wait_until 60 has_queue 0
	address_changes | grep ' b added' | diff before -
}

@test "virtual-ip: the address moves when the service and its check hang" {
	# The inner timeout has its own process group, so it outlives the check.
	VIP_CHECK="timeout 600 $VIP_CHECK" TTL=10 CHECK_TIMEOUT=2 start_both
	kill -STOP "${service_pid[a]}"
	moves_to b
}

@test "virtual-ip: the address moves when its host vanishes together with the store's leader" {
	lead a
	TTL=3 start_both
	vanish a
	moves_to b
}

# bats test_tags=ci
@test "virtual-ip: a host that is partitioned from the store gives up the address" {
	TTL=3 start_both
	part a 'b c'
	moves_to b
	heal a
	heal b
	heal c
	kill -KILL "${service_pid[b]}"
	moves_to a
}

# bats test_tags=ci
@test "virtual-ip: the address moves when either script under the lock is killed" {
	survives 'KILL 1' 'KILL 2'
}

# bats test_tags=ci
@test "virtual-ip: the address moves when either script is stopped, or both are killed" {
	TTL=3 CHECK_TIMEOUT=2 survives 'STOP 1' 'STOP 2' 'KILL 1,2'
}

# bats test_tags=ci
@test "virtual-ip: the address moves when dlock and the scripts are stopped" {
	TTL=3 start_both
	kill -STOP -- "-${recipe_pid[a]}"
	moves_to b
}

# bats test_tags=ci
@test "virtual-ip: the kernel removes the address when every process is killed" {
	local guard

	TTL=3 start_both
	# Stop them first, so that none can react to the death of another.
	kill -STOP -- "-${recipe_pid[a]}"
	guard=$(pgrep -P "$(pgrep -d , -s "${recipe_pid[a]}")" -x lease-guard) || :
	kill -KILL -- ${guard:+"$guard"} "-${recipe_pid[a]}"
	moves_to b
}

# bats test_tags=ci
@test "virtual-ip: an address that was configured by other means is not duplicated or removed" {
	for lifetime in forever 3600; do
		on a ip address replace "$VIP/24" dev eth0 valid_lft $lifetime preferred_lft 60
		CHECK=true run -64 on a timeout 60 "$VIP_RECIPE" "$VIP" eth0
		has_address a
	done
	start_recipe b
	wait_until 60 grep -q 'another host uses it' b.log
	on a ip address del "$VIP/24" dev eth0
	moves_to b
}

@test "virtual-ip: a refused certificate is retried, and a release spares the rest of the subnet" {
	# shellcheck disable=SC2016 # the wrapper expands it
	wrap dlock '[ "$1" = --show-store ] || ! mkdir refused 2>/dev/null || exit 77'
	VIP=10.5.0.100 start_recipe a
	VIP=10.5.0.100 wait_until 60 has_address a
	on a ip address add 10.5.0.1/24 dev eth0
	kill -TERM "${recipe_pid[a]}"
	wait "${recipe_pid[a]}"
	VIP=10.5.0.100 lacks_address a
	VIP=10.5.0.1 has_address a
}

# bats test_tags=ci
@test "virtual-ip: the check sees neither its own text nor the password, and is logged once" {
	# shellcheck disable=SC2016 # the check expands it
	HOLDFAST_USER=name:secret start_recipe a \
		'echo >>runs; echo "user=$HOLDFAST_USER." >&2; pgrep -s 0 -f no-such-service'
	wait_until 60 awk 'END { exit NR < 3 }' runs
	# ip also prints an error for each entry of the host's /run/netns that is not mounted here.
	run -0 grep '^virtual-ip:' a.log
	[ "$output" = "virtual-ip: $VIP: the health check failed: status 1: user=." ]
}

@test "virtual-ip: a database can be the store, but a local file cannot" {
	HOLDFAST_STORE=local:$PWD/store CHECK=true run -64 on a timeout 60 "$VIP_RECIPE" "$VIP" eth0
	# The store is accepted, so the script proceeds to the missing interface.
	HOLDFAST_STORE=valkey://10.0.0.3 CHECK=true run -71 on a "$VIP_RECIPE" "$VIP" missing
	postgres_start
	# The server's Unix socket is accessible from every network namespace.
	port=$(<"$POSTGRES_DIR/primary.port")
	HOLDFAST_STORE="postgres://app@/app?host=$POSTGRES_DIR&port=$port"
	start_both
	kill -KILL "${service_pid[a]}"
	moves_to b
}

# bats test_tags=ci
@test "virtual-ip: rc.10's guide works" {
	follow rc.10/move-virtual-ip
	never_two_holders
}
