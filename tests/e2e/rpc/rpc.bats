#!/usr/bin/env bats
# Remote commands, called through real sockets.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016,SC2094 # eval expands; files are only read

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/tls

# bats test_tags=slow
@test "rpc: arguments, streams and the exit status pass through unchanged" {
	cat >all <<-'END'
		printf '%s|' "$@"
		cat
		echo errors >&2
		exit 7
	END
	offer all 'sh all' 'argument = word... matches -?.*'
	offer hello 'echo hello' 'argument = word? any'
	serve -l "unix:$PWD/socket"
	odd=$'a  b\n"$(x)"\xff'
	printf 'in\0put' >input
	run_tool rpc call "$server" all '' "$odd" -- -t <input
	assert_status 7
	assert_stderr_is errors
	rpc call "$server" all '' "$odd" -- -t <input >output 2>/dev/null || :
	printf '|%s|--|-t|in\0put' "$odd" | cmp - output
	assert_equal "$(rpc call --no-input "unix:$PWD/socket" hello you)" 'hello you'
	run -127 --separate-stderr rpc call --no-input "$server" nothing
	assert_stderr_is 'rpc: nothing: no such method'
	run_tool sh -c "echo | rpc call $server -t 9 hello >/dev/full"
	assert_status 74
	[[ $stderr == *': no space left on device' ]]
	# Input may still arrive after the command has exited.
	for _ in {1..20}; do
		head -c 2000000 /dev/zero | rpc call "$server" hello || [ "$?" = 141 ]
	done | uniq -c >answers
	assert_equal "$(cat answers)" '     20 hello'
	# A remote command that is killed gives the same status as a local one.
	echo 'kill -9 $$' >die
	stop_server
	serve -m die='sh die'
	run_tool rpc call --no-input "$server" die
	assert_status 137
}

# bats test_tags=slow
@test "rpc: large streams pass intact in both directions, and stop when the reader exits" {
	echo 'IFS=" "; echo "$*" | wc -c' >count
	offer count 'sh count' 'argument = word... any'
	serve -m cat=cat -m yes=yes -m sum='sha256sum'
	head -c 20000000 /dev/urandom >data
	rpc call "$server" cat <data | cmp - data
	# The server did not buffer the stream.
	[ "$HOLDFAST_MODE" != release ] || [ "$(sed -n 's/VmHWM:[^0-9]*\([0-9]*\).*/\1/p' \
		"/proc/$served/status")" -lt 15000 ]
	assert_equal "$(rpc call "$server" sum <data)" "$(sha256sum <data)"
	assert_equal "$(rpc call --no-input "$server" yes | head -n 2)" $'y\ny'
	wait_until 30 eval '! ps -o comm= --ppid "$served" | grep -vx holdfast-guard'
	: >empty
	assert_equal "$(rpc call "$server" cat <empty | wc -c)" 0
	# A megabyte of arguments.
	word=$(head -c 100000 /dev/zero | tr '\0' x)
	words=("$word" "$word" "$word" "$word" "$word" "$word" "$word" "$word" "$word" "$word")
	assert_equal "$(rpc call --no-input "$server" count "${words[@]}")" 1000010
}

@test "rpc: a command is told its method and caller, and can run as another user" {
	offer one 'printenv RPC_METHOD RPC_CALLER'
	serve
	assert_equal "$(rpc call --no-input "$server" one)" $'one\nanonymous'
	run -127 rpc call --no-input "$server" two
	assert_equal "$(rpc list "$server")" $'one\tonce\t0\t-'
	assert_equal "$(rpc list --json "$server")" \
		'{"method":"one","repeat":"once","timeout_ms":null,"arguments":null}'
	rpc stat --json "$server" | jq -se 'any(.value == 0)'
	needs_root
	stop_server
	offer id 'id -un' 'user = nobody'
	serve
	assert_equal "$(rpc call --no-input "$server" id)" nobody
}

