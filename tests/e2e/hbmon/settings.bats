#!/usr/bin/env bats
# hbmon refuses settings that cannot have an effect.
# shellcheck disable=SC2154 # set by setup

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

# refuses MESSAGE LINE...: both the check and the monitor refuse a file with these lines.
refuses()
{
	printf '%s\n' "${@:2}" >conf
	run_tool hbmon watch --config conf --check-config
	assert_status 64
	assert_stderr_has "$1"
	run_tool timeout 60 hbmon watch --config conf --listen "$monitor"
	assert_status 64
	assert_stderr_has "$1"
}

@test "hbmon: a global key is refused without the key that it modifies" {
	refuses 'hook-timeout requires' 'hook-timeout = 30s'
	refuses 'canary-public requires' 'canary-public = yes'
	refuses 'allow-plaintext requires' 'allow-plaintext = yes'
}

@test "hbmon: a probe refuses a key that does not apply to its target" {
	refuses 'conf:3: [probe a]: certificate-warning: requires' \
		'[probe a]' 'target = tcp://a:1' 'certificate-warning = 1d'
	refuses 'conf:3: [probe a]: redirects: requires' \
		'[probe a]' 'target = exec:true' 'redirects = 10'
	for option in --certificate-warning=1d --redirects=10; do
		run_tool hbmon probe --once "$option" exec:true
		assert_status 3
		assert_output_has "${option%=*}: requires"
	done
}

@test "hbmon: the ping keys of a job require ping-listen" {
	refuses 'conf:3: [job a]: ping-id requires ping-listen' \
		'[job a]' 'every = 1d' 'ping-id = 5bd2a1c07e94f3386a0c41'
	refuses 'ping-post-only requires ping-listen' '[job a]' 'every = 1d' 'ping-post-only = yes'
}

@test "hbmon: a section must clear a pattern's list before it sets its own" {
	local type required key value
	while IFS='|' read -r type required key value; do
		printf '%s\n' "[$type *]" "$key = $value" "[$type a]" "$required" \
			"$key = $value" >conf
		run_tool hbmon watch --config conf --check-config
		assert_status 64
		assert_stderr_has \
			"conf:5: [$type a]: $key is already set for a by [$type *] at conf:2"
		sed -i "5i $key =" conf
		hbmon watch --config conf --check-config
	done <<-'END'
		probe|target = http://a/|header|X-Team: a
		probe|target = http://a/|body-match|ok
		receiver|type = webhook|url|http://a/
	END
}

@test "hbmon: inherited, reset and disabled keys need not apply" {
	printf '%s\n' 'allow-plaintext = no' 'canary = tcp://127.0.0.1:1' \
		'[probe *]' 'certificate-warning = 1d' 'redirects = 1' \
		'[probe a]' 'target = tcp://a:1' '[probe b]' 'target = tcp://a:1' 'redirects =' \
		'[probe c]' 'target = http://a/' 'certificate-warning = 2d' \
		'[job *]' 'ping-post-only = yes' '[job j]' 'every = 1d' >conf
	hbmon watch --config conf --check-config
}
