#!/usr/bin/env bats
# TLS between rpc and its clients: certificates, their sources, and hostile or slow peers.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and serve; each test has its own environment

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/tls

setup_file()
{
	can_run setup_file || return 0
	cd "$BATS_FILE_TMPDIR" || return 1
	make_ca ca
	make_certificate ca server server
	make_certificate ca alice alice
	make_certificate ca revoked revoked
	make_certificate ca elsewhere elsewhere DNS:other.example
	make_expired_certificate ca expired expired
	make_self_signed_certificate self self
	make_crl ca revoked
}

# serve_tls [OPTION...]: serve with mutual TLS, and set `alice` to the options of a client.
serve_tls()
{
	cp -p "$BATS_FILE_TMPDIR"/*.{pem,key,crl} .
	alice=(--tls-ca ca.pem --tls-cert alice.pem --tls-key alice.key)
	serve --tls-cert server.pem --tls-key server.key --tls-ca ca.pem --tls-crl ca.crl \
		-m who='printenv RPC_CALLER' -m mark='touch marked' "$@"
}

# curl_as NAME [ARG...]
curl_as()
{
	curl -sS --cacert ca.pem --cert "$1.pem" --key "$1.key" "${@:2}"
}

# is_refused MESSAGE OPTION...: assert that the client reports this, and that no command starts.
is_refused()
{
	run_tool rpc call --no-input "${@:2}" "$server" mark
	assert_status 77
	assert_stderr_has "$1"
	[ ! -e marked ]
}

# Start a TLS server that is not rpc, with these options of openssl s_server.
serve_openssl()
{
	server=127.0.0.1:$(free_port)
	[ -p silence ] || mkfifo silence
	openssl s_server -accept "$server" -quiet "$@" <>silence >heard 2>errors 3>&- 4>&- &
	wait_until 30 bash -c "exec 5<>'/dev/tcp/${server/:/\/}'"
}

@test "tls: both sides say why the server refuses a client certificate" {
	serve_tls
	is_refused 'refused our certificate: it is self-signed' \
		--tls-ca ca.pem --tls-cert self.pem --tls-key self.key
	log_has 'audit: .*address=127.0.0.1:[0-9]+ identity=cert:self .*is self-signed'
	is_refused 'refused our certificate: it is revoked' \
		--tls-ca ca.pem --tls-cert revoked.pem --tls-key revoked.key
	log_has 'audit: .*identity=cert:revoked .*is revoked'
	is_refused 'requires a client certificate, which is missing' --tls-ca ca.pem
	log_has "audit: .*certificate is missing"
	is_refused 'the server requires TLS and a client certificate'
	log_has 'audit: TLS connection failed .*the client does not use TLS'
	# rpc itself does not present an expired certificate, but curl does.
	is_refused 'expired' --tls-ca ca.pem --tls-cert expired.pem --tls-key expired.key
	run ! curl_as expired "https://$server/readyz"
	assert_output_has 'certificate expired'
	log_has 'audit: .*identity=cert:expired .*has expired'
	run -1 grep 'call: ' log
	curl_as alice "https://$server/metrics" | grep -qx 'rpc_auth_failures_total 5'
}

@test "tls: a server does not start with an expired certificate" {
	run_tool timeout 10 rpc serve -l "$server" -m a=true --tls-ca "$BATS_FILE_TMPDIR/ca.pem" \
		--tls-cert "$BATS_FILE_TMPDIR/expired.pem" --tls-key "$BATS_FILE_TMPDIR/expired.key"
	assert_status 77
	assert_stderr_has 'the certificate has expired'
}

@test "tls: the client says why it refuses a server certificate, and sends nothing" {
	cp -p "$BATS_FILE_TMPDIR"/*.{pem,key,crl} .
	while read -r name reason; do
		serve_openssl -cert "$name.pem" -key "$name.key"
		is_refused "the server's certificate $reason" --tls-ca ca.pem --tls-crl ca.crl
		[ ! -s heard ]
	done <<-END
		expired has expired
		self is self-signed
		revoked is revoked
		elsewhere is issued for another name
	END
}

@test "tls: a refused certificate counts as not started, so the call fails over" {
	serve_tls
	good=$server server=127.0.0.1:$(free_port)
	serve --tls-cert server.pem --tls-key server.key --tls-ca self.pem -m who=false
	assert_equal "$(rpc call --no-input -r 0 "${alice[@]}" --via "$server,$good" who)" \
		cert:alice
	log_has 'identity=cert:alice .*untrusted CA'
}

@test "tls: the client sends SNI and ALPN, and the server selects either protocol" {
	serve_tls
	for protocol in holdfast-rpc/1 http/1.1; do
		openssl s_client -connect "$server" -alpn "h2,$protocol" -cert alice.pem \
			-key alice.key </dev/null 2>&1 | grep -qx "ALPN protocol: $protocol"
	done
	# This server has a valid certificate only for a client that sends the name.
	serve_openssl -cert elsewhere.pem -key elsewhere.key -servername localhost \
		-cert2 server.pem -key2 server.key -alpn holdfast-rpc/1
	rpc ping -t 30 --tls-ca ca.pem "localhost:${server#*:}" 3>&- 4>&- &
	wait_until 30 grep -aq rpc heard
	serve_openssl -cert server.pem -key server.key -alpn imap
	run_tool rpc ping --tls-ca ca.pem "$server"
	assert_stderr_has 'different application protocol'
}

@test "tls: only --insecure admits clients without a certificate" {
	serve_tls --tls-client-auth optional --insecure
	assert_equal "$(rpc call --no-input --tls-ca ca.pem "$server" who)" anonymous
	assert_equal "$(rpc call --no-input "${alice[@]}" "$server" who)" cert:alice
	is_refused 'it is revoked' --tls-ca ca.pem --tls-cert revoked.pem --tls-key revoked.key
	is_refused 'the server requires TLS'
	printf '%s\n' '[method b]' 'command = true' 'allow = cert:alice' >"$BATS_TEST_TMPDIR/b.conf"
	while IFS='|' read -r message options; do
		# shellcheck disable=SC2086 # split into words
		run_tool timeout 10 rpc serve -l 127.0.0.1:0 -m a=true --tls-cert server.pem \
			--tls-key server.key $options
		assert_status 64
		assert_stderr_has "$message"
	done <<-END
		does not authenticate clients|
		requires --insecure|--tls-ca ca.pem --tls-client-auth optional
		requires --insecure|--tls-ca ca.pem --tls-client-auth none
		cannot be combined with required client certificates|--tls-ca ca.pem --insecure
		requires --tls-cert and --tls-ca|--insecure --config $BATS_TEST_TMPDIR/b.conf
	END
}

@test "tls: the environment and holdfast.conf supply certificates" {
	cp -p "$BATS_FILE_TMPDIR"/*.{pem,key} .
	HOLDFAST_TLS_CA=ca.pem HOLDFAST_TLS_CERT=server.pem HOLDFAST_TLS_KEY=server.key \
		start_server -l "$server" -m who='printenv RPC_CALLER'
	export XDG_CONFIG_HOME=$PWD
	printf 'tls-%s = %s\n' ca "$PWD/ca.pem" cert "$PWD/alice.pem" key "$PWD/alice.key" \
		>holdfast.conf
	assert_equal "$(rpc call --no-input "$server" who)" cert:alice
	export HOLDFAST_TLS_CERT=elsewhere.pem HOLDFAST_TLS_KEY=elsewhere.key
	assert_equal "$(rpc call --no-input "$server" who)" cert:elsewhere
	who=$(rpc call --no-input --tls-cert revoked.pem --tls-key revoked.key "$server" who)
	assert_equal "$who" cert:revoked
}

@test "tls: exported certificates do not affect Unix sockets, keys or --no-tls" {
	export HOLDFAST_TLS_CA=missing HOLDFAST_TLS_CERT=missing HOLDFAST_TLS_CRL=missing
	make_key key
	server=unix:socket serve -m a=true
	rpc call --no-input unix:socket a
	serve -k key -m a=true
	rpc call --no-input -k key "$server" a
	RPC_KEY_FILE=key rpc call --no-input "$server" a
	server=127.0.0.1:$(free_port)
	serve -m a=true
	rpc call --no-input --no-tls "$server" a
	run -66 rpc call --no-input "$server" a
	# The client never falls back to plain text.
	unset HOLDFAST_TLS_CERT HOLDFAST_TLS_CRL
	HOLDFAST_TLS_CA=$BATS_FILE_TMPDIR/ca.pem run_tool rpc call --no-input -r 0 "$server" a
	assert_status 69
	assert_stderr_has 'the server does not use TLS'
}

@test "tls: curl is served over TLS 1.2 and 1.3, on new and reused connections" {
	serve_tls
	for version in 1.2 1.3; do
		for connection in close keep-alive; do
			curl_as alice "--tlsv$version" --tls-max "$version" -w '\n' \
				-H "Connection: $connection" "https://$server/readyz?[1-3]"
		done
	done >answers
	assert_equal "$(grep -cx ok answers)" 12
	run ! curl -sS --tls-max 1.2 --cacert ca.pem "https://$server/readyz"
	log_has 'certificate is missing'
}

@test "tls: sslscan finds only TLS 1.2 and 1.3, with forward secrecy and AEAD ciphers" {
	needs_program sslscan
	serve_tls
	sslscan --no-colour --no-groups --no-heartbleed --certs=alice.pem --pk=alice.key \
		"$server" >scan
	assert_equal "$(awk '/^(SSL|TLS)v.* enabled/ { print $1 }' scan | xargs)" 'TLSv1.2 TLSv1.3'
	grep -E '^(Accepted|Preferred)' scan >ciphers
	run -1 grep -Ev ' (TLS_|ECDHE-).*(GCM|POLY1305)' ciphers
	grep -q 'Compression disabled\|does not support compression' scan
	rpc ping "${alice[@]}" "$server"
}

# bats test_tags=slow
@test "tls: large input and output survive slow readers on both sides" {
	echo 'read -r _ <command-reads; cat' >slow
	mkfifo command-reads client-reads
	serve_tls -m slow='sh slow' -m big='seq 600000'
	head -c 24M /dev/urandom >data
	rpc call "${alice[@]}" "$server" slow <data 3>&- 4>&- |
		{ read -r _ <client-reads && dd bs=1021 status=none; } >copy 3>&- 4>&- &
	client=$!
	echo >command-reads
	# Other calls proceed while the reader of this one is blocked.
	rpc call --no-input "${alice[@]}" "$server" big | cmp - <(seq 600000)
	echo >client-reads
	wait "$client"
	cmp data copy
}

@test "tls: garbage and stalled handshakes are bounded, and do not disturb a running call" {
	mkfifo proceed
	serve_tls -m wait='sh -c "touch running; cat proceed"'
	rpc call --no-input "${alice[@]}" "$server" wait >result 3>&- 4>&- &
	client=$!
	wait_until 60 test -e running
	# The first two kinds stall, and together exceed the limit of 256.
	python3 - "${server%:*}" "${server##*:}" 3>&- 4>&- <<-'END' &
		import signal, socket, sys
		kinds = [b'\x16', b'\x16\3\1\1\0half a record', b'\x16\3\1\0\4junk']
		held = []
		for data in kinds * 140:
		    held.append(socket.create_connection(sys.argv[1:]))
		    held[-1].send(data)
		open('opened', 'w').close()
		signal.pause()
	END
	wait_until 60 test -e opened
	{ printf '\026' && head -c 1M /dev/urandom; } >"/dev/tcp/${server/:/\/}" || :
	curl_as alice "https://$server/metrics" >metrics
	(($(awk '/^rpc_connections.*pending/ { print $2 }' metrics) <= 256))
	echo finished >proceed
	wait "$client"
	assert_equal "$(cat result)" finished
	log_has 'too many unauthenticated connections'
	is_refused 'it is revoked' --tls-ca ca.pem --tls-cert revoked.pem --tls-key revoked.key
	log_has 'identity=cert:revoked'
	(($(grep -c 'audit: ' log) < 100))
}
