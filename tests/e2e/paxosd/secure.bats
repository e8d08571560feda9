# A whole cluster under TLS: the migrations of holdfast-tls(7) under load, and what the network
# reveals. tests/system/production runs the guide that rotates the key.
# shellcheck disable=SC2016 # commands are expanded by their own shells
# shellcheck disable=SC2030,SC2031,SC2154 # each test has its own environment; choose_net sets net
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/members
load ../../lib/tls

setup()
{
	setup_directory
	choose_net
}

teardown()
{
	stop_members
}

# --- Migration

# Give each host a directory with its configuration.
launch_hosts()
{
	local name host=0

	for name in a b c; do
		mkdir -m 755 "$net.$((++host))"
		cd "$net.$host" || return 1
		cp ../{old,new}.key .
		printf '%s\n' "name = $name" "cluster = $(list_of a b c)" 'key-file = old.key' \
			"protocol = $1" >paxosd.conf
		launch "$name" "$host" --new --config paxosd.conf
		tee pid <pids >>../pids
		cd ..
	done
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379,http://$net.3:2379
	wait_until 120 paxosctl health
}

# issue CA: create the CA, certificates for the hosts in CA.certs/, and one for the clients.
issue()
{
	local host

	make_ca "$1"
	mkdir "$1.certs"
	for host in "$net".{1,2,3}; do
		make_certificate "$1" "$1.certs/$host" "$host" "IP:$host"
	done
	make_certificate "$1" "$1.client" client
}

# replace FILE SOURCE...: replace a file that running programs use.
replace()
{
	(umask 077 && cat "${@:2}" >"$1.new")
	mv "$1.new" "$1"
}

# put_until_stopped NAME: each put is a new process, and so a new connection.
put_until_stopped()
{
	local count=0

	until [ -e "$1.stop" ]; do
		paxosctl put --store-timeout 1m "$1/counter" $((++count)) >/dev/null
		echo "$count" >>"$1.puts"
	done
}

# start_clients NAME: start a lock holder, a watch, and puts on new and on persistent connections.
start_clients()
{
	mkfifo "$1.release"
	dlock --store-timeout 1m -T 1m "$1" -- \
		sh -c ': >"$0.held"; cat "$0.release"' "$1" 2>>errors 3>&- &
	echo "$!" >"$1.holder"
	paxosctl watch --store-timeout 1m --from-rev 1 "$1/counter" >"$1.watched" 2>>errors 3>&- &
	echo "$!" >"$1.watch"
	paxosctl bench put --store-timeout 1m --clients 6 --rate 200 --duration 1h --no-progress \
		>"$1.result" 2>>errors 3>&- &
	echo "$!" >"$1.bench"
	put_until_stopped "$1" 2>>errors 3>&- &
	echo "$!" >"$1.writer"
	wait_until 120 test -e "$1.held" -a -s "$1.watched" || fail "$(cat errors)"
}

has_watched_all()
{
	awk '{ print $NF }' "$1.watched" | cmp - "$1.puts"
}

# stop_clients NAME: assert that no request has failed, and that the watch has seen each put once.
stop_clients()
{
	: >"$1.stop"
	wait "$(<"$1.writer")" || fail "$(cat errors)"
	wait_until 60 has_watched_all "$1"
	kill -TERM "$(<"$1.watch")" "$(<"$1.bench")"
	wait "$(<"$1.bench")"
	[ "$(grep -cxE $'(refused|unknown)\t0' "$1.result")" = 2 ] || fail "$(cat "$1.result")"
	kill -0 "$(<"$1.holder")"
	: >"$1.release"
	wait "$(<"$1.holder")"
	[ ! -s errors ] || fail "$(cat errors)"
}