@test "rpc: --no-input does not consume the standard input of an enclosing loop" {
	offer hello 'echo hello' 'argument = word? any'
	serve
	printf 'a\nb\n' | while read -r name; do
		rpc call --no-input "$server" hello "$name"
	done >names
	assert_equal "$(cat names)" $'hello a\nhello b'
}

# bats test_tags=slow
@test "rpc: a deadline, a signal or the client's death terminates the whole process tree" {
	echo 'tail -f /dev/null & echo $! >child; touch forked; wait' >tree
	serve -m tree='sh tree' -m stubborn='sh stubborn' \
		-m outer="rpc call --no-input $server inner" -m inner='printenv RPC_DEADLINE'
	# The deadline propagates to nested calls.
	assert_no_output rpc call --no-input "$server" outer
	assert_compare "$(rpc call --no-input -t 60 "$server" outer)" -gt 0
	# A zombie counts as exited.
	gone()
	{
		wait_until 30 eval \
			'! grep -q "^State:.[^Z]" "/proc/$(cat child)/status" 2>/dev/null'
		rm child
	}
	server=unix:a hold_clock_until forked serve -m tree='sh tree'
	hold_clock_until never run_tool rpc call --no-input -t 0.3 unix:a tree
	assert_status 124
	assert_stderr_is 'rpc: tree: terminated at its deadline'
	gone
	rm forked
	offer late 'sh tree' 'timeout = 300ms'
	server=unix:b hold_clock_until forked serve
	run_tool rpc call --no-input unix:b late
	assert_status 124
	gone
	rpc call --no-input "$server" tree &
	wait_until 30 test -s child
	kill "$!"
	wait "$!" || [ "$?" = 143 ]
	gone
	rpc call --no-input "$server" tree &
	wait_until 30 test -s child
	kill -9 "$!"
	gone
	# A second signal does not wait for the command.
	echo 'trap "" TERM; : >child; until [ -e go ]; do timeout 0.05 tail -f /dev/null; done' \
		>stubborn
	rpc call --no-input "$server" stubborn &
	wait_until 30 test -e child
	kill "$!"
	while kill "$!" 2>/dev/null; do timeout 0.05 tail -f /dev/null || :; done
	: >go
	wait "$!" || [ "$?" = 143 ]
}

@test "rpc: an interrupted call reports that its command may have taken effect" {
	echo 'echo >begun; exec tail -f /dev/null' >slow
	offer slow 'sh slow'
	serve
	env --default-signal=INT rpc call --no-input --id z "$server" slow 2>err 3>&- &
	wait_until 60 test -s begun
	kill -INT $!
	assert_job_status $! 130
	grep 'slow: interrupted; .* may have taken effect' err
	run -120 rpc call --no-input --id z "$server" slow
}

@test "rpc: a keyed command runs once, even if its client is killed" {
	cat >job <<-'END'
		echo run >>runs
		cat
		echo "$1"
		test ! -e finish || read -r _ <finish
	END
	offer job 'sh job' 'argument = word? any'
	serve
	for _ in 1 2; do
		run_tool rpc call -i a "$server" job one <<<in
		assert_status 0
		assert_output_is $'in\none'
	done
	[[ $stderr == *'a: already ran'* ]]
	run_tool rpc call -i a "$server" job two <<<in
	assert_status 122
	assert_equal "$(wc -l <runs)" 1
	run -64 rpc call -i '' "$server" job one
	mkfifo finish
	rpc call --no-input -i b "$server" job one >/dev/null &
	wait_until 30 eval '[ "$(wc -l <runs)" = 2 ]'
	kill -9 "$!"
	assert_job_status "$!" 137
	rpc ping "$server" # the server has now seen the disconnection
	timeout 60 sh -c 'echo >finish'
	run_tool rpc call --no-input -i b "$server" job one
	assert_status 0
	assert_output_is one
	assert_equal "$(wc -l <runs)" 2
}

