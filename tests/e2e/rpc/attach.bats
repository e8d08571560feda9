#!/usr/bin/env bats
# rpc call --detach, jobs, attach and cancel.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run; pids are per test; eval expands

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# start [OPTION...]: serve the method `work`, which writes to both streams before and after the
# test calls `proceed`, and exits with status 3. A job outlives a failed test, so it has a timeout.
start()
{
	cat >work <<-'END'
		echo run >>runs
		echo out1
		echo err1 >&2
		timeout --foreground 300 head -n 1 gate >/dev/null
		echo out2
		echo err2 >&2
		exit 3
	END
	mkfifo gate
	serve --state-dir state -m work='sh work' -m cat=cat "$@"
}

proceed()
{
	exec 8<>gate
	echo >&8
}

detach()
{
	rpc call --detach --no-input "$@"
}

# follow_job ARG...: start attach in the background, and wait for the first output of `work`.
follow_job()
{
	env --default-signal=INT rpc attach "$@" >out 2>err 3>&- &
	follower=$!
	pids+=("$follower")
	wait_until 60 grep -q err1 err
}

assert_follower_exits()
{
	status=0
	wait "$follower" || status=$?
	[ "$status" = "$1" ] || fail "attach exited with $status" "$(cat err)"
}

field()
{
	rpc jobs --json "$server" "$1" | jq -r ".$2"
}

# lossy_proxy: forward unix:proxy to unix:socket, but drop the first response to a call and close
# that connection once the file `drop` exists.
lossy_proxy()
{
	perl -MIO::Socket::UNIX -MIO::Select -e '
		$listener = IO::Socket::UNIX->new(Local => "proxy", Listen => 8) or die $!;
		open(F, ">", "listening") or die $!;
		while ($client = $listener->accept) {
			$server = IO::Socket::UNIX->new(Peer => "socket") or die $!;
			($select, $sent) = (IO::Select->new($client, $server), 0);
			while (($from) = $select->can_read) {
				sysread($from, $bytes, 65536) or last;
				$sent += length $bytes if $from == $client;
				if ($from == $server && $sent > 8 && !$dropped++) {
					select(undef, undef, undef, 0.02) until -e "drop";
					last;
				}
				syswrite($from == $client ? $server : $client, $bytes);
			}
			close $_ for $client, $server;
		}' 3>&- 4>&- &
	pids+=("$!")
	wait_until 30 test -e listening
}

@test "rpc: attach replays both streams, survives a restart, and exits with the job's status" {
	start
	id=$(detach "$server" work)
	follow_job "$server" "$id"
	assert_equal "$(rpc jobs "$server" | cut -f 1-5)" "$id	running	-	work	anonymous"
	kill -9 "$served"
	wait "$served" || :
	wait_until 60 grep -q reconnecting err
	proceed
	start_server --listen "$server" --insecure --state-dir state -m work='sh work'
	assert_follower_exits 3
	assert_equal "$(xargs <out)" 'out1 out2'
	assert_equal "$(grep -v reconnecting err | xargs)" 'err1 err2'
	run_tool rpc attach "$server" "$id"
	assert_status 3
	assert_output_is $'out1\nout2'
	assert_stderr_is $'err1\nerr2'
	assert_equal "$(field "$id" code)" 3
	assert_equal "$(cat runs)" run
}

@test "rpc: with --timeout, a job request waits for a server that is not reachable yet" {
	server=unix:socket
	run_tool rpc jobs "$server"
	assert_status 69
	rpc jobs -t 5m "$server" 2>err 3>&- &
	follower=$!
	pids+=("$follower")
	wait_until 60 grep -q . err
	start
	assert_follower_exits 0
	run_tool rpc cancel -t 0.3 unix:gone 0123456789ab
	assert_status 69
}

@test "rpc: input and output larger than a window pass through a job, and --tail skips output" {
	start
	seq 500000 >input
	id=$(rpc call --detach "$server" cat <input)
	rpc attach "$server" "$id" >output
	cmp input output
	assert_equal "$(rpc attach --tail 7 "$server" "$id")" 500000
	run_tool rpc call --detach "$server" cat < <(head -c 33M /dev/zero)
	assert_status 65
	assert_equal "$(rpc jobs "$server" | wc -l)" 1
}

@test "rpc: --tail skips the old output of a running job" {
	echo '{ echo old; echo err1; } >&2; sh work >/dev/null 2>&1; echo new' >tailed
	start -m tailed='sh tailed'
	id=$(detach "$server" tailed)
	follow_job "$server" "$id"
	kill "$follower"
	assert_follower_exits 143
	rm err
	follow_job --tail 5 "$server" "$id"
	proceed
	assert_follower_exits 0
	assert_equal "$(cat err out | xargs)" 'err1 new'
}

