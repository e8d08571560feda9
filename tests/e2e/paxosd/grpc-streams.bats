# Tests the gRPC streams of paxosd: watches, lease renewals, locks and observers.
# shellcheck disable=SC2154 # net and the process IDs are set by members.bash
# bats file_tags=slow

load ../../lib/common
load ../../lib/member
load ../../lib/members
load ../../lib/aged

teardown()
{
	kill_all
	stop_members
	end_jobs
}

launch_one()
{
	choose_net
	launch a 1 --new "$@"
}

# run_python SCRIPT ARGUMENT...
run_python()
{
	/usr/bin/python3 -c 'import etcd3' 2>/dev/null || skip "python3-etcd3 is not installed"
	run /usr/bin/python3 -B "$HOLDFAST_SOURCE/tests/lib/$1" "${@:2}"
	[ "$status" -eq 0 ] || fail "$(show_run)"
}

check_streams()
{
	run_python stream_checks.py "http://$net.1:2379" "$1"
}

@test "paxosd: watches are created, canceled, compacted and fragmented as in etcd" {
	launch_one
	check_streams watch
}

@test "paxosd: watches, renewals, locks and observers work on an aged store" {
	make_aged_store d
	start --data d
	run_python stream_checks.py "$HOLDFAST_STORE" watch
	run_python stream_checks.py "$HOLDFAST_STORE" lease
}

@test "paxosd: --watch-progress-notify-interval sets the interval of notifications" {
	launch_one --watch-progress-notify-interval 100ms
	check_streams notify
}

@test "paxosd: renewals, locks and observers handle cancellation and slow clients" {
	launch_one
	check_streams lease
}

@test "paxosd: open streams follow changes of permissions and tokens" {
	launch_one
	check_streams auth
}

@test "paxosd: streams with hasleader end when the majority is lost" {
	launch_three
	PEER_PIDS="$pid_b $pid_c" check_streams leader
}

@test "paxosd: every watch gets exactly its events, and progress is never ahead or behind" {
	local seed=${SEED:-1}

	echo "SEED=$seed"
	launch_one --watch-progress-notify-interval 100ms --keep-size 1G
	run_python models/watch_model.py "${WATCH_WRITES:-450}" "$seed" "http://$net.1:2379"
}

# start_behind_haproxy: start a member, and set `proxy` to the URL of an HTTP/2 proxy for it.
start_behind_haproxy()
{
	local port

	needs_program haproxy
	start --data d
	port=$(free_port)
	cat >haproxy.cfg <<-END
		global
		 maxconn 100
		 tune.h2.max-concurrent-streams 1000
		listen store
		 mode http
		 bind 127.0.0.1:$port proto h2
		 timeout connect 1m
		 timeout client 1h
		 timeout server 1h
		 server member ${HOLDFAST_STORE#http://} proto h2
	END
	haproxy -db -f haproxy.cfg >>log 2>&1 3>&- 4>&- &
	proxy=http://127.0.0.1:$port
	wait_until 120 bash -c ": </dev/tcp/127.0.0.1/$port"
}

# bats test_tags=slow,ci
@test "paxosd: behind HAProxy, many large puts on one connection succeed" {
	start_behind_haproxy
	run_python put_burst.py "$proxy" 40
	assert_equal "$(sort -u <<<"$output")" OK
}

@test "paxosd: behind HAProxy, puts beyond the memory budget fail without their connection" {
	start_behind_haproxy
	run_python put_burst.py "$proxy" 300
	assert_equal "$(sort -u <<<"$output" | grep -v -x RESOURCE_EXHAUSTED)" OK
}
