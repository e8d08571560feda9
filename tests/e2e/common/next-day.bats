#!/usr/bin/env bats
# Runs examples of the manuals twice, as a user would on the next day, and counts their effects.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db PATH=$PWD/bin:$PATH
	mkdir bin
}

teardown()
{
	end_jobs
}

# arrive HOST RUN WAIT: run ./barrier as that host, and give up after WAIT.
arrive()
{
	HOST=$1 RUN=$2 sh -c "$(sed "s/watch/watch --wait $3/" barrier)" >/dev/null
}

# Check the command in ./barrier.
holds_back_in_every_run()
{
	local name host

	for name in monday tuesday; do
		for host in a a a b; do
			run -1 arrive "$host" "$name" 50ms
		done
		arrive c "$name" 1m
		arrive a "$name" 1m
	done
}

@test "next day: the barrier of dcount(1) waits for three hosts in every run" {
	# shellcheck disable=SC2016 # each call has its own HOST
	echo 'echo "$HOST"' >bin/hostname
	chmod +x bin/hostname
	man_block dcount.1 "'ge 3'" >barrier
	holds_back_in_every_run
	run ! arrive a '' 1m
}

@test "next day: so does the barrier that a hint suggests" {
	# shellcheck disable=SC2016 # each call has its own variables
	dcount wait 2>&1 | sed -n 's/^hint: .*run: //p' |
		sed 's/NAME/$RUN/g; s/HOST/$HOST/; s/ge N/ge 3/' >barrier
	holds_back_in_every_run
}

@test "next day: the two rate limits of dcount(1) each count an action once" {
	for expected in 0 0 1; do
		run "-$expected" sh -c "$(man_block dcount.1 mail-day)"
	done
	assert_equal "$(dcount get mail-hour) $(dcount get mail-day)" '2 2'
}

# The two zones are 24 hours apart.
@test "next day: the probe of once(1) does not take yesterday's backup for today's" {
	local line

	line=$(man_block once.1 ask:test | sed -n '1s/^\$ //p; 2p')
	export HOLDFAST_STORE=local:$PWD/once.db
	TZ=UTC+12 sh -c "$line"
	TZ=UTC-12 run -137 sh -c "${line/once /once --crash-at claimed }"
	TZ=UTC-12 run -0 sh -c "${line/once /once --wait 1m }"
	assert_equal "$(cat nightly.* | xargs)" 'data data'
}
