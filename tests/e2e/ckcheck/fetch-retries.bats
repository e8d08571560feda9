# When ckcheck fetch retries, and when it stops.
# shellcheck disable=SC2154 # set by run and by the helpers of fetch.bash

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/tls
load fetch

# Like fetch, but pauses take no real time.
fetch_at_once()
{
	with_clock instant_sleep fetch "$@"
}

assert_no_wait()
{
	[[ $stderr != *'waiting to retry'* ]] || fail "$stderr"
}

@test "ckcheck fetch: the only source may have an outage, also for a repair or the manifest" {
	serve
	fetch_at_once 0 -j 1 S "$url/outage"
	assert_equal "$(grep -c 'waiting to retry' <<<"$stderr")" 1
	serve
	echo edit >dst/a
	fetch_at_once 0 --repair S "$url/outage"
	assert_intact
	serve
	cp S src/SUMS
	fetch_at_once 0 "$url/outage/SUMS" src
}

@test "ckcheck fetch: files that always fail do not block the others" {
	serve
	publish_many 40
	fetch_at_once 1 -j 1 S "$url/picky"
	assert_equal "$(grep -c ^FETCHED <<<"$output")" 14
	assert_equal "$(grep -c ^MISSING <<<"$output")" 26
}

@test "ckcheck fetch: a run without progress stops, and never repeats a definite answer" {
	serve
	publish_many 100
	fetch_at_once 1 S "$url"/{404,403,corrupt,503} "http://127.0.0.1:$(free_port)"
	assert_stderr_has 'giving up'
	assert_equal "$(grep -c ^MISMATCH <<<"$output")" 100
	assert_compare "$(grep -c ^/503 requests)" -lt 100
	assert_equal "$(grep -v ^/503 requests | cut -f 1 | sort | uniq -d)" ''
	fetch_at_once 1 S "$url"/{401,403,404}
	assert_no_wait
}

@test "ckcheck fetch: a dead source delays no run that can get everything elsewhere" {
	serve
	publish_many 40
	echo edit >dst/xaa
	fetch_at_once 0 --repair S "http://127.0.0.1:$(free_port)" "$url"/{503,404,good}
	assert_no_wait
}

@test "ckcheck fetch: a failure of the resolver is retried, but not a nonexistent host" {
	export no_proxy=invalid,test
	# The label is too long for DNS, so no query is sent.
	fetch_at_once 1 S "http://$(printf 'x%.0s' {1..64}).invalid/"
	assert_no_wait
	with_clock failing_names fetch_at_once 1 S http://a.test/
	assert_stderr_has 'giving up'
}

# bats test_tags=slow
@test "ckcheck fetch: a proxy's refusal to open a tunnel is not retried" {
	needs_program tinyproxy
	port=$(free_port)
	printf '%s\n' "Port $port" 'Listen 127.0.0.1' 'BasicAuth me right' 'ConnectPort 443' \
		>proxy.conf
	tinyproxy -d -c proxy.conf >proxy.log 3>&- 4>&- &
	wait_until 60 hbmon probe --once "tcp://127.0.0.1:$port"
	publish_many 40
	# The first gives status 407, and the second 403.
	for login in '' me:right@; do
		no_proxy='' NO_PROXY='' https_proxy=http://${login}127.0.0.1:$port \
			fetch_at_once 1 -j 1 S https://a.test:1/
		assert_no_wait
	done
	assert_compare "$(grep -c ': Request ' proxy.log)" -lt 40
}

@test "ckcheck fetch: a broken TLS handshake is retried, but not a rejected certificate" {
	make_self_signed_certificate server localhost
	make_ca other
	port=$(free_port)
	python3 - "$port" 3>&- 4>&- <<-'END' &
		import os, ssl, sys
		from http.server import HTTPServer, SimpleHTTPRequestHandler
		context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
		context.load_cert_chain("server.pem", "server.key")
		class Server(HTTPServer):
		    def get_request(self):
		        peer, address = self.socket.accept()
		        if os.path.exists("break"):
		            os.remove("break")
		            peer.recv(65536)
		            peer.close()
		        return context.wrap_socket(peer, server_side=True), address
		Server(("127.0.0.1", int(sys.argv[1])), SimpleHTTPRequestHandler).serve_forever()
	END
	wait_until 60 curl -f --cacert server.pem "https://localhost:$port/S"
	fetch_at_once 1 --tls-ca other.pem S "https://localhost:$port/src"
	assert_no_wait
	touch break
	fetch_at_once 0 --tls-ca server.pem S "https://localhost:$port/src"
	[ ! -e break ]
}

@test "ckcheck fetch: a maintenance page does not erase a partial download" {
	serve
	publish_large
	kill_download
	cp "$partial" before
	for mirror in 503 200 page; do
		fetch_at_once 1 S "$url/$mirror"
		cmp "$partial" before
	done
	# A short response may also be the file.
	echo short >src/large
	publish large
	fetch 0 S "$url/good"
	assert_intact
	assert_files large
}

@test "ckcheck fetch: progress counts the files, and estimates no time from some of them" {
	serve
	publish_large
	publish large a sub/b
	ckcheck fetch --progress -j 1 -C dst S "$url/held" 2>shown 3>&- 4>&- &
	# All updates share one line, and the first ones may precede the data.
	wait_until 60 grep -q 'M[^,/]*, 0 of 3 files' shown
	run -1 grep left shown
}

@test "ckcheck fetch: every 5xx status is retried, except 501 and 505" {
	serve
	for code in 507 520 599; do
		fetch_at_once 1 S "$url/$code"
		assert_stderr_has 'giving up'
	done
	fetch_at_once 1 S "$url"/{501,505}
	assert_no_wait
}

# bats test_tags=slow
@test "ckcheck fetch: a refused range is dropped, and the partial file stays until data arrives" {
	serve
	publish_large
	for code in 400 403 501; do
		kill_download
		cp "$partial" before
		fetch 1 S "$url/$code"
		cmp "$partial" before
		fetch 0 S "$url/range$code"
		assert_intact
	done
}

# bats test_tags=slow
@test "ckcheck fetch: only the last usable source may take minutes for its first byte" {
	serve
	publish a
	touch_when go grep -q 'waiting up to 5 minutes' shown
	INSTANT_SLEEP_FILE=$PWD/clock with_clock instant_sleep \
		ckcheck fetch -C dst S "$url"/{404,late35,late290} 2>shown
	assert_intact
	assert_equal "$(cut -f 1 requests | xargs)" '/404/a /late35/a /late290/a'
}

# bats test_tags=slow
@test "ckcheck fetch: two silent sources do not take turns forever" {
	serve
	publish a
	INSTANT_SLEEP_FILE=$PWD/clock fetch_at_once 1 S "$url"/late{301,302}
	assert_stderr_has 'giving up'
}