@test "rpc: an attach that times out or is interrupted leaves the job running" {
	start
	id=$(detach -t 60 "$server" work)
	hold_clock_until attached follow_job -t 0.2 "$server" "$id"
	touch attached
	assert_follower_exits 75
	grep -q 'which was not canceled' err
	rm err
	follow_job "$server" "$id"
	kill -INT "$follower"
	assert_follower_exits 130
	proceed
	run_tool rpc attach "$server" "$id"
	assert_status 3
}

@test "rpc: cancel succeeds only once the job has stopped" {
	echo 'trap "sh work; exit 0" TERM; echo $$ >pid; echo err1 >&2
		timeout --foreground 300 tail -f /dev/null & wait' >slow
	start -m slow='sh slow'
	id=$(detach "$server" slow)
	follow_job "$server" "$id"
	{ rpc cancel "$server" "$id" && ! kill -0 "$(cat pid)"; } 3>&- &
	canceler=$!
	wait_until 60 grep -q 'cancel requested' log
	proceed
	wait "$canceler"
	wait "$follower" && fail 'a canceled job is not a success'
	assert_equal "$(field "$id" state)" canceled
	rpc cancel "$server" "$id"

	id=$(detach "$server" cat)
	rpc attach "$server" "$id"
	run_tool rpc cancel "$server" "$id"
	assert_status 1
	assert_stderr_has 'already ended with status 0'
	for verb in jobs attach cancel; do
		run_tool rpc "$verb" "$server" 0123456789ab
		assert_status 66
	done
}

@test "rpc: a job with the key of a running call is that call, and cancel stops it" {
	start
	rpc call --no-input -i k "$server" work >/dev/null 2>&1 3>&- &
	first=$!
	wait_until 60 test -s runs
	rpc cancel "$server" "$(detach -i k "$server" work)"
	wait "$first" || code=$?
	[ "$code $(cat runs)" = '143 run' ]
}

@test "rpc: a lost reply to --detach starts one job, even if that job has been canceled since" {
	server=unix:other serve --state-dir other-state -m work='touch other-ran'
	server=unix:socket
	start
	lossy_proxy
	detach --via unix:none,unix:proxy,unix:other -r 5 work >reply 3>&- &
	client=$!
	wait_until 60 test -e runs
	id=$(rpc jobs "$server" | cut -f 1)
	rpc cancel "$server" "$id"
	touch drop
	wait "$client"
	assert_equal "$(cat reply)" "unix:proxy	$id"
	assert_equal "$(rpc jobs "$server" | wc -l)" 1
	assert_no_output rpc jobs unix:other
}

@test "rpc: --detach names the server that has the job, and does not read a terminal" {
	server=unix:b serve --state-dir b-state -m cat=cat
	server=unix:a
	start
	for servers in unix:a,unix:b unix:gone,unix:b,unix:a; do
		read -r host id < <(detach --via "$servers" cat)
		rpc attach "$host" "$id"
	done
	mkfifo keyboard
	timeout 60 script -qec 'rpc call --detach unix:a cat' /dev/null <>keyboard >reply
	rpc attach unix:a "$(tr -d '\r' <reply)"
}

@test "rpc: attach does not report truncated output as success" {
	start --job-output-max 10
	id=$(seq 100 | rpc call --detach "$server" cat)
	run_tool rpc attach "$server" "$id"
	assert_status 74
	assert_stderr_has '272 bytes were not kept'
	assert_stderr_has job-output-max
	assert_output_is "$(seq 5; seq 100 | tail -c 10)"
	rpc attach --tail 0 "$server" "$id"
	assert_equal "$(field "$id" truncated)" true
}

@test "rpc: a client does not succeed if the response is lost, incomplete or not understood" {
	local behavior expected message arguments

	python3 "$HOLDFAST_SOURCE/tests/lib/servers/odd_rpc_server.py" socket 3>&- 4>&- &
	wait_until 60 test -e listening
	while IFS='|' read -r behavior expected message arguments; do
		echo "$behavior" >behavior
		# shellcheck disable=SC2086 # several words
		run "-$expected" rpc $arguments </dev/null
		assert_output_has "$message"
	done <<-END
		hang-up|120|cannot confirm that job 1 has stopped|cancel unix:socket 1
		hang-up|120|cannot confirm that job 1 is resolved|resolve unix:socket 1 done
		no-job|75|some have just expired|jobs unix:socket
		new-refusal|69|refused|call --no-input unix:socket work
		long-output|74|longer than|list -t 5m unix:socket
	END
}
