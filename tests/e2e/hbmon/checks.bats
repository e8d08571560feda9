#!/usr/bin/env bats
# Single health checks, made with hbmon probe --once.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # expanded by eval
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/probes
load ../../lib/tls

# check STATUS TEXT ARGUMENT...: one check exits with STATUS and prints TEXT, but no secret.
check()
{
	run "-$1" hbmon probe --once -t 60 "${@:3}"
	assert_output_has "$2"
	[[ $output != *secret* ]] || fail "$output"
}

# last_request FILE PATTERN: the last request that a server has received matches a shell pattern.
last_request()
{
	# shellcheck disable=SC2053 # a pattern
	[[ $(tail -n 1 "$1") == $2 ]] || fail "$(tail -n 1 "$1")"
}

@test "hbmon probe: the request has the specified method, headers, password and body" {
	serve requests
	check 0 "$url/a: status 200" "http://me:secret%2F@127.0.0.1:$port/a?token=secret#part"
	last_request requests "GET /a?token=secret |Host: 127.0.0.1:$port|*"
	last_request requests "*|Authorization: Basic $(printf me:secret/ | base64)|*"
	(umask 077 && printf '# a comment\r\nX-Token: secret\r\n\r\nHost: shop\n' >headers)
	check 0 'status 200' --header 'X-A: 1' --header 'X-B: 2' --header-file headers \
		--body hi "$url"
	last_request requests 'POST / |Host: shop|*|X-A: 1|X-B: 2|X-Token: secret|*| body=hi *'
	run -1 grep -F 'POST / |Host: 127' requests
	printf 'from a file' >body
	check 0 'status 200' --http-method PUT --body-file body "$url"
	last_request requests 'PUT / *body=from a file *'
	check 0 'status 200' --http-method HEAD "$url"
}

@test "hbmon probe: the status and the body of the response are tested" {
	serve requests
	check 2 'status 404, expected 200-299' "$url/status/404"
	check 0 'status 402' --http-status 200,401-403 "$url/status/402"
	check 2 'status 200, expected 401' --http-status 401 "$url"
	check 0 'status 200' --body-match '"status": *"(ok|fine)",$' "$url"
	check 2 'the body does not match ^queue' --body-match '^queue' "$url"
	check 0 'status 200' "$url/endless"
	check 2 'the first MiB of the body does not match' --body-match '^b' "$url/endless"
	check 2 'without a complete response' "$url/cut"
	check 2 'not valid HTTP' "$url/garbage"
	check 2 'not valid HTTP' "$url/misspelled"
	within_ideal_time 60 check 1 'but the limit is 1ms' --max-latency 1ms "$url/slow"
	assert_output_has WARNING
	within_ideal_time 1 check 2 'no response within 200ms' -t 200ms "$url/hold/never"
	assert_output_has CRITICAL
}

@test "hbmon probe: a command's long output does not displace a warning" {
	check 1 'but the limit is 1ms' --max-latency 1ms \
		'exec:timeout 0.2 tail -f /dev/null; printf %0600d 0'
}

@test "hbmon probe: matching a hostile body takes limited time and memory" {
	serve requests
	# shellcheck disable=SC2317 # check calls it
	hbmon() { prlimit --cpu=10 hbmon "$@"; }
	check 2 'status 200, but ' --body-match '[a-f][0-9a-f]{31} ok' "$url/random"
	check 2 'exceeded the limit of 100ms of CPU time' --body-match 'a.*[bc]' "$url/endless"
	check 2 'exceeded the limit of 100ms of CPU time' --body-match 'a[^b]*+[bc]' "$url/endless"
	check 2 'exceeded the limit of 8 MiB of memory' --body-match '^(a|b)*[cd]' "$url/endless"
}

# bats test_tags=ci
@test "hbmon probe: redirects are followed, and credentials stay with their server" {
	local other secrets=(--header 'X-Token: secret' --body secret)

	serve others
	other=$url
	serve requests
	url=http://me:secret@127.0.0.1:$port
	check 0 'status 200' "${secrets[@]}" "$url/redirect/307?../next"
	last_request requests 'POST /next *|Authorization: *|X-Token: secret|*| body=secret *'
	check 0 'status 200' "${secrets[@]}" "$url/redirect/302?$other/next"
	last_request others 'GET /next *'
	check 2 'the request body is not sent' "${secrets[@]}" "$url/redirect/307?$other/next"
	check 2 "redirected to $other/status/500: status 500" \
		"$url/redirect/301?$other/status/500?secret"
	check 2 '000...: status 500' "$url/redirect/301?$other/status/$(printf %01000d 500)"
	run -1 grep -i ': secret\|=secret\|authorization' others
	check 2 'status 302: too many redirects' --redirects 3 "$url/redirect/302"
	assert_equal "$(grep -c '^GET /redirect/302 ' requests)" 4
	check 2 'redirects are turned off' --redirects 0 "$url/redirect/302?/"
	check 0 'status 301' --http-status 301 "$url/redirect/301?/status/500"
	check 2 'not a valid http or https URL' "$url/redirect/302?tcp://127.0.0.1:$port"
	for other in http://{224.0.0.1,255.255.255.255,'[fe80::1]','[ff0e::1]'}; do
		check 2 "redirected to $other" "$url/redirect/302?$other/"
	done
}

