#!/usr/bin/env bats
# hbmon live restarts a local nginx that has stopped answering. A script stands in for systemctl.
# bats file_tags=slow

load ../../lib/common
load ../../lib/hosts
load ../../lib/web_hosts

ALIVE=http://127.0.0.1/alive

watchdog_recipe()
{
	cat <<-'END'
		#!/bin/sh -e
		grep -q . && exit
		hbmon wait --wait 30s http://127.0.0.1/alive && exit
		systemctl is-active -q nginx || systemctl is-failed -q nginx
		dcount limit --per 10m nginx-restarts 3
		systemctl restart nginx
		hbmon wait http://127.0.0.1/alive
	END
}

setup()
{
	setup_directory
	start_web_hosts web client
	configure_nginx web
	watchdog_recipe | sed 's/--wait 30s/--wait 500ms/' | write_script web/revive
	write_script web/systemctl <<-'END'
		#!/bin/sh -e
		case $1 in
		is-active) test -e nginx.pid ;;
		is-failed) test ! -e stopped ;;
		restart)
			../nginx-on web KILL
			[ -e incurable ] || rm -f broken
			../nginx-on web start
			echo >>restarts ;;
		esac
	END
	touch web/restarts
	export HOLDFAST_STORE=http://127.0.0.1:2379
	start_on web paxosd --new -d data
	wait_until 60 on web paxosctl health
}

start_controller()
{
	start_on web hbmon live --interval 100ms --every 300ms --timeout 1s "$ALIVE" -- \
		../record ./revive
}

has_restarts()
{
	[ "$(wc -l <web/restarts)" = "$1" ]
}

# assert_serves_after N: nginx must answer after exactly N restarts.
assert_serves_after()
{
	wait_until 90 has_restarts "$1"
	await_run web 0 "$ALIVE"
	answers client web
	has_restarts "$1"
}

# bats test_tags=ci
@test "watchdog: restarts an nginx that never started, answers 500 or hangs, up to the limit" {
	start_controller
	assert_serves_after 1
	touch web/broken
	assert_serves_after 2
	./nginx-on web STOP
	assert_serves_after 3
	./nginx-on web KILL
	await_run web 1
	run ! answers client web
	has_restarts 3
}

@test "watchdog: a restart that does not help is a failure" {
	sed -i '$s/hbmon wait/& --wait 500ms/' web/revive
	touch web/{broken,incurable}
	start_controller
	wait_until 90 grep -qx 1 web/runs
	[ "$(uniq web/runs | xargs)" = '124 1' ]
	run ! answers client web
}

@test "watchdog: leaves alone an nginx that was stopped on purpose" {
	touch web/stopped
	start_controller
	await_run web 1
	has_restarts 0
}

@test "watchdog: waits for an nginx that is still starting" {
	watchdog_recipe >web/revive
	start_controller
	wait_until 60 grep -q 'waiting for' web/log
	./nginx-on web start
	assert_serves_after 0
}

@test "watchdog: a lost route and 5% packet loss cause no restart" {
	./nginx-on web start
	on web ip route flush dev eth0
	on web nft add rule inet t in numgen inc mod 20 0 drop
	start_controller
	wait_until 90 awk 'END { exit NR < 10 }' web/runs
	on web ip route add 10.0.0.0/24 dev eth0
	assert_serves_after 0
}
