#!/usr/bin/env bats
# Runs clusters whose disks hang, fill up or are rolled back, in real time. `make test-long`
# runs this file.
#
# An operator stops every member that `paxosctl health --without` allows to be stopped. The test
# knows which members are faulty, and requires that the operator never causes an outage and is never
# refused a stop that is safe. SEED repeats a run.
# shellcheck disable=SC2154 # status, net, leading and the pids are set elsewhere

bats_require_minimum_version 1.5.0
load ../lib/common
load ../lib/cluster
load ../lib/members

# The time within which paxosd(1) promises to notice a fault, and a margin.
DETECTION_MS=$((4000 + 1000))

has_passed()
{
	((${EPOCHREALTIME/./} >= $1))
}

# let_pass MILLISECONDS: these tests check promises about real time, so they cannot wait for a fact.
let_pass()
{
	wait_until 120 has_passed $((${EPOCHREALTIME/./} + $1 * 1000))
}

# --- Faults. To add one, list it here and define inject_FAULT NAME and repair_FAULT NAME.
# A faulty member may keep running or exit. It is stopped before its repair, and started after it.

FAULTS=(stall full_disk rollback)

inject_stall()
{
	touch "$1.hung"
}

repair_stall()
{
	rm "$1.hung"
}

inject_full_disk()
{
	cat /dev/zero >"$1.disk/filler" 2>/dev/null || true
}

repair_full_disk()
{
	rm "$1.disk/filler"
}

# Copy the member's directory, and outdate the copy. This needs a cluster without faults.
prepare_rollback()
{
	end_member "$1"
	cp -a "$1.disk/data" "$1.copy"
	start_member "$1"
	leave_evidence "$1.disk/data" "http://$net.$(host_of "$1"):2379"
	wait_until 120 paxosctl health
}

# At least one peer is sound in every round, so the member must be refused.
inject_rollback()
{
	stop_member "$1"
	rm -r "$1.disk/data"
	mv "$1.copy" "$1.disk/data"
	start_member "$1"
	ended "$1"
	[ "$status" = 77 ] || fail "status $status" "$(cat "$1.log")"
	grep -q 'rolled back to an old copy' "$1.log"
}

# Replace the member as docs/guide/recover-cluster.md describes. This needs a quorum.
repair_rollback()
{
	local replacing

	rm -rf "$1.disk/data" row
	paxosctl member replace --store-timeout 2m "$1" >row 3>&- 4>&- &
	replacing=$!
	wait_until 120 test -s row
	start_member "$1" --cluster "$(list_of "${members[@]}")"
	wait "$replacing"
}

# --- The cluster

setup()
{
	setup_directory
	compile_preload hung_disk
	RANDOM=${SEED:=1}
	echo "SEED=$SEED"
}

teardown()
{
	touch finished
	destroy_cluster
}

host_of()
{
	tr a-e 1-5 <<<"$1"
}

# start_member NAME [OPTION...]: the member keeps its data in NAME.disk/data.
start_member()
{
	LD_PRELOAD=$PWD/hung_disk.so HUNG_DISK=$PWD/$1.hung \
		launch_as_is "$1" "$(host_of "$1")" --data "$1.disk/data" "${@:2}"
}

# create_cluster PROTOCOL NAME...: give each member a file system of its own, and set $members.
create_cluster()
{
	local protocol=$1 name host=0

	members=("${@:2}")
	choose_net
	export HOLDFAST_STORE=
	for name in "${members[@]}"; do
		mkdir -p "$name.disk"
		mount -t tmpfs -o size=256m none "$name.disk" || skip_denied mounts
		start_member "$name" --cluster "$(list_of "${members[@]}")" --protocol "$protocol" \
			--quota 64M --new
		HOLDFAST_STORE+=${HOLDFAST_STORE:+,}http://$net.$((++host)):2379
	done
	wait_until 120 paxosctl health
}

