#!/usr/bin/env bats
# Three monitors on one host: shared maintenance and acknowledgments, dead monitors and the quorum.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	pids=()
	declare -gA address=() metrics=() pid=()
	local name

	make_key master
	for name in mon1 mon2 mon3; do
		address[$name]=127.0.0.1:$(free_port)
		metrics[$name]=127.0.0.1:$(free_port)
		mkdir -m 700 "$name.state"
	done
	observers=${address[mon1]},${address[mon2]},${address[mon3]}
	detect=60s
	printf '%s\n' '[sender db*]' 'group = data' >hbmon.conf
}

teardown()
{
	end_jobs "${pids[@]}"
}

# start NAME [OPTION...]: start a monitor, which appends its events to the file NAME.
start()
{
	rm -f ready
	mkfifo ready
	hbmon watch --config hbmon.conf -n "${name_override:-$1}" -l "${address[$1]}" \
		-k "${key:-master}" ${observers:+--observers "$observers"} --detect "$detect" \
		--state "$1.state" --metrics "${metrics[$1]}" --ready-fd 9 "${@:2}" \
		9>ready >>"$1" 2>>"$1.log" 3>&- 4>&- &
	pid[$1]=$!
	pids+=("$!")
	read -r _ <ready
}

# stop NAME [SIGNAL]
stop()
{
	kill "-${2:-KILL}" "${pid[$1]}"
	wait "${pid[$1]}" || :
}

# counts NAME N: succeed if the monitor is in contact with N monitors, including itself.
counts()
{
	curl -s "http://${metrics[$1]}/metrics" | grep -qx "hbmon_monitors_live $2"
}

# has_incidents NAME N: succeed if the monitor knows of N open critical incidents.
has_incidents()
{
	curl -s "http://${metrics[$1]}/metrics" |
		grep -qxF "hbmon_incidents_open{severity=\"critical\"} $2"
}

start_all()
{
	local name

	for name in mon1 mon2 mon3; do
		start "$name"
	done
	for name in mon1 mon2 mon3; do
		wait_until 60 counts "$name" 3
	done
}

send()
{
	hbmon key -k master "$1" >"$1.key"
	hbmon send --interval 100ms -k "$1.key" "$observers" 2>/dev/null 3>&- 4>&- &
	pid[$1]=$!
	pids+=("$!")
}

# has MONITOR NAME STATE CAUSE: succeed if the monitor has written this event.
has()
{
	cut -f 2,3,5 "$1" | grep -qxF "$2	$3	$4"
}

# shows MONITOR NAME WORD...: succeed if the subject's status has each of the words as a field.
shows()
{
	local line word

	line=$(hbmon status -l "${address[$1]}" "$2" 2>/dev/null) || return
	for word in "${@:3}"; do
		[[ $'\t'$line$'\t' == *$'\t'$word$'\t'* ]] || return
	done
}

shows_not()
{
	shows "$1" "$2" && ! shows "$@"
}

all()
{
	"$1" mon1 "${@:2}" && "$1" mon2 "${@:2}" && "$1" mon3 "${@:2}"
}

# is_acknowledged MONITOR NAME 0|1: compare that flag, field 20 of the last stored event of NAME.
is_acknowledged()
{
	awk -F '\t' -v name="$2" -v wanted="$3" '
		{ for (i = 1; i <= 3; i++) if ($i == name && $3 != "hook") last = $20 }
		END { exit last != wanted }' "$1.state/events"
}

# has_note MONITOR SENDER STATE: succeed if a note with this state is stored (1: alive, 3: left).
has_note()
{
	tail -n +2 "$1.state/shared/events" | cut -c 9- | base64 -d |
		LC_ALL=C grep -aP "${2}mon.\\x0$3" >/dev/null
}

# has_heartbeats MONITOR: succeed if the monitor has accepted at least ten messages from senders.
has_heartbeats()
{
	curl -s "http://${metrics[$1]}/metrics" | grep -q '^hbmon_heartbeats_total [0-9][0-9]'
}

# stores MONITOR TEXT: succeed if the monitor's copy of the shared state contains the text.
stores()
{
	tail -n +2 "$1.state/shared/events" | cut -c 9- | base64 -d | grep -a "$2" >/dev/null
}