# bats test_tags=ci
@test "hbmon probe: a third server cannot direct the credentials to a path of its choice" {
	local other via='redirect/302?'

	serve others
	other=$url
	serve requests
	check 0 'status 200' --header 'X-Token: secret' \
		"http://me:secret@127.0.0.1:$port/$via$other/$via$url/$via/chosen"
	last_request requests 'GET /chosen *'
	assert_equal "$(grep -ci 'authorization\|: secret' requests)" 1
}

@test "hbmon probe: any certificate of the chain that expires soon is a warning" {
	local other tls=(--tls-ca ca.pem --tls-cert me.pem --tls-key me.key)

	make_ca ca # for 365 days
	make_certificate ca me me
	make_certificate ca soon server '' -days 13 -startdate 20200101000000Z
	make_certificate ca late server '' -days 1000
	serve others soon ca
	other=$url
	serve requests late ca
	check 2 'untrusted CA' "$url"
	check 0 'status 200' "${tls[@]}" "$url"
	last_request requests '*client=me'
	check 1 'a certificate expires at' "${tls[@]}" --certificate-warning 400d "$url"
	check 1 "expires at $(openssl x509 -in soon.pem -noout -enddate -dateopt iso_8601 |
		sed 's/.*=//; s/ /T/; s/Z//')" "${tls[@]}" "$other"
	check 0 'status 200' "${tls[@]}" --certificate-warning 0 "$url/redirect/302?$other/next"
	last_request others 'GET /next *client=-'
}

