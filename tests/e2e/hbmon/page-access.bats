#!/usr/bin/env bats
# Which clients of the status page may read the output of jobs.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and the library; each test has its own page
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/tls
load page

# count_output URL [CURL-OPTION...]: print how many of the four views have the job's output.
count_output()
{
	local path count=0

	for path in '' '?job=backup' status.json 'status.json?job=backup'; do
		inside curl -sSf -o view "${@:2}" "$1/$path" && grep -q 'has failed' view || return
		! grep -q s3cret view || count=$((count + 1))
	done
	echo "$count"
}

shows_output()
{
	assert_equal "$(count_output "$@")" 4
}

@test "hbmon: a remote client sees the output of jobs only with tls-client-auth = none" {
	mkdir state
	start_isolated
	shows_output http://127.0.0.1:9788
	assert_equal "$(count_output http://192.0.2.1:9788)" 0
	inside curl -sf http://192.0.2.1:9788/ | grep -c 'output of jobs is hidden'
	sed -i '1i tls-client-auth = none' hbmon.conf
	kill -HUP "$watcher"
	wait_until 60 shows_output http://192.0.2.1:9788
}

@test "hbmon: a remote client with a certificate sees the output of jobs" {
	local remote=(https://localhost:9788 --cacert ca.pem --connect-to ::192.0.2.1:)

	make_ca ca
	make_certificate ca mon mon
	make_certificate ca anna anna
	mkdir state
	start_isolated 'tls-ca = ca.pem' 'tls-cert = mon.pem' 'tls-key = mon.key' \
		'tls-client-auth = optional' 'allow-plaintext = yes'
	shows_output "${remote[@]}" --cert anna.pem --key anna.key
	assert_equal "$(count_output "${remote[@]}")" 0
	assert_equal "$(count_output http://192.0.2.1:9788)" 0
}

@test "hbmon: a public page with the monitor's own CA but no certificate is refused" {
	local check=(hbmon watch --check-config --http '*:9788')

	make_ca ca
	run_tool "${check[@]}" --tls-ca ca.pem
	assert_status 64
	assert_stderr_has 'would serve any client'
	"${check[@]}" --tls-ca ca.pem --tls-client-auth none
	HOLDFAST_TLS_CA=ca.pem run_tool "${check[@]}"
	assert_status 0
	assert_stderr_is ''
}
