#!/bin/sh
# Restart a service on all hosts, at most two at a time.
#
#	rolling-restart.sh COMMAND [ARG...]	on each host
#	dcount watch --until 'ge N' restarted	anywhere, to wait until N hosts have finished
#
# Environment:
#	HOLDFAST_STORE	the store, which all hosts share
#
# A host that dies during its restart keeps its slot until an operator runs
# `dcount decr restarting`. To release such a slot automatically, use `dlock --slots 2` instead.
set -eu

PATH=${HOLDFAST_BIN:-$(cd "$(dirname "$0")/.." && pwd)/build/bin}:$PATH

if [ $# -eq 0 ]; then
	echo "usage: ${0##*/} COMMAND [ARG...]" >&2
	exit 64
fi

# Release the slot if the script is interrupted.
has_slot=
trap '[ -z "$has_slot" ] || dcount decr restarting >/dev/null' EXIT
trap 'exit 130' INT TERM

until dcount limit restarting 2 >/dev/null; do
	dcount watch --until 'lt 2' restarting >/dev/null
done
has_slot=yes
status=0
"$@" || status=$?
has_slot=
dcount decr restarting >/dev/null
dcount incr restarted >/dev/null
exit "$status"
