#!/bin/sh
# Create the credentials of a paxosd cluster in the current directory, which must be writable only
# by the current user.
#
#	make-credentials.sh HOST...
#	make-credentials.sh 10.0.0.1 10.0.0.2 10.0.0.3
#
# Each HOST is an address or DNS name at which clients reach a member. The files are:
#
#	ca.pem, ca.key		the certificate authority (CA), valid for ten years
#	paxosd.key		the key that encrypts the traffic between the members
#	member.pem		the members' certificate and private key, valid for a year
#	root.pem, jobs.pem	the same for the users root and jobs
#
# Run it again to renew the certificates or to change the hosts. It keeps the CA and paxosd.key.
set -eu
umask 077

if [ $# -eq 0 ]; then
	echo "usage: ${0##*/} HOST..." >&2
	exit 64
fi

# Existing keys are kept, so another user must not be able to supply them. Many systems give each
# user a private group with the same number, and umask 002.
user=$(id -u) others=022
[ "$user" = 0 ] || [ "$(id -g):$(stat -c %g .)" != "$user:$user" ] || others=002
unsafe=$(find . -maxdepth 1 \( -name . -o -name '*.key' -o -name '*.pem' -o -name '*.new' \) \
	\( ! -user "$user" ! -user 0 -o -type d -perm "/$others" \) -print -quit)
if [ -n "$unsafe" ]; then
	echo "${0##*/}: cannot use $PWD${unsafe#.}: another user can write to it" >&2
	echo "hint: use a private directory: mkdir -m 700 ~/cluster && cd ~/cluster" >&2
	exit 1
fi

# create NAME KEY-FILE CERTIFICATE-FILE [OPTION...]: print the output of openssl only if it fails.
create() {
	name=$1 key=$2 certificate=$3
	shift 3
	output=$(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
		-subj "/CN=$name" -keyout "$key" -out "$certificate" "$@" 2>&1) && return
	echo "$output" >&2
	exit 1
}

# issue NAME USAGE [OPTION...]: replace NAME.pem once the new certificate is complete.
issue() {
	name=$1 usage=$2
	shift 2
	create "$name" "$name.new" "$name.new" -CA ca.pem -CAkey ca.key -days 365 \
		-addext basicConstraints=CA:FALSE -addext "extendedKeyUsage=$usage" "$@"
	sync "$name.new"
	mv "$name.new" "$name.pem"
}

names=
for host; do
	case $host in
	'' | -* | *[!A-Za-z0-9.:*_-]*)
		echo "${0##*/}: '$host' is not an address or a DNS name" >&2
		echo "usage: ${0##*/} HOST..." >&2
		exit 64
		;;
	*:*) names=$names,IP:$host ;;
	*[!0-9.]*) names=$names,DNS:$host ;;
	*) names=$names,IP:$host ;;
	esac
done

if [ -s ca.key ] && [ ! -e ca.pem ]; then
	echo "${0##*/}: cannot use ca.key: ca.pem is missing" >&2
	echo "hint: copy ca.pem from a member; to start a new CA, move ca.key aside" >&2
	exit 1
fi
# Each CA has its own name, so that a host can trust the old one and the new one during a rotation.
# Strict clients, such as Python 3.13, refuse a CA without these extensions.
[ -e ca.pem ] || create "holdfast-ca-$(date +%s)" ca.key ca.pem -days 3650 \
	-addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign,cRLSign
end=$(openssl x509 -in ca.pem -noout -enddate)
if ! openssl x509 -in ca.pem -noout -checkend 0 >/dev/null; then
	echo "${0##*/}: cannot issue certificates: ca.pem expired on ${end#*=}" >&2
	echo "hint: move ca.pem and ca.key aside, run this again, and update all hosts" >&2
	exit 1
elif ! openssl x509 -in ca.pem -noout -checkend $((365 * 86400)) >/dev/null; then
	echo "${0##*/}: warning: ca.pem expires on ${end#*=}, and the certificates with it" >&2
	echo "hint: see 'Rotating a CA' in holdfast-tls(7)" >&2
fi
[ -s paxosd.key ] || openssl rand -base64 -out paxosd.key 32
# A new member presents this certificate as a client when it joins.
issue member serverAuth,clientAuth -addext "subjectAltName=${names#,}"
issue root clientAuth
issue jobs clientAuth