@test "rpc: a keyed command survives the death of the server" {
	mkfifo finish
	echo 'echo run >>runs; read -r _ <finish; echo done' >job
	serve -m job='sh job'
	rpc call --no-input -r 1 -i a "$server" job 2>lost &
	call=$!
	wait_until 30 test -s runs
	kill -9 "$served"
	wait "$call" || [ "$?" = 120 ]
	[[ $(cat lost) == 'rpc: job: the command may have run, and the retry failed: '* ]]
	[[ $(cat lost) == *'connection refused' ]]
	serve -m job='sh job'
	timeout 60 sh -c 'echo >finish'
	assert_equal "$(rpc call --no-input --quiet -i a "$server" job)" 'done'
	assert_equal "$(wc -l <runs)" 1
}

@test "rpc: a call that may have run is retried only if the method is idempotent" {
	echo 'echo run >>runs; test -e second || { : >second; kill -9 $PPID; }; echo done' >job
	all=
	for _ in 1 2 3; do
		server=127.0.0.1:$(free_port)
		offer safe 'sh job' 'idempotent = yes'
		serve -m job='sh job'
		all+=${all:+,}$server
	done
	run_tool rpc call --no-input --via "$all" job
	assert_status 120
	assert_stderr_is 'rpc: job: it may have run, and must not run twice'
	assert_equal "$(wc -l <runs)" 1
	rm second
	run_tool rpc call --no-input --via "$all" safe
	assert_status 0
	assert_output_is 'done'
	assert_equal "$(wc -l <runs)" 3
}

# bats test_tags=slow,ci
@test "rpc: a server with a key refuses callers without that key" {
	make_key key
	make_key other
	run_tool rpc serve -l '*:0' -m id=id
	assert_status 64
	[[ $stderr == *'requires --key-file, --tls-cert or --insecure' ]]
	offer touch touch 'argument = word? any'
	serve -k key -m hello='echo hello'
	assert_equal "$(rpc call --no-input -k key "$server" hello)" hello
	run_tool rpc call --no-input "$server" touch started
	assert_status 77
	run_tool rpc call --no-input -k other "$server" touch started
	assert_status 77
	assert_stderr_is "rpc: touch: cannot establish a secure connection to $server:"\
' the server has a different key'
	run_tool rpc call --no-input --tls "$server" touch started
	assert_status 77
	assert_stderr_has 'it expects a shared key'
	run_tool rpc call --no-input --tls -k key "$server" touch started
	assert_status 64
	[ ! -e started ]
	[[ $(curl -s -d '{}' "http://$server") == 'the server requires authentication'* ]]
	head -c 3000000 /dev/urandom >data
	stop_server
	serve -k key -m cat=cat
	rpc call -k key "$server" cat <data | cmp - data
}

@test "rpc: a full server reports that it is busy, and a draining one finishes its calls" {
	cat >job <<-'END'
		echo $$ >>started
		until [ -e go ]; do timeout 0.05 tail -f /dev/null; done
		echo went
	END
	serve -N 1 --queue 1 -m job='sh job' -l "unix:$PWD/a" -l "unix:$PWD/b"
	kill -STOP "$served"
	within_ideal_time 4 run_tool timeout 60 rpc ping -t 0.2 "$server"
	kill -CONT "$served"
	assert_status 124
	assert_stderr_is 'rpc: the server does not respond'
	rpc call --no-input "$server" job >first &
	first=$!
	wait_until 30 test -s started
	rpc call --no-input "$server" job >second &
	second=$!
	wait_until 30 has_count waiting 1
	run_tool rpc call --no-input -r 0 "$server" job
	assert_status 75
	assert_stderr_is 'rpc: job: busy; retry in 400 ms'
	rpc drain "unix:$PWD/a"
	run_tool rpc call --no-input -r 0 "$server" job
	[ "$status" = 69 ] || assert_status 75
	kill "$served" # the first signal, which does not end the wait
	: >go
	wait "$first"
	wait "$second"
	assert_equal "$(cat first second)" $'went\nwent'
	wait "$served"
	assert_equal "$(wc -l <started)" 2
	[ ! -e a ]
	[ ! -e b ]
}

@test "rpc: a call fails over to the next server if one is down" {
	offer who 'echo first' 'argument = word? matches -?.*'
	serve
	gone=127.0.0.1:$(free_port)
	assert_equal "$(rpc call --no-input --via "$gone,$server" who -x)" 'first -x'
}

