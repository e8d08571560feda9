#!/usr/bin/env bats
# Faults of processes, hosts, links and monitors, seen by three observers. Each observer must blame
# the component that failed, and no other.
# Takes long: starts first.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2094 # $name is not a file that is read
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hosts

setup()
{
	setup_directory
	pids=()
	make_key master
	monitors=10.0.0.1:7788,10.0.0.2:7788,10.0.0.3:7788
}

teardown()
{
	((${#pids[@]} == 0)) || kill -KILL "${pids[@]}" 2>/dev/null || :
	stop_hosts
	end_jobs
}

# observe [OPTION...]: start a monitor on each of mon1, mon2 and mon3.
observe()
{
	local name

	for name in mon1 mon2 mon3; do
		mkfifo "ready.$name"
		exec_on "$name" hbmon watch -n "$name" -l '*:7788' -k master --detect 1s \
			--observers "$monitors" --ready-fd 9 \
			9>"ready.$name" >"$name" 2>"$name.log" 3>&- 4>&- &
		pids+=("$!")
		read -r _ <"ready.$name"
	done
}

# send NAME [-- COMMAND...]: start a sender on the host NAME, with the extra option $option.
send()
{
	hbmon key -k master "$1" >"$1.key"
	exec_on "$1" hbmon send --interval 100ms -k "$1.key" ${option:+"$option"} \
		"$monitors" "${@:2}" \
		>"$1.log" 2>&1 3>&- 4>&- &
	pids+=("$!")
	sender=$!
}

# send_from NAME...: start these senders, and wait until every monitor reports them as up.
send_from()
{
	local name

	for name in "$@"; do
		send "$name"
		declare -g "$name=$sender"
	done
	for name in "$@"; do
		wait_until 30 all_see "$name" up heard -
	done
}

# ends_with_up MONITOR NAME...: succeed if the monitor's last event for each NAME is "up".
ends_with_up()
{
	local name

	for name in "${@:2}"; do
		[ "$(cut -f 2,3 "$1" | grep -w "^$name" | tail -n 1)" = "$name	up" ] || return 1
	done
}

# has_ups COUNT FILE
has_ups()
{
	assert_compare "$(grep -cw up "$2")" -ge "$1"
}

# sees MONITOR NAME STATE CAUSE BLAME: succeed if the monitor has written this event.
sees()
{
	cut -f 2,3,5,10 "$1" | grep -qxF "$2	$3	$4	$5"
}

# all_see NAME STATE CAUSE BLAME
all_see()
{
	sees mon1 "$@" && sees mon2 "$@" && sees mon3 "$@"
}

@test "hbmon: observers distinguish failed processes, hosts and links" {
	start_hosts mon1 mon2 mon3 killed stopped cut deaf apart fine good well mute walled lone
	on walled nft add rule inet t out meta l4proto udp counter drop
	observe
	touch alive
	option=--sd-notify WATCHDOG_USEC=1000000 send mute -- \
		perl "$HOLDFAST_SOURCE/tests/lib/servers/service.pl"
	wait_until 30 all_see mute up heard -
	monitors=10.0.0.1:7788 send lone
	lone=$sender
	wait_until 30 sees mon1 lone up heard -
	send_from killed stopped cut deaf apart fine good well walled
	kill -KILL "$killed"
	kill -STOP "$stopped" "$lone"
	rm alive
	block cut
	block deaf mon1
	block mon1 apart # first, or mon1 may find that only one direction has failed
	block apart mon1
	wait_until 30 all_see killed down gone process
	wait_until 30 all_see stopped down hung process
	wait_until 30 all_see mute down hung process
	wait_until 30 all_see lone down hung process
	# The sender reported the hang itself; it was not inferred from silence.
	cut -f 2-5 mon1 mon2 mon3 | grep -qx $'mute\tdown\tup\thung'
	wait_until 30 all_see cut down silent host
	wait_until 30 sees mon1 deaf suspect unreachable 'link:deaf>mon1'
	wait_until 30 sees mon1 apart suspect unreachable link:apart-mon1
	send good # a second process, while the first is still running
	wait_until 30 all_see good up restarted process
	run -1 grep -hE $'\t(fine|good|well|deaf|apart|walled)\tdown\t' mon1 mon2 mon3
	wait_until 30 grep -q 'walled: responds over TCP, but its heartbeats do not' mon1.log
}

@test "hbmon: in a partition, only the side with a quorum declares senders down" {
	start_hosts mon1 mon2 mon3 w1 w2 e1 e2
	observe
	send_from w1 w2 e1 e2
	part 'mon3 e1 e2' 'mon1 mon2 w1 w2'
	for name in e1 e2; do
		wait_until 30 sees mon1 "$name" down silent host
		wait_until 30 sees mon2 "$name" down silent host
	done
	for name in w1 w2; do
		wait_until 30 sees mon3 "$name" suspect isolated observer:mon3
	done
	run -1 grep -E $'\tw[12]\tdown\t' mon1 mon2
	run -1 grep -E $'\t[ew][12]\tdown\t' mon3
	for name in mon1 mon2 mon3 w1 w2 e1 e2; do
		heal "$name"
	done
	wait_until 20 ends_with_up mon1 e1 e2
	wait_until 20 ends_with_up mon2 e1 e2
	wait_until 20 ends_with_up mon3 w1 w2
	: >mon2
	: >mon3
	cut_off mon1
	for name in w1 w2 e1 e2; do
		wait_until 30 sees mon1 "$name" suspect isolated observer:mon1
	done
	run -1 grep -aE $'\t[ew][12]\tdown\t' mon2 mon3
	run -1 grep -E $'\tw[12]\tdown\t' mon1
}

@test "hbmon: monitor pauses, packet loss and clock changes cause no false failures" {
	preload=
	if [ "$HOLDFAST_MODE" = release ]; then # sanitizers must be loaded first
		compile_preload old_clock
		preload=$PWD/old_clock.so
	fi
	start_hosts mon1 mon2 mon3 paused again lossy far
	LD_PRELOAD=$preload OLD_CLOCK=$PWD/back observe
	for name in 1 2 3; do
		exec_on far "$HOLDFAST_BUILD/tests/lib/servers/relay" "127.0.0.$name:7788" \
			"10.0.0.$name:7788" 20 100 30 >"relay$name" 3>&- 4>&- &
		pids+=("$!")
		wait_until 30 test -s "relay$name"
	done
	monitors=127.0.0.1:7788,127.0.0.2:7788,127.0.0.3:7788 send far
	LD_PRELOAD=$preload OLD_CLOCK=$PWD/back send_from again
	again=$sender
	send_from lossy paused
	wait_until 20 all_see far up heard -
	lose 30 lossy
	kill -STOP "$sender" "${pids[2]}"
	touch back
	wait_until 30 sees mon1 paused down hung process
	wait_until 30 sees mon2 paused down hung process
	kill -CONT "$sender" "${pids[2]}"
	kill -KILL "$again"
	LD_PRELOAD=$preload OLD_CLOCK=$PWD/back send again
	wait_until 30 ends_with_up mon1 paused again
	wait_until 30 ends_with_up mon2 paused again
	wait_until 30 ends_with_up mon3 paused again
	assert_equal "$(cut -f 2,3 mon1 mon2 | grep -cx $'paused\tdown')" 2
	run -1 grep -hE $'\t(lossy|far)\tdown\t' mon1 mon2 mon3
	run -1 grep -E $'\tpaused\tdown\t' mon3
}

@test "hbmon: a paused monitor raises no false alarms for 300 senders, and then finds a real one" {
	start_hosts mon1
	mkfifo ready
	# shellcheck disable=SC2016 # expanded by the hook
	exec_on mon1 hbmon watch --detect 900ms --ready-fd 9 --hook 'echo "$HBMON_STATE" >>hooks' \
		9>ready >events 2>log 3>&- 4>&- &
	watcher=$!
	pids+=("$!")
	read -r _ <ready
	exec_on mon1 "$HOLDFAST_BUILD/tests/lib/senders" 300 300 127.0.0.1:7788 >quiet 3>&- 4>&- &
	pids+=("$!")
	wait_until 30 has_ups 300 events
	wait_until 30 has_ups 300 hooks
	kill -STOP "$watcher"
	wait_until 30 is_past $((${EPOCHREALTIME/./} + 3000000))
	kill -CONT "$watcher"
	kill -USR1 "${pids[1]}"
	wait_until 30 grep -q $'\ts1\tdown\t' events
	assert_equal "$(cut -f 3 events | grep -c down)" 1
	assert_compare "$(grep -c down hooks)" -le 1
}

@test "hbmon: a quorum that cannot be reached is reported" {
	run_tool hbmon watch --quorum 2
	assert_status 64
	run_tool hbmon watch --observers 127.0.0.1:7788 --quorum 3
	assert_status 64
	mkfifo ready
	port=$(free_port)
	hbmon watch -l "127.0.0.1:$port" --detect 300ms --observers 127.0.0.2:9 --ready-fd 9 \
		9>ready >events 2>log 3>&- 4>&- &
	pids+=("$!")
	read -r _ <ready
	"$HOLDFAST_BUILD/tests/lib/senders" 2 50 "127.0.0.1:$port" >/dev/null 3>&- 4>&- &
	pids+=("$!")
	wait_until 30 has_ups 2 events
	kill -USR1 "$!"
	wait_until 30 grep -q 's1 is silent but stays suspect: the quorum is 2,' log
	run -1 grep -w down events
}

@test "hbmon: if all senders go silent together, a canary shows whether the monitor is isolated" {
	for name in alone sure; do
		mkfifo "$name.ready"
		port=$(free_port)
		[ "$name" = alone ] || canary='exec:true'
		hbmon watch -l "127.0.0.1:$port" --detect 500ms ${canary:+--canary "$canary"} \
			--ready-fd 9 9>"$name.ready" >"$name" 2>"$name.log" 3>&- 4>&- &
		pids+=("$!")
		read -r _ <"$name.ready"
		"$HOLDFAST_BUILD/tests/lib/senders" 5 100 "127.0.0.1:$port" >/dev/null 3>&- 4>&- &
		pids+=("$!")
		wait_until 30 has_ups 5 "$name"
		kill -USR2 "$!"
	done
	wait_until 30 sees alone s5 suspect isolated "observer:$(uname -n)"
	wait_until 30 sees sure s5 down silent unknown
	run -1 grep -w down alone
	grep -q 'this monitor may be isolated' alone.log
}
