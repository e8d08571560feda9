#!/usr/bin/env bats
# A monitor starts with a clock that is behind, and the clock is then corrected.
# shellcheck disable=SC2154 # set by setup and watch
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

# boot DAYS: replace the monitor with one whose clock is DAYS behind while the file `behind` exists.
boot()
{
	if [ -e ready ]; then
		kill "$watcher"
		wait "$watcher"
		rm ready
	else
		compile_preload old_clock
		mkdir state
		printf '[job %s]\nevery = 7d\n' backup report >hbmon.conf
		touch behind
		page=127.0.0.1:$(free_port)
	fi
	OLD_CLOCK=behind OLD_CLOCK_SECONDS=$(($1 * 86400)) LD_PRELOAD=$PWD/old_clock.so \
		watch --config hbmon.conf --state state --http "$page"
}

# job NAME COMMAND
job()
{
	hbmon run -n "$1" --to "$monitor" --spool . -- "$2"
}

# shows NAME PATTERN: succeed if the subject's status in JSON matches.
shows()
{
	hbmon status --json -l "$monitor" "$1" | grep -q "$2"
}

@test "late clock: a job that last ran before the downtime is missed, and no other" {
	boot 29
	job backup true
	job report true
	boot 9000
	job report true
	rm behind
	wait_until 30 has backup down missed
	shows report '"state":"up"'
}

@test "late clock: an old success stays old if the clock had resumed from the shutdown" {
	local success

	boot 29
	job backup true
	success=$(curl -sf "http://$page/status.json" | grep -o '"last_success":"[^"]*"')
	boot 29
	run -1 job backup false
	rm behind
	job report true # the monitor reads its clock
	curl -sf "http://$page/status.json" | grep -F "$success"
}

@test "late clock: a maintenance that is over ends" {
	boot 29
	run -1 job backup false
	hbmon set -l "$monitor" backup maintenance=on until=+1h
	boot 9000
	shows backup '"condition":"maintenance"'
	rm behind
	wait_until 30 eval "! shows backup '\"condition\":\"maintenance\"'"
}

@test "late clock: the acknowledgment of a failed job lapses" {
	boot 2
	run -1 job backup false
	hbmon ack -l "$monitor" backup
	boot 9000
	shows backup '"acknowledged":true'
	rm behind
	wait_until 30 shows backup '"acknowledged":false'
}
