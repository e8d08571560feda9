#!/usr/bin/env bats
# The client of paxosd and etcd: which cluster it uses, where credentials go, and a full etcd.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and start_store, in the same shell
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/tls

setup()
{
	setup_directory
	export XDG_CONFIG_HOME=$PWD
}

teardown()
{
	end_jobs
}

# add_front NAME URL [OPTION...]: start etcd_front.py, and set the variable NAME to its URL.
add_front()
{
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/etcd_front.py" "${@:2}" >"$1.log" 2>&1 3>&- &
	wait_until 60 test -s "$1.log"
	read -r "${1?}" <"$1.log"
}

# start_with_users KIND NAME: start a store that needs the login app:secret, with its name in a key.
start_with_users()
{
	start_store "$1"
	export HOLDFAST_STORE=$store_url
	paxosctl put --store-timeout 60s name "$2"
	cluster=$(paxosctl health --store-timeout 60s | cut -f 4)
	paxosctl user --store-timeout 60s add root --role root <<<admin
	paxosctl user --store-timeout 60s add app --role root <<<secret
	paxosctl auth --store-timeout 60s enable
	unset HOLDFAST_STORE
}

configure()
{
	install -m 600 /dev/null holdfast.conf
	printf '%s\n' "$@" >holdfast.conf
}

@test "clusters: a server of another cluster is not used because it answers first" {
	start_store paxosd
	stranger=$store_url
	start_store paxosd
	paxosctl put -s "$store_url" --store-timeout 60s name ours
	add_front first "$store_url" --delay 0.6
	add_front second "$store_url" --delay 0.6
	assert_equal "$(paxosctl get -s "$stranger,$first,$second" --store-timeout 60s name)" ours
}

@test "clusters: neither a refused connection nor a silent minority is waited for" {
	start_store paxosd
	paxosctl put -s "$store_url" --store-timeout 60s name ours
	add_front silent "$store_url" --delay 3600
	urls=$silent,http://127.0.0.1:1,$store_url
	assert_equal "$(timeout 100 paxosctl get -s "$urls" --store-timeout 1h name)" ours
}

@test "clusters: an etcd that shows its status only after a login is identified by the login" {
	needs_program etcd
	start_with_users etcd other
	add_front stranger "$store_url" --status-needs-login
	start_with_users etcd ours
	add_front first "$store_url" --status-needs-login
	add_front second "$store_url" --status-needs-login
	add_front slow "$store_url" --status-needs-login --login-delay 2
	export HOLDFAST_USER=app:secret

	assert_equal "$(paxosctl get -s "$stranger,$first,$second" --store-timeout 60s name)" ours
	run -69 dlock -s "$stranger,$slow" --store-timeout 60s job -- true
	assert_output_has 'belongs to cluster'

	configure "store = $first" "cluster = $cluster"
	: >first.log
	assert_equal "$(paxosctl get --store-timeout 60s name)" ours
	assert_equal "$(grep -ac authenticate first.log)" 1
	paxosctl health --store-timeout 60s
	HOLDFAST_USER=app:wrong run -77 paxosctl get --store-timeout 60s name
	HOLDFAST_USER='' run -77 paxosctl get --store-timeout 60s name
	assert_output_has HOLDFAST_USER
	configure "store = $stranger" "cluster = $cluster"
	run -69 paxosctl get --store-timeout 60s name
	assert_output_has 'is required'
}

@test "clusters: etcd's refusal of a certificate with a common name is quoted" {
	needs_program etcd
	make_ca ca
	make_certificate ca server server IP:127.0.0.1
	make_certificate ca client root
	url=https://127.0.0.1:$(free_port)
	peer=http://127.0.0.1:$(free_port)
	etcd --data-dir data --listen-client-urls "$url" --advertise-client-urls "$url" \
		--listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" \
		--initial-cluster "default=$peer" --cert-file server.pem --key-file server.key \
		--client-cert-auth --trusted-ca-file ca.pem &>etcd.log 3>&- &
	export HOLDFAST_STORE=$url HOLDFAST_TLS_CA=ca.pem HOLDFAST_TLS_CERT=client.pem \
		HOLDFAST_TLS_KEY=client.key
	wait_until 60 paxosctl health
	paxosctl user --store-timeout 60s add root --role root <<<admin
	paxosctl auth --store-timeout 60s enable
	run -77 dcount get --store-timeout 60s n
	assert_output_has 'CommonName of client'
}

@test "clusters: a write that a full etcd has applied is not reported as refused" {
	needs_program etcd
	start_store etcd
	add_front HOLDFAST_STORE "$store_url" --fill-at fill
	export HOLDFAST_STORE
	dcount next --store-timeout 60s invoice
	echo invoice >fill
	assert_equal "$(dcount next --store-timeout 60s invoice)" 2
	[ ! -e fill ]

	run -69 dcount next --store-timeout 60s invoice
	assert_output_has 'etcdctl compact'
	assert_output_has 'etcdctl defrag'
	assert_equal "$(dcount get --store-timeout 60s invoice)" 2
	run -1 paxosctl put --store-timeout 60s color red

	paxosctl alarm --store-timeout 60s disarm || :
	echo color >fill
	run -120 paxosctl put --store-timeout 60s color blue
	assert_equal "$(paxosctl get --store-timeout 60s color)" blue
}

@test "clusters: the user of a configuration file goes only to the servers of its store" {
	start_with_users paxosd ours
	add_front own "$store_url"
	add_front other "$store_url"

	configure "store = http://127.0.0.1:1,${own#http://}?namespace=a" 'user = app:secret'
	assert_equal "$(paxosctl get -s "$own/" --store-timeout 60s name)" ours
	for urls in "$other" "$other,$own"; do
		run -77 paxosctl get -s "$urls" --store-timeout 60s name
	done
	run ! grep authenticate other.log

	configure 'user = app:secret'
	assert_equal "$(paxosctl get -s "$other" --store-timeout 60s name)" ours
}
