#!/usr/bin/env bats
# The HTTP clients over TLS, against openssl s_server, nginx and etcd. Certificates are checked
# differently for an address and for a name, so most tests try both.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/tls

hosts=(127.0.0.1 localhost)
alice=(--tls-ca ca.pem --tls-cert alice.pem --tls-key alice.key)

setup_file()
{
	mkdir "$BATS_FILE_TMPDIR/files"
	cd "$BATS_FILE_TMPDIR/files" || return 1
	make_ca ca
	make_ca other
	for name in server alice revoked; do
		make_certificate ca "$name" "$name"
	done
	make_certificate other foreign alice
	make_certificate ca misnamed server DNS:example.org,IP:192.0.2.1
	make_expired_certificate ca expired alice
	make_self_signed_certificate self alice
	make_crl ca revoked
	echo hello >page
}

setup()
{
	setup_directory
	cp -p "$BATS_FILE_TMPDIR"/files/{*.pem,*.key,*.crl,page} .
	unset HOLDFAST_STORE HOLDFAST_USER SSL_CERT_FILE SSL_CERT_DIR "${!HOLDFAST_TLS_@}"
	export XDG_CONFIG_HOME=$PWD
}

teardown()
{
	end_jobs
}

is_listening()
{
	: <"/dev/tcp/127.0.0.1/$port"
}

# serve CERTIFICATE [OPTION...]: serve the current directory with openssl s_server; sets port.
serve()
{
	port=$(free_port)
	openssl s_server -accept "127.0.0.1:$port" -cert "$1.pem" -key "$1.key" -WWW "${@:2}" \
		>>log 2>&1 3>&- 4>&- &
	wait_until 60 is_listening
}

# all_refuse MESSAGE [OPTION...]: every kind of client reports MESSAGE for the server at port. The
# timeout is longer than the test may take, so a client that keeps retrying fails the test.
all_refuse()
{
	local url

	for url in "https://127.0.0.1:$port" "https://localhost:$port"; do
		run_tool paxosctl put --store-timeout 1h -s "$url" "${@:2}" a 1
		assert_status 77
		assert_stderr_has "paxosctl: $url: $1"
	done
	run_tool ckcheck sum "${@:2}" "$url/page"
	assert_status 77
	assert_stderr_has "$1"
}

# all_accept [OPTION...]: every kind of client can fetch a page from the server at port.
all_accept()
{
	for host in "${hosts[@]}"; do
		run -0 hbmon probe --once -t 60 "$@" "https://$host:$port/page"
	done
	run -0 ckcheck sum "$@" "https://localhost:$port/page"
	assert_output_has "$(sha256sum <page | cut -c -64)"
}

# start_nginx: put nginx with mutual TLS in front of store_url; sets port.
start_nginx()
{
	needs_program nginx
	port=${nginx_port:-$(free_port)}
	cat >nginx.conf <<-END
		daemon off; master_process off; pid nginx.pid; error_log nginx.log;
		events {}
		http {
			access_log off; client_body_temp_path .; proxy_temp_path .;
			fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
			server {
				listen 127.0.0.1:$port ssl; ssl_protocols TLSv1.2 TLSv1.3;
				ssl_certificate server.pem; ssl_certificate_key server.key;
				ssl_client_certificate ca.pem; ssl_verify_client on;
				client_max_body_size 0;
				location / {
					proxy_pass $store_url;
					proxy_http_version 1.1; proxy_buffering off;
				}
			}
		}
	END
	nginx -p "$PWD" -e nginx.log -c nginx.conf 3>&- 4>&- &
	nginx_pid=$!
	wait_until 60 is_listening
}

# bats test_tags=ci
@test "tls clients: a bad server certificate is refused with the reason" {
	local name reason

	while read -r name reason; do
		serve "$name"
		all_refuse "the server's certificate $reason" --tls-ca ca.pem --tls-crl ca.crl
	done <<-END
		expired has expired
		self is self-signed
		revoked is revoked
		foreign is issued by an untrusted CA
		misnamed is issued for another name
	END
	run -2 hbmon probe --once -t 60 --tls-ca ca.pem "https://localhost:$port/page"
	assert_output_has 'issued for another name'
}

# bats test_tags=ci
@test "tls clients: a watch that refuses the server's certificate ends with status 77" {
	serve self
	run -77 paxosctl watch --store-timeout 1h --tls-ca ca.pem -s "https://127.0.0.1:$port" \
		--from-rev 1 a
}