# log_since_reload HOST...: print the members' logs from their first reload on. Before that, two
# members that are starting may connect to each other simultaneously, and then drop one link.
log_since_reload()
{
	local host

	for host; do
		sed -n '/config: reload/,$p' "$host"/*.log
	done
}

has_lost_a_link()
{
	[[ "$(log_since_reload "$1")" == *'link lost'* ]]
}

has_reloaded()
{
	(($(grep -c reloaded "$1"/*.log) > $2))
}

# change_members COMMAND...: run a command in each host's directory, and reload its member.
change_members()
{
	local host count

	for host in "$net".{1,2,3}; do
		count=$(grep -c reloaded "$host"/*.log) || :
		(cd "$host" && "$@")
		kill -HUP "$(<"$host/pid")"
		wait_until 60 has_reloaded "$host" "$count"
	done
}

# install_certificate CA
install_certificate()
{
	replace server.pem "../$1.certs/$host".{pem,key}
}

enable_tls()
{
	replace ca.pem ../first.pem
	install_certificate first
	printf '%s\n' 'tls-ca = ca.pem' 'tls-cert = server.pem' 'allow-plaintext = yes' \
		>>paxosd.conf
}

# use_keys FILE...
use_keys()
{
	sed -i /^key-file/d paxosd.conf
	printf 'key-file = %s\n' "$@" >>paxosd.conf
}

links()
{
	ss -Htn state established dst "$net.0/24" dport = 2380 | awk '{ print $3, $4 }'
}

has_renewed_links()
{
	! links | grep -xFf old.links
}

metrics()
{
	curl -fsS -m 30 --cacert trusted.pem --cert client.pem "https://$net".{1,2,3}:2379/metrics
}

has_no_plaintext_clients()
{
	assert_equal "$(metrics | grep -c '^paxosd_plaintext_connections 0$')" 3
}

# has_no_clients_of CA
has_no_clients_of()
{
	assert_equal "$(metrics | grep -cxF "paxosd_tls_client_connections{issuer=\"$1\"} 0")" 3
}

@test "secure: a cluster moves to TLS and rotates its CA and its key, and no request fails" {
	needs_program ss curl
	make_key old.key
	make_key new.key
	issue first
	issue second
	launch_hosts paxos
	start_clients plain
	change_members enable_tls
	replace trusted.pem first.pem
	replace client.pem first.client.{pem,key}
	export HOLDFAST_STORE=${HOLDFAST_STORE//http:/https:}
	export HOLDFAST_TLS_CA=$PWD/trusted.pem HOLDFAST_TLS_CERT=$PWD/client.pem
	start_clients tls
	metrics | grep '^paxosd_plaintext_connections [1-9]'
	stop_clients plain
	wait_until 60 has_no_plaintext_clients
	change_members sed -i /^allow-plaintext/d paxosd.conf

	change_members replace ca.pem ../{first,second}.pem
	replace trusted.pem first.pem second.pem
	replace client.pem second.client.{pem,key}
	start_clients renewed
	change_members install_certificate second
	metrics | grep '^paxosd_tls_client_connections{issuer="second"} [1-9]'
	stop_clients tls
	wait_until 60 has_no_clients_of first
	change_members replace ca.pem ../second.pem
	replace trusted.pem second.pem

	change_members use_keys old.key new.key
	links >old.links
	change_members use_keys new.key old.key
	wait_until 60 has_renewed_links
	change_members use_keys new.key
	stop_clients renewed
	log_since_reload "$net".{1,2,3} >migration.log
	grep -q reloaded migration.log
	grep -E 'link lost|reload failed' migration.log >problems || true
	[ ! -s problems ] || fail "$(cat problems)"

	# Nothing that was valid before is accepted now.
	for host in "$net".{1,2,3}; do
		run ! paxosctl get --store-timeout 10s -s "http://$host:2379" tls/counter
		assert_output_has TLS
		run -77 paxosctl get -s "https://$host:2379" --tls-cert first.client.pem \
			--tls-key first.client.key tls/counter
	done
	launch d 4 --cluster "$(list_of a b c d)" --key-file old.key
	for name in a b c; do
		wait_until 60 grep -q "member=$name .*has a different key" d.log
		wait_until 60 grep -q 'peer refused address=127.*different key' ./*/"$name.log"
	done
}

