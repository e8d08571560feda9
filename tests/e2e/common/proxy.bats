#!/usr/bin/env bats
# Outgoing HTTP: every tool that calls a web service, against tinyproxy.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and serve; each test has its own variables
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/probes
load ../../lib/tls

teardown()
{
	end_jobs
}

# start_proxy: start a proxy that requires a password, and set proxy to its URL. Also create a
# trusted certificate for servers.
start_proxy()
{
	local port

	port=$(free_port)
	printf '%s\n' "Port $port" 'Listen 127.0.0.1' 'BasicAuth me s3cret' >proxy.conf
	tinyproxy -d -c proxy.conf >proxy.log 3>&- &
	wait_until 60 hbmon probe --once "tcp://127.0.0.1:$port"
	proxy=http://me:s3cret@127.0.0.1:$port
	make_ca ca
	make_certificate ca server server
	export SSL_CERT_FILE=$PWD/ca.pem
	umask 077
}

# Each of these three makes one request to $url, with $setting as its proxy setting, if any.
receiver()
{
	printf '%s\n' '[receiver r]' 'type = webhook' "url = $url" "timeout = ${limit:-60s}" \
		${setting:+"proxy = $setting"} >conf
	hbmon test-alert --no-monitor --config conf
}

probe()
{
	hbmon probe --once -t "${limit:-60s}" --certificate-warning 0 \
		${setting:+--proxy "$setting"} "$url"
}

download()
{
	ckcheck sum "$url/file"
}

# with VARIABLES CLIENT: run a client with these space-separated assignments in its environment.
with()
{
	# shellcheck disable=SC2086,SC2163 # a list
	(export $1 && "$2")
}

@test "proxy: each client takes the route that its setting and the environment specify" {
	local certificate client route variables before name

	start_proxy
	for certificate in '' server; do
		serve "requests$certificate" ${certificate:+server ca}
		name=${url%%:*}_proxy
		while read -r client route variables; do
			echo "$url: $client $route $variables"
			before=$(grep -c ': Request ' proxy.log || :)
			run with "$variables" "$client" </dev/null
			[[ $output != *s3cret* ]] || fail "$output"
			case $route in
			proxy) ((status == 0 && $(grep -c ': Request ' proxy.log) > before)) ;;
			direct) ((status == 0 && $(grep -c ': Request ' proxy.log) == before)) ;;
			none) ((status != 0)) ;;
			esac || fail "$output"
		done <<-END
			receiver proxy  $name=$proxy
			download proxy  $name=$proxy
			probe    direct $name=$proxy
			receiver direct $name=$proxy no_proxy=127.0.0.1
			download direct $name=$proxy no_proxy=127.0.0.1
			receiver proxy  setting=$proxy no_proxy=127.0.0.1
			probe    proxy  setting=$proxy no_proxy=127.0.0.1
			receiver none   setting=${proxy/me/other}
			probe    none   setting=${proxy/me/other}
			receiver none   setting=${proxy}x
			probe    none   setting=${proxy}x
			receiver none   $name=${proxy}x
			download none   $name=${proxy}x
		END
		run -1 grep -i authorization "requests$certificate"
	done
}

# bats test_tags=ci
@test "proxy: a failure names the configured proxy, without its password" {
	local client scheme

	start_proxy
	for client in probe receiver; do
		for scheme in http https; do
			run ! with "setting=${proxy/me/other} url=$scheme://127.0.0.1:1/" "$client"
			assert_output_has "through the proxy ${proxy#*@}: "
			[[ $output != *s3cret* ]]
		done
	done
}

@test "proxy: a failure says whether the proxy of the environment was used" {
	local scheme variables

	start_proxy
	for scheme in http https; do
		variables="${scheme}_proxy=${proxy/me/other} url=$scheme://127.0.0.1:1"
		run ! with "$variables" download
		assert_output_has "through the proxy in ${scheme}_proxy: "
		[[ $output != *s3cret* ]]
		run ! with "$variables" receiver
		assert_output_has "through the proxy in ${scheme}_proxy: "
		run ! with "$variables" probe
		assert_output_has 'without a proxy (see --proxy): '
	done
	run ! with "https_proxy=$proxy url=http://127.0.0.1:1" probe
	[[ $output != *proxy* ]]
}

@test "proxy: a download with a wrong digest names its proxy" {
	local operand

	start_proxy
	serve requests
	printf '%064d  file\n' 0 >SUMS
	for operand in SUMS "--expect=$(cut -c -64 SUMS)"; do
		run -1 env "http_proxy=$proxy" ckcheck fetch "$operand" "$url/file"
		assert_output_has 'through the proxy in http_proxy: '
		[[ $output != *s3cret* ]]
		run -1 env "https_proxy=$proxy" ckcheck fetch "$operand" "$url/file"
		[[ $output != *proxy* ]]
	done
}
