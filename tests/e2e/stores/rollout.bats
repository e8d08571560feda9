#!/usr/bin/env bats
# Rollouts with dlock --stop-on-failure, while commands, clients and servers fail at random. The
# commands record which hosts are down, and the statuses and displayed states must agree with that.
#
#	ROUNDS=50 SEED=1 dev/test/run-bats stores/rollout      run longer
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run and by the helpers, in the same shell
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/lock
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store

teardown()
{
	end_jobs
	any_store_stop
}

# ./restart HOST FATE: take a host down, and bring it up again unless FATE interferes.
write_restart()
{
	cat >restart <<-'END'
		#!/bin/sh
		echo "down $1" >>record
		trap 'exit 0' TERM
		case $2 in
		ok) echo "up $1" >>record; exit ;;
		fail) exit 1 ;;
		term) kill -TERM "$(cat "$1.pid")" ;;
		kill) kill -KILL "$(cat "$1.pid")" ;;
		break) dlock break --store-timeout 60s --if-token "$DLOCK_TOKEN" "$DLOCK_NAME" & ;;
		revoke) paxosctl lease revoke --store-timeout 60s "$DLOCK_LEASE" ;;
		esac
		timeout 20 tail -f --pid=$$ /dev/null &
		wait "$!"
		exit 1
	END
	chmod +x restart
	for host in 0 1 2 3 4 5; do
		ln -s restart $host # a failure is listed with the name of its program
	done
}

# start_host HOST SLOTS: start dlock with a random fate. One in eight is also killed at some time.
start_host()
{
	local -a faults=(fail term kill break revoke) signals=(TERM KILL) killer=()
	local fate=ok delay

	((RANDOM % 4)) || fate=${faults[RANDOM % 5]}
	printf -v delay '0.%03d' $((1 + RANDOM % 100))
	((RANDOM % 8)) || killer=(timeout --foreground -s "${signals[RANDOM % 2]}" "$delay")
	"${killer[@]}" sh -c 'echo "$$" >"$0.pid"; exec "$@"' "$1" \
		dlock -T 3s -w 100s -E 0 --slots "$2" --stop-on-failure "$k" -- \
		"./$1" "$1" "$fate" 2>"$1.err" 3>&- &
}

down_hosts()
{
	awk '{ state[$2] = $1 } END { for (h in state) if (state[h] == "down") print h }' record |
		sort
}

# check_host HOST STATUS: compare the status of its dlock with the record and the failures shown.
check_host()
{
	if [[ $2 = 0 && ! -s $1.err ]]; then
		grep -qx "up $1" record && ! grep -qx "$1" failed
	elif [[ $2 = 123 || $2 = 69 ]]; then
		! grep -qx "down $1" record
	fi
}

rollout()
{
	local slots=$((1 + RANDOM % 3)) host pids=() statuses=()

	: >record
	for host in 0 1 2 3 4 5; do
		start_host "$host" "$slots"
		pids+=($!)
	done
	((RANDOM % 3)) || any_store_crash
	for host in "${!pids[@]}"; do
		statuses[host]=0
		wait "${pids[host]}" || statuses[host]=$?
	done
	wait_until 60 places_are 0
	dlock list --store-timeout 60s -j "$k" | jq -r .command | sort >failed
	echo "slots: $slots; statuses: ${statuses[*]}; failed: $(paste -s failed)"
	paste -s record

	awk -v slots="$slots" '(down += $1 == "down" ? 1 : -1) > slots { exit 1 }' record
	assert_equal "$(down_hosts | comm -23 - failed)" ''
	for host in "${!pids[@]}"; do
		check_host "$host" "${statuses[host]}" || fail "host $host: $(cat "$host.err")"
	done
	if [ -s failed ]; then
		run -123 dlock --store-timeout 60s -n -E 0 --slots "$slots" "$k" -- true
		dlock break --store-timeout 60s "$k"
	fi
	dlock --store-timeout 60s -T 60s -n --slots "$slots" "$k" -- true
}

random_rollouts()
{
	local seed=${SEED:-1}

	any_store_start "$1"
	dlock --store-timeout 60s -T 60s "$k" -- true
	write_restart
	echo "SEED=$seed"
	RANDOM=$seed
	for _ in $(seq "${ROUNDS:-3}"); do
		rollout
	done
}

@test "rollout: random failures halt it on a local store" {
	random_rollouts local
}

@test "rollout: random failures halt it on paxosd" {
	random_rollouts paxosd
}

@test "rollout: random failures halt it on PostgreSQL" {
	random_rollouts postgres
}

@test "rollout: random failures halt it on Redis" {
	random_rollouts redis
}

# forgotten_holder COMMAND...: take a slot that only the primary knows of, and fail over.
forgotten_holder()
{
	dlock -T 30s --slots 1 --stop-on-failure "$k" -- \
		sh -c 'touch held; exec tail -f /dev/null' 3>&- &
	holder=$!
	wait_until 60 test -e held
	kill -STOP "$holder"
	"$@"
	run -69 dlock who --store-timeout 60s "$k"
	kill -CONT "$holder"
	assert_job_status "$holder" 121
	assert_equal "$(dlock who --store-timeout 60s "$k" | cut -f 2,5)" "failed"$'\t'"$holder"
}

promote_standby()
{
	postgres_kill
	postgres_resume standby
	postgres_promote standby
}

@test "rollout: a holder that a failover of PostgreSQL has forgotten still halts it" {
	any_store_start postgres
	postgres_add_standby standby
	HOLDFAST_STORE=$(postgres_url primary standby)
	export HOLDFAST_STORE
	paxosctl failover-wait --store-timeout 60s 1h
	postgres_catch_up standby
	postgres_shut_down standby
	forgotten_holder promote_standby
	postgres_sql 'UPDATE holdfast.head SET recovery_end = now()' standby
	run -123 dlock --store-timeout 60s --slots 1 "$k" -- true
}

@test "rollout: a holder that Redis has forgotten still halts it" {
	any_store_start redis
	forgotten_holder redis_cli primary flushall
	redis_cli primary hset '{holdfast}:head' recovery_end_ms 0
	run -123 dlock --store-timeout 60s --slots 1 "$k" -- true
}