@test "hbmon: maintenance reaches a monitor that was down, and covers later senders" {
	start_all
	send web1
	wait_until 60 all shows web1 up
	stop mon3 TERM
	run -0 hbmon set -l "${address[mon1]}" 'web*' maintenance=on
	assert_output_has 'maintenance ends in 24 hours'
	assert_output_has 'monitor mon3 has not confirmed the change'
	run -0 hbmon set -l "${address[mon2]}" group=data maintenance=on until=+1h
	assert_output_has 'nothing matches yet'
	wait_until 60 shows mon2 web1 maintenance
	# mon3 can learn of the first request only through mon2.
	stop mon1
	start mon3
	send db1
	wait_until 60 shows mon3 web1 maintenance
	wait_until 60 shows mon3 db1 maintenance
	wait_until 60 shows mon2 db1 maintenance
	# The later request wins, also on a monitor that has lost its disk.
	hbmon set -l "${address[mon3]}" web1 maintenance=off
	rm -r mon1.state/*
	start mon1
	send web2
	wait_until 60 all shows web2 maintenance
	wait_until 60 all shows_not web1 maintenance
	wait_until 60 shows mon1 db1 maintenance
}

@test "hbmon: an acknowledgment is shared, and covers only its own failure" {
	start_all
	send web1
	wait_until 60 all shows web1 up
	stop web1
	wait_until 90 all shows web1 down
	hbmon ack -l "${address[mon1]}" web1
	wait_until 60 all is_acknowledged web1 1
	# mon3 misses the recovery and the next failure.
	stop mon3 TERM
	send web1
	wait_until 60 shows mon1 web1 up
	wait_until 60 shows mon2 web1 up
	stop web1
	wait_until 90 shows mon2 web1 down
	wait_until 60 is_acknowledged mon2 web1 0
	detect=500ms start mon3
	wait_until 60 is_acknowledged mon3 web1 0
	hbmon forget -l "${address[mon2]}" web1
	wait_until 60 all has web1 unknown forgotten
}

@test "hbmon: restarting the monitors one after another, with a new key, raises nothing" {
	make_key fresh
	start_all
	for name in mon1 mon2 mon3; do
		stop "$name" TERM
		key=fresh start "$name" --old-key-file master
		wait_until 60 all counts 3
	done
	stop mon1 TERM
	key=fresh start mon1
	wait_until 60 all counts 3
	# Each monitor has reported each monitor once.
	for name in mon1 mon2 mon3; do
		wait_until 60 all has "$name" up heard
	done
	assert_equal "$(cat mon1 mon2 mon3 | wc -l)" 9
}

@test "hbmon: monitors consult each other while only one of them has the new key" {
	make_key fresh
	detect=500ms
	observers=${address[mon1]},${address[mon2]}
	key=fresh start mon1 --old-key-file master
	start mon2
	send web1
	wait_until 60 shows mon1 web1 up
	wait_until 60 shows mon2 web1 up
	kill -STOP "${pid[web1]}"
	wait_until 60 shows mon1 web1 down
	wait_until 60 shows mon2 web1 down
	stop web1
	# mon2 can learn only from the answers of mon1 that this process is up.
	observers=${address[mon1]} send web1
	wait_until 60 shows mon2 web1 up
}

@test "hbmon: a monitor that returns to the old key stays in the cluster" {
	make_key fresh
	detect=500ms
	for name in mon1 mon2 mon3; do
		key=fresh start "$name" --old-key-file master
	done
	wait_until 60 all counts 3
	stop mon3
	wait_until 60 counts mon1 2
	start mon3
	wait_until 60 all counts 3
}

@test "hbmon: dead monitors and a lost quorum are reported, and so is their recovery" {
	detect=500ms
	start_all
	stop mon3
	wait_until 60 has mon1 mon3 down silent
	wait_until 60 has mon2 mon3 down silent
	stop mon2
	wait_until 60 has mon1 mon1 down isolated
	grep -q 'of 3 monitors are live, and the quorum is 2.*quorum$' mon1
	stop mon1 TERM
	start mon1
	start mon2
	start mon3
	wait_until 60 shows mon1 mon1 up
	wait_until 60 shows mon1 mon3 up
	wait_until 60 shows mon2 mon3 up
}

@test "hbmon: a monitor that never appears, or stays stopped, is down" {
	detect=500ms
	# The list need not include the monitor itself.
	observers=${address[mon2]},${address[mon3]} start mon1
	start mon2
	wait_until 60 counts mon1 2
	wait_until 60 has mon1 "${address[mon3]}" down silent
	stop mon2 TERM
	wait_until 60 has mon1 mon2 suspect isolated
	start mon3
	wait_until 60 shows mon1 mon2 down
	wait_until 60 has mon1 "${address[mon3]}" up heard
	wait_until 60 has mon1 "${address[mon3]}" unknown forgotten
}

@test "hbmon: monitors with the same name are reported" {
	detect=500ms
	start mon1
	start mon2
	name_override=mon2 start mon3
	wait_until 60 has mon2 "${address[mon3]}" down misconfigured
	wait_until 60 has mon3 "${address[mon2]}" down misconfigured
	wait_until 60 grep -q 'its name mon2 is already in use' mon1
}

@test "hbmon: monitors with different lists are reported" {
	detect=500ms
	start mon1
	observers=${address[mon1]} start mon2
	wait_until 60 grep -q 'mon2.*misconfigured.*it has 2 with a quorum of 2, against 3' mon1
	wait_until 60 shows mon2 mon1 degraded
}

@test "hbmon: a monitor with another key gets no shared state" {
	make_key wrong
	start mon1
	key=wrong start mon2
	start mon3
	run -0 hbmon set -l "${address[mon1]}" 'web1*' maintenance=on until=+1h
	assert_output_has "monitor ${address[mon2]} has not confirmed"
	wait_until 60 counts mon1 2
	counts mon2 1
	wait_until 60 stores mon3 web1
	run ! stores mon2 web1
}

@test "hbmon: a monitor that was away forgets the senders that the others have forgotten" {
	printf '%s\n' '[sender worker*]' 'expire = 1s' >>hbmon.conf
	start_all
	for name in worker1 worker2 old; do
		send "$name"
		wait_until 60 all shows "$name" up
	done
	stop mon3 TERM
	stop worker1 TERM
	stop worker2
	stop old
	wait_until 90 shows mon1 old down
	hbmon forget -l "${address[mon1]}" old
	wait_until 90 has mon1 worker1 unknown forgotten
	wait_until 90 has mon1 worker2 unknown forgotten
	start mon3
	for name in worker1 worker2 old; do
		wait_until 20 has mon3 "$name" unknown forgotten
	done
}

# Start the monitors and the sender worker1, 360 days before the call of return_after_a_year.
start_a_year_ago()
{
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	compile_preload old_clock
	touch behind
	printf '%s\n' '[sender worker*]' 'expire = 1s' >>hbmon.conf
	a_year_ago start_all
	send worker1
	wait_until 60 all shows worker1 up
}

a_year_ago()
{
	OLD_CLOCK=$PWD/behind OLD_CLOCK_SECONDS=$((360 * 86400)) LD_PRELOAD=$PWD/old_clock.so "$@"
}

# Start mon3, which still has worker1 as up. It must learn that the sender was forgotten.
return_after_a_year()
{
	rm behind
	: >mon3
	start mon3
	wait_until 20 has mon3 worker1 unknown forgotten
	run -1 grep $'\tworker1\tdown\t' mon1 mon3
}

@test "hbmon: a monitor that was away for a year forgets a sender that has left" {
	start_a_year_ago
	stop mon3 TERM
	wait_until 60 counts mon1 2
	stop worker1 TERM
	wait_until 90 has mon1 worker1 unknown forgotten
	wait_until 90 has mon2 worker1 unknown forgotten
	return_after_a_year
}

@test "hbmon: a monitor forgets a sender that left before its crash was noticed" {
	start_a_year_ago
	stop mon3 TERM
	a_year_ago start mon3 # the sender is now certainly in its state directory
	wait_until 60 all counts 3
	stop mon3
	stop worker1 TERM
	wait_until 90 has mon1 worker1 unknown forgotten
	stop mon2
	stop mon1 TERM
	detect=500ms a_year_ago start mon1
	wait_until 60 has mon1 mon1 down isolated
	stop mon1 TERM
	start mon1
	return_after_a_year
}

@test "hbmon: a monitor that stops just after a sender was forgotten is told again" {
	start_a_year_ago
	stop mon3 TERM
	cp -a mon3.state before
	a_year_ago start mon3
	wait_until 60 all counts 3
	stop worker1 TERM
	wait_until 90 all has worker1 unknown forgotten
	stop mon3 TERM
	rm -r mon3.state
	mv before mon3.state # as if mon3 had not acted on the note yet
	wait_until 60 counts mon1 2
	wait_until 60 counts mon2 2
	return_after_a_year
}

@test "hbmon: a sender that left while a monitor ran alone stays forgotten in the cluster" {
	start_all
	send worker1
	wait_until 60 all shows worker1 up
	stop worker1 TERM
	wait_until 60 all shows worker1 left
	wait_until 60 has_note mon1 worker1 3
	send worker1
	wait_until 60 all shows worker1 up
	wait_until 60 has_note mon1 worker1 1
	stop mon3 TERM
	stop mon2 TERM
	stop mon1 TERM
	printf '%s\n' '[sender worker*]' 'expire = 1s' >>hbmon.conf
	observers='' start mon1
	wait_until 60 has_heartbeats mon1
	stop worker1 TERM
	wait_until 60 has mon1 worker1 unknown forgotten
	stop mon1 TERM
	: >mon2
	start_all
	wait_until 20 has mon2 worker1 unknown forgotten
}

@test "hbmon: a sender that no other monitor knows goes down, and can be forgotten" {
	printf '%s\n' '[sender worker*]' 'expire = 1s' >>hbmon.conf
	start mon1
	for name in worker1 web1; do
		observers=${address[mon1]} send "$name"
		wait_until 60 shows mon1 "$name" up
	done
	stop mon1 TERM
	stop worker1
	stop web1
	detect=500ms
	start_all
	wait_until 30 has mon1 worker1 unknown forgotten
	wait_until 30 all shows web1 down
	wait_until 30 hbmon forget -l "${address[mon1]}" web1
	observers=${address[mon1]} send web1
	wait_until 60 shows mon1 web1 up
}

@test "hbmon: monitors with new disks adopt a dead sender, and see it recover" {
	start_all
	send web1
	wait_until 60 all shows web1 up
	stop web1
	wait_until 90 all shows web1 down
	for name in mon1 mon2 mon3; do
		stop "$name" TERM
		rm -r "$name.state"/*
		start "$name"
		wait_until 30 shows "$name" web1 down gone
		run -2 hbmon status -l "${address[$name]}" --exit-code
	done
	hbmon ack -l "${address[mon3]}" web1
	wait_until 60 all is_acknowledged web1 1
	all has_incidents 1
	send web1
	wait_until 60 all shows web1 up
	wait_until 60 all has_incidents 0
}

@test "hbmon: an adopted sender is up when it recovers at another monitor only" {
	start_all
	observers=${address[mon1]} send web1
	wait_until 60 shows mon1 web1 up
	stop web1
	wait_until 90 all shows web1 down
	observers=${address[mon1]} send web1
	wait_until 60 all shows web1 up
	wait_until 60 all has_incidents 0
}

@test "hbmon: a monitor follows the others when a sender recovers or leaves without it" {
	start_all
	for name in web1 web2 web3; do
		send "$name"
		wait_until 60 all shows "$name" up
		stop "$name"
		wait_until 90 all shows "$name" down
	done
	wait_until 60 all has_incidents 3
	stop mon3 TERM
	for name in web1 web2; do
		observers=${address[mon1]},${address[mon2]} send "$name"
		wait_until 60 shows mon1 "$name" up
		wait_until 60 shows mon2 "$name" up
	done
	stop web1 TERM
	detect=1s start mon3
	wait_until 30 all shows web1 left
	wait_until 30 all shows web2 up
	all shows web3 down
}

@test "hbmon: a declared sender that has left goes down on a monitor that has missed it" {
	printf '%s\n' '[sender web1]' 'absence = 3s' >>hbmon.conf
	detect=1s
	start_all
	observers=${address[mon1]} send web1
	wait_until 60 shows mon1 web1 up
	stop web1 TERM
	wait_until 60 all has web1 down leave
	wait_until 60 all has_incidents 1
	observers=${address[mon1]} send web1
	wait_until 60 all shows web1 up
	wait_until 60 all has_incidents 0
}

@test "hbmon: a declared sender cannot be forgotten" {
	echo '[sender web1]' >>hbmon.conf
	start mon1
	for name in web1 db1; do
		observers=${address[mon1]} send "$name"
		wait_until 60 shows mon1 "$name" up
		stop "$name" TERM
		wait_until 60 shows mon1 "$name" left
	done
	run -66 hbmon forget -l "${address[mon1]}" web1
	assert_output_has 'remove its section'
	assert_equal "$(hbmon forget -l "${address[mon1]}" '*1' 2>/dev/null)" db1
	shows mon1 web1 left
}

@test "hbmon: healthy monitors are subjects on every monitor, and run no hooks" {
	echo 'hook = touch hooked' | cat - hbmon.conf >new.conf
	mv new.conf hbmon.conf
	start_all
	for name in mon1 mon2 mon3; do
		wait_until 20 all shows "$name" up
	done
	run -0 hbmon status -l "${address[mon1]}" --exit-code mon2
	run -3 hbmon status -l "${address[mon1]}" --exit-code
	run -0 hbmon set -l "${address[mon1]}" 'mon[12]' maintenance=on until=+1h
	wait_until 60 all shows mon1 maintenance
	stop mon1 TERM
	run -0 hbmon report --state mon1.state --json mon3
	assert_output_has '"available_percent":100'
	[ ! -e hooked ]
}
