#!/usr/bin/env bats
# One controller, under a lock, restarts a primary nginx or fails over on three monitors' verdict.
# bats file_tags=slow

load ../../lib/common
load ../../lib/hosts
load ../../lib/web_hosts

recovery_recipe()
{
	doc_block react-to-failures 'fence_primary' | sed "s|//standby|//${host_address[standby]}|"
}

# Starting a server needs the network, as ssh does. Fencing does not, like a power switch.
control_script()
{
	cat <<-'END'
		#!/bin/sh -e
		[ ! -e powerless ] || exit 1
		cd ..
		[ "$1" = fence ] || nsenter --net="$2/net" ip route get 10.0.0.3 >/dev/null
		./nginx-on "$2" KILL
		rm -f "$2/broken"
		if [ "$1" != fence ]; then
			echo "$2" >starter
			hbmon wait --interval 50ms --probe 'exec:test -s {}' "$2/nginx.pid"
		fi
		echo "$@" >>actions
	END
}

# Start the servers that are named on standard input, outside the controllers' process trees.
serve_starts()
{
	local name

	while read -r name; do
		./nginx-on "$name" start
		start_on "$name" hbmon send -n "$name" --insecure --interval 100ms \
			--pid "$(cat "$name/nginx.pid")" "$observers"
	done
}

setup()
{
	local name

	setup_directory
	start_web_hosts primary standby mon1 mon2 mon3 store
	configure_nginx primary
	configure_nginx standby
	touch actions
	for name in mon1 mon2 mon3; do
		recovery_recipe | write_script "$name/recover"
		control_script | write_script "$name/control"
		doc_block react-to-failures '[sender primary]' | head -n 1 >"$name/hbmon.conf"
	done
	export HOLDFAST_STORE=http://${host_address[store]}:2379
	start_on store paxosd --new -d data -l "${HOLDFAST_STORE#*//}" --insecure
	wait_until 60 on store paxosctl health
}

teardown()
{
	[ -z "${starter:-}" ] || kill "$starter"
	stop_web_hosts
}

# declare_probe MONITOR...: heartbeats alone do not show that nginx hangs or answers 500.
declare_probe()
{
	local name

	for name; do
		doc_block react-to-failures '[probe primary]' | grep -v '^.sender\|^interval' |
			sed "s|//primary|//${host_address[primary]}|" >>"$name/hbmon.conf"
		printf '%s\n' 'interval = 200ms' 'timeout = 2s' >>"$name/hbmon.conf"
	done
}

start_site()
{
	start_monitors mon1 mon2 mon3
	mkfifo starter
	serve_starts <>starter 3>&- 4>&- &
	starter=$!
}

start_primary()
{
	local name

	echo primary >starter
	for name in mon1 mon2 mon3; do
		on "$name" hbmon wait --interval 100ms primary
	done
}

# start_controller HOST [OPTION...]
start_controller()
{
	local line options="--interval 100ms --every 300ms ${*:2}"

	line=$(doc_block react-to-failures 'dlock --pass-credentials')
	start_on "$1" sh -c "exec ${line/primary --/$options primary -- ../record}"
}

# start_all [OPTION...]: mon1's controller gets the options and the lock, and mon2's waits.
start_all()
{
	start_site
	start_primary
	start_controller mon1 "$@"
	first=$!
	await_run mon1 0 primary
	start_controller mon2
}

# assert_restarted HOST N: the controller on HOST must find the primary live after N restarts.
assert_restarted()
{
	wait_until 90 awk "END { exit NR < $2 }" actions
	await_run "$1" 0 primary
	answers store primary
	run ! answers store standby
	[ "$(uniq -c actions | xargs)" = "$2 restart primary" ] || fail "$(cat actions)"
}

# assert_failed_over: the first run that succeeds without the primary must leave only the standby.
assert_failed_over()
{
	await_run mon1 0
	answers store standby
	run ! answers primary primary
	await_run mon1 0
	assert_equal "$(grep -v restart actions | xargs)" 'fence primary start standby'
}

