#!/usr/bin/env bats
# hbmon on one host: overlapping jobs, the control socket, shutdown, and untrusted output.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids

bats_require_minimum_version 1.5.0
load ../lib/common
load ../lib/hbmon

# run_job COMMAND...
run_job()
{
	hbmon run -n backup --to "$monitor" --every 1h --spool . -- "$@"
}

@test "hbmon: the failure of a slow run is reported after a later run has succeeded" {
	watch
	mkfifo finish
	run_job sh -c 'touch started; read -r _ <finish; echo disk full; exit 3' 3>&- 4>&- &
	slow=$!
	wait_until 60 test -e started
	run_job true
	echo >finish
	wait "$slow" || [ $? = 3 ]
	wait_until 10 has backup down exit:3
	grep -q 'disk full' events
	[ "$(hbmon status -l "$monitor" backup | cut -f 2)" = down ]
}
