#!/usr/bin/env bats
# The events that HOLDFAST_TRACE shows.
# shellcheck disable=SC2154 # set by serve and postgres_start

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/postgres
load ../../lib/probes
load ../../lib/tls

setup()
{
	setup_directory
	umask 077
	export HOLDFAST_STORE=local:$PWD/store.db HOLDFAST_TRACE=$PWD/trace
}

teardown()
{
	end_jobs
	postgres_stop
}

# traced PATTERN...: assert that an event starts with each pattern, and then empty the trace.
traced()
{
	local pattern

	for pattern; do
		grep -Eq "trace: $pattern" trace || fail "missing: $pattern" "$(cat trace)"
	done
	! grep PLANTED trace || fail 'the trace has a secret'
	: >trace
}

@test "trace events: the verb, the store and its requests" {
	dcount incr visits
	traced 'verb name=incr' 'store url=local:.*/store.db source=HOLDFAST_STORE' \
		'store-request type=run result=done ms=[0-9]+ key=.*visits'
	paxosctl put $'a\e[2J' PLANTED
	traced 'store-request .* key=a\\x1b'
}

@test "trace events: a store's URL shows only its hosts, database and namespace" {
	local url shown

	while read -r url shown; do
		HOLDFAST_STORE=$url run ! dcount get --store-timeout 0.01 n
		grep -F "store url=$shown source" trace || fail "$url" "$(cat trace)"
		traced
	done <<-END
		redis://PLANTED@127.0.0.1:1/2?namespace=a redis://***@127.0.0.1:1/2?namespace=a
		postgres://127.0.0.1:1/db?options=PLANTED postgres://127.0.0.1:1/db
		postgres://127.0.0.1:1/db?password=a@PLANTED postgres://***
		postgres://localhost:PLANTED/db postgres://***
		http://127.0.0.1:1,http://127.0.0.1:2/PLANTED http://127.0.0.1:1,http://127.0.0.1:2
		PLANTED ***
	END
}

@test "trace events: a failed request has its reason and its retries" {
	local scheme

	for scheme in redis http; do
		run -69 dcount get --store "$scheme://127.0.0.1:1" --store-timeout 60 n
		traced 'connect address=127.0.0.1:1$' 'connect-failure reason=Connection refused' \
			'store-failure reason=no ' 'retry of=store-request' \
			'store-request type=run result=unavailable'
	done
}

@test "trace events: a busy lock names its holder, and a tool those that enclose it" {
	local pid

	HOLDFAST_TRACE_PARENT=PLANTED run -75 dlock job -- dlock -n job -- echo PLANTED
	pid=$(sed -n '1s/.*dlock\[\([0-9]*\)\].*/\1/p' trace)
	grep -E "dlock\[$pid/[0-9]+\] trace: exit status=75" trace
	traced 'store-request type=grant result=done' 'lock-held ' "lock-busy pid=$pid .*name=job"
}

# bats test_tags=slow
@test "trace events: a waiter names the holder at once, and a lease is renewed" {
	mkfifo wake
	dlock job -- cat wake 3>&- &
	wait_until 60 grep -q lock-held trace
	dlock --ttl 2s job -- true 3>&- &
	wait_until 60 grep -q 'type=renew result=done' trace
	echo >wake
	traced 'lock-busy .*name=job'
}

@test "trace events: the state of a key, the flush and a command's retries" {
	once job -- true
	traced 'once-key state=none key=job' flush-start 'flush-end result=done'
	once job -- true
	traced 'once-key state=done key=job'
	run -1 once --retries 1 --retry-delay 1ms other -- false
	traced 'retry of=command status=1'
}

@test "trace events: a runbook that failed without the trace resumes with it" {
	printf '%s\n' 'once step a -- echo PLANTED' 'once step b -- test -e fixed' >script
	HOLDFAST_TRACE=0 run ! once job -- sh -e script
	touch fixed
	HOLDFAST_TRACE=1 once job -- sh -e script 2>trace
	traced 'verb name=step'
}

@test "trace events: the route, method, status and listed headers of HTTP" {
	serve requests
	hbmon probe --once -t 60s "$url/login?/PLANTED" || :
	traced 'http-proxy source=none' "connect address=127.0.0.1:$port" \
		'http-request method=GET$' 'http-response status=30' 'http-header Server: ' \
		'http-header User-Agent: holdfast' 'http-end '
	http_proxy=http://u:PLANTED@127.0.0.1:$port ckcheck sum http://u:PLANTED@web.invalid/PLANTED
	run -1 grep -i authorization trace
	traced 'http-proxy source=http_proxy' "connect address=127.0.0.1:$port" \
		'http-header Host: web.invalid$' 'http-end ms=[0-9]+ result=done'
	http_proxy=$url run ckcheck sum http://PLANTED/TOKEN@web.invalid/
	traced
}

@test "trace events: a certificate is shown once, whether or not it is trusted" {
	make_ca ca
	make_ca other
	make_certificate ca server web
	serve requests server ca
	SSL_CERT_FILE=ca.pem ckcheck sum "$url/file"
	assert_equal "$(grep -c 'trace: certificate ' trace)" 1
	traced 'certificate subject=/CN=web issuer=/CN=ca expires=2.* chain=ok'
	SSL_CERT_FILE=other.pem run ! hbmon probe --once -t 60s "$url"
	traced 'certificate subject=/CN=web .* chain=(unable|self)'
}

@test "trace events: the connections of participants" {
	printf '%s\n' '[client]' host=127.0.0.1 port=1 password=PLANTED >my.cnf
	printf 'a mysql:%s\n\tselect 1\n' "$PWD/my.cnf" >plan
	run ! tpc-coord run --log log plan
	traced 'connect library=libmariadb host=127.0.0.1 port=1 ' 'connect-failure .* error=200'
	printf 'a pg:host=127.0.0.1 port=1\n\tselect 1\n' >plan
	PGPASSWORD=PLANTED run ! tpc-coord run --log log2 plan
	traced 'connect library=libpq host=127.0.0.1 .*port=1$' 'connect-failure library=libpq'
}

# bats test_tags=slow
@test "trace events: each server that libpq tries, and the code of an error" {
	umask 022
	postgres_start
	dcount incr --store "${STORE/@/@127.0.0.1:1,}" --store-timeout 60 n
	traced 'connect library=libpq .*port=1$' "connect .*port=$(<"$POSTGRES_DIR/primary.port")"
	run ! dcount incr --store "${STORE/app@/PLANTED@}" --store-timeout 60 n
	traced 'postgres-error sqlstate=28000' 'store-failure reason=access denied'
}

@test "trace events: a daemon queues them in its log's format while the reader is stalled" {
	local pipe

	printf '%s\n' '[method show]' 'command = env' 'sync = no' >conf
	mkfifo log
	exec {pipe}<>log
	run dd if=/dev/zero of=log oflag=nonblock bs=4096 # fill the pipe
	HOLDFAST_TRACE=1 STATE_DIRECTORY=$PWD/state \
		rpc serve --config conf --listen unix:socket --log-format json 2>log 3>&- &
	wait_until 60 rpc stat unix:socket
	rpc call unix:socket show </dev/null >reply 2>&1
	run -1 grep -E 'HOLDFAST_TRACE|trace[:"] ?[a-z,]' reply
	timeout 60 grep -aq '"area":"trace","text":"[a-z]* program=' <&"$pipe"
}
