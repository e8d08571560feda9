#!/usr/bin/env bats
# Twenty clients compete for three locks while the store's leaders are killed and paused. The
# history must show one holder at a time, with increasing fencing tokens.
#
#	ROUNDS=100 FAULTS=200 dev/test/run-bats dlock/chaos      run longer
# shellcheck disable=SC2016 # expanded by the shell that the lock guards
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/faults

teardown()
{
	stop_cluster
}

# client NUMBER ROUNDS: take locks, and append each call and return to the history. A client that
# loses a lock records the release while it still holds the lock.
client()
{
	local lock round code

	export CLIENT=$1
	for round in $(seq 1 "$2"); do
		lock=lock$(((CLIENT + round) % 3))
		printf '%s\tinvoke\tacquire\t%s\n' "$CLIENT" "$lock" >>history
		code=0
		dlock --store-timeout 30s "$lock" -- sh -c '
			say() { printf "$CLIENT\t$1\t$2\t$DLOCK_NAME\t$3\n" >>history; }
			trap "say invoke release; exit 1" TERM
			say ok acquire "$DLOCK_TOKEN"
			say invoke release' 2>>errors || code=$?
		case $code in
		0 | 1 | 121) printf '%s\tok\trelease\t%s\n' "$CLIENT" "$lock" >>history ;;
		*) printf '%s\tfail\tacquire\t%s\n' "$CLIENT" "$lock" >>history ;;
		esac
	done
}

held_more_than()
{
	assert_compare "$(grep -c ok history)" -gt "$1"
}

@test "dlock: locks stay exclusive and tokens increase while leaders crash or pause" {
	local number leader pids='' rounds=${ROUNDS:-4}

	[ "$HOLDFAST_MODE" = release ] || rounds=2 # sanitizer builds are slow
	start_cluster
	for number in $(seq 1 20); do
		client "$number" "$rounds" &
		pids="$pids $!"
	done
	wait_until 120 held_more_than 30
	signal_member KILL "$(cluster_leader)"
	wait_until 120 held_more_than 60
	leader=$(cluster_leader)
	signal_member STOP "$leader"
	wait_until 120 eval '[ "$(cluster_leader)" != "$leader" ]'
	signal_member CONT "$leader"
	for number in $pids; do
		wait "$number"
	done
	run_tool lincheck --model lock history
	assert_status 0
	assert_sound
	# Clients must not give up because there is no leader.
	[ "$(grep -c $'ok\tacquire' history)" -ge $((rounds * 18)) ] ||
		fail "$(sort errors | uniq -c)"
	sed 's/\(acquire\t[^\t]*\t\)[0-9]*$/\17/' history >altered
	run -1 lincheck --model lock altered
}

@test "dlock: on three members, a lock stays exclusive whichever holder process is signaled" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	PATH=$HOLDFAST_BUILD/tests/lib:$PATH
	start_cluster
	some_faults "${FAULTS:-20}"
	assert_sound
}