@test "rpc: the same port serves health and metrics over HTTP, but runs no method" {
	serve -m deploy=true
	assert_equal "$(curl -s "http://$server/readyz")" ok
	curl -s "http://$server/metrics" | grep -qx 'rpc_running_calls 0'
	[[ $(curl -s -w '%{http_code}' -d '{}' "http://$server/hooks/deploy") == *hook-listen*404 ]]
	has_count started 0
}

# bats test_tags=slow,ci
@test "rpc: certificates authenticate both sides and identify the caller" {
	make_ca ca
	for name in server alice bob; do
		make_certificate ca "$name" "$name"
	done
	offer hers 'echo hers' 'allow = cert:alice'
	serve --tls-cert server.pem --tls-key server.key --tls-ca ca.pem \
		-m who='printenv RPC_CALLER'
	as()
	{
		rpc call --no-input --tls-ca ca.pem --tls-cert "$1.pem" \
			--tls-key "$1.key" "$server" "$2"
	}
	assert_equal "$(as alice who)" cert:alice
	assert_equal "$(as alice hers)" hers
	run_tool as bob hers
	assert_status 77
	run_tool rpc call --no-input --tls-ca ca.pem "$server" who
	assert_status 77
	assert_stderr_has 'cannot establish a secure connection to '
	assert_stderr_has ': the server requires a client certificate'
	run_tool rpc call --no-input --tls "$server" who
	assert_status 77
	[[ $stderr == *certificate* ]]
	curl -s --cacert ca.pem --cert alice.pem --key alice.key "https://$server/readyz" >health
	assert_equal "$(cat health)" ok
	# A client that uses a shared key does not accept a certificate instead.
	make_key key
	server=127.0.0.1:$(free_port)
	openssl s_server -accept "$server" -cert server.pem -key server.key -quiet \
		</dev/null >heard 2>openssl 3>&- 4>&- &
	pids+=("$!")
	wait_until 30 bash -c "exec 5<>'/dev/tcp/${server/:/\/}'"
	run_tool rpc call --no-input -t 20s -k key "$server" who secret
	assert_status 77
	assert_stderr_has 'cannot establish a secure connection to '
	assert_stderr_has ': the server has a certificate instead of a shared key'
	[ ! -s heard ]
}

# bats test_tags=slow
@test "rpc: --via accepts hundreds of servers, and fails over to the last of them" {
	serve -m who='echo here'
	run -0 --separate-stderr rpc call --no-input \
		--via "$(seq -s , -f 'unix:gone%g' 200),$server" who
	assert_output_is here
}

@test "rpc: a method can be a participant in a tpc-coord transaction" {
	mkdir prepared committed
	cat >hook <<-'END'
		case $1 in
		prepare) cat >"prepared/$2" ;;
		commit) [ ! -e "prepared/$2" ] || mv "prepared/$2" committed ;;
		rollback) rm -f "prepared/$2" ;;
		list) ls prepared ;;
		*) exit 64 ;;
		esac
	END
	offer hook "sh $PWD/hook" 'argument = first? any' 'argument = second? any'
	serve
	printf 'far rpc:%s/hook\n\thello\nnear exec:%s/no\n\tx\n' "$server" "$PWD" >plan
	printf '#!/bin/sh\n[ "$1" != prepare ] || exit 2\n' >no
	chmod +x no
	run_tool tpc-coord run --log decisions plan
	assert_status 1
	assert_no_output find prepared committed -type f
	printf '#!/bin/sh\n[ "$1" != list ] || echo tpc-answer: unsupported\n' >no
	run_tool tpc-coord run --log decisions plan
	assert_status 0
	assert_equal "$(cat committed/*)" hello
}

@test "rpc: a file as standard input is sent without pauses" {
	serve -m 'count=wc -c'
	truncate -s 8M large
	# While the clock stands still, a pause would never end.
	run -0 hold_clock_until never timeout 60 rpc call "$server" count <large
	assert_equal "$output" $((8 << 20))
}
