#!/usr/bin/env bats
# The log, the metrics and the health checks of rpc serve.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and serve; each test has its own pids

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/tls

# Print the protocol, method, outcome and status of each call in a JSON log.
logged_calls()
{
	jq -r 'select(.area == "call") | [.protocol, .method, .outcome, .status] | join(" ")' log
}

@test "log: every call is logged once, without its arguments, key, input or output" {
	cp "$(type -P true)" gone
	offer echo echo 'argument = word? any'
	offer slow 'tail -f /dev/null' 'timeout = 50ms'
	serve --log-format json --max-in 1K -m cat=cat -m false=false -m gone=./gone
	rm gone
	rpc call --no-input "$server" echo secret
	rpc call -i secret "$server" cat <<<secret
	rpc call -i secret "$server" cat <<<secret
	run -1 rpc call --no-input "$server" false
	run -124 rpc call --no-input "$server" slow
	run -77 rpc call --no-input "$server" cat secret
	run -127 rpc call --no-input "$server" $'no\nsuch'
	run -126 rpc call --no-input "$server" gone
	run -65 rpc call "$server" cat < <(seq 1000)
	run -77 rpc drain "$server"
	rpc ping "$server"
	diff - <(logged_calls) <<-END
		rpc echo ok 0
		rpc cat ok 0
		rpc cat replayed 0
		rpc false failed 1
		rpc slow timeout 124
		rpc cat denied 77
		rpc no
		such invalid 127
		rpc gone error 126
		rpc cat invalid 65
		rpc rpc.drain denied 77
		rpc rpc.ping ok 0
	END
	run -1 grep secret log
	jq -es 'map(select(.area == "call")) | (.[4].duration_ms | tonumber >= 40) and
		all(.caller == "anonymous" and (.address | startswith("127.0.0.1:")))' log
	assert_equal "$(jq -r 'select(.area == "audit") | .text' log)" $'call denied\ncall denied'
}

@test "log: a drain is logged, and so are the calls that shutdown ends" {
	server=unix:socket
	serve -N 1 --queue 1 --metrics 127.0.0.1:0 -m block='tail -f /dev/null'
	url=http://$(sed -n 's/.*metrics: listening address=//p' log)
	for _ in 1 2; do
		rpc call --no-input -r 0 "$server" block 2>/dev/null 3>&- 4>&- &
	done
	wait_until 30 has_count running 1
	wait_until 30 has_count waiting 1
	run -75 rpc call --no-input -r 0 "$server" block
	log_has "caller=$(local_caller) address=unix protocol=rpc method=block outcome=busy"
	curl -sf "$url/readyz"
	rpc drain "$server"
	log_has "audit: drain .*identity=$(local_caller)"
	curl -sf "$url/livez"
	[[ $(curl -s -w '%{http_code}' "$url/readyz") == *draining*503 ]]
	curl -s "$url/metrics" >metrics
	grep -qx 'rpc_draining 1' metrics
	grep -qx 'rpc_running_calls 1' metrics
	grep -qx 'rpc_queued_calls 1' metrics
	# Only a second signal ends the calls. The kernel would merge it with a pending one.
	kill "$served"
	wait_until 30 grep -Eq '^ShdPnd:\s+0+$' "/proc/$served/status"
	stop_server
	assert_equal "$(grep -c method=block log)" 3
}

# bats test_tags=slow,ci
@test "metrics: the manual lists them, and promtool accepts them" {
	make_ca ca
	make_certificate ca server server
	serve --tls-cert server.pem --tls-key server.key --tls-ca ca.pem --metrics 127.0.0.1:0 \
		-l unix:socket -m a=true -m unused=true
	url=http://$(sed -n 's/.*metrics: listening address=//p' log)
	rpc call --no-input unix:socket a
	for name in invented{1..20}; do
		run -127 rpc call --no-input unix:socket "$name"
	done
	curl -s "$url/metrics" >metrics
	grep -qx 'rpc_calls_total{method="a",outcome="ok"} 1' metrics
	grep -qx 'rpc_calls_total{method="unused",outcome="error"} 0' metrics
	grep -qx 'rpc_calls_total{method="(unknown)",outcome="invalid"} 20' metrics
	grep -qx 'rpc_call_duration_seconds_count{method="a"} 1' metrics
	grep -q '^rpc_tls_expiry_timestamp_seconds{file="cert"} [1-9]' metrics
	run -1 grep invented metrics
	# The metrics address runs no methods.
	run -22 curl -sf -X POST "$url/hooks/a"
	diff <(awk '/^# TYPE rpc_/ { print $3 }' metrics | sort) \
		<(awk '/^\.Sh/ { on = $2 == "METRICS" } on && /^\.It Li rpc_/ { print $3 }' \
			"$HOLDFAST_SOURCE/man/rpc-serve.1" | sort)
	promtool check metrics <./metrics
}

@test "metrics: the number of method labels is bounded" {
	printf '[method m%d]\ncommand = true\n' {1..519} >offered.conf
	offer m520 true
	serve
	curl -s "http://$server/metrics" | grep '^rpc_calls_total.*outcome="ok"' >labels
	assert_equal "$(wc -l <labels)" 501
	grep -qF 'method="(other)"' labels
}

@test "log: refused calls are rate-limited and counted, and calls that run are not" {
	hold_clock_until called serve -m a=true
	seq 110 | xargs -I {} rpc call --no-input "$server" a
	run -123 xargs -n 1 rpc call --no-input "$server" a < <(seq 120)
	touch called
	stop_server
	assert_equal "$(grep -c 'call: finished.*outcome=ok' log)" 110
	logged=$(grep -c 'call: finished.*outcome=denied' log)
	suppressed=$(sed -n 's/.*call: not logged outcome=denied suppressed=//p' log)
	[ "$logged" = 100 ]
	[ "$suppressed" = 20 ]
}

@test "log: a stalled reader does not stop the server, and later receives the lines in order" {
	mkfifo pipe
	exec {stalled}<>pipe
	run -1 dd if=<(yes '') of=pipe bs=1k oflag=nonblock # fills the pipe
	rpc serve --insecure -l "$server" -m a=true -m b=true 2>pipe 3>&- 4>&- &
	pids+=("$!")
	wait_until 30 curl -sf -m 5 "http://$server/livez"
	rpc call --no-input -t 30s "$server" a
	rpc call --no-input -t 30s "$server" b
	curl -sf "http://$server/metrics" | grep -x 'rpc_log_dropped_lines_total 0'
	cat <&"$stalled" >log 3>&- 4>&- &
	pids+=("$!")
	log_has method=b
	assert_equal "$(grep -oE 'listening|method=.' log | xargs)" 'listening method=a method=b'
}

@test "log: a bad state directory is logged and counted, and calls without a key still work" {
	touch file
	serve --state-dir file/state -m a=true
	run ! rpc call --no-input -r 0 -i key "$server" a
	log_has 'warning call: finished .*outcome=error .*reason=.*store'
	curl -sf "http://$server/metrics" >scraped
	grep -qx 'rpc_calls_total{method="a",outcome="error"} 1' scraped
	curl -sf "http://$server/readyz"
	rpc call --no-input "$server" a
}

@test "log: a refused origin is audited, and an allowed one is not" {
	serve --allow-origin http://good.example -m a=true
	curl -sf -H 'Origin: http://good.example' "http://$server/livez"
	run -22 curl -sf -H 'Origin: http://bad.example' "http://$server/livez"
	log_has 'audit: origin not allowed .*detail=http://bad.example'
	curl -sf "http://$server/metrics" >scraped
	grep -qx 'rpc_refusals_total 1' scraped
}
