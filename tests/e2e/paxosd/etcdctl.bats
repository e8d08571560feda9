#!/usr/bin/env bats
# etcd's own clients against paxosd, over gRPC. etcdctl must print the same as it does against the
# installed etcd, for the commands in etcdctl.bash.
# shellcheck disable=SC2154,SC2030,SC2031,SC2034 # shared with run and etcdctl.bash
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/member
load ../../lib/aged
load ../../lib/tls
load etcdctl

teardown()
{
	kill_all
	stop_cluster
}

need_etcd()
{
	needs_program etcd etcdctl
	version=$(etcdctl version | sed -n 's/^API version: //p')
	export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s ETCDCTL_KEEPALIVE_TIMEOUT=60s
	base=0 is_aged=false scheme=http curl_options=() etcd_options=() paxosd_options=()
}

use_tls()
{
	make_ca ca
	make_certificate ca server server
	make_certificate ca client client
	scheme=https
	export ETCDCTL_CACERT=$PWD/ca.pem ETCDCTL_CERT=$PWD/client.pem ETCDCTL_KEY=$PWD/client.key
	curl_options=(--cacert "$ETCDCTL_CACERT" --cert "$ETCDCTL_CERT" --key "$ETCDCTL_KEY")
	etcd_options=(--cert-file "$PWD/server.pem" --key-file "$PWD/server.key"
		--trusted-ca-file "$PWD/ca.pem" --client-cert-auth)
	paxosd_options=(--tls-cert "$PWD/server.pem" --tls-key "$PWD/server.key"
		--tls-ca "$PWD/ca.pem")
}

is_healthy_or_ended()
{
	! kill -0 "$1" 2>/dev/null || curl -fsS -m 5 "${curl_options[@]}" "$url/health"
}

# serve SERVER: start a cluster of one member in the current directory, and set url and peer_url.
# Retry if another process takes a port first.
serve()
{
	local try

	for try in 1 2 3 4 5; do
		url=$scheme://127.0.0.1:$(free_port) peer_url=http://127.0.0.1:$(free_port)
		if [ "$1" = paxosd ] && "$is_aged"; then
			make_aged_store "aged$try" -c "first=${peer_url#*://}"
			mv "aged$try/first" "data$try"
			base=$((aged_revision - 1))
		fi
		if [ "$1" = etcd ]; then
			exec etcd --name first --data-dir "data$try" "${etcd_options[@]}" \
				--listen-client-urls "$url" --advertise-client-urls "$url" \
				--listen-peer-urls "$peer_url" --initial-cluster "first=$peer_url" \
				--initial-advertise-peer-urls "$peer_url" --bcrypt-cost 4
		else
			exec paxosd --new -n first -d "data$try" "${paxosd_options[@]}" \
				-l "${url#*://}" -c "first=${peer_url#*://}"
		fi >>log 2>&1 3>&- 4>&- &
		echo $! >>../pids
		wait_until 60 is_healthy_or_ended $! && kill -0 $! 2>/dev/null && return 0
		tail -n 3 log | grep -q 'address already in use' || break
	done
	fail "$1 does not start" "$(cat log)"
}

# transcribe SERVER: write SERVER.txt. Ports, terms and the IDs of clusters, members and leases
# differ from run to run. Revisions are written relative to base.
transcribe()
{
	mkdir "$1"
	cd "$1" || return 1
	ln -s ../pids pids # for kill_all
	serve "$1"
	export ETCDCTL_ENDPOINTS=$url
	trap - DEBUG # the tracing of bats would take longer than the commands
	all_commands </dev/null >transcript
	perl -spi -e 's/\b\d{10,14}\b/abs($& - $base) < 1000 ? $& - $base : $&/ge' \
		-- -base="$base" transcript
	sed -E -e "s,${url#*://},CLIENT,g; s,${peer_url#*://},PEER,g" \
		-e 's/ *\b([0-9a-f]{12,16}|[0-9]{17,20})\b/ ID/g' \
		-e 's/("(\w+_id|\w+ID|raft_term|RaftTerm)" ?:) ?\w+/\1N/g' \
		transcript >"../$1.txt"
}