@test "secure: no request fails when the key that the links use is removed" {
	make_key old.key
	make_key new.key
	launch_hosts zab
	start_clients load
	change_members use_keys old.key new.key
	sed -i '/old.key/d' "$net".?/paxosd.conf
	xargs kill -HUP <pids
	for host in "$net".{1,2,3}; do
		wait_until 60 has_lost_a_link "$host"
	done
	wait_until 120 paxosctl health
	stop_clients load
}

# --- Packet capture

# capture_work [OPTION-OF-PAXOSD...]: record a cluster from its start, while a user is created, logs
# in, writes and reads. The port-2379 and port-2380 packets go to clients.pcap and peers.pcap.
capture_work()
{
	local name url host=0 tcpdump

	# The buffer holds the whole capture even if tcpdump gets no CPU time. With --immediate-mode
	# it would not, because each packet would take a slot of the largest possible size.
	tcpdump -i lo -U -B 131072 -w - "net $net.0/24" >all.pcap 2>tcpdump.log 3>&- &
	tcpdump=$!
	wait_until 60 sh -c 'grep -q listening tcpdump.log || ! kill -0 "$0"' "$tcpdump"
	! grep -qiE 'permi(ssion|tted)' tcpdump.log || skip_denied capabilities
	grep -q listening tcpdump.log || fail "$(cat tcpdump.log)"
	for name in a b c; do
		launch "$name" $((++host)) --cluster "$(list_of a b c)" "$@"
	done
	wait_until 120 paxosctl health
	echo secret-password | paxosctl user add --store-timeout 1m root
	paxosctl user grant-role --store-timeout 1m root root
	paxosctl auth enable --store-timeout 1m
	export HOLDFAST_USER=root:secret-password
	paxosctl put --store-timeout 1m secret-key secret-value
	for url in ${HOLDFAST_STORE//,/ }; do
		reads "$url" secret-key secret-value
	done
	# Packets are recorded in order, so this one shows that the capture is complete.
	echo end-of-capture >"/dev/udp/$net.9/9"
	wait_until 60 grep -q end-of-capture all.pcap
	kill -TERM "$tcpdump"
	wait "$tcpdump"
	grep -qx '0 packets dropped by kernel' tcpdump.log || fail "$(cat tcpdump.log)"
	tcpdump -r - -w - tcp port 2379 <all.pcap >clients.pcap
	tcpdump -r - -w - tcp port 2380 <all.pcap >peers.pcap
}

# Print the secrets that the file contains, literally or in the base64 of the JSON API.
secrets_in()
{
	local kind

	for kind in key value password; do
		! grep -qF -e "secret-$kind" -e "$(printf %s "secret-$kind" | base64)" "$1" ||
			echo "$kind"
	done | paste -s -d ' '
}

# bats test_tags=ci
@test "secure: a capture of plain text contains the key, the value and the password" {
	needs_program tcpdump
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379,http://$net.3:2379
	capture_work
	assert_equal "$(secrets_in clients.pcap)" 'key value password'
	# members exchange only the password's hash
	assert_equal "$(secrets_in peers.pcap)" 'key value'
}

# bats test_tags=ci
@test "secure: a capture of a cluster with TLS contains no key, value or password" {
	needs_program tcpdump
	make_key peer.key
	make_ca ca
	make_certificate ca server server "IP:$net.1,IP:$net.2,IP:$net.3"
	export HOLDFAST_STORE=https://$net.1:2379,https://$net.2:2379,https://$net.3:2379
	export HOLDFAST_TLS_CA=ca.pem
	capture_work --key-file peer.key --tls-cert server.pem --tls-key server.key \
		--tls-client-auth none
	(($(stat -c %s clients.pcap) > 5000 && $(stat -c %s peers.pcap) > 5000))
	assert_no_output secrets_in all.pcap
	run -1 grep -qF -f peer.key all.pcap
}
