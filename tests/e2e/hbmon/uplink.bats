#!/usr/bin/env bats
# mon1 loses its uplink, and with it the other monitors and the receiver `team`. The receiver
# `modem` keeps working.
# shellcheck disable=SC2154,SC2030,SC2031 # set by hosts.bash; each test has its own pids
# shellcheck disable=SC2094 # $name is not a file that is read
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hosts

setup()
{
	setup_directory
	pids=()
	cat >deliver <<-'END'
		#!/bin/sh
		[ ! -e "$HBMON_MONITOR.$1.cut" ] || exit 1
		jq -r '.status as $s | .incidents[] | "\($s) \(.type) \(.name)"' |
			sed "s/$/ from $HBMON_MONITOR/" >>"$1"
	END
	chmod +x deliver
	printf '[receiver %s]\ntype = command\ncommand = ./deliver %s\ngroup-wait = 0s\n' \
		team team modem modem >hbmon.conf
	printf '%s\n' '[job backup]' 'every = 1h' 'grace = 1h' >>hbmon.conf
	touch team modem
}

teardown()
{
	((${#pids[@]} == 0)) || kill -KILL "${pids[@]}" 2>/dev/null || :
	stop_hosts
	end_jobs
}

# start MONITOR...
start()
{
	local name other options=()

	start_hosts "$@"
	(($# == 1)) || options=(--observers "$(seq -s , -f '10.0.0.%g:7788' $#)")
	for name; do
		mkfifo "ready.$name"
		mkdir "state.$name"
		exec_on "$name" hbmon watch --config hbmon.conf -n "$name" -l '*:7788' --insecure \
			--detect 1s --flap-half-life 0s --state "state.$name" "${options[@]}" \
			--ready-fd 9 9>"ready.$name" >"$name" 2>"$name.log" 3>&- 4>&- &
		pids+=("$!")
		read -r _ <"ready.$name"
	done
	for other in "${@:2}"; do
		wait_until 30 is mon1 "$other" up
		wait_until 30 is "$other" mon1 up
	done
}

# is MONITOR NAME STATE: succeed if the monitor's last event about NAME has this state.
is()
{
	awk -F '\t' -v name="$2" -v state="$3" '$2 == name { s = $3 } END { exit s != state }' "$1"
}

# Cut mon1 off while a job fails there, for long enough that a receiver can count as down.
interrupt_uplink()
{
	cut_off mon1
	on mon1 nft 'insert rule inet t in iif lo accept; insert rule inet t out oif lo accept'
	touch mon1.team.cut
	run -1 on mon1 hbmon run -n backup --to 127.0.0.1:7788 --spool . -- false
	wait_until 30 grep -q 'firing job backup' modem
	wait_until 30 grep -q $'\tteam\t' mon1
}

restore_uplink()
{
	heal mon1
	rm mon1.team.cut
	wait_until 60 grep -q 'firing job backup' team
	wait_until 60 is mon1 team up
}

@test "uplink: a single monitor is its own quorum, and reports the receiver" {
	start mon1
	interrupt_uplink
	wait_until 30 grep -q 'firing receiver team' modem
	restore_uplink
}

@test "uplink: two monitors report the lost quorum, and do not accuse each other" {
	start mon1 mon2
	interrupt_uplink
	wait_until 30 grep -q 'firing quorum mon1' modem
	wait_until 30 grep -q 'firing quorum mon2' team
	restore_uplink
	wait_until 60 grep -q 'resolved quorum mon1' team
	run -1 grep -E ' (monitor|receiver) ' team modem
	grep -q 'no contact with mon1' mon2
}

@test "uplink: one of three monitors accuses neither the others, a receiver nor itself" {
	start mon1 mon2 mon3
	interrupt_uplink
	wait_until 30 grep -q 'firing quorum mon1' modem
	wait_until 30 grep -q 'firing monitor mon1' team
	restore_uplink
	wait_until 60 grep -q 'resolved quorum mon1' team
	wait_until 60 grep -q 'resolved monitor mon1' team
	run -1 grep -E ' receiver | monitor mon[23]|firing monitor mon1 from mon1' team modem
	wait_until 30 is mon1 mon2 up
}
