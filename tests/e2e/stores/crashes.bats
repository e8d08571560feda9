#!/usr/bin/env bats
# Clients use keys, a counter, a sequence and locks while they and the server are killed with
# SIGKILL. The histories that they record must be linearizable.
#
#	ROUNDS=50 dev/test/run-bats stores/crashes      run longer
# shellcheck disable=SC2016 # expanded by the shell that the lock guards
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store

teardown()
{
	touch stop
	end_jobs
	any_store_stop
}

# record FILE FIELD...: append an event of this client to a history.
record()
{
	local IFS=$'\t'

	echo "$CLIENT$IFS${*:2}" >>"$1"
}

# call COMMAND...: run a tool, and kill one call in six at a random time. Set $result to its output,
# and $outcome to the type of the event: ok, fail if it claims to have had no effect, or info.
call()
{
	local code=0

	if ((RANDOM % 6 == 0)); then
		set -- timeout --foreground -s KILL "$(printf '0.%03d' $((1 + RANDOM % 60)))" "$@"
	fi
	result=$("$@" 2>>errors) || code=$?
	case $code in
	0) outcome=ok ;;
	1 | 69 | 75) outcome=fail ;;
	120 | 121 | 124 | 137) outcome=info ;;
	*) outcome=info && echo "status $code: $*" >>unexpected ;;
	esac
	last_code=$code
}

use_key()
{
	local key=key$((RANDOM % 2)) value=$CLIENT-$((++serial))

	record keys invoke get "$key"
	call paxosctl get "$key"
	[ "$last_code" != 1 ] || outcome=ok # the key does not exist
	[ "$outcome" = ok ] || result=
	record keys "$outcome" get "$key" "$result"
	if [ -n "$result" ] && ((RANDOM % 2)); then
		record keys invoke cas "$key" "[$result $value]"
		call paxosctl put --if-value "$result" "$key" "$value"
		record keys "$outcome" cas "$key"
	else
		record keys invoke put "$key" "$value"
		call paxosctl put "$key" "$value"
		record keys "$outcome" put "$key"
	fi
}

use_counter()
{
	record counter invoke add total 1
	call dcount incr total
	record counter "$outcome" add total
	record counter invoke read total
	call dcount get total
	[ "$outcome" = ok ] || result=
	record counter "$outcome" read total "$result"
	call dcount next sequence
	[ "$outcome" != ok ] || echo "$result" >>numbers
}

# The command holds a kernel lock, so an overlap gives the unexpected status 99. The store may keep
# the lock of a killed client until it expires, so the names change over time.
use_lock()
{
	local lock=lock$((serial++ / 4))

	call dlock --nonblock "$lock" -- flock --nonblock --conflict-exit-code 99 "$lock" \
		sh -c 'echo "$DLOCK_NAME $DLOCK_TOKEN" >>tokens'
}

# client NUMBER FUNCTION
client()
{
	local CLIENT=$1 serial=0 result outcome last_code

	trap - DEBUG # bats traces every command, which is slow
	until [ -e stop ]; do
		"$2"
	done
}

progress()
{
	echo "$(grep -c $'\tok\t' keys) $(wc -l <numbers) $(wc -l <tokens)"
}

# has_advanced KEYS NUMBERS TOKENS: succeed if all kinds of client have had further successes.
has_advanced()
{
	local keys numbers tokens

	read -r keys numbers tokens < <(progress)
	((keys >= $1 + 20 && numbers >= $2 + 5 && tokens >= $3 + 10))
}

survives_crashes()
{
	local round function pids=()

	any_store_start "$1"
	touch keys counter numbers tokens unexpected
	for function in use_key use_key use_key use_counter use_counter use_lock use_lock; do
		client "${#pids[@]}" "$function" 3>&- &
		pids+=("$!")
	done
	for round in $(seq 0 "${ROUNDS:-2}"); do
		[ "$round" = 0 ] || any_store_crash
		# shellcheck disable=SC2046 # three numbers
		wait_until 120 has_advanced $(progress) || fail "$(sort errors | uniq -c)"
	done
	touch stop
	wait "${pids[@]}"

	[ ! -s unexpected ] || fail "$(cat unexpected; sort errors | uniq -c)"
	lincheck --model kv keys
	lincheck --model counter counter
	assert_equal "$(sort numbers | uniq -d)" ''
	awk '$2 <= last[$1] { print "token out of order:", $0; exit 1 } { last[$1] = $2 }' tokens

	# The check can fail: a read of a value that was overwritten long ago is rejected.
	grep -m 1 $'\tok\tget\tkey0\t.' keys |
		awk -F '\t' '{ print "x\tinvoke\tput\tkey0\tnew\nx\tok\tput\tkey0"
			print "x\tinvoke\tget\tkey0\nx\tok\tget\tkey0\t" $5 }' | cat keys - >altered
	run -1 lincheck --model kv altered
}

@test "stores: a local store stays linearizable while clients are killed" {
	survives_crashes local
}

@test "stores: PostgreSQL stays linearizable while clients and the server are killed" {
	survives_crashes postgres
}

@test "stores: PostgreSQL behind PgBouncer stays linearizable while both ends are killed" {
	survives_crashes pgbouncer
}

@test "stores: Redis stays linearizable while clients and the server are killed" {
	survives_crashes redis
}