compare()
{
	local job

	transcribe etcd 3>&- &
	job=$!
	(transcribe paxosd)
	wait "$job"
	diff -U 5 etcd.txt paxosd.txt || fail 'the output differs (-: etcd, +: paxosd)'
	! grep -B 5 UNEXPECTED paxosd.txt || fail 'a command behaves unexpectedly on both servers'
}

@test "etcdctl: every command prints the same as against etcd" {
	need_etcd
	compare

	# help, completion and migrate use no server. tests/system/etcdctl-check runs the others.
	etcdctl --help | sed -n '/^COMMANDS:/,/^$/p' | cut -s -f 2 |
		grep -vxE 'help|completion .*|migrate|check (perf|datascale)' >commands
	assert_compare "$(wc -l <commands)" -gt 40
	while read -r command; do
		grep -qE "^\\\$ etcdctl (--user \S+ )?$command( |\$)" paxosd.txt ||
			fail "etcdctl.bash does not run: $command"
	done <commands
}

@test "etcdctl: every command prints the same as against etcd over mutual TLS" {
	need_etcd
	use_tls
	compare
}

@test "etcdctl: every command prints the same as against etcd on an aged store" {
	need_etcd
	is_aged=true
	compare
}

# vip-manager follows Patroni's leader key in this way, with the same client library.
@test "etcdctl: a quiet watch survives automatic compaction and a restart" {
	need_etcd
	make_aged_store d
	address=127.0.0.1:$(free_port)
	start_joined --data d -l "$address" --keep-revisions 2
	revision=$(paxosctl put --store-timeout 1m leader db1)
	etcdctl --endpoints "$address" watch leader --rev "$revision" >events 2>&1 3>&- 4>&- &
	echo $! >>pids
	wait_until 60 grep -x db1 events
	compact_automatically
	finish
	start_joined --data d -l "$address"
	paxosctl put --store-timeout 1m leader db2
	wait_until 60 grep -E '^db2$|^Error' events
	grep -x db2 events || fail "$(cat events)"
}

# Ask one member for the others, and then each of the three for its hash.
all_hashes_agree()
{
	ETCDCTL_ENDPOINTS=${HOLDFAST_STORE%%,*} etcdctl endpoint hashkv --cluster >hashes &&
		[ "$(cut -d , -f 2 hashes | uniq -c | awk '{ print $1 }')" = 3 ]
}

# Transfer leadership, and check that the target leads.
move_to_follower()
{
	local target

	target=$(etcdctl endpoint status | awk -F ', ' '$5 == "false" { print $2; exit }')
	etcdctl move-leader "$target" &&
		etcdctl endpoint status | grep -E ", $target, [^,]+, [^,]+, true, "
}

@test "etcdctl: the members of a cluster are discovered, agree, and transfer leadership" {
	need_etcd
	start_cluster --election 5s # a busy host must not cause an election
	export ETCDCTL_ENDPOINTS=$HOLDFAST_STORE
	wait_until 60 etcdctl put a 1
	wait_until 60 all_hashes_agree
	move_to_follower
	assert_sound
}

@test "python3-etcd3: the library works in plain text and over mutual TLS" {
	/usr/bin/python3 -c 'import etcd3' 2>/dev/null || skip 'python3-etcd3 is not installed'
	start --data plain
	/usr/bin/python3 "$HOLDFAST_SOURCE/tests/lib/etcd3_client.py" "${HOLDFAST_STORE##*:}"
	finish
	use_tls
	start --data secure "${paxosd_options[@]}"
	/usr/bin/python3 "$HOLDFAST_SOURCE/tests/lib/etcd3_client.py" "${HOLDFAST_STORE##*:}" \
		ca.pem client.pem client.key
	finish
}

@test "python3-etcd3: the library works on an aged store" {
	/usr/bin/python3 -c 'import etcd3' 2>/dev/null || skip 'python3-etcd3 is not installed'
	make_aged_store d
	start --data d
	/usr/bin/python3 "$HOLDFAST_SOURCE/tests/lib/etcd3_client.py" "${HOLDFAST_STORE##*:}"
	finish
}
