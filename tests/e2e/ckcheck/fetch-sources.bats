# How ckcheck fetch and check --base treat faulty and hostile sources.

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/tls
load fetch

@test "ckcheck fetch: sources are tried in order until one has the right file" {
	serve
	publish a
	fetch 0 S "$url"/{404,403,corrupt,good,whole}
	assert_intact
	assert_equal "$(cut -f 1 requests | xargs)" '/404/a /403/a /corrupt/a /good/a'
	: >requests
	fetch 0 S "$url/good"
	[ ! -s requests ]
}

@test "ckcheck fetch: status 1 lists the files that no source has, and the rest is done" {
	serve
	publish_many 20
	rm src/xa[a-j]
	for file in src/xa[k-s]; do echo wrong >"$file"; done
	for source in src "$url/good"; do
		fetch 1 S "$source"
		assert_equal "$(grep -c 'xa[a-s]$' <<<"$output")" 19
		assert_files xat
		rm dst/xat
	done
}

@test "ckcheck fetch: a missing source directory only warns" {
	fetch 0 S unmounted src
	assert_stderr_has unmounted
	assert_intact
}

@test "ckcheck fetch: below a source, no link is followed and no FIFO is read" {
	mkdir links special special/sub special/sub/b
	ln -s ../src/a ../src/sub links
	mkfifo special/a
	fetch 1 S links special
	assert_files
	ln -s src current
	fetch 0 S current
}

@test "ckcheck fetch: a failing source gets one warning, and moves to the end" {
	serve
	publish_many 60
	dead=http://127.0.0.1:$(free_port)
	fetch 0 S "$dead/" "$url"/{503,cut,good}/
	assert_intact
	for source in "$dead" "$url/503" "$url/cut"; do
		[ "$(grep -c "$source" <<<"$stderr")" = 1 ] || fail "$stderr"
	done
	assert_compare "$(grep -c ^/503 requests)" -lt 30
}

# bats test_tags=slow,ci
@test "ckcheck check --base: three failures in a row drop a source" {
	serve
	publish_many 100
	run ! ckcheck check --base "$url/504" S
	assert_compare "$(grep -c ^/504 requests)" -lt 50
}

# bats test_tags=slow,ci
@test "ckcheck fetch, check --base: Retry-After is respected" {
	publish a
	for command in 'fetch -C dst S' 'check S --base'; do
		serve
		# shellcheck disable=SC2086 # several words
		ckcheck $command "$url/busy"
		awk '{ at[NR] = $NF } END { exit !(NR == 2 && at[2] - at[1] > 2.9) }' requests
	done
}

# bats test_tags=slow,ci
@test "ckcheck fetch, check --base: a source that sends 3 bytes a second is abandoned" {
	serve
	publish a
	ckcheck check --base "$url/slow?check" S >checked 2>&1 3>&- &
	fetch 0 S "$url/slow" "$url/good"
	assert_intact
	abandoned() { [ -s checked ] || [ "$(grep -c check requests)" -gt 1 ]; }
	wait_until 60 abandoned
}

@test "ckcheck fetch: endless data and a length above the free space leave nothing behind" {
	serve
	fetch 1 --max-size 20M S "$url"/{endless,huge}
	assert_stderr_has --max-size
	assert_files
	fetch 0 S "$url"/{huge,unsized}
	assert_intact
}

# bats test_tags=slow,ci
@test "ckcheck fetch, check --base: data without a length is limited by default" {
	serve
	(cd src && md5sum a) >S
	fetch 0 S "$url"/{endless,good}
	assert_files a
	run ! ckcheck check --base "$url/endless" S
	assert_output_has --max-size
}

@test "ckcheck fetch, check --base: names go before the query, which is never printed" {
	serve
	for mirror in 404 403 401 corrupt endless local good; do
		ckcheck fetch --max-size 1M -C dst S "$url/$mirror/?key=a/SECRET" || :
		ckcheck check --max-size 1M --base "$url/$mirror?key=a/SECRET" S || :
	done >printed 2>&1
	assert_intact
	assert_equal "$(grep -cF '/good/sub/b?key=a/SECRET' requests)" 2
	rm dst/a
	{
		ckcheck fetch -C dst S {"$url/503","http://127.0.0.1:$(free_port)"}'?SECRET' src
		ckcheck fetch -C dst "$url/404/S?SECRET" src || :
		ckcheck fetch -C dst "$url/good/a?SECRET" src || :
		ckcheck fetch -C dst S 'ftp://host/?SECRET' || :
	} >>printed 2>&1
	run -1 grep SECRET printed
}

@test "ckcheck fetch: credentials reach neither another operand nor the target of a redirect" {
	serve
	cp S src/SUMS
	private=http://user:SECRET@${url#*//}
	fetch 0 "$private/whole/SUMS" "$url/404" "$private/corrupt" "$url/403" "$private/away"
	[[ $output$stderr != *SECRET* ]]
	assert_equal "$(grep Basic requests | cut -d / -f 2 | sort -u | xargs)" 'away corrupt whole'
}

@test "ckcheck fetch: a redirect cannot lead to a local file" {
	serve
	fetch 1 S "$url/local"
	assert_files
}

@test "ckcheck fetch, check --base: Content-Encoding is never decoded" {
	serve
	gzip src/a
	publish a.gz
	fetch 0 S "$url/gzip"
	assert_intact
	ckcheck check --base "$url/gzip" S
}

@test "ckcheck fetch: connections are reused, and few descriptors are enough" {
	serve
	publish_many 200
	(ulimit -n 100 && fetch 0 S "$url/good")
	assert_intact
	assert_compare "$(cut -f 4 requests | sort -u | wc -l)" -le 16
}

@test "ckcheck fetch: a source that lacks the files keeps its connections" {
	serve
	publish_many 100
	fetch 0 S "$url"/{404,403,good}
	assert_intact
	assert_compare "$(cut -f 4 requests | sort -u | wc -l)" -le 48
}

@test "ckcheck fetch: an error page is not the file, and may be endless" {
	serve
	curl -s "$url/404/a" >src/a
	: >src/sub/b
	publish a sub/b
	fetch 1 S "$url"/{404,lost}
	assert_files
	[[ $stderr != *warning* ]]
	rm src/sub/b
	fetch 1 S "$url"/{403,good}
	assert_files a
	assert_stderr_has 'HTTP status 403'
}

@test "ckcheck fetch: an https mirror needs a trusted CA, and --tls-ca overrides the variable" {
	make_ca public
	make_ca private
	make_certificate public server localhost
	port=$(free_port)
	env -C src openssl s_server -accept "127.0.0.1:$port" -key ../server.key \
		-cert ../server.pem -WWW -quiet </dev/null >/dev/null 3>&- 4>&- &
	wait_until 60 curl -f --cacert public.pem "https://localhost:$port/a"
	export HOLDFAST_TLS_CA=$PWD/private.pem
	fetch 1 S "https://localhost:$port/"
	assert_stderr_has 'untrusted CA'
	assert_files
	fetch 0 --tls-ca public.pem S "https://localhost:$port/"
	assert_intact
}