destroy_cluster()
{
	local disk

	rm -f ./*.hung
	stop_members
	for disk in ./*.disk; do
		! mountpoint -q "$disk" || umount --lazy "$disk"
	done
}

is_running()
{
	local pid=pid_$1

	! is_gone "${!pid}"
}

# --- The operator

# can_spare NAME: succeed if a majority of the members are sound and running, not counting NAME.
can_spare()
{
	local name count=0

	for name in "${members[@]}"; do
		if [ "$name" != "$1" ] && [ -z "${fault[$name]:-}" ] && is_running "$name"; then
			((++count))
		fi
	done
	((count > ${#members[@]} / 2))
}

# consider NAME: ask whether the member may be stopped, and stop it if so.
consider()
{
	if can_spare "$1"; then
		wait_until 60 paxosctl health --store-timeout 1s --without "$1"
	elif paxosctl health --store-timeout 1s --without "$1"; then
		fail "$1 may be stopped, but the cluster needs it"
		return 1
	else
		((++refusals))
		return 0
	fi
	echo "stopping $1"
	((++stops))
	# A member with a stalled disk cannot finish an orderly shutdown.
	if [ -n "${fault[$1]:-}" ]; then
		stop_member "$1"
	else
		end_member "$1"
	fi
	assert_available
}

# Write more than a member with a full disk has preallocated, and require that every write succeeds.
# Such a member exits, which may leave the outcome of one write unknown.
assert_available()
{
	local exits

	exits=$(printf '%s\n' "${fault[@]}" | grep -c full_disk) || true
	wait_until 20 paxosctl put --store-timeout 2s probe yes
	for _ in {1..20}; do
		until paxosctl put --store-timeout 10s bulk <large >/dev/null; do
			(($? == 120 && exits-- > 0))
		done
	done
}

# Choose faults for up to a majority of the members, which is more than the cluster tolerates. Only
# a minority is rolled back, because the others must be able to replace it.
choose_faults()
{
	local count name kind spare=$((${#members[@]} / 2))

	for ((count = RANDOM % (${#members[@]} / 2 + 1) + RANDOM % 2; count > 0; count--)); do
		name=${members[RANDOM % ${#members[@]}]}
		kind=${FAULTS[RANDOM % ${#FAULTS[@]}]}
		[ -z "${fault[$name]:-}" ] || continue
		[ "$kind" != rollback ] || ((spare-- > 0)) || continue
		fault[$name]=$kind
	done
}

inject_faults()
{
	local name

	choose_faults
	for name in "${!fault[@]}"; do
		[ "${fault[$name]}" != rollback ] || prepare_rollback "$name"
	done
	for name in "${!fault[@]}"; do
		echo "$name: ${fault[$name]}"
		"inject_${fault[$name]}" "$name"
	done
}

repair_cluster()
{
	local name lost=()

	for name in "${members[@]}"; do
		if [ "${fault[$name]:-}" = rollback ]; then
			lost+=("$name")
			continue
		elif [ -n "${fault[$name]:-}" ]; then
			! is_running "$name" || stop_member "$name"
			"repair_${fault[$name]}" "$name"
		fi
		is_running "$name" || start_member "$name"
	done
	for name in "${lost[@]}"; do
		repair_rollback "$name"
	done
	wait_until 120 paxosctl health
}

play_round()
{
	local first=$RANDOM i name
	local -A fault=()

	inject_faults
	let_pass "$DETECTION_MS"
	for i in "${!members[@]}"; do
		name=${members[(first + i) % ${#members[@]}]}
		! is_running "$name" || consider "$name"
	done
	repair_cluster
}

# operate NAME...: play rounds on a cluster of these members, with each protocol.
operate()
{
	local protocol round stops=0 refusals=0

	head -c 1000000 /dev/urandom >large
	for protocol in $(protocols); do
		create_cluster "$protocol" "$@"
		for ((round = 1; round <= ${OPERATOR_ROUNDS:-6}; round++)); do
			echo "$protocol, round $round"
			play_round
		done
		destroy_cluster
	done
	echo "# $stops stops, $refusals refusals" >&3
	((stops > 0 && refusals > 0))
}

@test "operator: stopping what health allows never causes an outage of three members" {
	operate a b c
}

@test "operator: stopping what health allows never causes an outage of five members" {
	operate a b c d e
}

# --- Jobs

# jobs_survive COMMAND...: run COMMAND on the member to which eight lock holders are connected. The
# holders renew their leases at different times, and other clients keep the log busy.
jobs_survive()
{
	local job holders=() load

	rm -f finished holds.*
	wait_until 120 find_leader
	paxosctl bench put --clients 8 --rate 200 --duration 1h --no-progress >/dev/null 2>&1 3>&- &
	load=$!
	for job in {1..8}; do
		dlock --ttl 5s "job$job" -- bash -c "$(declare -f wait_until)
			touch holds.$job; wait_until 600 test -e finished" 3>&- &
		holders+=("$!")
		wait_until 60 test -e "holds.$job"
		let_pass 200
	done
	"$@" "$leading"
	let_pass $((DETECTION_MS + 5000)) # the stall is handled, and every lease is due again
	touch finished
	for job in "${holders[@]}"; do
		assert_job_status "$job" 0
	done
	kill "$load"
	repair_stall "$leading"
	wait_until 120 paxosctl health
}

stall_then_move()
{
	inject_stall "$1"
	# The stalled member cannot confirm the transfer.
	paxosctl move-leader --store-timeout 1s || true
}

move_then_stall()
{
	paxosctl move-leader
	inject_stall "$1"
}

@test "operator: jobs under dlock --ttl 5s survive a stalled leader or follower" {
	local protocol scenario

	for protocol in $(protocols); do
		create_cluster "$protocol" a b c
		for scenario in inject_stall stall_then_move move_then_stall; do
			echo "$protocol: $scenario"
			jobs_survive "$scenario"
		done
		destroy_cluster
	done
}
