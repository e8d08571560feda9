#!/usr/bin/env bats
# The store `kubernetes:` on a real API server, under faults. The commands write their tokens to a
# log, in which a token that falls reveals two holders. both_stores.bash describes how to run
# dlock's own tests on this store.
# Takes long: starts first.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run, in the same shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/lock
load ../../lib/kubernetes_store

setup_file()
{
	kubernetes_setup_file
}

teardown_file()
{
	apiserver_stop
}

teardown()
{
	end_jobs
}

# lease METHOD [JSON]: send a request for the store's Lease as the administrator.
lease()
{
	apiserver_request "$1" "$APISERVER_LEASES/$kubernetes_store" "${@:2}"
}

# start_proxy NAME [OPTION...]: start apiserver_proxy.py, and set `proxied` to the store behind it.
start_proxy()
{
	"$HOLDFAST_SOURCE/tests/lib/servers/apiserver_proxy.py" "$@" 3>&- &
	wait_until 60 test -s "$1.url"
	proxied=$(apiserver_store "$kubernetes_store" "$(cat "$1.url")")
}

# start_holder COMMAND...: let this dlock run a command that ignores SIGTERM and keeps logging.
start_holder()
{
	mkfifo idle
	"$@" "$k" -- bash -c 'trap "" TERM; exec 5<>idle
		until [ -e finish ]; do echo "$DLOCK_TOKEN" >>log; read -r -t 0.05 <&5; done
		exit 0' 3>&- &
	holder=$!
	wait_until 60 test -s log
}

# take_turn COMMAND...: let this dlock run a command that logs twice, with a pause in between.
take_turn()
{
	"$@" -w 200s "$k" -- bash -c 'echo "$DLOCK_TOKEN" >>log
		read -r -t 0.1 <> <(:); echo "$DLOCK_TOKEN" >>log'
}

# assert_holders COUNT: so many commands have run, one at a time and with rising tokens.
assert_holders()
{
	sort -n -c log
	[ "$(uniq log | wc -l)" = "$1" ] || fail "expected $1 holders" "$(uniq -c log)"
}

