#!/usr/bin/env bats
# dcount behind a proxy that loses responses and delivers requests late.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and by the helpers

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/late_proxy

setup()
{
	setup_directory
	start_store paxosd
	export HOLDFAST_STORE=$store_url
	start_late_proxy "$store_url"
}

teardown()
{
	end_jobs
}

@test "dcount del: a late request does not delete a new counter of the same name" {
	dcount next invoice
	late_rule hold /txn
	dcount del -s "$late_url" --store-timeout 1m invoice
	assert_equal "$(dcount next invoice)" 1
	late_deliver
	assert_equal "$(dcount next invoice)" 2
}

@test "dcount del: a late request does not delete a new counter of another kind" {
	local pair

	for pair in 'incr c/limit --per 1h c 5' 'limit --per 1h c 5/incr c'; do
		# shellcheck disable=SC2086
		dcount ${pair%/*}
		late_rule hold /txn
		dcount del -s "$late_url" --store-timeout 1m c
		# shellcheck disable=SC2086
		dcount ${pair#*/}
		late_deliver
		assert_equal "$(dcount get c)" 1
		dcount del c
	done
}

@test "dcount del: a late request does not delete the IDs of a new counter that has expired" {
	dcount limit --per 1h mail 5
	late_rule hold /txn
	dcount del -s "$late_url" --store-timeout 1m mail
	dcount limit --per 1h --id first mail 5
	paxosctl lease revoke "$(paxosctl get --json --prefix holdfast/count/mail | jq -r .lease)"
	late_deliver
	dcount limit --per 1h --id first mail 5
	assert_equal "$(dcount get mail)" 0
}

@test "dcount del: after a lost response, it succeeds for every kind of counter" {
	for change in 'incr c' 'incr --ttl 1h c' 'limit --per 1h c 5'; do
		# shellcheck disable=SC2086
		dcount $change
		late_rule lose /txn
		dcount del -s "$late_url" --store-timeout 1m c
		run -1 dcount del c
	done
}

@test "dcount incr: if the result of an applied change cannot be read, the status is 120" {
	late_rule lose /txn
	late_rule refuse '/range .*"revision"' 0 1000000
	touch_when refused grep -q '^refuse ' "$late_log"
	run -120 --separate-stderr hold_clock_until refused \
		dcount incr -s "$late_url" --store-timeout 1s visits
	assert_stderr_has 'the change was applied'
	assert_equal "$(dcount get visits)" 1
}

@test "dcount incr: if the result of an applied change has been compacted, the status is 120" {
	late_rule lose /txn
	late_rule refuse '/range .*"revision"' 0 1000000
	dcount incr -s "$late_url" --store-timeout 1h visits 2>err 3>&- 4>&- &
	wait_until 60 grep -q '^refuse ' "$late_log"
	paxosctl put other key
	paxosctl compact "$(paxosctl get --json other | jq -r .mod_revision)"
	late_reset
	assert_job_status $! 120
	grep 'the change was applied' err
	assert_equal "$(dcount get visits)" 1
}

# lose_response_and_key ARG...: start dcount with the idempotency key k, and let that key expire
# after the response to the change has been lost. The retries are refused until late_reset.
lose_response_and_key()
{
	late_rule lose /txn
	late_rule refuse /txn 0 1000000
	dcount "$@" -s "$late_url" --store-timeout 1h --id k --keep-for 1d >printed 3>&- 4>&- &
	wait_until 60 dcount_has_key
	paxosctl lease revoke "$(<lease)"
}

dcount_has_key()
{
	paxosctl get --json --prefix holdfast/count-call/ | jq -r '.lease | values' >lease
	test -s lease
}

@test "dcount: a change counts once if its key expires while its response is lost" {
	for change in 'incr c' 'next c' 'limit c 1'; do
		# shellcheck disable=SC2086
		lose_response_and_key $change
		late_reset
		assert_job_status $! 0
		assert_file_is printed 1
		assert_equal "$(dcount get c)" 1
		dcount del c
	done
}

