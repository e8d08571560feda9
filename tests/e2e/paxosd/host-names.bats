#!/usr/bin/env bats
# Members on separate hosts, each of which maps its own name to a loopback address, as Debian does.
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hosts
load ../../lib/members

teardown()
{
	stop_hosts
	stop_members
}

# start_on HOST [OPTION...]: start a member that resolves names with the file HOST.hosts.
start_on()
{
	: >"$1.log"
	# shellcheck disable=SC2016 # expanded by the inner shell
	exec_on "$1" unshare -m sh -c 'mount --bind "$0.hosts" /etc/hosts && exec "$@"' "$1" \
		paxosd -n "$1" --key-file key --cluster db1=db1:2380,db2=db2:2380 "${@:2}" \
		2>"$1.log" 3>&- 4>&- &
	declare -g "pid_$1=$!"
	echo "$!" >>pids
	wait_until 120 has_launched "$1" "$!"
	grep -q ' ready ' "$1.log" || fail "$(cat "$1.log")"
}

@test "host names: a member warns if its name means loopback, and both remedies work" {
	start_hosts db1 db2
	(umask 077 && head -c 32 /dev/urandom | base64 >key)
	printf '%s\n' '127.0.0.1 localhost' '127.0.1.1 db1' '10.0.0.2 db2' >db1.hosts
	printf '%s\n' '127.0.0.1 localhost' '127.0.1.1 db2' '10.0.0.1 db1' >db2.hosts
	start_on db1 --new
	start_on db2 --new --listen-peer db2:2380
	grep 'loopback.*db1:2380.*127.0.1.1:2380.*/etc/hosts.*listen-peer' db1.log
	grep 'loopback.*db2:2380' db2.log
	end_member db1
	end_member db2

	sed -i s/127.0.1.1/10.0.0.1/ db1.hosts
	start_on db1
	start_on db2 --listen-peer 10.0.0.2:2380
	wait_until 120 on db1 paxosctl put --store-timeout 5s -s http://127.0.0.1:2379 color red
	run -1 grep loopback db1.log db2.log
}

@test "host names: a numeric loopback address gets no warning" {
	launch_three
	run -1 grep loopback a.log
}
