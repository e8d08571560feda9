#!/usr/bin/env bats
# paxosd.conf: validation, reload, and one file for all members.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member
load ../../lib/tls

teardown()
{
	kill_all
}

# configure LINE...: write paxosd.conf.
configure()
{
	printf '%s\n' "$@" >paxosd.conf
}

has_reload_count()
{
	(($(grep -cE 'reloaded|reload failed' log) >= $1))
}

# reload LINE...: write paxosd.conf, and wait until the member has tried to reload it.
reload()
{
	local count

	count=$(grep -cE 'reloaded|reload failed' log) || :
	configure "$@"
	kill -HUP "$pid"
	wait_until 60 has_reload_count $((count + 1))
}

# has_metric NAME VALUE
has_metric()
{
	curl -fsS "$HOLDFAST_STORE/metrics" | grep -qx "$1 $2"
}

# rejects STATUS MESSAGE LINE...
rejects()
{
	configure "${@:3}"
	run_tool paxosd --config paxosd.conf --check-config
	assert_status "$1"
	assert_stderr_has "$2"
}

@test "paxosd.conf: --check-config says what is wrong, and where" {
	make_ca ca
	make_certificate ca server server
	make_expired_certificate ca expired expired
	rejects 64 'paxosd.conf:2: unknown key qouta' '' 'qouta = 1G'
	rejects 64 'paxosd.conf:1: new can only be specified on the command line' 'new = yes'
	rejects 64 'paxosd.conf:1: dev can only' 'dev = 3'
	rejects 64 'paxosd.conf:1: protocol = pbft: unknown protocol' 'protocol = pbft'
	rejects 64 'paxosd.conf:1: listen-client = 2379: not an address' 'listen-client = 2379'
	rejects 64 'paxosd.conf:1: allow-origin' 'allow-origin = localhost'
	rejects 64 'paxosd.conf:1: cluster = a=h:1,a=h:2: two members are named a' \
		'cluster = a=h:1,a=h:2'
	rejects 64 'must be shorter than --election' 'heartbeat = 1s'
	rejects 64 'members need a shared key' 'listen-peer = *:2380'
	rejects 64 '--metrics' 'metrics = 9090'
	rejects 64 'paxosd.conf:1: --metrics 127.0.0.1:7: conflicts with --listen-client' \
		'metrics = 127.0.0.1:7' 'listen-client = 127.0.0.1:7'
	rejects 64 'conflicts with --listen-peer' 'metrics = *:7' 'listen-peer = 127.0.0.1:7'
	rejects 66 'missing.key' 'key-file = missing.key'
	rejects 64 '--tls-ca requires --tls-cert' 'tls-ca = ca.pem'
	rejects 65 'ca.key' 'tls-cert = server.pem' 'tls-key = ca.key'
	rejects 77 'expired' 'tls-cert = expired.pem' 'tls-key = expired.key'
	run_tool paxosd --dev 1 --config paxosd.conf
	assert_status 64
}

@test "paxosd.conf: --check-config changes nothing, and works while the member runs" {
	configure 'data = d' "metrics = 127.0.0.1:$(free_port)"
	run -0 paxosd --config paxosd.conf --check-config
	assert_output_is ''
	[ ! -e d ]
	start --config paxosd.conf
	run -0 paxosd --config paxosd.conf --check-config -l "${HOLDFAST_STORE#http://}"
	assert_output_is ''
}

@test "paxosd.conf: --metrics serves monitoring, but not the store" {
	local url

	start --data d --metrics 127.0.0.1:0
	url=http://$(sed -n 's/.* metrics: listening address=//p' log)
	wait_until 60 curl -fsS "$url/readyz"
	curl -fsS "$url/metrics" | grep -x 'etcd_server_has_leader 1'
	run -0 curl -sS -o /dev/null -w '%{http_code}' "$url/v3/kv/range" -X POST
	assert_output_is 404
}

is_compacted()
{
	! has_metric paxosd_store_compact_revision 0
}

