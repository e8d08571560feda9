#!/usr/bin/env bats
# Probes of certificates: tls://, STARTTLS, tls-name and tls-pin.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/probes
load ../../lib/tls

PROTOCOLS=(tls smtp imap pop3 ftp ldap)

# listen PROTOCOL MODE CERTIFICATE: start starttls_server.py, which writes to the file PROTOCOL.
listen()
{
	port=$(free_port)
	url=$1://127.0.0.1:$port
	: >"$1"
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/starttls_server.py" "$port" "$@" \
		>>"$1" 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 grep -q ready "$1"
}

# check STATUS TEXT ARGUMENT...
check()
{
	run "-$1" hbmon probe --once -t 60 "${@:3}"
	assert_output_has "$2"
}

pin()
{
	printf sha256//
	openssl pkey -in "$1.key" -pubout -outform der | openssl dgst -sha256 -binary | base64
}

@test "certificates: each protocol verifies the issuer, the name and the expiry" {
	make_ca ca
	make_certificate ca mail mail DNS:mail.example.org
	for protocol in "${PROTOCOLS[@]}"; do
		listen "$protocol" tls mail
		set -- --tls-name mail.example.org "$url"
		check 0 "$url: the certificate is valid" --tls-ca ca.pem "$@"
		grep -qx 'name: mail.example.org' "$protocol"
		check 1 'a certificate expires at' --tls-ca ca.pem --certificate-warning 100d "$@"
		check 2 'untrusted CA' "$@"
		check 2 'another name' --tls-ca ca.pem "$url"
		check 2 'another name' --tls-ca ca.pem --tls-name example.org "$url"
		check 0 'the certificate is valid' --tls-pin "$(pin mail)" "$url"
		check 2 'pinned public key' --tls-pin "$(pin ca)" "$url"
		run -1 grep -E 'USER|LOGIN|PLAIN|GET' "$protocol"
	done
}

@test "certificates: a server without STARTTLS fails the check" {
	make_self_signed_certificate own own
	for protocol in "${PROTOCOLS[@]:1}"; do
		listen "$protocol" plain own
		check 2 'does not offer STARTTLS' --tls-ca own.pem --certificate-warning 0 "$url"
	done
	listen tls plain own
	check 2 'does not use TLS' "$url"
}

@test "certificates: a server that hangs in the handshake does not block the monitor" {
	make_self_signed_certificate own own
	for protocol in "${PROTOCOLS[@]}"; do
		listen "$protocol" hang own
		printf '%s\n' "[probe $protocol]" "target = $url" 'timeout = 10m' >>conf
	done
	watch --config conf
	for protocol in "${PROTOCOLS[@]}"; do
		wait_until 60 grep -q hanging "$protocol"
	done
	timeout 60 hbmon status --listen "$monitor"
	kill "$watcher"
	wait "$watcher"
	within_ideal_time 60 run -2 hbmon probe --once -t 100ms "$url"
}

@test "certificates: endless empty lines count as headers" {
	make_self_signed_certificate own own
	listen smtp blank own
	check 2 "the response's headers are too large" "$url"
}

@test "certificates: a pin accepts one key, until its certificate expires" {
	make_ca ca
	make_certificate ca box box DNS:nonsense
	make_expired_certificate ca old old
	make_self_signed_certificate own own
	cat ca.pem >>box.pem
	listen tls tls box
	check 0 valid --tls-pin "$(pin box)" "$url"
	check 1 'expires at' --tls-pin "$(pin box)" --certificate-warning 100d "$url"
	check 2 'pinned public key' --tls-ca ca.pem \
		--tls-name nonsense --tls-pin "$(pin ca)" "$url"
	listen tls tls own
	check 0 valid --tls-pin "$(pin own)" "$url"
	listen tls tls old
	check 2 'has expired' --tls-pin "$(pin old)" "$url"
	check 3 'cannot be combined with tls-crl' --tls-crl ca.pem --tls-pin "$(pin old)" "$url"
	make_certificate ca new new '' -startdate 20900101000000Z -enddate 20900201000000Z
	listen tls tls new
	check 2 'not yet valid' --tls-pin "$(pin new)" "$url"
}

@test "certificates: with https, the name and the pin do not apply to another server" {
	make_ca ca
	make_certificate ca box box DNS:box.example.org
	serve other box ca
	other=$url
	serve requests box ca
	set -- --tls-cert box.pem --tls-key box.key
	check 0 'status 200' "$@" --tls-pin "$(pin box)" "$url/redirect/302?/"
	check 2 'untrusted CA' "$@" --tls-pin "$(pin box)" "$url/redirect/302?$other/"
	set -- "$@" --tls-ca ca.pem --tls-name box.example.org
	check 0 'status 200' "$@" "$url/redirect/302?/"
	check 2 'another name' "$@" "$url/redirect/302?$other/"
}

@test "certificates: the error for a self-signed certificate names --tls-pin where it applies" {
	make_ca public
	export SSL_CERT_FILE=public.pem # a host without CAs would add another hint
	make_self_signed_certificate own own
	serve requests own own
	check 2 'trust it with --tls-pin' "$url"
	own=$url
	serve plain
	check 2 'is self-signed |' "$url/redirect/302?$own/"
}

@test "certificates: probes and downloads ignore the TLS keys of holdfast.conf" {
	make_ca public
	make_ca store
	make_certificate public web web
	make_certificate public me me
	serve requests web public
	printf '%s\n' "tls-ca = $PWD/store.pem" "tls-cert = $PWD/me.pem" \
		"tls-key = $PWD/me.key" "tls-crl = $PWD/missing" >holdfast.conf
	chmod 644 holdfast.conf
	for command in 'hbmon probe --once -t 60' 'hbmon live --fall 1 -t 60' 'ckcheck sum'; do
		read -ra words <<<"$command $url/"
		XDG_CONFIG_HOME=$PWD SSL_CERT_FILE=public.pem "${words[@]}"
		XDG_CONFIG_HOME=$PWD HOLDFAST_TLS_CA=public.pem "${words[@]}"
		SSL_CERT_FILE=public.pem HOLDFAST_TLS_CA=store.pem run ! "${words[@]}"
	done
	run -1 grep client=me requests
}

@test "certificates: settings that cannot apply are refused" {
	check 3 'expected a port' tls://a
	check 3 'can have a user or a path' smtp://me@a
	check 3 'requires an http' --http-status 200 smtp://a
	check 3 'require a target with TLS' --tls-name b tcp://a:1
	check 3 'require a target with TLS' --tls-pin 00 http://a/
	check 3 'must be a host name' --tls-name b/c smtp://a
	check 3 'cannot be combined' --tls-name b --proxy http://p:1 https://a/
	check 3 'sha256//BASE64' --tls-pin /etc/passwd smtp://a
}

@test "certificates: the default warning is scaled to the lifetime" {
	make_ca ca
	make_certificate ca fresh fresh '' -days 6
	make_certificate ca old old '' -days 1 -startdate "$(date -ud '-6 days' +%Y%m%d%H%M%SZ)"
	listen tls tls fresh
	check 0 'the certificate is valid' --tls-ca ca.pem "$url"
	check 0 'the certificate is valid' --tls-pin "$(pin fresh)" "$url"
	check 1 'expires at' --tls-ca ca.pem --certificate-warning 14d "$url"
	listen smtp tls old
	check 1 'expires at' --tls-ca ca.pem "$url"
	check 1 'expires at' --tls-pin "$(pin old)" "$url"
}