@test "tls clients: an expired CA is distinguished from an expired server certificate" {
	make_ca old
	make_certificate old current server
	openssl x509 -x509toreq -in old.pem -signkey old.key -out old.csr
	echo 'basicConstraints = CA:TRUE' >extensions
	openssl ca -batch -notext -config old.ca/config -selfsign -in old.csr -out lapsed.pem \
		-extfile extensions -startdate 20200101000000Z -enddate 20200201000000Z
	serve current
	all_refuse "the server's certificate is issued by a CA that has expired" --tls-ca lapsed.pem
}

@test "tls clients: a refused client certificate is reported, in TLS 1.2 and 1.3" {
	local refused='the server refused our certificate: it is'

	for version in -tls1_2 -tls1_3; do
		cat ca.pem ca.crl >trusted
		serve server "$version" -Verify 2 -verify_return_error -CAfile trusted -crl_check
		all_accept "${alice[@]}"
		all_refuse 'the server requires a client certificate' --tls-ca ca.pem
		all_refuse "$refused revoked" \
			--tls-ca ca.pem --tls-cert revoked.pem --tls-key revoked.key
		all_refuse "$refused self-signed" \
			--tls-ca ca.pem --tls-cert self.pem --tls-key self.key
		all_refuse "$refused issued by an untrusted CA" \
			--tls-ca ca.pem --tls-cert foreign.pem --tls-key foreign.key
	done
}

@test "tls clients: SSL_CERT_FILE and SSL_CERT_DIR are trusted unless a CA is specified" {
	local untrusted="the server's certificate is issued by an untrusted CA"

	serve server
	mkdir hashed
	cp ca.pem hashed
	openssl rehash hashed
	all_refuse "$untrusted"
	SSL_CERT_FILE=ca.pem all_accept
	SSL_CERT_DIR=hashed all_accept
	SSL_CERT_FILE=ca.pem SSL_CERT_DIR=hashed all_refuse "$untrusted" --tls-ca other.pem
}

@test "tls clients: options override the environment, which overrides holdfast.conf" {
	start_store paxosd
	start_nginx
	printf '%s\n' "tls-ca = $PWD/ca.pem" "tls-cert = $PWD/alice.pem" \
		"tls-key = $PWD/alice.key" "tls-crl = $PWD/ca.crl" >holdfast.conf
	chmod 644 holdfast.conf
	cat alice.pem alice.key >both
	chmod 600 both
	run -0 paxosctl put -s "https://localhost:$port" a 1
	export HOLDFAST_TLS_CERT=self.pem HOLDFAST_TLS_KEY=self.key
	run ! paxosctl put -s "https://localhost:$port" a 2
	run -0 paxosctl get -s "https://localhost:$port" --tls-cert both a
	assert_output_is 1

	# Probes and downloads ignore holdfast.conf.
	serve server -Verify 2 -verify_return_error -CAfile ca.pem
	export HOLDFAST_TLS_CA=ca.pem
	all_refuse 'the server refused our certificate'
	all_accept --tls-cert both
}

@test "tls clients: TLS 1.1 is refused" {
	serve server -tls1_1 -cipher DEFAULT@SECLEVEL=0
	for host in "${hosts[@]}"; do
		OPENSSL_CONF=/dev/null run -2 hbmon probe --once -t 60 --tls-ca ca.pem \
			"https://$host:$port/"
		assert_output_has 'the server supports neither TLS 1.2 nor TLS 1.3'
	done
}

@test "tls clients: an unusable file is reported before connecting" {
	local url=https://127.0.0.1:1 expected options

	while read -r expected options; do
		for command in "paxosctl get -s $url a" "dlock -s $url a -- true" \
			"ckcheck sum $url/a" "hbmon probe $url"; do
			read -ra words <<<"$command"
			[ "${words[0]}" != dlock ] || words=(dlock run "${words[@]:1}")
			# shellcheck disable=SC2086 # a list of words
			run_tool "${words[@]:0:2}" $options "${words[@]:2}"
			assert_status "$expected"
			assert_stderr_has "${options%% *}"
		done
	done <<-END
		66 --tls-ca missing
		65 --tls-crl page
		65 --tls-key server.key --tls-cert alice.pem
		64 --tls-key alice.key
		77 --tls-cert expired.pem --tls-key expired.key
	END
}

