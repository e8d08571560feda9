#!/usr/bin/env bats
# One client of rpc serve cannot take the resources that the others need.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and serve

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/webhook

@test "limits: one caller's idle connections leave room for an administrator" {
	ulimit -n 128
	serve --listen unix:socket -m hello='echo hello'
	for _ in {1..40}; do
		exec {fd}<>"/dev/tcp/${server/:/\/}"
		printf '\0rpc\2\r\n\n' >&"$fd"
	done
	log_has 'the caller has too many connections'
	run_tool rpc call --no-input -r 0 "$server" hello
	assert_status 75
	assert_equal "$(rpc call --no-input unix:socket hello)" hello
}

@test "limits: one caller's incomplete frames have a memory budget" {
	serve --listen unix:socket -m hello='echo hello'
	for _ in {1..24}; do
		exec {fd}<>"/dev/tcp/${server/:/\/}"
		printf '\0rpc\2\r\n\n\1\0\0\0\1\0\60\0\0' >&"$fd"
		head -c 3000000 /dev/zero 1>&"$fd" 2>/dev/null || :
	done
	log_has 'incomplete requests use too much memory'
	assert_equal "$(rpc call --no-input unix:socket hello)" hello
}

# Starts a server whose answer to rpc.list has about 15 kB.
serve_many_methods()
{
	local methods=()

	for i in {1..200}; do
		methods+=(-m "$(printf %060d "$i")=true")
	done
	serve --listen unix:socket "${methods[@]}" -m hello='echo hello'
}

# bats test_tags=slow,ci
@test "limits: answers that a caller does not read count against that budget" {
	serve_many_methods
	# The server keeps 1 MiB of method lists for each of the connections.
	/usr/bin/python3 - "$server" 3>&- <<-'END' &
		import signal, socket, struct, sys
		body = struct.pack(">BQI8sIII", 0, 0, 8, b"rpc.list", 0, 0, 0)
		frames = (struct.pack(">BII", 1, call, len(body)) + body for call in range(1, 1001))
		requests = b"\0rpc\2\r\n\n" + b"".join(frames)
		links = [socket.create_connection(sys.argv[1].split(":")) for _ in range(70)]
		for link in links:
		    link.sendall(requests)
		signal.pause()
	END
	# The server must first fill the kernel's buffers, which takes thousands of calls.
	wait_until 240 grep -q 'unread answers and incomplete requests use too much memory' log
	assert_equal "$(rpc call --no-input unix:socket hello)" hello
}

@test "limits: a caller that pipelines calls and shuts down its side gets every answer in order" {
	serve_many_methods
	# The answers exceed both the caller's memory budget and the limit of a send queue.
	/usr/bin/python3 - "$server" <<-'END'
		import socket, struct, sys, threading
		START, END, CALLS = 1, 8, 6000
		body = struct.pack(">BQI8sIII", 0, 0, 8, b"rpc.list", 0, 0, 0)
		calls = list(range(1, CALLS + 1))
		link = socket.create_connection(sys.argv[1].split(":"))
		def send():
		    frames = (struct.pack(">BII", START, call, len(body)) + body for call in calls)
		    link.sendall(b"\0rpc\2\r\n\n" + b"".join(frames))
		    link.shutdown(socket.SHUT_WR)
		sender = threading.Thread(target=send)
		sender.start()
		answers, ended = link.makefile("rb"), []
		answers.read(8)
		while head := answers.read(9):
		    kind, call, size = struct.unpack(">BII", head)
		    answers.read(size)
		    if kind == END:
		        ended.append(call)
		sender.join()
		assert ended == calls, f"{len(ended)} answers"
	END
}

@test "limits: a caller that holds all slots does not delay another caller" {
	make_key a
	make_key b
	printf '%s\n' '[key a]' 'file = a' '[key b]' 'file = b' \
		'[method block]' 'command = tail -f /dev/null' 'allow = any' \
		'[method hello]' 'command = echo hello' 'allow = any' >rpc.conf
	serve_from_file --listen "$server" --listen unix:socket --slots 4 --queue 1 --per-peer 5
	for _ in {1..5}; do
		rpc call --no-input -k a "$server" block 3>&- &
		pids+=("$!")
	done
	server=unix:socket wait_until 30 has_count waiting 1
	server=unix:socket wait_until 30 has_count running 4
	assert_equal "$(rpc call --no-input -r 0 -t 30 -k b "$server" hello)" hello
}

@test "limits: connections without headers do not evict a delivery whose body is late" {
	ulimit -n 256
	serve_hooks 'command = true' 'webhook = github secret'
	signature=$(sign '{}')
	exec {sender}<>"/dev/tcp/127.0.0.1/${hooks##*:}"
	printf '%s\r\n' 'POST /hooks/deploy HTTP/1.1' 'Host: x' 'Content-Length: 2' \
		"X-Hub-Signature-256: sha256=$signature" 'Expect: 100-continue' '' >&"$sender"
	read -r _ code _ <&"$sender"
	[ "$code" = 100 ]
	read -r _ <&"$sender"
	for _ in {1..40}; do
		exec {fd}<>"/dev/tcp/127.0.0.1/${hooks##*:}"
	done
	log_has 'too many connections: closed'
	printf '{}' >&"$sender"
	read -r _ code _ <&"$sender"
	[ "$code" = 202 ]
}

@test "limits: a delivery ID does not suppress a delivery with another body" {
	serve_hooks 'command = true' 'webhook = bearer secret' 'webhook = gitlab secret'
	bearer 42 -d one
	assert_reply 202 accepted
	bearer 42 -d two
	assert_reply 409 ''
	gitlab=(-H "X-Gitlab-Token: $(cat secret)" -H 'X-Gitlab-Event-UUID: u')
	post "${gitlab[@]}" -d one
	finish_job
	post "${gitlab[@]}" -d one
	assert_reply 200 duplicate
	post "${gitlab[@]}" -d two
	assert_reply 202 accepted
}