# assert_hands_over STATUS: mon1 must give up without acting, and mon2 must repair a later crash.
assert_hands_over()
{
	assert_job_status "$first" "$1"
	await_run mon2 0 primary
	[ ! -s actions ]
	./nginx-on primary KILL
	assert_restarted mon2 1
}

@test "recovery: starts a primary that never started" {
	declare_probe mon1 mon2 mon3
	start_site
	start_controller mon1
	assert_restarted mon1 1
}

@test "recovery: restarts a primary that dies, answers 500 or hangs, and then fails over" {
	declare_probe mon1 mon2 mon3
	start_all
	./nginx-on primary KILL
	assert_restarted mon1 1
	touch primary/broken
	assert_restarted mon1 2
	./nginx-on primary STOP
	assert_restarted mon1 3
	touch primary/broken
	assert_failed_over
	[ ! -s mon2/runs ]
}

# bats test_tags=ci
@test "recovery: fences a primary that has lost its route, and starts the standby once" {
	start_all
	on primary ip route flush dev eth0
	assert_failed_over
}

# bats test_tags=ci
@test "recovery: a fenced primary that serves again is a failure" {
	start_all
	on primary ip route flush dev eth0
	assert_failed_over
	on primary ip route add 10.0.0.0/24 dev eth0
	echo primary >starter
	wait_until 90 grep -q primary mon1/runs
	answers store primary
	answers store standby
	assert_equal "$(tail -n 1 mon1/runs)" '1 primary'
}

# bats test_tags=ci
@test "recovery: a standby that was started by hand is a failure, until the primary is fenced" {
	start_site
	start_primary
	echo standby >starter
	on mon1 hbmon wait --interval 100ms standby
	run -1 on mon1 env -C mon1 ./recover <<<primary
	./nginx-on primary KILL
	wait_until 60 has_event mon1 primary down
	on mon1 hbmon set primary maintenance=on
	on mon1 env -C mon1 ./recover </dev/null
	[ ! -s actions ]
	on mon1 hbmon set primary maintenance=off
	touch mon1/powerless
	run -1 on mon1 env -C mon1 ./recover </dev/null
	rm mon1/powerless
	on mon1 env -C mon1 ./recover </dev/null
	on mon1 env -C mon1 ./recover </dev/null
	assert_file_is actions 'fence primary'
	assert_equal "$(on mon1 dcount get failovers)" 1
}

# bats test_tags=ci
@test "recovery: a standby that answers 500 is a failure, during the failover and after it" {
	configure_nginx standby 'return 500;'
	sed -Ei 's/wait (--wait \w+ )?http/wait --wait 500ms http/' mon1/recover
	start_site
	start_primary
	./nginx-on primary KILL
	on mon1 dcount incr failovers
	wait_until 60 has_event mon1 primary down
	for _ in during after; do
		: >mon1/runs
		start_controller mon1
		wait_until 90 test -s mon1/runs
		assert_equal "$(cat mon1/runs)" 1
		assert_job_status "$!" 1
	done
	assert_equal "$(xargs <actions)" 'fence primary start standby'
}

@test "recovery: 5% packet loss causes no action, and a crash then causes one" {
	declare_probe mon1 mon2 mon3
	start_all
	lose_every 20 primary
	lose_every 20 mon1
	wait_until 90 awk 'END { exit NR < 15 }' mon1/runs
	[ ! -s actions ]
	./nginx-on primary KILL
	assert_restarted mon1 1
}

@test "recovery: a controller whose monitor is absent hands over" {
	start_all --timeout 3s
	stop_monitor mon1
	assert_hands_over 69
}

@test "recovery: a controller whose monitor is stalled hands over" {
	start_all --timeout 3s
	kill -STOP "${monitor_pid[mon1]}"
	assert_hands_over 69
}