# bats test_tags=ci
@test "tls clients: TLS options never result in plain text" {
	start_store paxosd
	for url in "$store_url" "https://127.0.0.1:1,$store_url"; do
		run_tool paxosctl put -s "$url" --tls-ca ca.pem a 1
		assert_status 64
		assert_stderr_has 'TLS options require an https:// URL'
	done
	run -64 ckcheck sum --tls-ca ca.pem "$store_url/version"
	run -3 hbmon probe --once --tls-ca ca.pem --header 'Authorization: a' "$store_url/version"
	for host in "${hosts[@]}"; do
		run_tool paxosctl put -s "https://$host:${store_url##*:}" --tls-ca ca.pem a 1
		assert_status 69
		assert_stderr_has 'the server does not use TLS'
	done
}

# bats test_tags=ci
@test "tls clients: plain text needs no libssl" {
	start_store paxosd
	HOLDFAST_TLS_CA=missing LD_DEBUG=files run_tool paxosctl put -s "$store_url" a 1
	assert_status 0
	[[ $stderr != *libssl* && $stderr != *libcurl* ]]
	HOLDFAST_TLS_CA=ca.pem LD_DEBUG=files run_tool paxosctl get -s https://127.0.0.1:1 a
	[[ $stderr == *libssl* && $stderr != *libcurl* ]]
}

@test "tls clients: another libcurl flavor uses the same files" {
	use_gnutls
	serve server -Verify 2 -verify_return_error -CAfile ca.pem
	all_accept "${alice[@]}"
	serve revoked
	run -77 ckcheck sum --tls-ca ca.pem --tls-crl ca.crl "https://localhost:$port/page"
	run -77 ckcheck sum --tls-ca other.pem "https://localhost:$port/page"
}

@test "tls clients: ckcheck verifies downloads, with paths relative to its starting directory" {
	serve server -Verify 2 -verify_return_error -CAfile ca.pem
	sha256sum page >SUMS
	mkdir elsewhere
	url=https://localhost:$port
	run -0 ckcheck check "${alice[@]}" -C elsewhere --base "$url" "$url/SUMS"
	run -0 ckcheck pipe "${alice[@]}" --manifest "$url/SUMS" page <<<hello
	run -77 ckcheck check --tls-ca ca.pem "$url/SUMS"
	run -77 ckcheck check --tls-ca ca.pem --base "$url" SUMS
}

@test "tls clients: requests fail over from a refused certificate, and report it if all fail" {
	local bad good dead

	start_store paxosd
	serve expired
	bad=https://127.0.0.1:$port
	start_nginx
	good=https://127.0.0.1:$port
	dead=https://127.0.0.1:$(free_port)
	run -0 paxosctl put "${alice[@]}" -s "$bad,$good" a 1
	run -1 paxosctl health "${alice[@]}" -s "$bad,$good"
	for urls in "$bad" "$dead,$bad" "$bad,$dead" "$bad,$bad"; do
		for verb in 'get a' 'watch a'; do
			# shellcheck disable=SC2086 # a list of words
			run_tool paxosctl $verb "${alice[@]}" --store-timeout 1h -s "$urls"
			assert_status 77
			assert_stderr_has "$bad: the server's certificate has expired"
		done
	done
	for verb in health status 'snapshot file' 'member list' move-leader; do
		# shellcheck disable=SC2086 # a list of words
		run -77 paxosctl $verb "${alice[@]}" -s "$bad"
	done
	run -77 dlock "${alice[@]}" -w 1h -s "$bad" a -- true
	run -77 once "${alice[@]}" -s "$bad" a -- true
	run -77 dcount incr "${alice[@]}" -s "$bad" a
}

@test "tls clients: nginx passes large values, and its refusals are explained" {
	start_store paxosd
	start_nginx
	head -c 700000 /dev/urandom | base64 -w 0 >large
	for host in "${hosts[@]}"; do
		export HOLDFAST_STORE=https://$host:$port
		paxosctl put "${alice[@]}" "$host" <large
		paxosctl get "${alice[@]}" --raw "$host" | cmp - large
		run_tool paxosctl put --tls-ca ca.pem a 1
		assert_status 77
		assert_stderr_has 'the server requires a client certificate'
		run -77 paxosctl health --tls-ca ca.pem --tls-cert self.pem --tls-key self.key
		run_tool paxosctl put -s "http://$host:$port" a 1
		assert_status 69
		assert_stderr_has 'use https://'
	done
}

