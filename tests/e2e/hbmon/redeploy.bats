#!/usr/bin/env bats
# Monitors that are recreated under new host names or at new addresses, as containers are.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # expanded by the inner shells

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	pids=()
	declare -gA address=() pid=()
	local i

	touch hosts hbmon.conf
	echo 'hosts: files' >nsswitch.conf
	unshare -mu sh -c 'mount --bind hosts /etc/hosts && hostname a' 2>/dev/null ||
		skip_denied namespaces
	for i in 1 2 3; do
		address[$i]=127.0.0.1:$(free_port)
		mkdir -m 700 "state$i"
	done
}

teardown()
{
	end_jobs "${pids[@]}"
}

# exec_as HOST COMMAND...: run COMMAND with this host name. It resolves names with the file "hosts".
exec_as()
{
	exec unshare -mu sh -ec 'hostname "$0"; mount --bind hosts /etc/hosts
		mount --bind nsswitch.conf /etc/nsswitch.conf; exec "$@"' "$@"
}

# start I HOST [OPTION...]: start monitor I, which appends to the files eventsI and logI.
start()
{
	rm -f ready
	mkfifo ready
	exec_as "$2" hbmon watch --config hbmon.conf -l "${address[$1]}" --state "state$1" \
		--ready-fd 9 "${@:3}" 9>ready >>"events$1" 2>>"log$1" 3>&- 4>&- &
	pid[$1]=$!
	pids+=("$!")
	read -r _ <ready
}

# stop I [SIGNAL]
stop()
{
	kill "-${2:-TERM}" "${pid[$1]}"
	wait "${pid[$1]}" || [ "${2-}" = KILL ]
}

# is_named I NAME: succeed if the latest process of the monitor has logged this name.
is_named()
{
	grep -w ready "log$1" | tail -n 1 | grep " name=$2 "
}

# shows I NAME FIELD...: succeed if the subject's status has each of the fields.
shows()
{
	local line field

	line=$(hbmon status -l "${address[$1]}" "$2") || return
	for field in "${@:3}"; do
		[[ $'\t'$line$'\t' == *$'\t'$field$'\t'* ]] || return
	done
}

@test "hbmon: a monitor keeps the name in its state directory, unless --name replaces it" {
	printf '%s\n' "state = $PWD/state1" "listen = ${address[1]}" '[receiver ops]' \
		'type = command' "command = cat >>$PWD/alerts" >hbmon.conf
	start 1 first
	stop 1 KILL
	start 1 second
	wait_until 60 is_named 1 first
	kill -HUP "${pid[1]}"
	wait_until 60 grep -w reloaded log1
	# A monitor that is refused the directory does not change the name.
	run ! with_clock instant_sleep hbmon watch --name other --state state1 -l "${address[2]}"
	assert_output_has 'in use by another monitor'
	stop 1
	(exec_as third hbmon test-alert --no-monitor --config hbmon.conf)
	grep -w first alerts
	start 1 third --name chosen
	wait_until 60 is_named 1 chosen
	stop 1
	umask 0 # the file must not become writable by other users
	start 1 fourth --name final
	stop 1
	start 1 fifth
	wait_until 60 is_named 1 final
}

@test "hbmon: a monitor starts under its host name if the stored name is missing or corrupt" {
	local text

	start 1 first
	stop 1
	rm state1/name
	hbmon watch --state state1 -l "${address[1]}" --check-config
	[ ! -e state1/name ]
	start 1 second
	stop 1
	is_named 1 second
	run ! grep state1/name log1
	for text in '' sec 'a b\n' '\0\0\0\n' "$(printf %0999d 0)\n"; do
		printf %b "$text" >state1/name
		: >log1
		start 1 third
		stop 1
		grep 'cannot read .*state1/name' log1
		assert_equal "$(cat state1/name)" third
	done
}

@test "hbmon: a monitor starts even if it cannot store its name" {
	mkdir -m 700 state1/name
	start 1 first
	wait_until 60 is_named 1 first
	grep 'cannot store .*state1/name' log1
}

# bats test_tags=slow,ci
@test "hbmon: monitors with a cloned state directory are told to use --name" {
	start 1 first
	stop 1
	cp -a state1/. state2
	printf '%s\n' "observers = ${address[1]},${address[2]}" 'detect = 500ms' >hbmon.conf
	start 1 first
	start 2 second
	wait_until 60 grep 'name first is already in use.*--name.*cloned' events1
	stop 2
	start 2 second --name second
	wait_until 60 shows 1 second up
}