@test "recovery: a controller whose monitor has no quorum hands over" {
	start_all --timeout 5s
	part mon1 'mon2 mon3 primary'
	assert_hands_over 69
}

@test "recovery: a failing probe that one of three monitors declares causes no action" {
	declare_probe mon1
	start_all --timeout 3s
	on primary nft add rule inet t in ip saddr "${host_address[mon1]}" tcp dport 80 reject
	assert_hands_over 69
}

@test "recovery: a controller that cannot act hands over, and its successor only restarts" {
	start_all
	touch mon1/powerless
	./nginx-on primary KILL
	assert_job_status "$first" 1
	wait_until 90 test -s mon2/runs
	assert_equal "$(cat actions)" 'restart primary'
	assert_restarted mon2 1
}

@test "recovery: a controller that is cut off from a healthy primary does not act" {
	declare_probe mon1 mon2 mon3
	start_all --timeout 3s
	part mon1 primary
	assert_hands_over 69
}

@test "recovery: a standby that falls silent does not bring the primary back" {
	start_all
	on primary ip route flush dev eth0
	assert_failed_over
	on primary ip route add 10.0.0.0/24 dev eth0
	: >actions
	part standby 'mon1 mon2 mon3'
	wait_until 90 test -s actions
	run ! grep restart actions
	run ! answers store primary
}

@test "recovery: a primary in maintenance is restarted only afterwards" {
	start_all
	on mon1 sh -c "$(doc_block react-to-failures 'maintenance=on')"
	./nginx-on primary KILL
	await_run mon1 0
	[ ! -s actions ]
	on mon1 sh -c "$(doc_block react-to-failures 'maintenance=off')"
	answers store primary
	assert_restarted mon1 1
}

@test "recovery: maintenance of a former primary does not hide a dead standby" {
	start_site
	start_primary
	on mon1 hbmon set primary maintenance=on
	on mon1 dcount incr failovers
	run -1 on mon1 env -C mon1 ./recover </dev/null
	[ ! -s actions ]
}

@test "recovery: a restart that hangs leads to a failover" {
	sed -i "1a [ \$1 != restart ] || exec tail -f /dev/null" mon1/control
	sed -i 's/timeout 2m/timeout 1s/' mon1/recover
	start_site
	start_primary
	./nginx-on primary KILL
	wait_until 60 has_event mon1 primary down
	on mon1 env -C mon1 timeout 30s ./recover </dev/null
	assert_equal "$(xargs <actions)" 'fence primary start standby'
}

@test "recovery: a restarted monitor does not list a primary that died in its absence" {
	start_site
	start_primary
	stop_monitor mon1 TERM
	./nginx-on primary KILL
	wait_until 60 has_event mon2 primary down
	start_monitor mon1
	start_controller mon1
	wait_until 90 test -s mon1/runs
	answers store primary
	assert_restarted mon1 1
}

@test "recovery: a restarted monitor does not drop a primary that returned in its absence" {
	declare_probe mon1 mon2 mon3
	start_site
	start_primary
	: >mon1/events
	./nginx-on primary KILL
	wait_until 60 grep -q $'primary\tdown.*sender$' mon1/events
	wait_until 60 grep -q $'primary\tdown.*probe$' mon1/events
	stop_monitor mon1 TERM
	echo primary >starter
	on mon2 hbmon wait primary
	echo 'rise = 1000' >>mon1/hbmon.conf # prolongs the saved state
	start_monitor mon1
	run -69 on mon1 hbmon live --timeout 2s primary
	answers store primary
}

@test "recovery: a restarted monitor drops a saved dead sender only after the detection time" {
	start_monitor mon1 --detect 500ms
	wait_until 60 has_event mon1 primary down
	stop_monitor mon1 TERM
	start_monitor mon1 --detect 5m
	run -69 on mon1 hbmon live --timeout 500ms primary
	stop_monitor mon1 TERM
	start_monitor mon1 --detect 500ms
	run -1 on mon1 hbmon live primary
}
