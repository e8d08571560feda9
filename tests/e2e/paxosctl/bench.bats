#!/usr/bin/env bats
# paxosctl bench and the histories that it writes.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/each_server

benchmarks()
{
	for kind in put range txn lease watch mix; do
		ctl bench "$kind" --clients 4 --count 40 --key-count 3 --histogram
		assert_status 0
		assert_equal \
			"$(awk '$1 == "refused" || $1 == "unknown" { n += $2 } END { print n }' \
			<<<"$output")" 0
		answered=$(awk '$1 == "answered" { print $2 }' <<<"$output")
		[ "$kind" = watch ] || [ "$answered" = 40 ]
		assert_equal "$(awk '$1 == "histogram" { n += $3 } END { print n }' <<<"$output")" \
			"$answered"
	done
	ctl bench put --clients 4 --duration 300ms -F --p99 1h --json
	# A busy host may sustain none of the rates that the search tries.
	assert_status "$(jq 'if .capacity_per_second > 0 then 0 else 1 end' <<<"$output")"
	ctl get --count-only -p bench/
	assert_status 1
}

@test "paxosctl: a benchmark accounts for every request and deletes its keys" {
	on_each_server benchmarks
}

is_measuring()
{
	paxosctl get --count-only -p "$k/" | grep -q '^[1-9]'
}

interrupted()
{
	local load

	paxosctl bench put --duration 1h --key-prefix "$k/" >result 3>&- 4>&- &
	load=$!
	wait_until 60 is_measuring
	kill -TERM "$load"
	wait "$load"
	grep -q '^answered.[1-9]' result
	! is_measuring
}

@test "paxosctl: an interrupted benchmark prints its results so far" {
	on_each_server interrupted
}

histories()
{
	ctl bench mix --clients 10 --count 1000 --history history
	assert_status 0
	assert_equal "$(grep -c '"invoke"' history)" 1000
	ctl check-history history
	assert_output_is $'linearizable\t5\t1000'
	run -0 lincheck -m kv history
	assert_output_is $'linearizable\t5 keys\t1000 operations'
}

@test "paxosctl: the history of a benchmark passes check-history and lincheck" {
	on_each_server histories
}

# bats test_tags=ci
@test "paxosctl: check-history rejects a bad history and shows the conflicting operations" {
	event='{"process":0,"type":"%s","op":"%s","key":"x","value":%s,"revision":%s,'
	event+='"changed":%s}\n'
	# shellcheck disable=SC2059
	printf "$event" invoke put '"a"' 0 0 ok put '"a"' 2 2 invoke put '"b"' 0 0 \
		ok put '"b"' 3 3 invoke get null 0 0 ok get '"a"' 3 2 >history
	ctl check-history history
	assert_status 1
	assert_output_is $'misses a change\t0\tget\t3\t5\t6\nagainst\t0\tput\t3\t3\t4'
	run -1 lincheck -m kv history
	sed 's/"revision":3,//' history >silent
	ctl check-history <silent
	assert_status 65
	assert_stderr_is 'paxosctl: -: line 4: the answer has no revision'
	echo nonsense | run -65 paxosctl check-history
	run -66 paxosctl check-history missing
}

@test "bench: a misplaced --history is named, also beside --find-capacity" {
	run -64 paxosctl bench put --history h --find-capacity
	assert_output_has '--history requires the mix workload'
}