@test "paxosd.conf: a reload changes limits, origins and the log format, and keeps a watch open" {
	local origin=(-fsS -H 'Origin: http://a.example')

	configure 'data = d'
	start --config paxosd.conf
	for value in 1 2 3 4 5; do
		paxosctl put --store-timeout 1m k "$value"
	done
	curl -sSN "$HOLDFAST_STORE/v3/watch" -d '{"create_request":{"key":"aw=="}}' >events \
		2>&1 3>&- 4>&- &
	wait_until 60 grep -q created events
	run ! curl "${origin[@]}" "$HOLDFAST_STORE/version"
	reload 'data = e' 'quota = 8M' 'keep-revisions = 2' 'allow-origin = http://a.example' \
		'election = 1s' 'log-format = json'
	has_metric etcd_server_quota_backend_bytes 8388608
	wait_until 60 is_compacted
	curl "${origin[@]}" "$HOLDFAST_STORE/version"
	grep '^{' log | jq -se 'any(.settings == "data")'
	has_metric paxosd_config_restart_required 1
	paxosctl put k after
	wait_until 60 grep -q YWZ0ZXI= events
	reload 'data = d'
	has_metric etcd_server_quota_backend_bytes 2147483648
	run ! curl "${origin[@]}" "$HOLDFAST_STORE/version"
	finish
}

@test "paxosd.conf: a failed reload changes nothing" {
	local line

	make_key key
	configure 'data = d' 'quota = 8M'
	start --config paxosd.conf
	for line in nonsense 'tls-cert = missing.pem' 'election = 10ms' 'key-file = key'; do
		reload 'data = d' 'quota = 9M' 'allow-origin = *' "$line"
		has_metric paxosd_config_last_reload_successful 0
		has_metric etcd_server_quota_backend_bytes 8388608
		run ! curl -fsS -H 'Origin: http://a.example' "$HOLDFAST_STORE/version"
	done
	assert_equal "$(grep -c 'config: reload failed' log)" 4
	finish
}

@test "paxosd.conf: a reload withdraws insecure" {
	local elsewhere

	elsewhere=$(hostname -I | tr ' ' '\n' | grep -v : | grep -m 1 .) ||
		skip 'needs an address other than loopback'
	configure 'data = d' 'insecure = yes'
	start --config paxosd.conf -l '*:0'
	HOLDFAST_STORE=${HOLDFAST_STORE%%,*}
	curl -fsS --interface "$elsewhere" "$HOLDFAST_STORE/v3/kv/range" -d '{"key":"YQ=="}'
	reload 'data = d'
	run -0 curl -sS --interface "$elsewhere" "$HOLDFAST_STORE/v3/kv/range" -d '{"key":"YQ=="}'
	assert_output_has 'remote clients are refused'
}

# advertises URL: succeed if the member at URL lists that URL as its own.
advertises()
{
	assert_equal "$(curl -fsS --cacert ca.pem "$1/v3/cluster/member/list" -d '{}' |
		jq -r '.members[0].clientURLs[]')" "$1"
}

@test "paxosd.conf: a reload turns TLS on and off, and the advertised URL follows" {
	local secure tls=('data = d' 'tls-cert = server.pem' 'tls-key = server.key')

	make_ca ca
	make_certificate ca server server
	configure 'data = d'
	start --config paxosd.conf
	secure=${HOLDFAST_STORE/http/https}
	reload "${tls[@]}" 'allow-plaintext = yes'
	wait_until 60 advertises "$secure"
	paxosctl put k v
	reload "${tls[@]}"
	advertises "$secure"
	run ! curl -fsS "$HOLDFAST_STORE/version"
	reload 'data = d'
	wait_until 60 advertises "$HOLDFAST_STORE"
	run ! advertises "$secure"
	reload "${tls[@]}"
	wait_until 60 advertises "$secure"
	finish
}

@test "paxosd.conf: a member finds its entry by its host name, or by its address" {
	local port others=x=203.0.113.201:2380,y=203.0.113.202:2380 host

	host=$(uname -n)
	port=$(free_port)
	configure "cluster = $others"
	run -64 paxosd --new --config paxosd.conf
	assert_output_has "no member has the name of this host ($host)"
	rejects 64 'have a peer address on this host' \
		"cluster = $others,a=127.0.0.1:1,b=127.0.0.1:2"
	configure "cluster = $others,a=127.0.0.1:$port"
	start --config paxosd.conf
	grep ' ready name=a ' log
	finish
	configure "cluster = a=127.0.0.1:1,${host%%.*}=127.0.0.1:$port"
	start --config paxosd.conf
	grep " ready name=${host%%.*} " log
	finish
}

# launch DIRECTORY HOST [OPTION...]: start a member with the shared file on $net.HOST. The options
# that differ between the members stand in for separate hosts.
launch()
{
	paxosd --config paxosd.conf -d "$1" -l "$net.$2:2379" --listen-peer "$net.$2:2380" \
		"${@:3}" 2>>"$1.log" 3>&- 4>&- &
	pid=$!
	echo "$pid" >>pids
}

