#!/usr/bin/env bats
# Runs the lines of "Restart a service that hangs", in the guide to failures, against nginx.
# A script stands in for systemctl.
# bats file_tags=slow

load ../../lib/common
load ../../lib/hosts
load ../../lib/web_hosts

ALIVE=http://127.0.0.1:8080/alive

watchdog_recipe()
{
	doc_block react-to-failures 'nginx-restarts' | sed "s|local:|&$PWD/store|"
}

setup()
{
	setup_directory
	start_web_hosts web client
	configure_nginx web
	sed -i 's/listen 80;/& listen 8080;/' web/nginx.conf
	watchdog_recipe | sed 's/--wait 30s/--wait 500ms/' | write_script web/revive
	write_script web/systemctl <<-'END'
		#!/bin/sh -e
		case $1 in
		is-active) test -e nginx.pid && test ! -e inactive ;;
		is-failed) test ! -e inactive ;;
		restart)
			../nginx-on web KILL
			[ -e incurable ] || rm -f broken
			../nginx-on web start
			echo >>restarts ;;
		esac
	END
	touch web/restarts
	export HOLDFAST_STORE=http://127.0.0.1:1 # the shared store is down
}

start_controller()
{
	start_on web sh -c "$(doc_block react-to-failures '-- ./revive' |
		sed 's| -- |&../record |; s/live/& --interval 100ms --every 300ms --timeout 1s/')"
}

monitor_configuration()
{
	doc_block react-to-failures '[job revive-web1]' | sed "s|//web1|//${host_address[web]}|"
}

has_restarts()
{
	assert_equal "$(wc -l <web/restarts)" "$1"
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

# tests/system/monitors runs a whole crash loop, under systemd.
# bats test_tags=ci
@test "watchdog: the monitor reports a crash that the service manager repairs" {
	doc_block react-to-failures 'nginx-restarts' | sed 's/30s/1h/' >web/revive
	monitor_configuration | sed 's/^interval.*/interval = 100ms/' >client/hbmon.conf
	./nginx-on web start
	start_monitor client
	start_controller
	assert_serves_after 0
	./nginx-on web KILL
	wait_until 60 has_event client web1 down
	./nginx-on web start
	assert_serves_after 0
	wait_until 60 has_event client web1 up
}

@test "watchdog: a restart that does not help is a failure" {
	sed -i 's/--wait 1m/--wait 500ms/' web/revive
	touch web/{broken,incurable}
	start_controller
	wait_until 90 awk 'END { exit NR < 4 }' web/runs
	has_restarts 3
	assert_equal "$(uniq web/runs | xargs)" 1
	run ! answers client web
}

@test "watchdog: leaves alone an nginx that was stopped on purpose" {
	./nginx-on web start
	start_controller
	assert_serves_after 0
	touch web/inactive
	./nginx-on web KILL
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

@test "watchdog: a slow start after a restart causes no second restart" {
	touch web/{broken,incurable}
	sed -i 's/access_log off/access_log requests/' web/nginx.conf
	start_controller
	wait_until 90 awk 'END { exit NR < 4 }' web/requests
	rm web/broken
	assert_serves_after 1
}

@test "watchdog: a crash loop gets three restarts, even from several controllers in turn" {
	local count

	for count in 1 2 3; do
		start_controller
		assert_serves_after "$count"
		wait_until 20 clear_host web
		rm web/nginx.pid
	done
	start_controller
	await_run web 1
	has_restarts 3
}

@test "watchdog: during a boot, leaves the start of nginx to systemd" {
	touch web/inactive
	start_controller
	await_run web 1
	./nginx-on web start
	assert_serves_after 0
}

@test "watchdog: the unit's command reports a failed run, a recovery and a dead controller" {
	local controller monitor

	(umask 077 && openssl rand -hex 32 >client/key &&
		hbmon key -k client/key revive-web1 >web/revive.key)
	monitor_configuration >client/hbmon.conf
	start_on client hbmon watch -l 0.0.0.0:7788 -k key --config hbmon.conf
	monitor=$!
	wait_until 60 on client hbmon status
	touch web/inactive
	start_on web sh -c "$(doc_block react-to-failures 'ExecStart=' |
		sed -n '/^ExecStart=/{N; s/ExecStart=/exec /; s|/etc/holdfast/||
		s|/usr/local/sbin|../record .|
		s/mon1:7788/10.0.0.2:7788 --spool state/p}')"
	controller=$!
	wait_until 60 has_event client revive-web1 down
	./nginx-on web start
	wait_until 60 grep -qxF "0 $ALIVE" web/runs
	wait_until 60 has_event client revive-web1 up
	kill -KILL "$controller"
	sed -i 's/= .m$/= 1s/' client/hbmon.conf
	kill -HUP "$monitor"
	wait_until 60 has_event client revive-web1 down
}