@test "dcount incr: if the response, the key and the history are all lost, the status is 120" {
	lose_response_and_key incr c
	dcount incr c
	paxosctl compact "$(paxosctl get --json holdfast/count/c | jq -r .mod_revision)"
	late_reset
	assert_job_status $! 120
	assert_equal "$(dcount get c)" 2
}

@test "dcount incr: a key that cannot have expired needs no history" {
	late_rule hold /txn
	late_rule refuse /txn 0 1000000
	dcount incr -s "$late_url" --store-timeout 1h --id k c 3>&- 4>&- &
	wait_until 60 grep -q '^refuse ' "$late_log"
	dcount incr c
	dcount incr c
	paxosctl compact "$(paxosctl get --json holdfast/count/c | jq -r .mod_revision)"
	late_reset
	assert_job_status $! 0
	late_deliver
	assert_equal "$(dcount get c)" 3
}

@test "dcount limit: a call is not refused because a concurrent call with its ID has counted" {
	late_rule refuse /range 1 1000000 # between the reads of the ID and of the counter
	dcount limit -s "$late_url" --store-timeout 1h --id order-17 stock 1 >printed 3>&- 4>&- &
	wait_until 60 grep -q '^refuse ' "$late_log"
	dcount limit --id order-17 stock 1
	late_reset
	assert_job_status $! 0
	assert_file_is printed 1
	run -1 dcount limit --id order-18 stock 1
}

@test "dcount watch: a previous value that was compacted does not count as 0" {
	dcount set ready 3
	late_rule refuse /watch 0 1000000
	dcount watch -s "$late_url" --wait 1h --until 'ge 5' ready >seen 3>&- 4>&- &
	wait_until 60 test -s seen
	dcount set ready 3
	paxosctl compact "$(paxosctl get --json holdfast/count/ready | jq -r .mod_revision)"
	dcount set ready 5
	late_reset
	assert_job_status $! 0
	assert_file_is seen $'3\n5'
}

# bats test_tags=slow,ci
@test "dcount: in random histories with late requests, each status tells what has changed" {
	python3 "$HOLDFAST_SOURCE/tests/lib/models/counter_model.py" "$store_url" "${SEED:-1}" 120
}

# bats test_tags=slow,ci
@test "dcount: in random histories, nothing counts twice as days pass and leases run out" {
	python3 "$HOLDFAST_SOURCE/tests/lib/models/counter_model.py" "$store_url" "${SEED:-1}" 80 3
}

# bats test_tags=slow,ci
@test "dcount incr: after a lost response, a silent watch ends the call with status 120" {
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/silent_watch_proxy.py" "$store_url" \
		>url 2>proxy.log 3>&- 4>&- &
	wait_until 60 test -s url
	start_late_proxy "$(<url)"
	late_rule lose /txn
	start=$SECONDS
	run -120 timeout 90 dcount incr -s "$late_url" --store-timeout 20s visits
	assert_compare $((SECONDS - start)) -ge 19 # the watch gets the whole timeout
	[ -e watches ]
	assert_equal "$(dcount get visits)" 1
}

# post PATH [BODY]: send a request to the store.
post()
{
	curl -fsS --noproxy '*' --data-raw "${2:-"{}"}" "$store_url/v3/$1"
}

only_lease()
{
	post lease/leases | jq -er '.leases[0].ID'
}

# End the only lease, as the end of its window would.
end_window()
{
	post lease/revoke "{\"ID\":\"$(only_lease)\"}"
}

window_has_aged()
{
	post lease/timetolive "{\"ID\":\"$(only_lease)\"}" | jq -e '.TTL | tonumber < 3599'
}

# start_limit [OPTION...]
start_limit()
{
	dcount limit -s "$late_url" --store-timeout 1m --per 1h "$@" mail 1 \
		>admitted 2>errors 3>&- &
	caller=$!
}

