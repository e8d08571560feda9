#!/bin/sh
# Call one method on every host of a fleet, four hosts at a time.
#
#	run-on-fleet.sh METHOD [ARG...] <HOSTS
#
# HOSTS has one HOST:PORT per line, and each host runs `rpc serve`. The output has one line per
# host, with the address, exit status, output and errors separated by tabs.
#
# Environment:
#	KEY_FILE	the key shared with the servers. Without it, rpc uses the certificates in
#			HOLDFAST_TLS_CA, HOLDFAST_TLS_CERT and HOLDFAST_TLS_KEY.
#	RUN		an idempotency key, such as restart-12. If the script is interrupted and
#			run again with the same RUN, hosts that are done replay their results
#			instead of running the command again.
set -eu

PATH=${HOLDFAST_BIN:-$(cd "$(dirname "$0")/.." && pwd)/build/bin}:$PATH

if [ $# -eq 0 ]; then
	echo "usage: ${0##*/} METHOD [ARG...] <HOSTS" >&2
	exit 64
fi
exec rpc map --jobs 4 ${KEY_FILE:+--key-file "$KEY_FILE"} ${RUN:+--id "$RUN"} "$@"
