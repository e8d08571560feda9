#!/usr/bin/env bats
# --tls-ca replaces the system's CA certificates, although libcurl has defaults for them. The tools
# run in a mount namespace in which the directory `system` is /etc/ssl/certs.

load ../../lib/common
load ../../lib/tls

setup()
{
	setup_directory
	[ /usr/lib/ssl/certs -ef /etc/ssl/certs ] || skip "needs Debian's directory of CAs"
	unshare --map-root-user --mount true 2>/dev/null || skip_denied namespaces
	unset SSL_CERT_FILE SSL_CERT_DIR "${!HOLDFAST_TLS_@}"
	make_ca ca
	make_ca other
	make_certificate ca server server
	mkdir system
	cp ca.pem system/ca-certificates.crt
	openssl rehash system
	echo hello >page
	port=$(free_port)
	url=https://127.0.0.1:$port/page
	openssl s_server -accept "127.0.0.1:$port" -cert server.pem -key server.key -WWW \
		>log 2>&1 3>&- 4>&- &
	wait_until 60 grep ACCEPT log
}

teardown()
{
	end_jobs
}

with_system_cas()
{
	unshare --map-root-user --mount \
		sh -c 'mount --bind system /etc/ssl/certs && exec "$@"' sh "$@"
}

assert_only_the_named_ca_is_trusted()
{
	run -0 with_system_cas hbmon probe --once -t 60 "$url"
	run -0 with_system_cas ckcheck sum "$url"
	run -2 with_system_cas hbmon probe --once -t 60 --tls-ca other.pem "$url"
	run -77 with_system_cas ckcheck sum --tls-ca other.pem "$url"
}

@test "system CAs: are trusted only without --tls-ca" {
	assert_only_the_named_ca_is_trusted
}

@test "system CAs: the same holds for another flavor of libcurl" {
	use_gnutls
	assert_only_the_named_ca_is_trusted
}

@test "system CAs: --tls-ca works with an unusable bundle, which is not read" {
	echo 'not a certificate' >system/ca-certificates.crt
	run -0 with_system_cas hbmon probe --once -t 60 --tls-ca ca.pem "$url"
	run -0 with_system_cas ckcheck sum --tls-ca ca.pem "$url"
}

@test "system CAs: a client says that there are none, unless it was given a CA" {
	local command missing='no CA certificates are installed'

	rm system/*
	for command in "hbmon probe --once -t 60 $url" "ckcheck sum $url" \
		"paxosctl get --store-timeout 60 -s ${url%/*} key" \
		"dcount get --store-timeout 60 -s rediss://127.0.0.1:$port n"; do
		# shellcheck disable=SC2086 # a list of words
		{
			run ! with_system_cas $command
			assert_output_has "$missing"
			run ! with_system_cas $command --tls-ca other.pem
			[[ $output == *'untrusted CA'* && $output != *"$missing"* ]]
		}
	done
	cp other.pem system/ca-certificates.crt
	run -77 with_system_cas ckcheck sum "$url"
	[[ $output != *"$missing"* ]]
}
