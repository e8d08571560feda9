#!/usr/bin/env bats
# TLS on the client port: certificates, the users that they identify, and other programs as clients.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member
load ../../lib/tls

setup_file()
{
	local name

	can_run setup_file || return 0
	cd "$BATS_FILE_TMPDIR" || return 1
	make_ca ca
	make_ca other-ca
	for name in server root jobs proxy revoked; do
		make_certificate ca "$name" "$name"
	done
	make_certificate other-ca foreign foreign
	make_expired_certificate ca expired expired
	make_self_signed_certificate self-signed self-signed
	make_crl ca revoked
}

setup()
{
	setup_directory
	cp -a "$BATS_FILE_TMPDIR/." .
}

teardown()
{
	kill_all
	end_jobs
}

# start_tls [OPTION...]: start a member that requires client certificates, and set address.
start_tls()
{
	start --data d --tls-cert server.pem --tls-key server.key --tls-ca ca.pem \
		--tls-crl ca.crl "$@"
	address=${HOLDFAST_STORE#http://}
	address=${address%%,*}
	HOLDFAST_STORE=https://$address
}

# as NAME COMMAND...: run a holdfast tool with the certificate NAME.
as()
{
	HOLDFAST_TLS_CA=ca.pem HOLDFAST_TLS_CERT=$1.pem HOLDFAST_TLS_KEY=$1.key "${@:2}"
}

# curl_as NAME PATH [OPTION...]
curl_as()
{
	curl -sS -m 60 --cacert ca.pem --cert "$1.pem" --key "$1.key" "$HOLDFAST_STORE$2" "${@:3}"
}

# Add the users root and jobs without passwords, and ann with the password "secret". jobs may use
# the keys below holdfast/, and ann those below ann/.
enable_auth()
{
	local name

	as root paxosctl user add --store-timeout 1m root --no-password
	as root paxosctl user grant-role root root
	as root paxosctl user add jobs --no-password
	as root paxosctl user add --store-timeout 1m ann <<<secret
	for name in jobs:holdfast/ ann:ann/; do
		as root paxosctl role add "${name%:*}"
		as root paxosctl role grant-permission -p "${name%:*}" readwrite "${name#*:}"
		as root paxosctl user grant-role "${name%:*}" "${name%:*}"
	done
	as root paxosctl auth enable
}

logged()
{
	wait_until 60 grep -q -e "$1" log || fail "$(cat log)"
}

# bats test_tags=slow,ci
@test "paxosd tls: each kind of bad certificate is refused, and the log says which" {
	local version name reason

	for version in 1.2 1.3; do
		: >log
		start_tls
		while read -r name reason; do
			run ! curl_as "$name" /version --tls-max "$version"
			logged "audit: .* address=127.* identity=$name .* certificate $reason"
		done <<-END
			expired has expired
			self-signed is self-signed
			revoked is revoked
			foreign is issued by an untrusted CA
		END
		run ! curl -sS --cacert ca.pem --tls-max "$version" "$HOLDFAST_STORE/version"
		logged "audit: certificate refused address=127.*certificate is missing"
		curl_as jobs /version -f --tls-max "$version"
		finish
	done
}

@test "paxosd tls: the ready line shows whether clients need a certificate" {
	local tls=(--tls-cert server.pem --tls-key server.key)

	start --data a "${tls[@]}"
	logged ' ready .* tls=yes tls_client_auth=none .*data=a '
	HOLDFAST_TLS_CA=ca.pem start --data b "${tls[@]}"
	logged ' ready .* tls=yes tls_client_auth=required .*data=b '
	HOLDFAST_TLS_CA=ca.pem start --data c "${tls[@]}" --tls-client-auth optional
	logged ' ready .* tls=yes tls_client_auth=optional .*data=c '
	HOLDFAST_TLS_CA=ca.pem start --data d
	logged ' ready .* tls=no tls_client_auth=none .*data=d '
}

@test "paxosd tls: plain text is refused with an explanation" {
	start_tls
	run -0 curl -sS -w '%{http_code}' "http://$address/v3/kv/put" -d '{"key":"YQ=="}'
	assert_output_is $'this port requires TLS; use an https:// URL\n400'
	logged 'warning audit: .* address=127'
	run -1 as jobs paxosctl get a
}

@test "paxosd tls: TLS 1.2 and 1.3 negotiate HTTP/1.1, and sslscan finds nothing weak" {
	local version

	start_tls --tls-client-auth optional
	for version in 2 3; do
		run -0 openssl s_client -connect "$address" "-tls1_$version" -alpn h2,http/1.1 \
			</dev/null
		assert_output_has "New, TLSv1.$version"
		assert_output_has 'ALPN protocol: http/1.1'
	done
	needs_program sslscan
	sslscan --no-colour --no-groups "$address" >scan
	[ "$(awk '$2 == "enabled" { print $1 }' scan | xargs)" = 'TLSv1.2 TLSv1.3' ] ||
		fail "$(cat scan)"
	grep -E '^(Preferred|Accepted) ' scan >ciphers
	run -1 grep -vE '(128|256) bits +(TLS_|ECDHE-).*(GCM|CHACHA20)' ciphers
	run -1 grep -iE 'insecure|compression enabled|[23] vulnerable' scan
}

# bats test_tags=slow,ci
@test "paxosd tls: a certificate identifies its user, unless the client has a password" {
	local replay=(--from-rev 1 --count 1)

	start_tls
	HOLDFAST_USER=ann:unused as root paxosctl put --store-timeout 1m holdfast/a 1
	HOLDFAST_USER=ann:unused as root paxosctl watch "${replay[@]}" holdfast/a
	enable_auth
	logged 'info audit: auth enable address=127.* identity=root .*done'
	as jobs dlock --store-timeout 1m x -- true
	run -77 as jobs paxosctl put ann/a 1
	logged 'audit: permission denied address=127.* identity=jobs'
	run -77 as proxy paxosctl get holdfast/a
	logged 'audit: certificate of an unknown user address=127.* identity=proxy'

	HOLDFAST_USER=ann:secret as root paxosctl put ann/a 1
	HOLDFAST_USER=ann:secret run -77 as root paxosctl put holdfast/a 1
	HOLDFAST_USER=ann:secret run -77 as root paxosctl watch "${replay[@]}" holdfast/a
	HOLDFAST_USER=ann:secret as proxy paxosctl watch "${replay[@]}" ann/a
	HOLDFAST_USER=ann:wrong run -77 as root paxosctl put holdfast/a 1
	HOLDFAST_USER=jobs:any run -77 as jobs paxosctl put holdfast/a 1

	as root paxosctl user delete jobs
	run -77 as jobs dlock x -- true
}

# bats test_tags=slow
@test "paxosd tls: a refusal says what was refused" {
	local lease

	start_tls --tls-client-auth optional
	enable_auth
	run -77 paxosctl get --tls-ca ca.pem anonymous
	run -77 as jobs paxosctl put $'a b\n\xff' 1
	assert_output_has "hint: check the user's roles"
	logged 'identity=jobs detail="/kv/put: needs write permission for key a%20b%0A%FF"'
	run -77 as jobs paxosctl get "$(printf 'k%.0s' {1..2000})"
	logged '/kv/range: needs read permission for key k\{90,100\}\.\.\."'
	run -77 as jobs paxosctl watch -p ann/
	logged 'needs read permission for range ann/ to ann0"'
	run -77 as jobs paxosctl user list
	logged '/auth/user/list: needs the role root'
	lease=$(curl_as root /v3/lease/grant -d '{"TTL":600}' | jq -r .ID)
	curl_as root /v3/kv/put -fd "{\"key\":\"YQ==\",\"lease\":\"$lease\"}"
	curl_as jobs /v3/lease/revoke -d "{\"ID\":\"$lease\"}"
	logged "/lease/revoke: needs write permission for all keys of lease $lease"
	run -77 as proxy dlock x -- true
	assert_output_has "permission denied: the certificate's common name proxy is not a user"
	curl_as jobs /version -H 'Origin: http://a.example'
	logged 'audit: origin not allowed address=127.* detail=http://a.example'
	logged 'audit: request without credentials address=127.* detail=/kv/range '
}

# bats test_tags=slow
@test "paxosd tls: a health check or a login is not a security event" {
	start_tls --tls-client-auth optional
	enable_auth
	as jobs paxosctl health
	as proxy paxosctl health
	paxosctl health --tls-ca ca.pem
	HOLDFAST_USER=ann:secret paxosctl put --tls-ca ca.pem ann/a 1
	HOLDFAST_USER=ann:secret paxosctl watch --tls-ca ca.pem --from-rev 1 --count 1 ann/a
	finish
	run -1 grep 'warning audit' log
}

@test "paxosd tls: only a verified certificate admits a remote client before auth is enabled" {
	local elsewhere

	elsewhere=$(hostname -I | tr ' ' '\n' | grep -v : | grep -m 1 .) ||
		skip 'needs an address other than loopback'
	start_tls -l '*:0' --tls-client-auth optional
	curl_as jobs /v3/kv/range -f --interface "$elsewhere" -d '{"key":"YQ=="}'
	run -0 curl -sS --cacert ca.pem --interface "$elsewhere" -d '{}' \
		"$HOLDFAST_STORE/v3/kv/range"
	assert_output_has 'remote clients are refused'
	logged "audit: remote client while authentication is disabled address=$elsewhere"
}

# bats test_tags=slow
@test "paxosd tls: large values pass through puts, ranges and watches intact" {
	local key keys='"key":"YmlnLw==","range_end":"YmlnMA=="'

	start_tls
	head -c 1000000 /dev/urandom >value
	for key in 1 2 3 4 5 6; do
		as jobs paxosctl put --raw --store-timeout 1m "big/$key" <value
	done
	as jobs paxosctl get --raw big/6 | cmp - value
	base64 -w 0 value >encoded
	curl_as jobs /v3/kv/range -d "{$keys}" >range
	jq -e --rawfile v encoded '[.kvs[] | select(.value == $v)] | length == 6' range
	curl_as jobs /v3/watch -N -o events 3>&- 4>&- \
		-d "{\"create_request\":{$keys,\"start_revision\":1}}" &
	# shellcheck disable=SC2016 # a jq variable
	wait_until 60 jq -se --rawfile v encoded \
		'[.[].result.events[]? | select(.kv.value == $v)] | length == 6' events
}

# bats test_tags=slow
@test "paxosd tls: urllib3 makes repeated requests on new and on reused connections" {
	/usr/bin/python3 -c 'import urllib3' || skip 'python3-urllib3 is not installed'
	start_tls
	enable_auth
	/usr/bin/python3 - "$HOLDFAST_STORE" <<-'END'
		import ssl, sys, urllib3
		for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
		    context = urllib3.util.ssl_.create_urllib3_context()
		    context.maximum_version = version
		    pool = urllib3.PoolManager(ssl_context=context, retries=False,
		                               cert_reqs="CERT_REQUIRED", ca_certs="ca.pem",
		                               cert_file="jobs.pem", key_file="jobs.key")
		    for i in range(20):
		        response = pool.request("POST", sys.argv[1] + "/v3/kv/put",
		                                body='{"key":"aG9sZGZhc3QvYQ=="}')
		        assert response.status == 200, response.data
		        if i % 4 == 3:
		            assert pool.connection_from_url(sys.argv[1]).num_connections == 1
		            pool.clear()
	END
	curl_as jobs /v3/kv/range -d '{"key":"aG9sZGZhc3QvYQ=="}' | grep '"version":"40"'
}

# Start nginx on the socket proxy.sock. It reuses upstream connections below /keep/, and otherwise
# opens one for each request and offers the previous session.
start_nginx()
{
	cat >nginx.conf <<-END
		daemon off;
		master_process off;
		pid nginx.pid;
		events {}
		http {
			access_log off;
			client_body_temp_path temp;
			proxy_temp_path temp;
			fastcgi_temp_path temp;
			uwsgi_temp_path temp;
			scgi_temp_path temp;
			upstream kept { server $address; keepalive 2; }
			upstream fresh { server $address; }
			proxy_http_version 1.1;
			proxy_buffering off;
			proxy_next_upstream off;
			proxy_ssl_certificate proxy.pem;
			proxy_ssl_certificate_key proxy.key;
			proxy_ssl_trusted_certificate ca.pem;
			proxy_ssl_verify on;
			proxy_ssl_name localhost;
			proxy_ssl_session_reuse on;
			server {
				listen unix:proxy.sock;
				location /keep/ {
					proxy_pass https://kept/;
					proxy_set_header Connection "";
				}
				location /v2/ {
					proxy_pass https://fresh/;
					proxy_ssl_protocols TLSv1.2;
				}
				location /v3/ {
					proxy_pass https://fresh/;
					proxy_ssl_protocols TLSv1.3;
				}
			}
		}
	END
	nginx -p "$PWD" -c nginx.conf -e nginx.log 3>&- 4>&- &
	wait_until 60 test -S proxy.sock || fail "$(cat nginx.log)"
}

# bats test_tags=slow
@test "paxosd tls: behind nginx, callers authenticate with their own tokens" {
	local token path proxy=(curl -sS -m 60 --unix-socket proxy.sock)

	needs_program nginx
	start_tls
	enable_auth
	start_nginx
	token=$("${proxy[@]}" http://proxy/keep/v3/auth/authenticate \
		-d '{"name":"ann","password":"secret"}' | jq -r .token)
	for path in keep v2 v3; do
		"${proxy[@]}" -H "Authorization: $token" -d '{"key":"YW5uL2E="}' \
			"http://proxy/$path/v3/kv/put?[1-10]" >responses
		[ "$(grep -o '"revision"' responses | wc -l)" = 10 ] || fail "$(cat responses)"
	done
	run -0 "${proxy[@]}" http://proxy/keep/v3/kv/put -d '{"key":"YW5uL2E="}'
	assert_output_has 'permission denied'
	[ ! -s nginx.log ] || fail "$(cat nginx.log)"
}

@test "paxosd tls: garbage and stalled handshakes on any port do not disturb clients" {
	local target fd peer metrics

	make_key key
	peer=127.0.0.1:$(free_port)
	start_tls --key-file key --listen-peer "$peer" --metrics 127.0.0.1:0
	metrics=$(sed -n 's/.* metrics: listening address=//p' log)
	as jobs paxosctl put --store-timeout 1m k first
	as jobs paxosctl watch --now --count 2 k >events 3>&- 4>&- &
	wait_until 60 grep -q first events
	for target in "$address" "$peer" "$metrics"; do
		target=/dev/tcp/${target/://}
		for _ in $(seq 10); do
			(head -c 2000 /dev/urandom >"$target") 2>/dev/null || :
			printf '\x16\x03\x01\x00\x08\x01\x00\x00\x04junk' >"$target"
			exec {fd}<>"$target" # silent
			exec {fd}<>"$target"
			printf '\x16\x03\x01\x02\x00\x01' >&"$fd" # the start of a handshake
		done
	done
	as jobs paxosctl put --store-timeout 1m k second
	wait_until 60 grep -q second events
	curl -fsS -m 60 "http://$metrics/readyz"
	logged 'warning audit: TLS connection failed address=127.* detail="the client '
	logged 'warning audit: peer refused address=127'
	finish
}

@test "paxosd tls: a reload renews the certificate, and ends only a revoked client's watch" {
	local name revoked_watch

	start_tls
	as root paxosctl put --store-timeout 1m k first
	for name in root jobs; do
		curl_as "$name" /v3/watch -N -o "$name.events" 3>&- 4>&- \
			-d '{"create_request":{"key":"aw=="}}' &
		revoked_watch=$!
		wait_until 60 grep -q created "$name.events"
	done
	make_crl ca jobs
	make_certificate ca server renewed
	kill -HUP "$pid"
	logged 'config: reloaded'
	as root paxosctl put k second
	wait_until 60 grep -q c2Vjb25k root.events
	status=0
	wait "$revoked_watch" || status=$?
	((status != 0 && status != 28)) # 28: the timeout of curl
	run -1 grep c2Vjb25k jobs.events
	logged "audit: .* address=127.* identity=jobs .*revoked"
	run -77 as jobs paxosctl get k
	run -0 curl_as root /version -v
	assert_output_has 'CN=renewed'
}

@test "paxosd tls: a certificate that expires loses its open connections" {
	local name expired_watch

	compile_preload fixed_clock
	make_certificate ca jobs jobs '' -days 1
	FIXED_CLOCK_FILE=$PWD/clock LD_PRELOAD=$PWD/fixed_clock.so start_tls
	for name in root jobs; do
		curl_as "$name" /v3/watch -N -o "$name.events" 3>&- 4>&- \
			-d '{"create_request":{"key":"aw=="}}' &
		expired_watch=$!
		wait_until 60 grep -q created "$name.events"
	done
	touch -d '2 days' clock
	as root paxosctl put --store-timeout 1m k second
	wait_until 60 grep -q c2Vjb25k root.events
	logged "audit: .* address=127.* identity=jobs .*has expired"
	wait "$expired_watch" || true
	run -1 grep c2Vjb25k jobs.events
}

@test "paxosd tls: a new member joins with its own certificate" {
	local peer tls=(--tls-cert server.pem --tls-key server.key --tls-ca ca.pem)

	start_tls --listen-peer 127.0.0.1:0
	enable_auth
	peer=127.0.0.1:$(free_port)
	as root paxosctl member add b "$peer"
	run_tool paxosd -n b -l 127.0.0.1:0 --cluster "$(list_of_store)" --tls-ca ca.pem \
		--tls-cert revoked.pem --tls-key revoked.key
	assert_status 77
	assert_stderr_has revoked
	paxosd -n b -l 127.0.0.1:0 --cluster "$(list_of_store)" "${tls[@]}" 2>b.log 3>&- 4>&- &
	as root paxosctl member promote --store-timeout 1m b
	as root paxosctl member >members
	[ "$(grep -c $'voter.*\thttps://127.0.0.1:' members)" = 2 ] || fail "$(cat members)"
}

@test "paxosd tls: a member whose certificate is only for servers joins with join-cert" {
	local check=(paxosd --config paxosd.conf --check-config)

	make_restricted_certificate ca server server serverAuth
	start_tls --listen-peer 127.0.0.1:0
	enable_auth
	as root paxosctl member add b "127.0.0.1:$(free_port)"
	printf '%s\n' 'tls-cert = server.pem' 'tls-key = server.key' 'tls-ca = ca.pem' \
		'data = b' 'listen-client = 127.0.0.1:0' "cluster = $(list_of_store)" >paxosd.conf
	run ! paxosd --config paxosd.conf
	assert_output_has 'hint="specify a client certificate with --join-cert'
	run -77 "${check[@]}" --join-cert expired.pem --join-key expired.key
	run -64 "${check[@]}" --join-key proxy.key
	printf '%s\n' 'join-cert = proxy.pem' 'join-key = proxy.key' >>paxosd.conf
	"${check[@]}"
	paxosd --config paxosd.conf 2>b.log 3>&- 4>&- &
	as root paxosctl member promote --store-timeout 1m b
}

@test "paxosd tls: a development cluster uses the certificate, and its members can reload" {
	paxosd --dev 1 --tls-cert server.pem --tls-key server.key >members 2>log 3>&- 4>&- &
	wait_until 60 test -s members
	read -r _ HOLDFAST_STORE pid <members
	kill -HUP "$pid"
	logged 'config: reloaded'
	curl -fsS --cacert ca.pem "$HOLDFAST_STORE/version"
}
