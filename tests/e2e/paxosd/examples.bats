# The recipes in examples/ that use paxosd and paxosctl. Each test supplies the hosts and services
# that its recipe expects.
# shellcheck disable=SC2016 # commands for the recipes are expanded by their own shells

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/members

setup()
{
	setup_directory
	examples=$HOLDFAST_SOURCE/examples
	chmod go-w .
	mkdir tmp
	export TMPDIR=$PWD/tmp HOLDFAST_STORE=local:$PWD/store.db
	# Stands in for a service manager: ./start NAME HOST [OPTION...]
	cat >start <<-'END'
		#!/bin/sh
		name=$1 host=$2
		shift 2
		paxosd -n "$name" -l "$host:2379" --listen-peer "$host:2380" "$@" \
			>>"$name.log" 2>&1 3>&- 4>&- &
		echo "$!" | tee "$name.pid" >>pids
	END
	# ./stop PID
	cat >stop <<-'END'
		#!/bin/sh
		kill -TERM "$1"
		tail -s 0.02 --pid "$1" -f /dev/null
	END
	chmod +x start stop
}

teardown()
{
	stop_members
}

assert_no_temporary_files()
{
	assert_no_output ls tmp
}

@test "examples: during a rolling restart, no client fails twice in a row" {
	launch_three --protocol raft
	echo "$pid_a" >a.pid
	echo "$pid_b" >b.pid
	echo "$pid_c" >c.pid
	wait_until 120 paxosctl health
	paxosctl bench put --clients 8 --rate 200 --duration 1h --key-prefix load/ >result 3>&- &
	load=$!
	wait_until 120 paxosctl get --prefix load/
	# In this order, the URL to which a client fails over is not the next to restart.
	for name in c b a; do
		wait_until 120 paxosctl health --without "$name"
		./stop "$(cat "$name.pid")"
		./start "$name" "$net.$(tr abc 123 <<<"$name")"
		wait_until 120 paxosctl health
	done
	kill -TERM "$load"
	wait "$load"
	grep -qx $'failed_twice\t0' result || fail "$(cat result)"
	assert_equal "$(cat [abc].log | grep -c ' ready ')" 6
}

@test "examples: make-credentials.sh refuses an expired CA, and warns in its last year" {
	needs_program openssl
	"$examples/make-credentials.sh" db1
	cp ca.pem first.pem
	cat member.pem root.pem jobs.pem >kept
	openssl x509 -in first.pem -signkey ca.key -days 0 -out ca.pem
	wait_until 60 sh -c '! openssl x509 -in ca.pem -noout -checkend 0'
	run -1 "$examples/make-credentials.sh" db1
	assert_output_has 'expired'
	cat member.pem root.pem jobs.pem | cmp - kept
	openssl x509 -in first.pem -signkey ca.key -days 30 -out ca.pem
	run -0 "$examples/make-credentials.sh" db1
	assert_output_has 'warning: ca.pem expires'
	openssl verify -CAfile ca.pem member.pem root.pem jobs.pem
}

@test "examples: make-credentials.sh issues working certificates, and keeps the CA" {
	needs_program openssl
	choose_net
	run -0 "$examples/make-credentials.sh" db1.example ::1
	assert_output_is ''
	cat ca.pem ca.key paxosd.key >kept
	"$examples/make-credentials.sh" db1.example "$net.1"
	cat ca.pem ca.key paxosd.key | cmp - kept
	# Python 3.13 and later verify strictly by default.
	openssl verify -x509_strict -CAfile ca.pem member.pem root.pem jobs.pem
	run -1 "$examples/make-credentials.sh" 10.0.0
	assert_equal "$(stat -c %a ca.key paxosd.key member.pem root.pem jobs.pem | uniq)" 600
	launch a 1 --new -k paxosd.key --tls-ca ca.pem --tls-cert member.pem
	paxosctl put --store-timeout 1m -s "https://$net.1:2379" --tls-ca ca.pem \
		--tls-cert root.pem color red
}

@test "examples: make-credentials.sh replaces nothing after a mistake" {
	needs_program openssl
	"$examples/make-credentials.sh" db1
	cat ca.key member.pem >kept
	for host in --help 'db1 db2' ''; do
		run -64 "$examples/make-credentials.sh" db1 "$host"
	done
	rm ca.pem
	run -1 "$examples/make-credentials.sh" db1
	assert_output_has 'ca.pem is missing'
	cat ca.key member.pem | cmp - kept
}

@test "examples: make-credentials.sh replaces the empty key that a full disk has left" {
	needs_program openssl
	touch paxosd.key
	"$examples/make-credentials.sh" db1
	[ -s paxosd.key ]
}

@test "examples: replace-member.sh gives the new member the old data" {
	launch_three --protocol raft
	wait_until 120 paxosctl put before 1
	stop_member c
	rm -r c.paxosd
	HOLDFAST_STORE=${HOLDFAST_STORE%,*}
	run -0 --separate-stderr timeout 120 "$examples/replace-member.sh" c "$net.4:2380" \
		./start c "$net.4" --cluster "$(list_of_store)"
	assert_output_is 'c is a voter'
	reads "http://$net.4:2379" before 1
	assert_equal "$(roles)" $'a\tvoter\nb\tvoter\nc\tvoter'
	# A refused replacement reports the reason and starts nothing.
	run -1 --separate-stderr "$examples/replace-member.sh" x "$net.5:2380" touch started
	assert_stderr_has 'member x'
	[ ! -e started ]
	assert_no_temporary_files
}

@test "examples: restoring a stopped member's data changes the protocol" {
	choose_net
	HOLDFAST_STORE=http://$net.1:2379
	launch default 1 --new --protocol zab
	grep -q ' ready .*protocol=zab' default.log
	paxosctl put --store-timeout 1m color red
	./stop "$pid_default"
	paxosctl restore --protocol raft default.paxosd new
	launch default 1 --data new
	grep -q ' ready .*protocol=raft' default.log
	reads "$HOLDFAST_STORE" color red
}

@test "examples: make-credentials.sh uses no key that another user could have planted" {
	needs_root
	needs_program openssl
	install -d -m 1777 sticky
	install -d -m 770 group
	install -d -m 700 -o 12345 owned
	install -d -m 700 planted
	install -o 12345 <(echo known) planted/paxosd.key
	for directory in planted sticky group owned; do
		run -1 env -C "$directory" "$examples/make-credentials.sh" db1
		assert_output_has 'another user'
		[ ! -e "$directory/ca.key" ]
	done
}

@test "examples: make-credentials.sh lets only the user's private group write" {
	needs_root
	needs_program openssl
	install -d -m 775 -o 12345 -g 12345 keys
	install "$examples/make-credentials.sh" keys
	create=(env -C keys setpriv --reuid 12345 --regid 12345 --clear-groups
		./make-credentials.sh db1)
	run -0 "${create[@]}"
	chmod o+w keys
	run -1 "${create[@]}"
	install -d -m 775 -g 12346 keys
	run -1 "${create[@]}"
}