# Start the members a and b from one file, with any further lines. pid is that of b.
launch_pair()
{
	net=127.$((RANDOM % 254 + 1)).$((RANDOM % 254 + 1))
	list="cluster = a=$net.1:2380,b=$net.2:2380"
	configure "$list" "$@"
	launch one 1 --new
	first=$pid
	launch two 2 --new
	export HOLDFAST_STORE=http://$net.1:2379
	wait_until 60 paxosctl put k v
}

# exits_with STATUS: wait for the member that was launched last.
exits_with()
{
	status=0
	wait "$pid" || status=$?
	assert_status "$1"
}

@test "paxosd.conf: one file serves all members while the membership changes" {
	launch_pair
	paxosctl member add --store-timeout 1m c "$net.3:2380"
	launch three 3 -n c
	paxosctl member promote --store-timeout 1m c
	finish
	launch three 3 # is not in the list
	wait_until 60 paxosctl get -s "http://$net.3:2379" k
	assert_equal "$(grep -c ' ready name=c ' three.log)" 2
	pid=$first
	finish
	configure "$list,c=$net.3:2380"
	launch one 1
	wait_until 60 paxosctl get k
	run ! grep 'addresses differ' one.log
}

# bats test_tags=slow
@test "paxosd.conf: a new member takes the name that it was added with" {
	launch_pair
	configure "cluster = $(list_of_store)"
	run -64 paxosctl member add b/c "$net.2:2380"
	paxosctl member add --store-timeout 1m db3 "$net.3:2380"
	launch three 3 -n other
	exits_with 64
	grep 'was added as db3, not other' three.log
	for _ in joins restarts; do
		start_joined --config paxosd.conf -l "$net.3:2379" --listen-peer "$net.3:2380"
		paxosctl member promote --store-timeout 1m db3
		finish
	done
	HOLDFAST_STORE=http://$net.1:2379
	assert_equal "$(grep -c ' ready name=db3 ' log)" 2
	paxosctl member replace --store-timeout 1m db3 "$net.3:2380" >replaced 3>&- 4>&- &
	wait_until 60 test -s replaced
	launch four 3
	wait_until 60 grep -q ' ready name=db3 ' four.log
	paxosctl member promote --store-timeout 1m db3
}

@test "paxosd.conf: an edited list does not replace a lost member list" {
	configure 'data = d' "cluster = a=127.0.0.1:$(free_port)"
	start --config paxosd.conf
	finish
	rm d/members
	configure 'data = d' 'name = a' "cluster = a=127.0.0.1:$(free_port),b=127.0.0.1:1"
	run_tool timeout 10 paxosd --config paxosd.conf -l 127.0.0.1:0
	assert_status 64
	[ ! -e d/members ]
}

# bats test_tags=slow
@test "paxosd.conf: a reload rotates the members' key" {
	local files

	make_key old
	make_key new
	launch_pair 'key-file = old'
	for files in 'old new' 'new old' new; do
		# shellcheck disable=SC2086 # a list of files
		printf 'key-file = %s\n' $files | cat <(echo "$list") - >paxosd.conf
		truncate -s 0 one.log two.log
		kill -HUP "$first" "$pid"
		wait_until 60 grep -q 'config: reloaded' one.log
		wait_until 60 grep -q 'config: reloaded' two.log
		paxosctl put --store-timeout 1m k "$files"
	done
	finish
	launch two 2 --key-file old
	wait_until 60 grep -q 'different key' two.log
	finish
	launch two 2
	wait_until 60 paxosctl put k v
}

@test "paxosd.conf: no file lets a member recreate a lost data directory" {
	local line

	for line in 'data = d' 'quota = 1G' 'cluster = a=127.0.0.1:1'; do
		configure "$line"
		run_tool paxosd --config paxosd.conf -l 127.0.0.1:0
		assert_status 66
	done
	launch_pair
	finish
	rm -r two
	launch two 2 --new
	exits_with 77
	grep 'has lost its data directory' two.log
}

# bats test_tags=slow,ci
@test "paxosd.conf: a lost member exits for good, and does not take the place of a new one" {
	start --data d --listen-peer 127.0.0.1:0 -n a
	paxosctl member add --store-timeout 1m b 203.0.113.201:2380
	configure "cluster = $(list_of_store)" 'name = a' 'data = lost'
	run_tool paxosd --config paxosd.conf -l 127.0.0.1:0
	assert_status 77
	assert_stderr_has "a is already a member, but its data directory lost is empty"
	[ ! -e lost ]
}
