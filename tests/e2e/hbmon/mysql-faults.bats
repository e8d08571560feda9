#!/usr/bin/env bats
# A mysql:// check against servers that hang, break off, or ask for the password.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and by the libraries

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

# serve PROGRAM [MODE]: start a server of tests/lib/servers, and set url.
serve()
{
	rm -f port
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/$1.py" "${@:2}" 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 test -s port
	url=mysql://app:s3cret@127.0.0.1:$(<port)/shop
}

# watch_url TIMEOUT: start a monitor that checks url all the time.
watch_url()
{
	printf '%s\n' '[probe db]' "target = $url" 'interval = 10ms' "timeout = $1" 'fall = 10' \
		>hbmon.conf
	chmod 600 hbmon.conf
	mkdir state
	watch --config hbmon.conf --state state
}

@test "hbmon: a mysql:// URL without a user is refused" {
	for url in mysql://127.0.0.1:1/shop mariadb://:s3cret@127.0.0.1:1 \
		jdbc:mysql://127.0.0.1:1; do
		run -64 hbmon wait -w 1s "$url"
		assert_output_has 'a check of MySQL logs in'
		[[ $output != *s3cret* ]]
	done
}

@test "hbmon: a mysql:// check sends no password to a server that asks for it in plain text" {
	serve mysql_impersonator
	run -2 hbmon probe --once -t 60 "$url"
	assert_output_has 'asks for the password in clear'
	wait_until 60 grep -qa app received
	run ! grep -a s3cret received
}

# libmariadb would send it if it had merely been asked to use TLS.
@test "hbmon: a mysql:// check sends no password in clear for caching_sha2_password either" {
	serve mysql_stand_in uncached
	run -2 hbmon probe --once -t 60 "$url"
	run ! grep -a s3cret received
	assert_equal "$(tail -c 5 received | od -An -tx1)" ' 01 00 00 03 02' # asks for the RSA key
}

@test "hbmon: checks that time out share one login to MySQL" {
	serve mysql_stand_in silent
	watch_url 50ms
	wait_until 60 test -s connections
	wait_until 60 has db down timeout
	has_lines 1 connections
}

@test "hbmon: a connection that breaks off is no refused login" {
	serve mysql_stand_in hang-up
	watch_url 1m
	wait_until 60 has db down protocol
	assert_compare "$(wc -l <connections)" -ge 10
	run -1 hbmon wait -w 300ms --interval 10ms "$url"
}

@test "hbmon: two failed TLS handshakes in a row count as a refused login" {
	serve mysql_stand_in broken-tls
	watch_url 1m
	wait_until 60 has db down tls
	has_lines 2 connections
}

# The second close could hit a descriptor that another thread has just opened.
@test "hbmon: a mysql:// check that fails at once closes no descriptor twice" {
	needs_strace
	run -2 strace -f -o trace -e trace=close hbmon probe --once -t 60 \
		"mysql://app@/shop?socket=$PWD/none"
	assert_output_has 'no such file'
	run ! grep -E 'close\([0-9].*EBADF' trace
	unshare -rn true || skip_denied namespaces
	run -3 unshare -rn strace -f -o trace -e trace=close hbmon probe --once -t 60 \
		mysql://app@127.0.0.1 # the namespace has no route
	assert_output_has 'network is unreachable'
	run ! grep -E 'close\([0-9].*EBADF' trace
}
