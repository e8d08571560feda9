#!/usr/bin/env bats
# The monitor's state directory: its default, and what happens when its files are moved.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # expanded by eval

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

# restart [OPTION...]: stop the monitor, and start another.
restart()
{
	kill "$watcher"
	wait "$watcher" || fail "$(cat log)"
	rm ready
	watch "$@"
}

# shows NAME STATE
shows()
{
	assert_equal "$(hbmon status -l "$monitor" "$1" | cut -f 2)" "$2"
}

fail_job()
{
	run -3 hbmon run -n backup --to "$monitor" --spool . -- sh -c 'exit 3'
	wait_until 60 shows backup down
}

# Print the default state directories of the monitor's port.
default_states()
{
	local parent=$HOME/.local/state/holdfast

	[ "$UID" != 0 ] || parent=/var/lib/holdfast
	compgen -G "$parent/hbmon-state/${monitor##*:}-*"
}

@test "state: a failed job stays down across a restart and a deployment, without --state" {
	mkdir release1 release2
	(cd release1 && add_job backup && cp hbmon.conf ../release2)
	ln -s release1 current
	watch --config current/hbmon.conf
	run -1 grep -i warn log
	fail_job
	ln -sfn release2 current
	restart --config "$PWD/./current/hbmon.conf"
	shows backup down
	cd current
	ln -s ../ready ready
	restart --config hbmon.conf
	shows backup down
	assert_equal "$(stat -c %a "$(default_states)")" 700
	restart --config "$BATS_TEST_TMPDIR/release1/hbmon.conf" # another monitor
	shows backup up
}

@test "state: a hook selects the default directory, and a bare monitor or a check creates none" {
	add_job backup
	hbmon watch --listen "$monitor" --config hbmon.conf --check-config
	watch --config /dev/null
	run ! default_states
	restart --config /dev/null --hook true
	send web
	wait_until 60 has web up heard
	kill -KILL "$sender"
	wait_until 60 shows web down
	restart --config /dev/null --hook true
	shows web down
}

@test "state: a monitor that cannot have the default directory runs, and warns" {
	local directory

	add_job backup
	watch --config hbmon.conf
	directory=$(default_states)
	kill "$watcher"
	wait "$watcher"
	rm -r ready "$directory"
	touch "$directory"
	watch --config hbmon.conf
	grep 'a restart will forget all failures' log
	fail_job
	rm "$directory"
	monitor=127.0.0.1:0 restart --config hbmon.conf --control socket
	grep 'a restart will forget all failures: --listen has no fixed port' log
}

# bats test_tags=slow,ci
@test "state: a monitor waits for a predecessor that still runs a hook, and then refuses" {
	local options=(--listen "$monitor" --config hbmon.conf) old

	add_job backup
	mkfifo release
	watch --config hbmon.conf --hook-timeout 1h \
		--hook '[ "$HBMON_STATE" != down ] || { touch started; cat release; }'
	old=$watcher
	fail_job
	wait_until 60 test -e started
	kill "$old"
	run -75 with_clock instant_sleep hbmon watch "${options[@]}"
	assert_output_has 'in use by another monitor'
	hbmon watch "${options[@]}" >events2 2>log2 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 grep 'waiting up to 1m for another monitor' log2
	: >release
	wait "$old"
	wait_until 60 grep -w ready log2
	shows backup down
}

# check_after_restart pass|fail: restart the monitor, and wait for its first check of a probe.
check_after_restart()
{
	if [ "$1" = pass ]; then touch good; else rm -f good; fi
	restart --config conf --state state --metrics "$metrics"
	wait_until 60 eval 'curl -s "http://$metrics/metrics" | grep "probe_checks_total.* 1$"'
}

@test "state: restarts do not hide the failure of a probe with a long interval" {
	printf '%s\n' '[probe disk]' 'target = exec:test -e good' 'interval = 1h' 'fall = 3' >conf
	mkdir state
	metrics=127.0.0.1:$(free_port)
	touch good
	watch --config conf --state state
	for outcome in fail fail pass fail fail; do # the success resets the count
		wait_until 60 shows disk up
		check_after_restart $outcome
	done
	shows disk up
	check_after_restart fail
	shows disk down
}

@test "state: nothing is lost if the files are renamed or truncated, or the directory is replaced" {
	local change page

	page=127.0.0.1:$(free_port)
	add_job backup
	for change in 'mv state/events state/events.1' 'mv state/shared/events old' \
		': >state/events' 'mv state old && mkdir state' 'rm -r state/*'; do
		mkdir state
		watch --config hbmon.conf --state state
		fail_job
		wait_until 60 grep -q backup.down state/events
		eval "$change"
		restart --config hbmon.conf --state state --http "$page"
		shows backup down
		hbmon report --state state | grep -w backup
		curl -s "http://$page/status.json" | grep -q '"last_code": *3'
		run -1 grep 'no saved events' log
		kill "$watcher"
		wait "$watcher"
		rm -rf ready state old
	done
}

@test "state: a monitor locks and uses a directory that was made anew" {
	add_job backup
	mkdir state
	watch --config hbmon.conf --state state
	fail_job
	mv state old
	mkdir state
	send web
	wait_until 60 grep -qs web state/events
	wait_until 60 test -s state/shared/events
	run -75 with_clock instant_sleep \
		hbmon watch --listen 127.0.0.1:0 --control socket --state state
	assert_output_has 'in use by another monitor'
}
