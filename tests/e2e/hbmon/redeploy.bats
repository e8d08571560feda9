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
	run ! hbmon watch --name other --state state1 -l "${address[2]}"
	assert_output_has 'in use by another monitor'
	stop 1
	(exec_as third hbmon test-alert --config hbmon.conf)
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