# bats test_tags=slow,ci
@test "hbmon: a monitor that returns at a new address is found before it is reported" {
	local port=${address[2]##*:}

	# Names are also resolved every 30 seconds, which would be too late for this test.
	printf '%s\n' "observers = ${address[1]},peer.test:$port" 'detect = 3s' >hbmon.conf
	echo '127.0.0.1 peer.test' >hosts
	start 2 second
	start 1 first
	wait_until 60 shows 1 second up
	stop 2
	echo '127.0.0.2 peer.test' >hosts
	address[2]=127.0.0.2:$port
	# A new name shows that the contact is with the new process.
	start 2 moved --name moved
	wait_until 20 shows 1 moved up
	run ! grep -w down events1
}

# counts I MONITORS LIVE: succeed if the monitor has these numbers of configured and live monitors.
counts()
{
	assert_equal "$(curl -sf "http://${metrics[$1]}/metrics" |
		awk '/^hbmon_monitors(_live)? / { printf "%s ", $2 }')" "$2 $3 "
}

# bats test_tags=slow,ci
@test "hbmon: a monitor that has taken the former address of another finds that monitor" {
	local port=${address[1]##*:} metrics=([1]="127.0.0.1:$(free_port)")

	printf '%s\n' "observers = one.test:$port,two.test:$port" 'detect = 500ms' >hbmon.conf
	# The names still have their old addresses, so the other monitor's name leads to this one.
	printf '%s\n' '127.0.0.3 one.test' '127.0.0.1 two.test' >hosts
	start 1 first --metrics "${metrics[1]}"
	wait_until 60 counts 1 2 1
	printf '%s\n' '127.0.0.1 one.test' '127.0.0.2 two.test' >hosts
	wait_until 60 shows 1 "two.test:$port" suspect
	address[2]=127.0.0.2:$port
	start 2 second
	wait_until 60 shows 1 second up
	wait_until 60 counts 1 2 2
}

# bats test_tags=slow,ci
@test "hbmon: the votes of two monitors count after they have exchanged their addresses" {
	local options=(--observers "${address[1]},${address[2]},${address[3]}" --detect 500ms)
	local i sender

	for i in 1 2 3; do
		start "$i" "m$i" "${options[@]}"
	done
	# Only monitor 1 hears the sender, so it cannot adopt the verdict of another.
	hbmon send -n web --interval 100ms "${address[1]}" 3>&- 4>&- &
	sender=$!
	pids+=("$sender")
	wait_until 30 shows 1 web up
	kill -STOP "$sender"
	wait_until 30 shows 1 web down
	kill -CONT "$sender"
	wait_until 30 shows 1 web up

	stop 2
	stop 3
	mv state2 moved
	mv state3 state2
	mv moved state3
	start 2 m3 "${options[@]}"
	start 3 m2 "${options[@]}"
	wait_until 30 shows 1 web up
	kill -STOP "$sender"
	wait_until 30 shows 1 web down
	kill -CONT "$sender"
}

# --- Twenty replacements.

# report JOB COMMAND: run the job, and report it to the monitors.
report()
{
	hbmon run -n "$1" --to "$monitors" --spool . -- "$2" || [ "$2" = false ]
}

# due_times I: print when the next run of each job is due.
due_times()
{
	curl -sf "http://${metrics[$1]}/metrics" | grep '^hbmon_job_next_due_timestamp' | sort
}

# is_unchanged I: succeed if the monitor still has the original verdicts and due times.
is_unchanged()
{
	shows "$1" failed down && shows "$1" passed up heard && shows "$1" idle up pending &&
		shows "$1" paused maintenance && [ "$(due_times "$1")" = "$due" ]
}

# agree I...: store the first monitor's due times in $due, and succeed if all monitors have them.
agree()
{
	local i

	due=$(due_times "$1")
	(($(wc -l <<<"$due") == 4)) || return
	for i; do is_unchanged "$i" || return; done
}

is_resumed()
{
	shows "$1" paused && ! shows "$1" paused maintenance
}

# replace_monitors COUNT PREPARE: start COUNT monitors, and replace them in turn, 20 times in all.
# `PREPARE I` changes the state directory while monitor I is stopped.
replace_monitors()
{
	local all i round due monitors='' metrics=()

	mapfile -t all < <(seq "$1")
	for i in "${all[@]}"; do
		monitors+=${monitors:+,}${address[$i]}
		metrics[i]=127.0.0.1:$(free_port)
	done
	{
		(($1 == 1)) || echo "observers = $monitors"
		printf '%s\n' 'detect = 500ms' 'flap-half-life = 0s' '[receiver ops]' \
			'type = command' 'group-wait = 0' \
			'command = echo "$HBMON_STATUS $HBMON_NAME" >>alerts'
		printf '[job %s]\nevery = 7d\n' failed passed idle paused
	} >hbmon.conf
	for i in "${all[@]}"; do start "$i" "host$i" --metrics "${metrics[i]}"; done
	report passed true
	report failed false
	hbmon set -l "${address[1]}" paused maintenance=on
	wait_until 60 grep -x 'firing failed' alerts
	wait_until 60 agree "${all[@]}"

	for round in {1..20}; do
		i=$((round % $1 + 1))
		stop "$i"
		"$2" "$i"
		start "$i" "pod$((round * 7 % 23))" --metrics "${metrics[i]}" # in no sorted order
		wait_until 60 is_unchanged "$i"
	done
	run ! grep -Ex 'resolved failed|firing (passed|idle|paused)' alerts

	report failed true
	report passed false
	hbmon set -l "${address[1]}" paused maintenance=off
	for i in "${all[@]}"; do
		wait_until 60 shows "$i" failed up
		wait_until 60 shows "$i" passed down
		wait_until 60 is_resumed "$i"
	done
	wait_until 60 grep -x 'resolved failed' alerts
	wait_until 60 grep -x 'firing passed' alerts
}

lose_name()
{
	rm -f "state$1/name"
}

lose_state()
{
	rm -r "state$1"/*
}

# bats test_tags=slow,ci
@test "hbmon: 20 replacements of a monitor that keeps its state change no verdict" {
	replace_monitors 1 true
	wait_until 60 is_named 1 host1
}

# bats test_tags=slow,ci
@test "hbmon: 20 replacements of a monitor that keeps all but its name change no verdict" {
	replace_monitors 1 lose_name
}

# bats test_tags=slow,ci
@test "hbmon: 20 replacements among three monitors that lose their state change no verdict" {
	replace_monitors 3 lose_state
}

is_acknowledged()
{
	hbmon status -l "${address[$1]}" --json "$2" | grep -E '"acknowledged": ?true'
}

# bats test_tags=slow,ci
@test "hbmon: the latest maintenance and acknowledgment count after 20 monitors have set them" {
	local monitors=${address[1]} round

	printf '[job %s]\nevery = 7d\n' failed paused >hbmon.conf
	for round in {1..20}; do
		start 1 host --name "pod$((round * 7 % 23))"
		if ((round % 2 == 0)); then
			wait_until 60 shows 1 paused maintenance
			wait_until 60 is_acknowledged 1 failed
			hbmon set -l "$monitors" paused maintenance=off
			report failed true
			wait_until 60 shows 1 failed up
		else
			wait_until 60 is_resumed 1
			report failed false
			wait_until 60 shows 1 failed down
			run ! is_acknowledged 1 failed
			hbmon set -l "$monitors" paused maintenance=on
			hbmon ack -l "$monitors" failed
		fi
		stop 1
	done
}

# bats test_tags=slow,ci
@test "hbmon: a monitor that was off, or has an old copy of its state, changes no verdict" {
	local i due monitors=${address[1]},${address[2]},${address[3]} metrics=()

	printf '%s\n' "observers = $monitors" 'detect = 500ms' 'flap-half-life = 0s' >hbmon.conf
	printf '[job %s]\nevery = 7d\n' failed passed idle paused >>hbmon.conf
	for i in 1 2 3; do
		metrics[i]=127.0.0.1:$(free_port)
		start "$i" "host$i" --metrics "${metrics[i]}"
	done
	report passed false
	report failed true
	wait_until 60 shows 3 passed down
	stop 3
	cp -a state3 copy
	start 3 host3 --metrics "${metrics[3]}"
	monitors=${address[3]} report passed true
	monitors=${address[3]} report failed false
	hbmon set -l "${address[3]}" paused maintenance=on
	wait_until 60 agree 1 2 3
	# After a restart, the others cannot tell the absent monitor from a former one.
	for i in 3 1 2; do stop "$i"; done
	for i in 1 2; do start "$i" "host$i" --metrics "${metrics[i]}"; done
	for i in 1 2; do
		wait_until 60 shows "$i" host3 down
		wait_until 60 is_unchanged "$i"
	done
	rm -r state3
	mv copy state3
	start 3 host3 --metrics "${metrics[3]}"
	for i in 3 1 2; do
		wait_until 60 counts "$i" 3 3
		wait_until 60 is_unchanged "$i"
	done
}
