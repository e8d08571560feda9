#!/usr/bin/env bats
# A daemon that starts during a DNS outage exits with a status that its systemd unit retries.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	compile_preload failing_names
	(umask 077 && printf '%064d\n' 1 >key)
}

teardown()
{
	end_jobs
}

is_unavailable()
{
	run_tool timeout 60 env LD_PRELOAD="$PWD/failing_names.so" "$@"
	assert_status 69
	assert_stderr_has 'Temporary failure in name resolution'
}

has_asked_twice()
{
	[ -e asked ] && [ "$(wc -l <asked)" -ge 2 ]
}

@test "paxosd exits with status 69" {
	local cluster=a=a.test:1,b=b.test:1,c=c.test:1

	is_unavailable paxosd --new -d 1 --listen-client a.test:1
	is_unavailable paxosd --new -d 2 --listen-client 127.0.0.1:0 --metrics a.test:1
	is_unavailable paxosd --new -d 3 --listen-client 127.0.0.1:0 -k key --cluster "$cluster"
	# The second start finds the member in the data directory.
	for _ in 1 2; do
		is_unavailable paxosd --new -d 4 --listen-client 127.0.0.1:0 -k key -n a \
			--cluster "$cluster"
	done
}

@test "hbmon watch, rpc serve and tpc-coord exit with status 69" {
	is_unavailable hbmon watch --control socket --listen a.test:1
	is_unavailable hbmon watch --control socket --listen 127.0.0.1:0 --http a.test:1
	is_unavailable hbmon watch --control socket --listen 127.0.0.1:0 --metrics a.test:1
	is_unavailable rpc serve -m id=id -k key --listen a.test:1
	is_unavailable rpc serve -m id=id --listen unix:socket --metrics a.test:1
	is_unavailable tpc-coord recover --every 1 --log . --metrics a.test:1
	echo 'metrics = a.test:1' >conf
	is_unavailable tpc-coord serve --log . --config conf
}

@test "hbmon send keeps running and repeats the lookup" {
	LD_PRELOAD=$PWD/failing_names.so hbmon send --name web a.test:1 3>&- &
	wait_until has_asked_twice
	kill -0 "$!"
}
