#!/usr/bin/env bats
# A daemon that starts during a DNS outage exits with a status that its systemd unit retries.
# A name server that does not respond delays neither its other work nor its exit.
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

@test "a client of Redis exits with status 69, and its timeout includes the name lookup" {
	is_unavailable dcount get -s redis://a.test x
	compile_preload silent_names
	run_tool timeout -s KILL 30 env LD_PRELOAD="$PWD/silent_names.so" \
		dcount get --store-timeout 100ms -s redis://a.test x
	assert_status 69
	assert_stderr_has 'the name lookup timed out'
}

# bats test_tags=slow
@test "a download ends after its connect timeout although the name server is silent" {
	compile_preload silent_names
	run_tool timeout -s KILL 280 env LD_PRELOAD="$PWD/silent_names.so" \
		ckcheck sum http://a.test/file
	assert_status 74
	assert_stderr_has 'timed out'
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

# Start the daemon under test, and wait until one of its lookups is blocked. Its thread pool has a
# single thread, so a lookup in the pool would block all writes.
start_blocked()
{
	UV_THREADPOOL_SIZE=1 LD_PRELOAD=$PWD/../silent_names.so "$@" >out 2>log 3>&- &
	daemon=$!
	wait_until 30 test -e asked
}

monitor_prints_events()
{
	start_blocked hbmon watch --control socket --listen "$address" --observers a.test:1
	hbmon send --name web "$address" 3>&- &
	wait_until 30 grep -qw up out
}

# libcurl looks up the name of a receiver.
monitor_has_a_receiver()
{
	printf '%s\n' '[probe web]' 'target = exec:false' 'interval = 100ms' \
		'[receiver r]' 'type = webhook' 'url = http://a.test/' 'timeout = 1s' >conf
	start_blocked hbmon watch --control socket --listen "$address" --config conf
	wait_until 30 grep -qw down out
}

sender_reaches_other_monitor()
{
	hbmon watch --control socket --listen "$address" >events 3>&- &
	start_blocked hbmon send --name web "a.test:1,localhost:${address#*:}"
	wait_until 30 grep -qw up events
}

member_commits()
{
	wait_until 30 paxosctl member add --store "http://$address" b b.test:1 3>&- &
	start_blocked paxosd --new -k ../key -n a -d data --listen-client "$address" \
		--cluster "a=127.0.0.1:$(free_port)"
	wait_until 30 paxosctl put --store "http://$address" key value
}

coordinator_serves_metrics()
{
	mkdir -m 700 decisions
	echo "metrics = $address" >conf
	start_blocked tpc-coord serve --log decisions --config conf --store http://a.test:1
	wait_until 30 curl -fsS --noproxy '*' --max-time 30 "http://$address/metrics"
}

recovery_serves_metrics()
{
	mkdir -m 700 decisions
	start_blocked tpc-coord recover --every 1 --log decisions --metrics "$address" \
		--store http://a.test:1
	wait_until 30 curl -fsS --noproxy '*' --max-time 30 "http://$address/metrics"
}

# coordinator_commits_beside PARTICIPANT: a transaction commits while another waits for a name.
coordinator_commits_beside()
{
	mkdir -m 700 decisions site
	printf '%s\n' "db $1" ' select 1' >blocked
	printf '%s\n' "files file:$PWD/site" ' put plan plan' >plan
	{ wait_until 30 grep -qw ready log && exec tpc-coord begin --log decisions blocked; } 3>&- &
	start_blocked tpc-coord serve --log decisions
	timeout 30 tpc-coord begin --log decisions --id x plan
	timeout 30 tpc-coord commit --log decisions x
}

# libpq resolves the second host only after the first has failed.
coordinator_commits_beside_postgres()
{
	coordinator_commits_beside pg:postgresql://127.0.0.1:1,a.test/db
}

coordinator_commits_beside_mariadb()
{
	(umask 077 && printf '%s\n' '[client]' host=a.test >my.cnf)
	coordinator_commits_beside "mysql:$PWD/my.cnf"
}

has_ended()
{
	! kill -0 "$1"
}

# bats test_tags=slow
@test "every daemon works and terminates while the name server is silent" {
	local row address daemon

	needs_program curl
	compile_preload silent_names
	for row in monitor_prints_events monitor_has_a_receiver sender_reaches_other_monitor \
		member_commits coordinator_serves_metrics recovery_serves_metrics \
		coordinator_commits_beside_{postgres,mariadb}; do
		echo "$row"
		mkdir "$row"
		cd "$row"
		address=127.0.0.1:$(free_port)
		"$row"
		kill "$daemon"
		wait_until 30 has_ended "$daemon"
		wait "$daemon"
		end_jobs
		cd "$OLDPWD"
	done
}
