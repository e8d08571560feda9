#!/usr/bin/env bats
# rpc-hosts.conf: the client's settings for each server.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and serve; each test has its own pids

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/tls

# hosts LINE...: write the user's file.
hosts()
{
	export XDG_CONFIG_HOME=$PWD/config
	mkdir -p config/holdfast
	printf '%s\n' "$@" >config/holdfast/rpc-hosts.conf
	chmod 644 config/holdfast/rpc-hosts.conf
}

@test "hosts: each host gets its own address and credentials" {
	make_key key
	make_key wrong
	make_ca ca
	make_certificate ca server first
	make_certificate ca alice alice
	serve -k key -m 'who=printenv RPC_CALLER'
	first=$server server=127.0.0.1:$(free_port)
	serve --tls-cert server.pem --tls-key server.key --tls-ca ca.pem \
		-m 'who=printenv RPC_CALLER'
	hosts '[host *]' 'address = 127.0.0.1' "port = ${first#*:}" 'key-file = ../../key' \
		'[host db]' "address = $server" 'tls-ca = ~/ca.pem' "tls-cert = $PWD/alice.pem" \
		"tls-key = $PWD/alice.key"
	export HOME=$PWD
	assert_equal "$(rpc call --no-input web1 who)" key:default
	printf '%s\n' web1 db | rpc fleet - who >callers
	grep -q 'web1.*key:default' callers
	grep -q 'db.*cert:alice' callers
	rpc ping --json -t 60 db | grep -Eqx '\{"host":"db","took_ms":[0-9]+\.[0-9]{3}\}'
	# Options and RPC_KEY_FILE win over the section, which wins over the shared defaults.
	run -77 rpc call --no-input -k wrong web1 who
	RPC_KEY_FILE=wrong run -77 rpc call --no-input web1 who
	HOLDFAST_TLS_CA=missing rpc call --no-input web1 who
}

@test "hosts: hosts that share a key file read it once" {
	make_key key
	serve -k key -m a=true
	hosts '[host web*]' "address = $server" 'key-file = /dev/stdin'
	# A pipe yields the key only to the first reader.
	# shellcheck disable=SC2002
	cat key | rpc call --no-input --via web1,web2,web3 a
}

@test "hosts: a host's timeout applies unless --timeout is specified" {
	server=unix:socket serve -m 'block=tail -f /dev/null' \
		-m 'slow=timeout --preserve-status 0.2 tail -f /dev/null'
	hosts '[host a]' 'address = unix:socket' 'timeout = 50ms'
	run timeout -s KILL 60 rpc call --no-input a block
	# On a slow host, the deadline can pass before the call is sent or answered.
	[[ $status =~ ^(69|120|124)$ ]] || fail "$(show_run)"
	run -143 rpc call --no-input --timeout 60 a slow
}

@test "hosts: a bad file is an error with its line, except for a Unix socket" {
	server=unix:socket serve -m a=true
	while IFS='|' read -r message lines; do
		IFS=';' read -r -a lines <<<"$lines"
		hosts "${lines[@]}"
		run_tool rpc ping web1
		assert_status 64
		assert_stderr_has "$message"
	done <<-'END'
		conf:1: port is outside a section|port = 1
		conf:2: unknown key keyfile|[host a];keyfile = k
		conf:2: address|[host a];address = http://a
		conf:1: [host a:1]: expected a host name|[host a:1]
		conf:3: tls-ca cannot be used with key-file|[host a];key-file = k;tls-ca = c
	END
	rpc call --no-input unix:socket a
	hosts '[host a]'
	chmod g+w config/holdfast/rpc-hosts.conf
	run -77 rpc ping web1
	assert_output_has 'hint: chmod go-w'
	RPC_HOSTS_FILE=missing run -66 rpc ping web1
}
