#!/usr/bin/env bats
# The arguments of jobs, rpc rerun, and the operators of a method.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run and serve; scripts expand later

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/webhook

# configure LINE...: offer `deploy`, which fails until the file `fixed` exists, and `other`.
configure()
{
	echo 'echo "$RPC_CALLER $RPC_EVENT $1 $(cat)" | tee -a runs; [ -e fixed ] || exit 3' >step
	printf '%s\n' "listen = $server" 'listen = unix:socket' "hook-listen = ${hooks#http://}" \
		'[key ops]' 'file = ops.key' '[key ci]' 'file = ci.key' \
		'[method other]' 'command = true' 'argument = words... any' \
		'[method deploy]' 'command = sh step' 'webhook = github secret' "$@" >rpc.conf
}

# Start a server, and let the delivery d1 fail. Its ID is $job.
fail_deploy()
{
	hooks=http://127.0.0.1:$(free_port)
	make_key secret
	make_key ops.key
	make_key ci.key
	configure 'argument = v matches v[0-9]' 'operator = key:ops' 'allow = key:ci'
	serve_from_file
	github push d1 '{"v":"v1"}'
	run -3 rpc attach unix:socket "$job"
}

@test "rerun: an operator sees a failed delivery after a restart, and repeats it with its body" {
	fail_deploy
	stop_server
	serve_from_file
	assert_equal "$(rpc jobs -k ops.key "$server" | cut -f 1,3,8,9)" "$job	3	d1	v1"
	rpc jobs -j -k ops.key "$server" "$job" | grep -F '"event":"push"'
	run -3 rpc rerun -k ops.key "$server" "$job"
	touch fixed
	run -0 --separate-stderr rpc rerun -k ops.key "$server" "$job"
	[ "$output" = 'key:ops push v1 {"v":"v1"}' ]
	assert_equal "$(wc -l <runs)" 3
	assert_equal "$(rpc jobs unix:socket "${stderr##* }" | cut -f 3,5,8)" "0	key:ops	d1"
}

@test "rerun: an operator has no other rights, and other callers are not operators" {
	fail_deploy
	other=$(rpc call --detach --no-input unix:socket other x)
	run -77 rpc call --no-input -k ops.key "$server" deploy v2
	run -77 rpc call --detach --no-input -k ops.key "$server" deploy v2
	assert_equal "$(rpc jobs -k ops.key "$server" | cut -f 1)" "$job"
	assert_no_output rpc jobs -k ci.key "$server"
	for verb in jobs attach cancel rerun; do
		run -66 rpc "$verb" -k ops.key "$server" "$other"
		run -66 --separate-stderr rpc "$verb" -k ci.key "$server" "$job"
		assert_stderr_has "hint: rpc jobs --key-file ci.key $server"
	done
	assert_equal "$(wc -l <runs)" 1
}

@test "rerun: the current permissions and conditions apply" {
	fail_deploy
	own=$(rpc call --detach --no-input -k ci.key "$server" deploy v2)
	run -3 rpc attach -k ci.key "$server" "$own"
	run -3 rpc rerun -k ci.key "$server" "$own"
	configure 'argument = v is v2' 'operator = key:ops'
	reload
	run -66 rpc rerun -k ci.key "$server" "$own"
	run -77 rpc rerun -k ops.key "$server" "$job"
	assert_equal "$(wc -l <runs)" 3
}

@test "rerun: a job never runs again with less input or shorter arguments" {
	fail_deploy
	: >"state/spool/$job.in"
	run -77 rpc rerun unix:socket "$job"
	[[ $output == *'has not kept the input'* ]]
	long=$(rpc call --detach --no-input unix:socket other "a b" "$(printf %01019d 0)" more)
	rpc attach unix:socket "$long"
	[[ $(rpc jobs unix:socket "$long" | cut -f 9) == "'a b' 000"*... ]]
	run -77 rpc rerun unix:socket "$long"
	[[ $output == *'too long'* ]]
	assert_equal "$(wc -l <runs)" 1
}

@test "rerun: a job that has not ended is refused" {
	mkfifo hold
	serve -m 'nap=timeout 300 cat hold'
	job=$(rpc call --detach --no-input "$server" nap)
	run -77 rpc rerun "$server" "$job"
	rpc cancel "$server" "$job"
	[[ $output == *'has not ended'* ]]
}

@test "rerun: the result replaces the failure under the key, and a success is final" {
	fail_deploy
	ci=(-k ci.key --id k "$server" deploy v2)
	own=$(echo in | rpc call --detach "${ci[@]}")
	run -3 rpc attach -k ci.key "$server" "$own"
	touch fixed
	for id in "$job" "$own"; do
		run -0 --separate-stderr rpc rerun -k ops.key "$server" "$id"
		copy=${stderr##*as job }
		copy=${copy:0:12}
		run -77 rpc rerun -k ops.key "$server" "$id"
		run -77 rpc rerun -k ops.key "$server" "$copy"
		[[ $output == *'has succeeded'* ]]
	done
	stop_server
	serve_from_file
	run -0 --separate-stderr rpc call "${ci[@]}" <<<in
	[ "$output" = 'key:ops  v2 in' ]
	assert_equal "$(rpc call --detach "${ci[@]}" <<<in)" "$copy"
	run -0 rpc attach -k ci.key "$server" "$copy"
	github push d1 '{"v":"v1"}'
	assert_reply 200 duplicate
	assert_equal "$(wc -l <runs)" 4
}

# Let the delivery $old wait behind the job $first, and cancel it.
cancel_queued()
{
	mkfifo hold
	echo 'echo "$1" >>runs; [ "$1" != slow ] || timeout 300 cat hold' >step
	serve_hooks 'command = sh step' 'webhook = github secret' 'argument = v any' \
		'concurrency = 1' "$@"
	github push d1 '{"v":"slow"}'
	first=$job
	github push d2 '{"v":"old"}'
	old=$job
	rpc cancel "$server" "$old"
}

@test "rerun: a canceled delivery runs only by a rerun, and not when it is replayed" {
	cancel_queued 'idempotent = yes'
	rpc cancel "$server" "$first"
	for delivery in d2:old d1:slow; do
		github push "${delivery%:*}" "{\"v\":\"${delivery#*:}\"}"
		assert_reply 409 'was canceled'
	done
	run -1 grep old runs
	run -0 rpc rerun "$server" "$old"
	assert_equal "$(grep -c old runs)" 1
}

@test "rerun: a delivery that was canceled while running runs again" {
	mkfifo hold
	echo 'echo run >>runs; [ -e fixed ] || timeout 300 cat hold' >step
	make_key secret
	printf '%s\n' 'hook-listen = 127.0.0.1:0' '[method deploy]' \
		'command = sh step' 'webhook = github secret' >rpc.conf
	start_hooks
	github push d1 '{}'
	wait_until 60 test -s runs
	rpc cancel "$server" "$job"
	touch fixed
	run -0 rpc rerun "$server" "$job"
	assert_equal "$(wc -l <runs)" 2
}

@test "rerun: a server cannot pass off shell syntax as a job ID" {
	server=unix:socket
	serve --state-dir state -m work=false
	job=$(rpc call --detach --no-input "$server" work)
	run -1 rpc attach "$server" "$job"
	python3 - 3>&- 4>&- <<-'END' &
		import re, select, socket
		def readable(*sockets):
		    return select.select(sockets, [], [])[0][0]
		job_id = re.compile(b"\x0c[0-9a-f]{12}")  # after its length
		listener = socket.create_server("proxy", family=socket.AF_UNIX)
		open("listening", "w").close()
		while True:
		    with listener.accept()[0] as client, socket.socket(socket.AF_UNIX) as server:
		        server.connect("socket")
		        try:
		            while data := (ready := readable(client, server)).recv(65536):
		                if ready is client:
		                    server.sendall(data)
		                else:
		                    client.sendall(job_id.sub(b"\x0c;touch owned", data))
		        except ConnectionError:
		            pass
	END
	proxy=$!
	wait_until 60 test -e listening
	run rpc rerun unix:proxy "$job"
	rerun="$status $output"
	run rpc call --detach --no-input unix:proxy work
	kill "$proxy"
	[[ $rerun != '0 '* && $rerun$output != *owned* ]] || fail "$rerun, $output"
	assert_output_has 'not sent a valid job ID'
	assert_status 120
}
