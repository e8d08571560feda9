#!/usr/bin/env bats
# Alerts name the process that failed, are neither lost nor held up, and never call a dead service
# healthy.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # the variables of hooks are expanded by their own shell

bats_require_minimum_version 1.5.0
load ../lib/common
load ../lib/hbmon

@test "hbmon: an event has the token of the process that failed, also after a monitor restart" {
	mkdir state
	set -- --state state --detect 500ms --flap-half-life 0 \
		--hook 'echo "$HBMON_STATE $HBMON_TOKEN" >>hooks'
	watch "$@"
	DLOCK_TOKEN=7 hbmon send -n db "$monitor" -- false || :
	hbmon send -n db "$monitor" -- true
	DLOCK_TOKEN=9 send db --interval 100ms
	wait_until 60 grep -q 'up 9' hooks
	kill "$watcher"
	wait "$watcher"
	kill -KILL "$sender"
	rm ready
	watch "$@"
	wait_until 60 grep -q 'down 9' hooks
	[ "$(head -n 5 hooks | paste -s -d ,)" = 'up 7,down 7,up 0,left 0,up 9' ]
}
