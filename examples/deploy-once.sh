#!/bin/sh
# Deploy a release to a host at most once, even if the client or the server dies meanwhile.
#
#	KEY_FILE=/etc/rpc.key deploy-once.sh HOST:PORT RELEASE
#
# The host runs `rpc serve` with this /etc/holdfast/rpc.conf:
#
#	listen = *:7070
#	key-file = /etc/rpc.key
#	[method deploy]
#	command = /usr/local/bin/deploy
#	argument = release matches v[0-9]+
#	allow = any
#
# To use certificates instead, omit KEY_FILE and set HOLDFAST_TLS_CA, HOLDFAST_TLS_CERT and
# HOLDFAST_TLS_KEY. The host then needs tls-ca, tls-cert and tls-key in place of key-file.
#
# "Once" holds for one release, one server and one caller, for 7 days. Each host runs its own
# deploy, even if the hosts share a store. Do not start these servers with a common --group: only
# one of them would deploy. Within the 7 days, a repeated request reports the first result, even
# a failure, and does not deploy again, so it cannot roll back to an earlier release.
set -eu

if [ $# -ne 2 ]; then
	echo "usage: ${0##*/} HOST:PORT RELEASE" >&2
	exit 64
fi

# Retry while the server is unreachable (69) or busy (75), or the outcome is unknown (120). The
# idempotency key makes a retry fetch the result of a deploy that has already started.
failure=
for attempt in 1 2 3 4 5 6 7 8 9 10; do
	status=0
	rpc call --no-input ${KEY_FILE:+--key-file "$KEY_FILE"} --id "deploy-$2" \
		"$1" deploy "$2" || status=$?
	case $status in
	69 | 75 | 120) sleep "$attempt" ;;
	*) exit "$status" ;;
	esac
	[ "$failure" = 120 ] || failure=$status # an unknown outcome stays unknown
done
exit "$failure"
