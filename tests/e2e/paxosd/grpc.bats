#!/usr/bin/env bats
# The gRPC transport: routing, status codes, deadlines, credentials, reloading and shutdown.
# nghttp is the client, because it leaves deadlines to the server and sends any bytes.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member
load ../../lib/tls

PUT=etcdserverpb.KV/Put
WATCH=etcdserverpb.Watch/Watch
PUT_A='\12\1a\22\1b'
WATCH_A='\12\3\12\1a'

setup()
{
	setup_directory
	needs_program nghttp
}

teardown()
{
	kill_all
	end_jobs
}

# frame MESSAGE: print a short message, given as a printf format, with its gRPC prefix.
# shellcheck disable=SC2059
frame()
{
	printf "\\0\\0\\0\\0\\$(printf %o "$(printf "$1" | wc -c)")$1"
}

# send METHOD MESSAGE [OPTION...]: print the response messages.
send()
{
	frame "$2" >"request.$BASHPID"
	nghttp -t 120 -d "request.$BASHPID" -H 'content-type: application/grpc' -H 'te: trailers' \
		"${@:3}" "$HOLDFAST_STORE/$1"
}

# answers 'CODE [TEXT]' METHOD MESSAGE [OPTION...]: assert the status. TEXT may end in *.
answers()
{
	local got

	got=$(send "${@:2}" -nv | sed -n 's/.*) grpc-\(status\|message\): //p' | paste -s -d ' ')
	got=${got//%20/ }
	# shellcheck disable=SC2053 # a pattern
	[[ ${got% } == $1 ]] || fail "$2: expected '$1', got '$got'"
}

has_metric()
{
	curl -sS "${@:2}" "$HOLDFAST_STORE/metrics" | grep -q -e "$1"
}

lock_has_keys()
{
	assert_compare "$(paxosctl get --prefix l/ | wc -l)" -eq "$1"
}

@test "paxosd grpc: both transports share the store and the metrics" {
	start --data d
	answers 0 $PUT "$PUT_A"
	run -0 paxosctl get a
	assert_output_is b
	curl -fsS -o /dev/null "$HOLDFAST_STORE/v3/kv/put" -d '{"key":"YQ==","value":"anNvbg=="}'
	send etcdserverpb.KV/Range '\12\1a' | grep -aq json
	has_metric 'grpc_code="OK",grpc_method="Put".* 2$'
}

@test "paxosd grpc: errors have the codes and texts of etcd" {
	start --data d
	answers '3 etcdserver: key is not provided' $PUT ''
	answers '11 etcdserver: mvcc: required revision is a future revision' \
		etcdserverpb.KV/Range '\12\1a\40\77'
	answers '3 etcdserver: invalid sort option' etcdserverpb.KV/Range '\12\1a\60\77'
	answers '13 grpc: error unmarshalling request: *' $PUT '\12\77a'
	answers '12 unknown method RangeStream for service etcdserverpb.KV' \
		etcdserverpb.KV/RangeStream ''
	answers '12 unknown method *' etcdserverpb.Maintenance/Downgrade ''
	answers '12 unknown method *' etcdserverpb.Maintenance/RaiseRevision '\10\77'
	answers '12 unknown service grpc.reflection.v1.ServerReflection' \
		grpc.reflection.v1.ServerReflection/ServerReflectionInfo ''
	answers '12 unknown service*' '' ''
	answers '13 grpc: the request has no message' $PUT '' -d /dev/null
}

@test "paxosd grpc: the health service knows only the server as a whole" {
	start --data d
	send grpc.health.v1.Health/Check '' | cmp - <(frame '\10\1')
	answers '5 unknown service' grpc.health.v1.Health/Check '\12\1x'
	answers '12 unknown method *' grpc.health.v1.Health/Other ''
	send grpc.health.v1.Health/Watch '' -H 'grpc-timeout: 200m' >watched
	[ ! -s watched ] || cmp watched <(frame '\10\1') # empty if the deadline came first
}

@test "paxosd grpc: a deadline ends a watch, and a wait for a lock leaves no key" {
	start --data d
	answers 0 v3lockpb.Lock/Lock '\12\1l'
	answers '4 context deadline exceeded' v3lockpb.Lock/Lock '\12\1l' -H 'grpc-timeout: 200m'
	wait_until 50 lock_has_keys 1
	answers '4 context deadline exceeded' $WATCH "$WATCH_A" -H 'grpc-timeout: 200m'
	has_metric '_watches 0$'
	finish
}

@test "paxosd grpc: a call that requires a leader fails at once without one" {
	start --data d --name n1 --listen-peer 127.0.0.1:0 \
		--cluster n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3
	answers 0 etcdserverpb.Maintenance/Status ''
	answers '14 etcdserver: no leader' etcdserverpb.Maintenance/Status '' -H 'hasleader: true'
	answers '14 etcdserver: no leader' $WATCH "$WATCH_A" -H 'hasleader: true'
}

@test "paxosd grpc: a token identifies its user, and health needs none" {
	local token

	start --data d
	paxosctl user add --store-timeout 1m root <<<secret
	paxosctl user grant-role root root
	paxosctl auth enable
	token=$(curl -fsS "$HOLDFAST_STORE/v3/auth/authenticate" \
		-d '{"name":"root","password":"secret"}' | sed 's/.*"token":"\([^"]*\)".*/\1/')
	answers '3 etcdserver: user name is empty' $PUT "$PUT_A"
	answers '16 etcdserver: invalid auth token' $PUT "$PUT_A" -H "token: x$token"
	answers 0 $PUT "$PUT_A" -H "token: $token"
	answers 0 etcdserverpb.Auth/UserGet '\12\4root' -H "authorization: $token"
	answers 0 etcdserverpb.KV/Compact '\10\2' -H "token: $token"
	answers 0 grpc.health.v1.Health/Check ''
}

@test "paxosd grpc: a certificate identifies its user until a reload revokes it" {
	local name watcher tls=(--cacert ca.pem --cert root.pem --key root.key)

	make_ca ca
	for name in server root ann other; do
		make_certificate ca "$name" "$name"
	done
	make_crl ca other
	start --data d --tls-cert server.pem --tls-key server.key --tls-ca ca.pem --tls-crl ca.crl
	HOLDFAST_STORE=https://${HOLDFAST_STORE#http://}
	export HOLDFAST_TLS_CA=ca.pem HOLDFAST_TLS_CERT=root.pem HOLDFAST_TLS_KEY=root.key
	paxosctl user add --store-timeout 1m root --no-password
	paxosctl user grant-role root root
	paxosctl user add ann --no-password
	paxosctl role add reader
	paxosctl role grant-permission reader read a
	paxosctl user grant-role ann reader
	paxosctl auth enable
	answers 0 $PUT "$PUT_A" --cert root.pem --key root.key
	answers '7 etcdserver: permission denied' $PUT "$PUT_A" --cert ann.pem --key ann.key

	send $WATCH "$WATCH_A" --cert ann.pem --key ann.key >/dev/null 2>&1 3>&- &
	watcher=$!
	wait_until 60 has_metric '_watches 1$' --http2 "${tls[@]}" # offers h2, and gets HTTP/1.1
	make_crl ca ann
	kill -HUP "$pid"
	wait_until 60 has_metric '_watches 0$' "${tls[@]}"
	wait "$watcher" || true
}

@test "paxosd grpc: shutdown sends GOAWAY and does not wait for a watch" {
	local watcher

	start --data d
	send $WATCH "$WATCH_A" -nv >frames 2>&1 3>&- &
	watcher=$!
	wait_until 60 has_metric '_watches 1$'
	finish
	wait "$watcher" || true
	grep -q 'recv GOAWAY' frames || fail "$(cat frames)"
}
