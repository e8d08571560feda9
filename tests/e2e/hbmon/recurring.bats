#!/usr/bin/env bats
# Whatever keeps disturbing the monitors, every kind of subject that fails gets its alert.
# Takes long: starts first.
# shellcheck disable=SC2154,SC2030,SC2031 # set by hosts.bash; each test has its own pids
# shellcheck disable=SC2016 # eval expands the conditions
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hosts

# Each test crosses these subjects with one cause.
SUBJECTS='hanging crashing missed-job failing-probe absent mon4'

setup()
{
	setup_directory
	pids=()
	start_hosts mon
	monitors=$(echo 10.0.0.1:778{1..4} | tr ' ' ,)
	touch hbmon.conf
}

teardown()
{
	tail -n 20 mon1 mon1.log alerts || :
	((${#pids[@]} == 0)) || kill -KILL "${pids[@]}" 2>/dev/null || :
	stop_hosts
	end_jobs
}

# start NAME COMMAND...: run a command on the host, and store its process ID in $NAME.
start()
{
	exec_on mon "${@:2}" >>"$1" 2>>"$1.log" 3>&- 4>&- &
	pids+=("$!")
	declare -g "$1=$!"
}

# start_monitor NUMBER [OPTION...]: without CAP_NET_ADMIN, its buffer is as small as a service's.
start_monitor()
{
	mkdir -p "state$1"
	start "mon$1" setpriv --bounding-set -net_admin hbmon watch -n "mon$1" \
		-l "${listen:-10.0.0.1}:778$1" --insecure --detect 1s --flap-half-life 0s \
		--config hbmon.conf --state "state$1" "${@:2}"
}

start_observer()
{
	start_monitor "$1" --observers "$monitors" --quorum 2
}

start_sender()
{
	start "$1" hbmon send -n "$1" --interval 100ms --insecure "$monitors"
}

disturb()
{
	start disturber /usr/bin/python3 "$HOLDFAST_SOURCE/tests/lib/disturb.py" "$@"
	wait_until 60 test -s disturbed
}

# has NAME STATE: succeed if the first monitor has written this event.
has()
{
	cut -f 2,3 mon1 | grep -qx "$1	$2"
}

has_drops()
{
	grep -q 'datagrams were dropped' mon1.log
}

start_all()
{
	local name

	touch healthy-probe
	cat >hbmon.conf <<-END
		[receiver log]
		type = command
		command = cat >>$PWD/alerts
		[sender absent]
		absence = 2s
		[job missed-job]
		every = 8s
		grace = 1s
		[probe failing-probe]
		target = exec:test -e $PWD/healthy-probe
		interval = 200ms
	END
	for name in 1 2 3 4; do
		start_observer "$name"
	done
	for name in hanging crashing absent control; do
		start_sender "$name"
	done
	for name in hanging crashing absent control failing-probe mon{2..4}; do
		wait_until 60 has "$name" up
	done
}

assert_alerts()
{
	local name

	kill -STOP "$hanging"
	kill -KILL "$crashing" "$mon4"
	kill -TERM "$absent"
	rm healthy-probe
	for name in $SUBJECTS; do
		wait_until 90 has "$name" down
		wait_until 90 grep -qw -e "$name" alerts
	done
	run ! has control down
	run ! grep -w control alerts
}

@test "recurring: wrong checksums hide no failure" {
	start_all
	disturb checksums 10.0.0.1 778{1..3}
	assert_alerts
	has_drops
}

@test "recurring: overflows hide no failure" {
	start_all
	disturb overflow 10.0.0.1 "7781:$mon1" "7782:$mon2" "7783:$mon3"
	assert_alerts
	has_drops
}

@test "recurring: stalls hide no failure" {
	start_all
	disturb stalls "$mon1" "$mon2" "$mon3"
	assert_alerts
}

@test "recurring: reloads hide no failure" {
	start_all
	disturb reloads "$mon1" "$mon2" "$mon3"
	assert_alerts
}

# Each run of mon3 is shorter than half the detection time.
restart_forever()
{
	while kill -KILL "$mon3" && [ ! -e stop ]; do
		wait "$mon3" || :
		start_observer 3
		read -r -t 0.4 _ <>never || :
	done
}

@test "recurring: a monitor that keeps restarting hides no failure" {
	start_all
	mkfifo never
	restart_forever 2>/dev/null 3>&- 4>&- &
	pids+=("$!")
	assert_alerts
	touch stop
	wait "$!"
}

# bats test_tags=ci
@test "recurring: wrong checksums do not keep a dead sender up" {
	monitors=10.0.0.1:7781
	start_monitor 1
	start_sender hanging
	wait_until 60 has hanging up
	disturb checksums 10.0.0.1 7781
	wait_until 60 has_drops
	kill -STOP "$hanging"
	wait_until 60 has hanging down
}

has_rounds()
{
	(($(stat -c %s disturbed) >= $1))
}

@test "recurring: 300 healthy senders stay up while their heartbeats overflow" {
	start_monitor 1 --detect 3s
	wait_until 60 on mon hbmon status -l 10.0.0.1:7781
	start many "$HOLDFAST_BUILD/tests/lib/senders" 300 500 10.0.0.1:7781
	wait_until 60 eval '(($(cut -f 2,3 mon1 | sort -u | grep -c "	up") == 300))'
	disturb overflow 10.0.0.1 "7781:$mon1"
	wait_until 120 has_rounds 110 # more than four detection times
	has_drops
	run ! grep -P '^\S+\t\S+\tdown' mon1
}

# --- After an outage or a restart, a dead sender must be reported, and healthy ones must not.

# start_fleet [OPTION...]: start a monitor and the senders s1 to s20, each on an address of its own.
start_fleet()
{
	start_monitor 1 --detect 4s "$@"
	wait_until 60 on mon hbmon status -l 10.0.0.1:7781
	start many "$HOLDFAST_BUILD/tests/lib/senders" 20 200 10.0.0.1:7781
	wait_until 60 eval '(($(cut -f 2,3 mon1 | sort -u | grep -c "	up") == 20))'
}

# lose_senders [ADDRESSES]: from now on, drop the packets of these senders and of no others.
lose_senders()
{
	on mon nft -f - <<-END
		flush chain inet t in
		${1:+add rule inet t in ip saddr $1 drop}
	END
}

# Like `pass` in hbmon.bash: for a test in which something must not happen.
let_pass()
{
	[ -p never ] || mkfifo never
	read -r -t "$1" _ <>never || :
}

is_isolated()
{
	assert_compare "$(on mon hbmon status -l 10.0.0.1:7781 | grep -cw isolated)" -ge "${1:-19}"
}

assert_only_down()
{
	assert_equal "$(awk -F '\t' '$3 == "down" { print $2 }' mon1 | sort -u)" "$1"
}

# The senders s2 to s6 return a little after the others.
end_outage()
{
	lose_senders 127.1.0.2-127.1.0.6
	let_pass 1.5
	lose_senders
}

@test "recurring: a flapping network hides no dead sender, and fails no healthy one" {
	local flaps

	start_fleet
	kill -USR1 "$many"
	for ((flaps = 0; flaps < 2; flaps++)); do
		lose_senders 127.1.0.0/16
		wait_until 60 is_isolated
		end_outage
		let_pass 1
	done
	has s1 down # although the network has never worked for a whole detection time
	assert_only_down s1
}

@test "recurring: neither does a network that returns before its canary" {
	touch uplink
	start_fleet --canary "exec:test -e $PWD/uplink"
	rm uplink
	lose_senders 127.1.0.0/16
	kill -USR1 "$many"
	wait_until 60 is_isolated
	end_outage
	wait_until 60 has s1 down
	assert_only_down s1
}

@test "recurring: the hosts of one IPv6 network count separately in an outage" {
	local number

	listen='*' start_monitor 1 --detect 2s
	for number in 1 2 3 4; do
		on mon ip address add "fd00::$number/64" dev lo nodad
		monitors="[fd00::$number]:7781" start_sender "s$number"
		wait_until 60 has "s$number" up
	done
	on mon nft add rule inet t in ip6 saddr fd00::/64 drop
	kill -STOP "$s1"
	wait_until 60 is_isolated 4
	lose_senders
	wait_until 60 has s1 down
	assert_only_down s1
}

restart_monitor()
{
	kill -KILL "$mon1"
	wait "$mon1" || :
	start_monitor 1 "$@"
	wait_until 60 on mon hbmon status -l 10.0.0.1:7781
}

@test "recurring: a monitor that starts before its network fails no healthy sender" {
	start_fleet
	for _ in 1 2; do
		kill -STOP "$mon1"
		lose_senders 127.1.0.0/16
		restart_monitor --detect 4s
		wait_until 60 is_isolated
		kill -USR1 "$many"
		end_outage
		wait_until 120 has s1 down # a restored sender has 50 s to start
	done
	assert_only_down s1
}

# stop_for_the_night: let two declared services leave, and stop the monitor until they are overdue.
stop_for_the_night()
{
	monitors=10.0.0.1:7781
	printf '[sender %s]\nabsence = 3s\n' late dead >hbmon.conf
	start_monitor 1
	for name in late dead; do
		start_sender "$name"
		wait_until 60 has "$name" up
	done
	kill "$late" "$dead"
	wait_until 60 eval 'has late left && has dead left'
	kill "$mon1"
	wait "$mon1"
	let_pass 3
}

@test "recurring: a service that starts long after its monitor is not down" {
	stop_for_the_night
	start_monitor 1
	let_pass 5
	start_sender late
	wait_until 60 has dead down
	assert_only_down dead
}

@test "recurring: a crash loop does not renew the wait for that service" {
	stop_for_the_night
	start_monitor 1
	wait_until 60 on mon hbmon status -l 10.0.0.1:7781
	for _ in 1 2 3; do
		restart_monitor
		let_pass 4
	done
	has dead down
}

# reboot_host: stop the monitor before its two senders, so that it misses their orderly stop.
reboot_host()
{
	monitors=10.0.0.1:7781
	printf '%s\n' '[receiver log]' 'type = command' "command = cat >>$PWD/alerts" \
		'group-wait = 0s' >hbmon.conf
	start_monitor 1 "$@"
	for name in late dead; do
		start_sender "$name"
		wait_until 60 has "$name" up
	done
	kill "$mon1"
	wait "$mon1"
	kill "$late" "$dead"
	wait "$late" "$dead" || :
	start_monitor 1 "$@"
}

@test "recurring: a service that starts 12 s after its monitor is not down after a reboot" {
	reboot_host --hook 'echo "$HBMON_NAME $HBMON_STATE" >>hooks'
	let_pass 12
	start_sender late
	wait_until 60 grep -qx 'dead down' hooks
	wait_until 60 grep -qw dead alerts
	assert_only_down dead
	run ! grep -x 'late down' hooks
	run ! grep -w late alerts
}

@test "recurring: a crash loop does not renew the wait after a reboot" {
	reboot_host
	wait_until 60 has dead suspect
	for _ in 1 2 3; do
		restart_monitor
		let_pass 4
	done
	has dead down
}

# --- After an outage, a job gets time for its report, but only once.

@test "recurring: a canary that answers one ping a second hides no missed job" {
	on mon nft add rule inet t in icmp type echo-request drop
	printf '[job missed-job%s]\nevery = 2s\ngrace = 1s\n' 1 2 >hbmon.conf
	start_monitor 1 --detect 3s --canary icmp://10.0.0.1
	wait_until 60 is_isolated 2
	on mon nft insert rule inet t in icmp type echo-request \
		limit rate 1/second burst 1 packets accept
	wait_until 60 eval 'has missed-job1 down && has missed-job2 down'
}

has_job_state()
{
	on mon hbmon status -l 10.0.0.1:7781 backup | grep -qw "$1"
}

@test "recurring: a job that has been up gets time for its report after the next outage too" {
	printf '%s\n' '[job backup]' 'every = 2s' 'grace = 1s' >hbmon.conf
	start_monitor 1 --detect 4s --canary "exec:test -e $PWD/uplink"
	for _ in 1 2; do
		rm -f uplink
		wait_until 60 has_job_state isolated
		let_pass 4 # any earlier extra time has now run out
		touch uplink
		let_pass 2
		on mon hbmon run -n backup --to 10.0.0.1:7781 --insecure --spool . -- true
		wait_until 60 has_job_state up
	done
	assert_only_down ''
}
