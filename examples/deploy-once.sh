#!/bin/sh
# Deploy a release to a host at most once, even if the client or the server dies meanwhile.
#
#	KEY_FILE=/etc/rpc.key deploy-once.sh HOST:PORT TICKET RELEASE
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
# "Once" holds for one ticket, one server and one caller, for 30 days. A repeated request replays
# a success, and deploys again after a failure. To roll back, use a new ticket.
set -eu

if [ $# -ne 3 ]; then
	echo "usage: ${0##*/} HOST:PORT TICKET RELEASE" >&2
	exit 64
fi

# The key makes a retry fetch the result of a deploy that has already started.
exec rpc call --no-input ${KEY_FILE:+--key-file "$KEY_FILE"} --id "deploy-$2" --retries 30 \
	"$1" deploy "$3"