@test "dcount limit: gives up if the store keeps responding more slowly than --per" {
	late_rule stall lease/grant 0 5
	start_limit
	for attempt in 1 2 3 4 5; do
		late_await_stall "$attempt"
		end_window
		late_resume
	done
	assert_job_status "$caller" 69
	grep 'responds too slowly' errors
	assert_equal "$(dcount get mail)" 0
}

# bats test_tags=slow,ci
@test "dcount limit: after a late response, the window starts anew" {
	dcount watch mail >seen 3>&- 4>&- &
	wait_until 60 test -s seen
	late_rule stall /txn
	touch -d @1800000000 now
	FIXED_CLOCK_FILE=$PWD/now with_clock fixed_clock start_limit
	late_await_stall
	wait_until 60 window_has_aged
	touch -d @1800001000 now
	late_resume
	assert_job_status "$caller" 0
	assert_file_is admitted 1
	assert_equal "$(post lease/leases | jq '.leases | length')" 1
	FIXED_CLOCK=1800004599 run -1 with_clock fixed_clock \
		dcount limit --store-timeout 1m --per 1h mail 1
	dcount set mail 7
	wait_until 60 grep -qx 7 seen
	assert_file_is seen $'0\n1\n7'
}

# bats test_tags=slow,ci
@test "dcount limit: a response that comes after the window admits no second caller" {
	late_rule stall /txn
	start_limit
	late_await_stall
	wait_until 60 window_has_aged
	end_window
	dcount limit --store-timeout 1m --per 1h mail 1
	late_resume
	assert_job_status "$caller" 1
}

# bats test_tags=slow,ci
@test "dcount limit: --id does not admit a caller whose response comes after the window" {
	late_rule stall /txn
	start_limit --id first --keep-for 0
	late_await_stall
	wait_until 60 window_has_aged
	end_window
	dcount limit --store-timeout 1m --per 1h mail 1
	late_resume
	assert_job_status "$caller" 1
	run -1 dcount limit --store-timeout 1m --per 1h --id first --keep-for 0 mail 1
}

# start_del FAULT: start a deletion of the counter c whose first request meets this fault, and wait
# until it retries. The retries are refused until late_reset.
start_del()
{
	late_rule "$1" /txn
	late_rule refuse /txn 0 1000000
	dcount del -s "$late_url" --store-timeout 1h c 3>&- 4>&- &
	caller=$!
	wait_until 60 grep -q '^refuse ' "$late_log"
}

@test "dcount del: after a lost response, a retry does not delete a new counter" {
	dcount incr c
	start_del lose
	dcount set c 7
	late_reset
	assert_job_status "$caller" 0
	assert_equal "$(dcount get c)" 7
}

@test "dcount del: the status is 120 if a counter that can expire has been replaced meanwhile" {
	local change

	for change in 'incr --ttl 1h c' 'limit --per 1h c 5'; do
		start_late_proxy "$store_url"
		# shellcheck disable=SC2086
		dcount $change
		start_del hold
		end_window
		dcount set c 7
		late_reset
		assert_job_status "$caller" 120
		assert_equal "$(dcount get c)" 7
		dcount del c
	done
}

@test "dcount del: it deletes the IDs of a counter that expires while a request is lost" {
	dcount incr --ttl 1h --id first --keep-for 0 c
	start_del hold
	end_window
	late_reset
	assert_job_status "$caller" 0
	dcount incr --id first c
	assert_equal "$(dcount get c)" 1
}

@test "dcount del: it deletes a window that has got a new entry while a request was lost" {
	dcount limit --per 1h c 5
	start_del hold
	dcount limit --per 1h c 5
	late_reset
	assert_job_status "$caller" 0
	assert_equal "$(dcount get c)" 0
}

@test "dcount del: it deletes a counter that was replaced before any request got through" {
	dcount incr c
	start_del refuse
	dcount del c
	dcount set c 7
	late_reset
	assert_job_status "$caller" 0
	assert_equal "$(dcount get c)" 0
}
