#!/usr/bin/env bats
# An idempotency key belongs to one caller, on one server or group of servers.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run; pids are per test; eval expands

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# start NAME [OPTION...]: serve at unix:NAME. The method `pay` appends NAME to the file `runs`,
# and then kills its server if the file `crash` exists.
start()
{
	cat >pay <<-'END'
		echo "$1" >>runs
		! rm crash 2>/dev/null || kill -9 "$(cat "$1.pid")"
		echo "paid on $1"
	END
	server=unix:$1 serve -m "pay=sh pay $1" "${@:2}"
	echo "$served" >"$1.pid"
}

assert_runs()
{
	[ "$(xargs <runs)" = "$1" ] || fail "expected runs: $1" "$(cat runs)" "$(show_run)"
}

@test "rpc: servers that share a store but no group each run a call with the same key" {
	offer deploy 'sh pay A' 'argument = word? any'
	start A
	offer deploy 'sh pay B' 'argument = word? any'
	start B
	for host in A B A B; do
		run_tool "$HOLDFAST_SOURCE/examples/deploy-once.sh" "unix:$host" v17
		assert_status 0
		assert_output_is "paid on $host"
	done
	assert_stderr_has 'already ran'
	assert_runs 'A B'
}

@test "rpc: hosts with the same listening address do not share keys" {
	unshare -u true 2>/dev/null || skip 'changing the host name requires root'
	for host in web1 web2 web1; do
		# shellcheck disable=SC2317 # serve calls it
		rpc() { exec unshare -u sh -c 'hostname "$0" && exec rpc "$@"' "$host" "$@"; }
		start A
		unset -f rpc
		rpc call --no-input -i k unix:A pay
		stop_server
	done
	assert_runs 'A A'
}