@test "hbmon probe: the names in a hostile certificate do not reach the output" {
	local name names

	make_ca ca
	names=$(printf 'DNS:secret%0200d.test,' {1..300})$'DNS:secret\e[2J\t|.test'
	make_certificate ca foreign $'secret\e[2J\t|%s\r' "$names"
	make_certificate ca valid $'secret\e[2J\t|%s\r' "$names,IP:127.0.0.1" -days 1 \
		-startdate 20200101000000Z
	make_self_signed_certificate own $'secret\e[2J\nPROBE OK'
	for name in 2:foreign 1:valid 2:own; do
		serve "$name" "${name#*:}" ca
		check "${name%:*}" certificate --tls-ca ca.pem "$url"
		[[ $output != *[[:cntrl:]]* && ${#output} -lt 300 ]] || fail "$output"
	done
}

# TCP has no route to a multicast address.
@test "hbmon probe: every address of a name is tried" {
	serve requests
	compile_preload listed_names
	hbmon() { LD_PRELOAD=$PWD/listed_names.so command hbmon "$@"; }
	for target in {tcp,http}"://a.test:$port"; do
		ADDRESSES='::1 127.0.0.1 127.0.0.2' check 0 'PROBE OK' "$target"
		ADDRESSES='127.0.0.1 127.0.0.2 224.0.0.1' check 1 \
			"1 of 2 addresses failed: 224.0.0.1:$port: " "$target"
	done
	ADDRESSES='127.0.0.2 127.0.0.3' check 2 \
		"127.0.0.2:$port: connection refused; 127.0.0.3:$port: connection refused" "$target"
	ADDRESSES='224.0.0.1 127.0.0.1' check 1 "224.0.0.1:$port" "$url/redirect/302?$target"
	for path in status/503 "redirect/302?$target/status/503"; do
		ADDRESSES='127.0.0.2 127.0.0.1' check 2 'status 503' "$target/$path"
		[[ $output != *refused* ]]
	done
	ADDRESSES='127.0.0.2 224.0.0.1' check 2 'connection refused' "$target"
	ADDRESSES='ff0e::1 127.0.0.1' check 0 'status 200' "$target"
	ADDRESSES='ff0e::1 127.0.0.2' check 2 'connection refused' "$target"
	ADDRESSES='224.0.0.1 127.0.0.1' check 1 "224.0.0.1:$port" "$target"
	ADDRESSES='ff0e::1' check 3 'PROBE UNKNOWN' "$target"
}

@test "hbmon probe: a refused address that is not a loopback address is a warning" {
	needs_program ip
	unshare -n true 2>/dev/null || skip_denied namespaces
	compile_preload listed_names
	run -1 unshare -n sh -c 'ip link set lo up && ip address add 192.0.2.1 dev lo &&
		exec "$@"' sh perl -MIO::Socket::INET -e '
		$s = IO::Socket::INET->new(LocalAddr => "127.0.0.1:80", Listen => 1) or die;
		exit system(@ARGV) >> 8' env LD_PRELOAD="$PWD/listed_names.so" \
		ADDRESSES='127.0.0.1 192.0.2.1' hbmon probe --once -t 60 tcp://a.test:80
	assert_output_has '1 of 2 addresses failed: 192.0.2.1:80: connection refused'
}

# bats test_tags=ci
@test "hbmon: a closed port is not live if the kernel picks it as the source port" {
	local ports=/proc/sys/net/ipv4/ip_local_port_range

	needs_program ip
	unshare -n sh -c "echo 40000 40000 >$ports" 2>/dev/null || skip_denied namespaces
	# The second check needs the same port, so the first must not leave it in TIME_WAIT.
	run -2 unshare -n sh -c "ip link set lo up && echo 40000 40000 >$ports &&
		! hbmon probe --once tcp://127.0.0.1:40000 &&
		hbmon probe --once tcp://0.0.0.0:40000"
	[[ ${lines[0]} == *'connection refused'* && ${lines[1]} == *'connection refused'* ]]
}

@test "hbmon probe: SIGHUP terminates the running check" {
	local prober code=0

	env --default-signal=HUP hbmon probe --once -t 60 \
		"exec:echo \$\$ >check; exec tail -f /dev/null" >result 3>&- 4>&- &
	prober=$!
	pids+=("$prober")
	wait_until 60 test -s check
	pids+=("$(<check)")
	kill -HUP "$prober"
	wait "$prober" || code=$?
	[ "$code" = 3 ]
	grep -q interrupted result
	wait_until 30 sh -c "! grep -qs '^State:.[^Z]' /proc/$(<check)/status"
}

# start_prober URL: start a single check in the background, and set prober to its process ID.
start_prober()
{
	hbmon probe --once -t 2s "$1" >result 3>&- 4>&- &
	prober=$!
	pids+=("$prober")
}

@test "hbmon probe: a check that times out while the process is stopped is repeated" {
	local prober

	serve requests
	hold_clock_until stopped start_prober "$url/hold/release"
	wait_until 60 grep -q hold requests
	kill -STOP "$prober"
	[ ! -s result ]
	touch stopped
	pass 2
	kill -CONT "$prober"
	wait_until 60 eval '(($(grep -c hold requests) > 1))'
}

@test "hbmon probe: body-match searches the body as one text" {
	serve requests
	check 2 'does not match' --body-match '(?s)\A(?!.*queue)' "$url"
	check 0 'status 200' --body-match '(?s)\A(?!.*errors)' "$url"
	check 0 'status 200' --body-match '"ok",$\s+^"queue"' "$url"
}

@test "hbmon probe: a response may have large headers" {
	serve requests
	check 0 'status 200' "$url/headers/90"
	check 2 'too large' "$url/headers/257"
}

@test "hbmon probe: body-match sees the first MiB of the decompressed body" {
	serve requests
	check 0 'status 200' --body-match '^"queue"' "$url/gzip/1000"
	check 2 'the first MiB of the body does not match' --body-match queue "$url/gzip/2000000"
}

@test "hbmon probe: a match that depends on the unread part of the body fails" {
	serve requests
	check 2 'status 200, but ' --body-match '(?s)\A(?!.*queue)' "$url/gzip/2000000"
	check 2 'exceeds 1 MiB' --body-match '^a++$' "$url/endless"
	check 0 'status 200' --body-match 'a.*a' "$url/endless"
	check 0 'status 200' --body-match '7}\n\z' "$url/gzip/$((1024 * 1024 - 30))"
	check 2 'exceeds 1 MiB' --body-match '7}\z' "$url/gzip/$((1024 * 1024 - 29))"
}

@test "hbmon probe: every body-match must match" {
	serve requests
	check 2 'does not match absent' --body-match absent --body-match queue "$url"
	check 2 'does not match absent' --body-match queue --body-match absent "$url"
	check 0 'status 200' --body-match queue --body-match status "$url"
	printf '%s\n' '[probe p]' "target = $url" 'fall = 1' 'timeout = 60' \
		'body-match = queue' 'body-match = absent' 'body-match = status' >conf
	watch --config conf
	wait_until 60 grep -q 'does not match absent' events
}

# bats test_tags=ci
@test "hbmon probe: cookies follow redirects, but a third server cannot use a session" {
	local other

	serve others
	other=$url
	serve requests
	check 0 'status 200' "$url/login?/redirect/302?/private"
	check 0 'status 200' "$other/redirect/302?$url/login?/private"
	check 2 'status 403' --header 'X-Token: secret' \
		"$url/login?$other/redirect/302?$url/private"
	run -1 grep Cookie others
}