@test "tls clients: a watch reconnects with a renewed CA and certificate" {
	start_store paxosd
	start_nginx
	for host in "${hosts[@]}"; do
		paxosctl watch "${alice[@]}" -s "https://$host:$port" --from-rev 1 a \
			>"$host" 3>&- 4>&- &
	done
	paxosctl put -s "$store_url" a before
	wait_until 60 grep -q before 127.0.0.1
	wait_until 60 grep -q before localhost
	# Afterwards, neither side accepts the certificate that the other one had.
	cp other.pem ca.pem
	for name in alice server; do
		cp foreign.pem "$name.pem"
		cp foreign.key "$name.key"
	done
	stop_store "$nginx_pid"
	nginx_port=$port start_nginx
	paxosctl put -s "$store_url" a after
	wait_until 60 grep -q after 127.0.0.1
	wait_until 60 grep -q after localhost
}

@test "tls clients: a half-replaced certificate leaves the previous one in use" {
	start_store paxosd
	start_nginx
	paxosctl watch "${alice[@]}" -s "https://127.0.0.1:$port" --from-rev 1 a \
		>seen 2>errors 3>&- 4>&- &
	watch=$!
	paxosctl put -s "$store_url" a before
	wait_until 60 grep -q before seen
	cp foreign.pem alice.pem
	stop_store "$nginx_pid"
	nginx_port=$port start_nginx
	paxosctl put -s "$store_url" a after
	wait_until 60 grep -q after seen
	cp foreign.pem server.pem
	cp foreign.key server.key
	stop_store "$nginx_pid"
	nginx_port=$port start_nginx
	wait "$watch" && status=0 || status=$?
	stderr=$(<errors)
	assert_status 77
	assert_stderr_has 'untrusted CA; cannot reload the TLS files: --tls-key alice.key'
}

@test "tls clients: the store tools work with etcd and mutual TLS" {
	stores | grep -q etcd || skip 'needs etcd and a release build'
	port=$(free_port)
	peer=http://127.0.0.1:$(free_port)
	etcd --data-dir data --listen-client-urls "https://127.0.0.1:$port" \
		--advertise-client-urls "https://127.0.0.1:$port" --listen-peer-urls "$peer" \
		--initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" \
		--cert-file server.pem --key-file server.key --trusted-ca-file ca.pem \
		--client-cert-auth >log 2>&1 3>&- 4>&- &
	wait_until 60 paxosctl health "${alice[@]}" -s "https://127.0.0.1:$port"
	all_refuse 'the server requires a client certificate' --tls-ca ca.pem
	all_refuse 'the server refused our certificate: it is self-signed' \
		--tls-ca ca.pem --tls-cert self.pem --tls-key self.key
	head -c 1000000 /dev/zero >large
	for host in "${hosts[@]}"; do
		# etcd resets the connection while this request is still being written.
		run -77 paxosctl put -s "https://$host:$port" --tls-ca ca.pem a <large
		run_tool paxosctl put -s "http://$host:$port" a 1
		assert_stderr_has 'use https://'
	done
	export HOLDFAST_TLS_CA=ca.pem HOLDFAST_TLS_CERT=alice.pem HOLDFAST_TLS_KEY=alice.key
	for host in "${hosts[@]}"; do
		export HOLDFAST_STORE=https://$host:$port
		run -0 dlock a -- once "$host" -- dcount incr "$host"
		assert_output_is 1
		run -0 paxosctl snapshot "$host.db"
		run -0 paxosctl status
	done
}

@test "tls clients: dlock says so if it loses its lock to a refused certificate" {
	start_store paxosd
	start_nginx
	dlock "${alice[@]}" -s "https://127.0.0.1:$port" -T 3s a -- \
		sh -c 'touch held; exec tail -f /dev/null' 2>errors 3>&- 4>&- &
	holder=$!
	wait_until 60 test -e held
	cp expired.pem server.pem
	cp expired.key server.key
	stop_store "$nginx_pid"
	nginx_port=$port start_nginx
	wait "$holder" && status=0 || status=$?
	stderr=$(<errors)
	assert_status 121
	assert_stderr_has "the server's certificate has expired"
}