# concurrently CASE...: run each case, a function with its arguments, in its own directory.
concurrently()
{
	local number pids=() code=0

	needs_kubernetes
	for ((number = 1; number <= $#; number++)); do
		mkdir "case$number"
		(
			cd "case$number" || exit
			trap end_jobs EXIT
			kubernetes_use_store "test$BATS_TEST_NUMBER-$number"
			${!number}
		) >"case$number.out" 2>&1 3>&- &
		pids[number]=$!
	done
	for number in "${!pids[@]}"; do
		wait "${pids[number]}" || fail "${!number}:" "$(<"case$number.out")" || code=1
	done
	return "$code"
}

# bats test_tags=slow,ci
@test "kubernetes: a lock is exclusive, passes to its waiter, and records no arguments" {
	kubernetes_use_store
	start_holder dlock -T 60s
	run -75 dlock -n "$k" -- true
	take_turn dlock -T 60s &
	wait_until 60 places_are 2
	dlock check "$k" "$(head -n 1 log)"
	kubernetes_state | base64 -d >state
	grep -q bash state
	run -1 grep DLOCK_TOKEN state
	touch finish
	wait "$holder"
	wait "$!"
	assert_holders 2
	assert_no_output apiserver_leases "$kubernetes_store"
}

# bats test_tags=slow,ci
@test "kubernetes: an existing store needs only the rights to get and patch its Lease" {
	kubernetes_use_store roles
	HOLDFAST_STORE=$(APISERVER_USER=guest apiserver_store roles)'&must_exist=yes'
	run -77 --separate-stderr dlock "$k" -- true
	[[ $stderr = *hint:*[Rr]ole* ]]
	apiserver_allow guest '"verbs": ["get", "patch"], "resourceNames": ["roles"]' roles
	dlock -T 60s "$k" -- true
}

# bats test_tags=slow,ci
@test "kubernetes: an unverified server, a missing store and a foreign Lease are refused" {
	kubernetes_use_store
	run ! env -u HOLDFAST_TLS_CA dlock -n "$k" -- touch ran
	assert_output_has certificate
	lease DELETE
	run ! dlock -s "$HOLDFAST_STORE&must_exist=yes" "$k" -- touch ran
	apiserver_request POST "$APISERVER_LEASES" '{"metadata": {"name": "'"$kubernetes_store"'"},
		"spec": {"holderIdentity": "scheduler"}}' >before
	run ! dlock "$k" -- touch ran
	lease GET | cmp - before
	[ ! -e ran ]
}

# bats test_tags=slow,ci
@test "kubernetes: a deletion stops the holder and begins a recovery period, and tokens rise" {
	kubernetes_use_store
	start_holder dlock -T 60s --grace 1s
	lease DELETE
	run -69 dlock -n "$k" -- true
	assert_job_status "$holder" 121
	kubernetes_revoke "$(apiserver_leases "$kubernetes_store")"
	take_turn dlock -T 60s
	assert_holders 2
}

# skewed HOLDER-SERVER HOLDER WAITER-SERVER WAITER: these clocks are ahead by so many seconds. The
# waiter must leave a live holder alone, and take over from one that is cut off.
skewed()
{
	local dlock=(with_clock old_clock dlock -T 15s)

	export OLD_CLOCK=/
	start_proxy holder --skew "$1"
	OLD_CLOCK_SECONDS=$((-$2)) start_holder "${dlock[@]}" -s "$proxied"
	start_proxy waiter --skew "$3"
	OLD_CLOCK_SECONDS=$((-$4)) run -75 "${dlock[@]}" -s "$proxied" -w 17s "$k" -- true
	touch holder.cut
	OLD_CLOCK_SECONDS=$((-$4)) take_turn "${dlock[@]}" -s "$proxied"
	assert_job_status "$holder" 121
	assert_holders 2
}

# bats test_tags=ci
@test "kubernetes: a holder that is cut off ends before the next starts, despite wrong clocks" {
	concurrently 'skewed 0 0 5 5' 'skewed -3600 0 3600 0' 'skewed 3600 0 -3600 0' \
		'skewed 0 -3600 0 3600' 'skewed 0 3600 0 -3600'
}

empty_lease()
{
	lease PUT "$(lease GET | jq '{metadata: .metadata | {name, resourceVersion}}')"
}

restore_copy()
{
	lease DELETE
	apiserver_request POST "$APISERVER_LEASES" "$(<copy)"
}

# forgotten COMMAND...: COMMAND makes the store forget a holder, which is cut off and cannot notice.
forgotten()
{
	lease GET | jq '.metadata |= {name, annotations}' >copy
	start_proxy holder
	start_holder dlock -T 60s -s "$proxied"
	touch holder.cut
	"$@"
	take_turn dlock
	assert_job_status "$holder" 121
	assert_holders 2
}

first_use()
{
	local start=$SECONDS

	run -0 take_turn dlock -s "$(apiserver_store unused)"
	((SECONDS - start >= 60))
	assert_output_has waiting
}

# bats test_tags=ci
@test "kubernetes: a new, deleted, emptied or copied Lease waits for any forgotten holder" {
	concurrently first_use 'forgotten lease DELETE' 'forgotten empty_lease' \
		'forgotten restore_copy'
}

# bats test_tags=ci
@test "kubernetes: lost replies, repeated writes and throttling cause no overlap or duplicate" {
	local pids=()

	kubernetes_use_store
	echo "SEED=${SEED:-1}"
	start_proxy proxy --faults "${SEED:-1}"
	for _ in 1 2 3 4; do
		for _ in {1..10}; do
			take_turn dlock -T 60s -s "$proxied"
		done &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid"
	done
	assert_holders 40
	assert_equal "$(wc -l <log)" 80
	places_are 0
	for fault in lose repeat throttle; do
		grep -q "PATCH $fault" proxy.log
	done
}

@test "kubernetes: 50 waiters do not cost the holder its lock, and all of them run" {
	local pids=()

	kubernetes_use_store
	start_holder dlock -T 45s
	for _ in {1..50}; do
		take_turn dlock -T 45s &
		pids+=($!)
	done
	wait_until 60 places_are 8
	run -75 dlock -w 90s "$k" -- true # two TTLs
	assert_compare "$(places)" -le 8
	touch finish
	for pid in "$holder" "${pids[@]}"; do
		wait "$pid"
	done
	assert_holders 51
}

# bats test_tags=ci
@test "kubernetes: an outage of the API server ends only the holders whose TTL it exceeds" {
	kubernetes_use_store
	dlock -T 15s short -- sh -c ': >begun; exec tail -f /dev/null' 3>&- &
	short=$!
	wait_until 60 test -e begun
	start_holder dlock -T 60s --grace 1s
	take_turn dlock -T 60s &
	waiter=$!
	wait_until 60 places_are 2
	apiserver_kill
	assert_job_status "$short" 121
	apiserver_resume
	dlock -w 100s short -- true
	run -75 dlock -w 30s "$k" -- true # outlasts the last renewal before the outage
	touch finish
	wait "$holder"
	wait "$waiter"
	assert_holders 2
}
