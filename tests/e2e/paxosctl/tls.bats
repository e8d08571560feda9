#!/usr/bin/env bats
# The store tools against a paxosd cluster that requires client certificates.
# shellcheck disable=SC2154 # set by run and by the helpers
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/members
load ../../lib/tls

teardown()
{
	stop_members
}

# issue CA: give the members and the client new certificates from CA, and trust only that CA.
issue()
{
	make_ca "$1"
	make_certificate "$1" server server "IP:$net.1,IP:$net.2,IP:$net.3"
	make_certificate "$1" client root
	cp "$1.pem" trusted.pem
}

# launch_tls NAME HOST [OPTION...]
launch_tls()
{
	launch "$@" --tls-cert server.pem --tls-key server.key --tls-ca trusted.pem
}

setup()
{
	setup_directory
	choose_net
	issue old
	launch_tls a 1 --cluster "$(list_of a b c)"
	launch_tls b 2 --cluster "$(list_of a b c)"
	launch_tls c 3 --cluster "$(list_of a b c)"
	export HOLDFAST_STORE=https://$net.1:2379,$net.2:2379,$net.3:2379
	tls=(--tls-ca trusted.pem --tls-cert client.pem --tls-key client.key)
	wait_until 120 paxosctl health "${tls[@]}"
}

@test "paxosctl tls: verbs with their own connections use the certificate as the user" {
	paxosctl user add "${tls[@]}" --store-timeout 1m root --no-password
	paxosctl user grant-role "${tls[@]}" --store-timeout 1m root root
	paxosctl auth enable "${tls[@]}" --store-timeout 1m
	for workload in put watch; do
		run_tool paxosctl bench "$workload" "${tls[@]}" --store-timeout 1m \
			--clients 64 --duration 500ms
		assert_status 0
		assert_stderr_is ''
	done
	run -0 paxosctl snapshot "${tls[@]}" --store-timeout 1m backup
	# The other members are reached only through their advertised URLs.
	for name in b c; do
		run -0 paxosctl move-leader "${tls[@]}" --store-timeout 1m \
			-s "https://$net.1:2379" "$name"
	done
	run_tool paxosctl put -s "http://$net.1:2379" a 1
	assert_stderr_has 'https://'
}

@test "paxosctl tls: dlock keeps and releases its lock across a change of CA" {
	local name host=0

	mkfifo release
	dlock "${tls[@]}" -T 5m --store-timeout 1m job -- \
		sh -c 'touch held; cat release' 2>errors 3>&- 4>&- &
	holder=$!
	wait_until 60 test -e held
	issue new
	for name in a b c; do
		stop_member "$name"
	done
	for name in a b c; do
		launch_tls "$name" $((++host))
	done
	wait_until 120 paxosctl health "${tls[@]}"
	run -0 dlock who "${tls[@]}" --store-timeout 1m job
	: >release
	wait "$holder"
	[ ! -s errors ] || fail "$(cat errors)"
	run -1 dlock who "${tls[@]}" --store-timeout 1m job
}
