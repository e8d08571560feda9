#!/usr/bin/env bats
# A reload never applies the access settings of a new listening address to the old one.
# shellcheck disable=SC2034,SC2154,SC2030,SC2031 # shared with helpers; each test has its own daemon
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/reload
load ../../lib/tls

setup()
{
	setup_directory
	umask 077
	make_ca ca
	make_certificate ca server server
	make_certificate ca client client
	make_crl ca
	make_key key
}

teardown()
{
	end_jobs
}

# Print each daemon with its listeners. The first one serves HTTPS.
listeners()
{
	cat <<-END
		hbmon http listen ping-listen
		paxosd listen-client listen-peer
		rpc listen hook-listen
	END
}

# Print each change of access: a pattern for the daemons, the key, and a sed script.
changes()
{
	cat <<-'END'
		. tls-ca /^tls-/d
		. tls-ca s/ca.pem/client.pem/
		. tls-cert /^tls-cert/d
		. tls-crl /^tls-crl/d
		. tls-client-auth 1i tls-client-auth = none
		hbmon|paxosd key-file /^key-file/d
		hbmon|paxosd allow-plaintext 1i allow-plaintext = yes
		paxosd|rpc insecure 1i insecure = yes
		paxosd|rpc allow-origin 1i allow-origin = http://localhost:3000
		rpc hook-tls-cert /^hook-tls-/d
		rpc allow s/cert:client/any/
		rpc allow $a [method new]\ncommand = true\nallow = any
		rpc operator $a operator = cert:client
	END
}

# start DAEMON LISTENERS: start it with mutual TLS, and save its configuration as "original".
start()
{
	local key

	for key in $2 metrics; do
		echo "$key = 127.0.0.1:$(free_port)"
	done >conf
	address=$(sed -n '1s/.* //p' conf) metrics=http://$(sed -n '$s/.* //p' conf) log=$1.log
	printf '%s = %s\n' tls-ca ca.pem tls-cert server.pem tls-key server.key \
		tls-crl ca.crl >>conf
	case $1 in
	hbmon) daemon=(hbmon watch --control socket) ;;
	paxosd) daemon=(paxosd --new --data data) ;;
	rpc) daemon=(rpc serve --state-dir state) ;;
	esac
	if [ "$1" = rpc ]; then
		printf '%s\n' 'hook-tls-cert = server.pem' 'hook-tls-key = server.key' \
			'[method a]' 'command = true' 'webhook = github key' 'allow = cert:client'
	else
		echo 'key-file = key'
	fi >>conf
	cp conf original
	launch --config conf
}

# move LISTENER SCRIPT: change its address in the original configuration, and apply the script.
move()
{
	sed -e "/^$1 =/s/127.0.0.1/127.0.0.2/" -e "$2" original >conf
}

# get [OPTION...]
get()
{
	curl -sSf -m 60 --cacert ca.pem "$@" "https://$address/livez"
}

@test "reload access: no access setting changes together with a listening address" {
	while read -r name keys; do
		start "$name" "$keys"
		while read -r pattern setting script; do
			[[ $name =~ $pattern ]] || continue
			for key in $keys; do
				echo "$name: $key: $script"
				move "$key" "$script"
				reload "reload failed.*changing both $key and $setting requires"
			done
		done < <(changes)
		get --cert client.pem --key client.key
		run ! get
		run ! curl -sf -m 60 "http://$address/livez"
	done < <(listeners)
}

# This has no row above, because it conflicts with a key.
@test "reload access: hbmon does not become insecure together with a move" {
	start hbmon 'http listen'
	sed -i /^key-file/d conf original
	reload 'changed=key-file'
	move listen '1i insecure = yes'
	reload 'reload failed.*changing both listen and insecure requires'
}

# This has no row above, because it conflicts with a certificate.
@test "reload access: rpc can replace its key together with a move, but not remove it" {
	make_key new-key
	start rpc 'listen hook-listen'
	end_jobs
	sed -i '/^tls-/d; s/cert:client/any/; 1i key-file = key' conf original
	launch --config conf
	move listen '/^key-file/d'
	reload 'reload failed.*changing both listen and key-file requires'
	rpc list -k key "$address"
	move listen 's/= key/= new-key/'
	reload 'changed=key-file'
	run -77 rpc list -k key "$address"
	rpc list -k new-key "$address"
}

@test "reload access: while a move awaits its restart, revocations load, but TLS stays on" {
	cp ca.crl empty.crl
	make_crl ca client
	mv ca.crl new.crl
	make_key new-key
	while read -r name keys; do
		cp empty.crl ca.crl
		start "$name" "$keys"
		move "${keys%% *}" ''
		reload reloaded
		move "${keys%% *}" '/^tls-/d'
		reload 'changing both'
		get --cert client.pem --key client.key
		move "${keys%% *}" 's/ca.crl/new.crl/; s/= key/= new-key/'
		reload 'changed=.*tls-crl'
		run ! get --cert client.pem --key client.key
		get --cert server.pem --key server.key
		[ "$name" = rpc ] || grep 'changed=.*key-file' "$log"
	done < <(listeners)
}

@test "reload access: the address of the metrics does not count, and a first list can be added" {
	while read -r name keys; do
		start "$name" "$keys"
		move metrics '/^tls-crl/d'
		reload 'changed=tls-crl'
		move "${keys%% *}" ''
		reload 'changed=tls-crl'
	done < <(listeners)
}

@test "reload access: the table has every listener of every daemon" {
	for name in hbmon paxosd rpc tpc-coord; do
		"$name" --dump-options | awk -F '\t' -v name="$name" '
			$1 == "option" && $7 == "ADDRESS" && $3 != "metrics" { address[$2, $3] = 1 }
			$1 == "key" && $4 == "restart" && address[$2, $3] { print name, $3 }'
	done | sort >all
	listeners | awk '{ for (i = 2; i <= NF; i++) print $1, $i }' | sort | diff all -
}