@test "rpc: two callers do not share keys, over either protocol" {
	serve -l unix:socket -m who='printenv RPC_CALLER'
	post()
	{
		curl -s -H 'Idempotency-Key: k' -d '{"jsonrpc":"2.0","method":"who","id":1}' "$@" |
			jq -r .result
	}
	[ "$(rpc call --no-input -i k unix:socket who)" = "$(local_caller)" ]
	[ "$(post "http://$server")" = anonymous ]
	[ "$(rpc call --no-input -i k "$server" who)" = anonymous ]
	[ "$(post --unix-socket socket http://localhost)" = "$(local_caller)" ]
	has_count replayed 2
}

@test "rpc: a started call with a key is not retried on a server outside its group" {
	start B -s local:other
	start C
	start D --group other
	start A
	touch crash
	run_tool rpc call --no-input -i k --via unix:A,unix:B,unix:C,unix:D pay
	assert_status 120
	assert_stderr_has 'unix:D: the server is not in the same group'
	assert_runs A
}

@test "rpc: a started call is retried only on a server with the same group, store and caller" {
	start B --group payments -s local:other
	serve --group payments -m 'pay=sh pay TCP'
	server=unix:C serve --group payments -m 'pay=sh pay A'
	start A --group payments
	touch crash
	run_tool rpc call --no-input -i k --via "unix:A,unix:B,$server,unix:C" pay
	assert_status 0
	assert_output_is 'paid on A'
	assert_runs A
}

@test "rpc: a key is replayed by a server that is installed in another directory" {
	mkdir elsewhere
	cp "$HOLDFAST_BIN"/{rpc,once,paxosctl} elsewhere
	start A --group payments
	server=unix:B PATH=$PWD/elsewhere:$PATH serve --group payments -m 'pay=sh pay A'
	rpc call --no-input -i k unix:A pay
	[ "$(rpc call --no-input -i k unix:B pay)" = 'paid on A' ]
	[ "$(rpc attach unix:B "$(rpc call --no-input --detach -i k unix:B pay)")" = 'paid on A' ]
	assert_runs A
}

@test "rpc: a call with a key that was never sent moves to any server" {
	start B
	[ "$(rpc call --no-input -i k --via unix:A,unix:B pay)" = 'paid on B' ]
}

@test "rpc: a server cannot join a group without a usable store" {
	run_tool rpc serve -l unix:A -m true=true --group g -s "http://$server"
	assert_status 69
	assert_stderr_has 'cannot join group g'
	run_tool rpc serve -l unix:A -m true=true --group ''
	assert_status 64
	[ ! -e /etc/holdfast.conf ] || return 0
	run_tool env -u HOLDFAST_STORE rpc serve -l unix:A -m true=true --group g
	assert_status 64
	assert_stderr_has '--group requires a store'
}

@test "rpc: the diagnostics of a refused attempt do not hide the output of the next" {
	echo 'echo important >&2' >warn
	server=unix:A serve --store http://127.0.0.1:1 -m 'warn=sh warn'
	server=unix:B serve -m 'warn=sh warn'
	run_tool rpc call --no-input -i k --via unix:A,unix:B warn
	assert_status 0
	assert_stderr_has important
}

@test "rpc: a keyed call is refused promptly while the store is down" {
	serve --store http://127.0.0.1:1 -m mark='touch ran'
	run timeout 120 rpc call --no-input -i k "$server" mark
	assert_status 69
	[ ! -e ran ]
}

@test "rpc: a repeated call that times out does not report the running command as terminated" {
	mkfifo finish
	echo 'touch started; read -r _ <finish; echo deployed' >deploy
	offer deploy 'sh deploy' 'timeout = 120s'
	serve
	rpc call --no-input -i k "$server" deploy >first 3>&- &
	first=$!
	wait_until 60 test -e started
	touch_when answered grep 'method=deploy' log
	hold_clock_until answered run rpc call --no-input -t 2s -i k "$server" deploy
	echo >finish
	wait "$first"
	assert_status 120
	[ "$(cat first)" = deployed ]
}

@test "rpc: a repeated call that times out in the queue does not report status 124" {
	mkfifo finish
	echo 'touch started; read -r _ <finish' >deploy
	serve --slots 1 -m 'deploy=sh deploy'
	rpc call --no-input -i k "$server" deploy 3>&- &
	first=$!
	wait_until 60 test -e started
	hold_clock_until never run_tool rpc call --no-input -t 0.3 -i k "$server" deploy
	echo >finish
	wait "$first"
	assert_status 120
	assert_stderr_has 'an earlier call with this key may still be running'
}

# Succeed if the process whose ID is in the file `pid` has exited. It may be a zombie.
command_has_exited()
{
	[ -s pid ] && ! grep -q '^State:.[^Z]' "/proc/$(<pid)/status"
}

# bats test_tags=slow
@test "rpc: a keyed command that succeeded is not reported as timed out if the store dies" {
	local store store_pid

	store=127.0.0.1:$(free_port)
	mkfifo store-ready
	paxosd --new --data data --listen-client "$store" --ready-fd 9 \
		9>store-ready 2>>log 3>&- 4>&- &
	store_pid=$!
	pids+=("$store_pid")
	read -r _ <store-ready
	export HOLDFAST_STORE=http://$store
	wait_until 60 once run warm-up -- true
	echo "kill -KILL $store_pid; echo paid; echo \$\$ >pid" >pay
	hold_clock_until exited serve -m pay='sh pay'
	touch_when exited command_has_exited
	hold_clock_until never run_tool rpc call --no-input -t 3s -i k "$server" pay
	assert_output_is paid
	assert_status 120
	assert_stderr_has 'its result could not be stored'
}

# bats test_tags=slow
@test "rpc: a keyed command that succeeded is not reported as timed out if once is stuck" {
	echo "kill -STOP $ONCE_PID; echo \$\$ >pid" >pay
	offer pay 'sh pay' 'timeout = 500ms'
	hold_clock_until exited serve
	touch_when exited command_has_exited
	run_tool rpc call --no-input -i k "$server" pay
	assert_status 120
	assert_stderr_has 'its result could not be stored'
}

# bats test_tags=slow
@test "rpc: a keyed command that ignores SIGTERM is reported as timed out" {
	echo 'trap "" TERM; touch trapped; exec tail -f /dev/null' >stubborn
	offer stubborn 'sh stubborn' 'timeout = 500ms'
	hold_clock_until trapped serve
	run_tool rpc call --no-input -i k "$server" stubborn
	assert_status 124
}

@test "rpc: a keyed command does not see a premature end of input if once is killed" {
	echo "echo \$\$ >pid; kill -9 $ONCE_PID; cat >input; touch completed" >pay
	serve -m 'pay=sh pay'
	mkfifo endless
	run_tool rpc call -i auto "$server" pay <>endless
	assert_status 120
	wait_until 30 eval '! grep -qs "^State:.[^Z]" "/proc/$(cat pid)/status"'
	[ ! -e completed ]
}

@test "rpc: a replay that is interrupted is not reported as complete" {
	mkdir bin
	cp "$HOLDFAST_BIN/rpc" bin
	cat >bin/once <<-'END'
		#!/bin/sh
		[ -e interrupt ] || exec "$HOLDFAST_BIN/once" "$@"
		"$HOLDFAST_BIN/once" "$@" | cut -c 1-2
		kill $$
	END
	chmod 755 bin/once
	PATH=$PWD/bin:$PATH serve -m 'pay=echo paid'
	run -0 rpc call --no-input -i k "$server" pay
	touch interrupt
	run_tool rpc call --no-input -i k "$server" pay
	assert_output_is pa
	assert_status 120
	rm interrupt
	run_tool rpc call --no-input -i k "$server" pay
	assert_status 0
	assert_output_is paid
}

@test "rpc: a replayed failure keeps its exit status if the stored output is truncated" {
	echo 'seq 100000; exit 3' >pay
	serve -m 'pay=sh pay'
	run -3 rpc call --no-input -i k "$server" pay
	run_tool rpc call --no-input -i k "$server" pay
	assert_status 3
	assert_stderr_has 'already ran, but the stored output is truncated'
}
