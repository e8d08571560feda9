#!/bin/sh
# Move a running paxosd cluster to mutual TLS, rotate its CA, or rotate the key that its members
# share. No member restarts and no request fails. holdfast-tls(7) explains each step.
#
# From plain text to TLS:
#	secure-cluster.sh enable-tls ca.pem certs	with certs/HOST.pem and certs/HOST.key
#	...give each client ca.pem, a certificate and https:// URLs...
#	secure-cluster.sh clients			until no plain-text client remains
#	secure-cluster.sh require-tls
#
# To a new CA:
#	secure-cluster.sh trust ca.pem new-ca.pem
#	...give each client both CAs and a certificate from the new one...
#	secure-cluster.sh install-certs new-certs
#	secure-cluster.sh clients			until no client of the old CA remains
#	secure-cluster.sh trust new-ca.pem
#
# To a new shared key:
#	secure-cluster.sh rotate-key 2026.key 2027.key
#
# Environment:
#	HOSTS		the hosts of the members, separated by spaces
#	HOLDFAST_STORE	their client URLs; this script is a client too
#	HOLDFAST_TLS_CA, HOLDFAST_TLS_CERT, HOLDFAST_TLS_KEY
#			its own TLS files, once the URLs start with https://
#	CONFIG_DIR	the directory of paxosd.conf on each host (default: /etc/holdfast)
#
# Each host needs paxosd.service from holdfast-systemd(7), whose reload fails if the configuration
# is invalid. Files are written with mode 640, so CONFIG_DIR must be set-group-ID to the group of
# paxosd. The command line of paxosd must not have --key-file or TLS options, which would override
# the files.
set -eu

dir=${CONFIG_DIR:-/etc/holdfast}

# put FILE: replace a file on $host with standard input, unless another user could redirect it.
put() {
	# shellcheck disable=SC2029 # the path is expanded here
	ssh "$host" "umask 027 && cd '$dir' && mkdir -p paxosd.conf.d || exit
		if find . paxosd.conf.d/ -prune \( -perm /022 -o ! -user \$(id -u) \) | grep -q .
		then
			echo '$host: another user can write to $dir or its paxosd.conf.d' >&2
			exit 1
		fi
		rm -f './$1.new' && cat >'./$1.new' && sync './$1.new' &&
			mv -T './$1.new' './$1'"
}

# each_member FUNCTION [ARG...]: change and reload one member at a time, and stop at any problem.
each_member() {
	for host in ${HOSTS:?list the hosts of the members}; do
		paxosctl health >/dev/null
		"$@"
		ssh "$host" systemctl reload paxosd </dev/null
	done
	paxosctl health >/dev/null
}

put_cas() {
	cas=$(cat "$@")
	printf '%s\n' "$cas" | put ca.pem
}

put_certificate() {
	put server.key <"$1/$host.key"
	put server.pem <"$1/$host.pem"
}

# put_tls_settings yes|no: whether plain text is still allowed.
put_tls_settings() {
	put paxosd.conf.d/50-tls.conf <<-END
		tls-ca = $dir/ca.pem
		tls-cert = $dir/server.pem
		tls-key = $dir/server.key
		allow-plaintext = $1
	END
}

enable_tls() {
	put_cas "$1"
	put_certificate "$2"
	put_tls_settings yes
}

# put_keys FILE...: a member connects with the first key and accepts all of them.
put_keys() {
	settings='key-file ='
	for key; do
		put "${key##*/}" <"$key"
		settings=$(printf '%s\nkey-file = %s' "$settings" "$dir/${key##*/}")
	done
	printf '%s\n' "$settings" | put paxosd.conf.d/50-keys.conf
}

rotate_key() {
	if [ "${1##*/}" = "${2##*/}" ]; then
		echo "${0##*/}: the two key files must have different names" >&2
		exit 64
	fi
	each_member put_keys "$1" "$2"
	each_member put_keys "$2" "$1"
	sleep 1 # the members move their sessions to the new key within a few round trips
	each_member put_keys "$2"
}

# Print each member's plain-text clients and the issuers of its other clients, including this
# script. A kind of client is gone once it has no connections and its total no longer grows.
show_clients() {
	for url in $(echo "${HOLDFAST_STORE:?list the client URLs}" | tr , ' '); do
		metrics=$(curl -fsS -m 30 ${HOLDFAST_TLS_CA:+--cacert "$HOLDFAST_TLS_CA"} \
			${HOLDFAST_TLS_CERT:+--cert "$HOLDFAST_TLS_CERT"} \
			${HOLDFAST_TLS_KEY:+--key "$HOLDFAST_TLS_KEY"} "$url/metrics")
		printf '%s\n' "$metrics" |
			awk -v url="$url" '/^paxosd_(plaintext|tls_client)_/ { print url, $0 }'
	done
}

case ${1:-}:$# in
enable-tls:3) each_member enable_tls "$2" "$3" ;;
clients:1) show_clients ;;
require-tls:1) each_member put_tls_settings no ;;
trust:[2-9]) shift && each_member put_cas "$@" ;;
install-certs:2) each_member put_certificate "$2" ;;
rotate-key:3) rotate_key "$2" "$3" ;;
*)
	echo "usage: ${0##*/} enable-tls CA DIR | clients | require-tls | trust CA... |" \
		'install-certs DIR | rotate-key OLD NEW' >&2
	exit 64
	;;
esac
