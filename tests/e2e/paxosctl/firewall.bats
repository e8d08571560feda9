#!/usr/bin/env bats
# Idle watches across real networks: a firewall that forgets connections, and hosts that vanish.
# Takes long: starts first.
# shellcheck disable=SC2154,SC2030,SC2031 # set by hosts.bash; each test has its own pids
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hosts
load ../../lib/tls

setup()
{
	setup_directory
	pids=()
	start_hosts server client
}

teardown()
{
	((${#pids[@]} == 0)) || kill -KILL "${pids[@]}" 2>/dev/null || :
	stop_hosts
	end_jobs
}

# serve PORT [OPTION...]
serve()
{
	exec_on server paxosd --new -n "m$1" -d "data$1" -l "*:$1" "${@:2}" \
		2>"log$1" 3>&- 4>&- &
	server=$!
	pids+=("$server")
	wait_until 60 grep -q ' ready ' "log$1"
}

# follow NAME URL: watch a key from the client, into the file NAME.
follow()
{
	on server paxosctl put --store-timeout 1m -s "$2" key first
	exec_on client paxosctl watch -s "$2" --now key >"$1" 2>"$1.log" 3>&- 4>&- &
	watcher=$!
	pids+=("$watcher")
	wait_until 60 grep -q first "$1"
}

has_watches()
{
	on server curl -sS http://127.0.0.1:2379/metrics | grep -qx "paxosd_watches $1"
}

# bats test_tags=ci
@test "watch: changes arrive after a firewall has forgotten the idle connection" {
	local url urls=(http://10.0.0.1:2379 https://10.0.0.1:2479)

	on client nft -f - <<-END || skip_denied 'connection tracking'
		add rule inet t out meta l4proto tcp ct state invalid counter drop
		add rule inet t in meta l4proto tcp ct state invalid counter drop
	END
	on client sysctl -qw net.netfilter.nf_conntrack_tcp_{loose=0,timeout_established=2}
	make_ca ca
	make_certificate ca server server IP:10.0.0.1
	serve 2379 --insecure
	serve 2479 --insecure --tls-cert server.pem --tls-key server.key
	export HOLDFAST_TLS_CA=$PWD/ca.pem
	for url in "${urls[@]}"; do
		follow "${url%%:*}" "$url"
	done
	mkfifo never
	read -r -t 4 _ <>never || : # the firewall forgets both streams
	for url in "${urls[@]}"; do
		on server paxosctl put --store-timeout 1m -s "$url" key second
	done
	wait_until 120 grep -q second http
	wait_until 120 grep -q second https
	on client nft list table inet t | grep 'counter packets [1-9]'
}

@test "watch: the server frees the watch of a host that has vanished" {
	serve 2379 --insecure
	follow seen http://10.0.0.1:2379
	wait_until 60 has_watches 1
	cut_off client
	wait_until 120 has_watches 0
}

# bats test_tags=ci
@test "watch: a reload that removes insecure ends the watch of a remote client" {
	echo 'insecure = yes' >paxosd.conf
	exec_on server paxosd --new -d data -l '*:2379' --config paxosd.conf 2>log 3>&- 4>&- &
	server=$!
	pids+=("$server")
	wait_until 60 on server paxosctl put key zero
	on client paxosctl put --store-timeout 1m -s http://10.0.0.1:2379 key first
	exec_on client paxosctl watch -s http://10.0.0.1:2379 --now key >seen 2>error 3>&- 4>&- &
	watcher=$!
	pids+=("$watcher")
	wait_until 60 has_watches 1
	: >paxosd.conf
	kill -HUP "$server"
	wait_until 60 grep -q 'config: reloaded' log
	on server paxosctl put --store-timeout 1m key secret
	wait_until 60 grep -q 'secret\|denied' seen error
	run ! grep secret seen
	assert_job_status "$watcher" 77
}
