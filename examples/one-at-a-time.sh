#!/bin/sh
# Deploy on all hosts, one at a time. If a host dies while it deploys, its lock expires and the next
# host continues.
#
#	one-at-a-time.sh COMMAND [ARG...]	on each host
#
# Environment:
#	HOLDFAST_STORE	the store, which all hosts share
#	WAIT		maximum time to wait for this host's turn (default: 1h)
set -eu

exec dlock --wait "${WAIT:-1h}" deploy -- "$@"
